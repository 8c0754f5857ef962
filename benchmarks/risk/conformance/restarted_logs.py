"""A real log without a horizon whose row number misleads: test logs begin anew when their fault does."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pandas as pd

from benchmarks.risk.machine_data import WINDOW, MachineSet, pump


def restarted_pump(folder: Path, seed: int) -> MachineSet:
    """Return the pump, with each test experiment as a new unit from its first faulty case on."""
    data = pump(folder, seed)
    onsets = data.test.query("y == 1").groupby("unique_id").ds.min()

    def restarted(rows: pd.DataFrame) -> pd.DataFrame:
        since = rows.ds - rows.unique_id.map(onsets)
        unit = rows.unique_id.mask(since >= 0, rows.unique_id + " restarted")
        return rows.assign(unique_id=unit, ds=rows.ds.mask(since >= 0, since))

    test, logs = restarted(data.test), {name: restarted(log) for name, log in data.modalities.items()}
    return replace(data, test=test[test.ds >= WINDOW], modalities=logs)
