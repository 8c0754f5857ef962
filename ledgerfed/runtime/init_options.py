"""What `init` is asked for and what it answers, whatever the task."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from ledgerfed.files import require_spared
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings_file import Founder, require_new
from ledgerfed.tables.member import Source
from ledgerfed.tables.read import files_of
from ledgerfed.tasks.network.settings import NetworkPlan
from ledgerfed.tasks.risk.settings import FORECAST


@dataclass(frozen=True, slots=True)
class Written:
    """The settings that were written, notes on how the table was read, and notes on what was chosen."""

    founder: Founder
    table_notes: tuple[str, ...]
    choices: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Wanted:
    """The options of `init` that choose task and model; `horizon` and `publish_units` are `RiskPlan`'s.

    With a `client`, members train a network by the `plan`; the Transformer reads the files of the `task`.
    `predictors`, `ignore` and `categories` name columns of a table of outcomes (`risk.one_table`).
    """

    task: str = FORECAST
    modalities: Places = field(default_factory=dict)
    horizon: str | None = None
    publish_units: bool = False
    family: str | None = None
    privacy: str | None = None
    epsilon: float | None = None
    client: OwnClient = field(default_factory=OwnClient)
    plan: NetworkPlan = field(default_factory=NetworkPlan)
    predictors: Sequence[str] = ()
    ignore: Sequence[str] = ()
    categories: Sequence[str] = ()
    min_events: int | None = None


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
