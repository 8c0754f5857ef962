"""Writes a founder's `federation.toml` from its table."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from ledgerfed.files import require_spared
from ledgerfed.membership.first_settings import FEWEST_PEOPLE, are_people, decide, own_name
from ledgerfed.membership.log_transform import in_logarithms
from ledgerfed.membership.settings_file import Founder, write_founder
from ledgerfed.runtime.directory import FOUNDER_PORTS, free_ports
from ledgerfed.tables.member import Source
from ledgerfed.tables.profile import Survey, survey
from ledgerfed.tables.read import files_of


@dataclass(frozen=True, slots=True)
class Written:
    """The settings that were written, notes on how the table was read, and notes on what was chosen."""

    founder: Founder
    table_notes: tuple[str, ...]
    choices: tuple[str, ...]


def write_settings(file: Path, source: Source, name: str | None, members: int) -> Written:
    """Profile a table, and write the settings that it suggests for a federation of so many `members`.

    Raises:
        ConfigurationError: the file exists, or cannot be written.
        InvalidValueError: the table holds no series that can be forecast.
    """
    require_spared(files_of(source.place), [file], "choose another --file")
    found = survey(source)
    decisions = decide(found, name, members)
    own = own_name(source, found.target)
    if file.resolve().parent != Path.cwd():  # a relative path in the file starts at its folder
        source = source.resolved()
    founder = Founder(decisions, own, source, "127.0.0.1", free_ports(FOUNDER_PORTS, file))
    write_founder(file, founder, found.magnitude)
    choices = (
        *([in_logarithms(found.target)] if decisions.logarithm else []),
        *_about_people(found, decisions.min_series, file),
        f"the other members will know you as {own!r} (`member` in {file})",
    )
    return Written(founder, tuple(found.notes), choices)


def _about_people(found: Survey, least: int, file: Path) -> list[str]:
    """Return what a founder with several series should know about people among them."""
    if are_people(found):
        return [
            f"each {found.named_in!r} is taken for a person: a member with fewer than {least} sends nothing "
            f"(`min_series` in {file})"
        ]
    if len(found.series) == 1:
        return []
    return [f"if each series is a person, set `min_series` in {file} to {FEWEST_PEOPLE}"]
