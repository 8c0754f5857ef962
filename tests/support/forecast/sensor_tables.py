"""Generated files of members whose target is 100 + 10 * yesterday's sensor + noise(1)."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd

NAMES = ("north", "south", "east", "west")
LACKS = "west"
DAYS, READINGS = 200, 4


@dataclass(frozen=True)
class Plants:
    """Members' files in a folder; the sensor is a column, or with `finer` a file of four readings a day."""

    folder: Path
    finer: bool

    def write(self, name: str, days: int = DAYS, newest: float | None = None) -> float:
        """Write a member's files, `newest` as the last day's sensor; return the next day's expected value."""
        rng = np.random.default_rng(NAMES.index(name))
        sensor, noise, within = rng.normal(size=401), rng.normal(size=400), rng.normal(size=(400, READINGS))
        sensor[days] = sensor[days] if newest is None else newest
        times = pd.date_range("2025-01-01", periods=days)
        table = pd.DataFrame({"day": times, "y": 100 + 10 * sensor[:days] + noise[:days]})
        if name != LACKS and self.finer:
            values = sensor[1:, None] + within - within.mean(axis=1, keepdims=True)
            hours = pd.date_range(times[0], periods=days * READINGS, freq="6h")
            readings = pd.DataFrame({"day": hours, "sensor": values[:days].ravel()})
            readings.round({"sensor": 4}).to_csv(self.readings(name), index=False)
        elif name != LACKS:
            table["sensor"] = sensor[1 : days + 1].round(4)
        table.round({"y": 2}).to_csv(self.table(name), index=False)
        return float(100 + 10 * sensor[days])

    def table(self, name: str) -> Path:
        return self.folder / f"{name}.csv"

    def readings(self, name: str) -> Path:
        return self.folder / f"{name}-plant.csv"

    def places(self, name: str) -> dict[str, str]:
        """Return a member's file of each modality that it has."""
        return {"plant": str(self.readings(name))} if self.finer and name != LACKS else {}

    def arguments(self, name: str) -> list[str]:
        """Return what names a member's files to `init` or `join`."""
        named = [f"--modality={modality}={place}" for modality, place in self.places(name).items()]
        return [str(self.table(name)), "--target", "y", *named]
