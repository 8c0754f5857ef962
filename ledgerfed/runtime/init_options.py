"""What `init` is asked for and what it answers, whatever the task."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from ledgerfed.files import require_spared
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.settings_file import Founder, require_new
from ledgerfed.released import keep_released
from ledgerfed.tables.read import files_of
from ledgerfed.tables.source import Source


@dataclass(frozen=True, slots=True)
class Written:
    """The settings that were written, notes on how the table was read, and notes on what was chosen."""

    founder: Founder
    table_notes: tuple[str, ...]
    choices: tuple[str, ...]


def require_writable(file: Path, source: Source, places: Places) -> None:
    """Raise ConfigurationError if the settings' file exists, or would be one of the member's inputs."""
    inputs = [path for place in (source.place, *places.values()) if place for path in files_of(place)]
    require_spared(inputs, [file], "choose another --file")
    require_new(file)


def known_as(own: str, file: Path) -> str:
    """Return the note on the founder's name."""
    return f"the other members will know you as {own!r} (`member` in {file})"


def about_units(file: Path, *, published: bool) -> str:
    """Return the note on the shared units of a risk model."""
    what = "the centre and scale of each of your features"
    if published:
        return f"{what} will be public as the shared units; `ledgerfed config show` lists them"
    return (
        f"members need shared units: {what}. `ledgerfed config show` lists them; set `publish_units = true` "
        f"in {file} to publish them"
    )


keep_released(__name__)
