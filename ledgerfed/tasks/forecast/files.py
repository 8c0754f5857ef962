"""The files that a node which forecasts keeps in its directory."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from ledgerfed.tasks.forecast.model.accuracy import FOLDER

EXTENT: Final = "extent.json"
"""How large the member's table has been (`tasks.forecast.table_extent`)."""
MODELS: Final = "models.json"
"""The models behind the newest forecasts (`tasks.forecast.kept_models`)."""


def forecast_files(home: Path) -> list[Path]:
    """Return the node's records and stored forecasts; the member may keep other files beside the latter."""
    return [home / EXTENT, home / MODELS, *sorted((home / FOLDER).glob("round-*.csv"))]


def describe_forecasts(names: Sequence[str]) -> Iterator[str]:
    """Yield in words how many forecasts are among the files with these names, if any are."""
    if rounds := sum(name.startswith(f"{FOLDER}/") for name in names):
        yield f"the forecasts of {rounds} rounds"
