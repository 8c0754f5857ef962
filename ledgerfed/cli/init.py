"""`ledgerfed init`: from a table to the founders' decisions."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.files import require_spared
from ledgerfed.runtime.directory import FOUNDER_PORTS, free_ports
from ledgerfed.series.frequency import DAY, WEEK

if TYPE_CHECKING:
    from ledgerfed.membership.settings import Decisions
    from ledgerfed.tables.member import Source
    from ledgerfed.tables.profile import Survey

PEOPLE: Final = ("patient", "person", "people", "subject", "participant", "resident")
"""A column that names the series holds people if its name has one of these words."""
FEWEST_PEOPLE: Final = 5
"""How many of them stand behind what a member sends."""
COMMON: Final = frozenset(
    (
        *("data", "table", "values", "export", "series", "history", "daily", "daten", "tabelle", "werte"),
        *("downloads", "documents", "dokumente", "desktop", "home", "root", "tmp", "ledgerfed"),
    )
)
"""Words in the names of files and folders that say nothing about whose they are."""


def init(
    table: Annotated[str, typer.Argument(help="Your table: CSV, Excel, Parquet or a database URL.")],
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    query: options.Query = None,
    keep_unusual: options.KeepUnusual = False,
    name: Annotated[str | None, typer.Option(help="The federation's name; default: the target's.")] = None,
    members: Annotated[int, typer.Option(min=4, max=1024, help="Founded with so many members.")] = 4,
    file: options.Decided = options.DEFAULT_FILE,
    as_json: options.AsJson = False,
) -> None:
    """Look at your table, and write federation.toml.

    It holds what founders decide, as far as the table tells. Change what you like.

    Example: ledgerfed init north.csv --target riders
    """
    from ledgerfed.membership.log_transform import in_logarithms
    from ledgerfed.membership.settings_file import Founder, write_founder
    from ledgerfed.tables.member import Source
    from ledgerfed.tables.profile import survey
    from ledgerfed.tables.read import files_of

    require_spared(files_of(table), [file], "choose another --file")
    source = Source(table, target, time, series, query, keep_unusual)
    found = survey(source)
    decisions = decide(found, name, members)
    own = _own_name(source, found.target)
    founder = Founder(decisions, own, source, "127.0.0.1", free_ports(FOUNDER_PORTS, file))
    write_founder(file, founder, found.magnitude)
    following = [
        *([in_logarithms(found.target)] if decisions.logarithm else []),
        *_about_people(found, decisions.min_series, file),
        f"the other members will know you as {own!r} (`member` in {file})",
        f"wrote {file}: read it, change what you like, and start with `ledgerfed up`",
        "partners on other machines need an address that they reach: change `address` in it first",
    ]
    document = {"file": str(file), "notes": list(found.notes), "decisions": decisions.document()}
    emit(document, as_json=as_json, lines=[*found.notes, *following])


def decide(found: Survey, name: str | None, members: int) -> Decisions:
    """Return what founders with such a table would decide first."""
    from ledgerfed.membership.log_transform import suits_logarithm
    from ledgerfed.membership.settings import Decisions

    return Decisions(
        name=name or found.target,
        target=found.target,
        unit="",
        step=found.step,
        columns=tuple(column for column in found.known if column not in found.flags),
        flags=tuple(found.flags),
        rows=found.rows,
        horizon=horizon(found.step),
        every=max(DAY, found.step),
        members=members,
        min_series=FEWEST_PEOPLE if _are_people(found) else 1,
        logarithm=suits_logarithm(found.panels),
    )


def _are_people(found: Survey) -> bool:
    return any(word in (found.named_in or "").lower() for word in PEOPLE)


def _about_people(found: Survey, least: int, file: Path) -> list[str]:
    """Return what a founder with several series should know about people among them."""
    if _are_people(found):
        return [
            f"each {found.named_in!r} is taken for a person: a member with fewer than {least} sends nothing "
            f"(`min_series` in {file})"
        ]
    if len(found.series) == 1:
        return []
    return [f"if each series is a person, set `min_series` in {file} to {FEWEST_PEOPLE}"]


def _own_name(source: Source, target: str) -> str:
    """Return a name for the founder: its file's, or its folder's where the file's only says what it holds."""
    if "://" in source.place:
        return "founder"
    place = Path(source.place).resolve()
    names = (place.stem, place.parent.name)
    return next((name for name in names if _words(name) - _words(target) - COMMON), place.stem)


def _words(text: str) -> set[str]:
    return set(re.findall(r"[^\W\d_]+", text.casefold()))


def horizon(step: int) -> int:
    """Return how many rows ahead people usually look: a day of short steps, a week of days, else four."""
    if step < DAY:
        return max(1, DAY // step)
    return max(4, WEEK // step)
