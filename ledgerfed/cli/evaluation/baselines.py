"""The rivals' errors on a table: the best local model and centralized LightGBM.

They get the rows as published and do not depend on ledgerfed's models, so their results are kept apart.
"""

from __future__ import annotations

from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.cli.evaluation.pieces import fingerprint
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.simulation import baselines
from ledgerfed.tasks.forecast.simulation.comparison import OWN, POOLED

LIBRARIES: Final = ("statsforecast", "coreforecast", "lightgbm", "statsmodels", "numpy", "scipy")


def rival_errors(panels: Sequence[Panel], cutoffs: Sequence[int], h: int) -> dict[str, dict[str, Any]]:
    """Return by series the name of its best local model (`own`), and both rivals' RMSE.

    The panels end together, and `h` rows are forecast from each cutoff, in rows before their end.
    """
    best: dict[str, str] = {}
    made: dict[str, list[Floats]] = {panel.name: [] for panel in panels}
    for cutoff in cutoffs:
        known = [baselines.known_rows(panel, panel.times[-cutoff - 1], h) for panel in panels]
        for name, rows, central in zip(made, known, baselines.pooled(known, h), strict=True):
            best[name], own = baselines.by_best_own((rows, best.get(name)), h)
            made[name].append(np.array([own, central]))
    found = {}
    for panel in panels:
        missed = np.hstack(made[panel.name]) - np.concatenate([panel.target[-c:][:h] for c in cutoffs])
        own, central = np.sqrt(np.nanmean(missed**2, axis=1))
        found[panel.name] = {"own": best[panel.name], OWN: float(own), POOLED: float(central)}
    return found


def of_table(panels: Sequence[Panel], cutoffs: Sequence[int], h: int) -> str:
    """Return a fingerprint of the rows and of what is forecast."""
    rows = (part for p in panels for part in (p.name, p.times.tobytes(), p.target.tobytes()))
    frequency = panels[0].frequency
    return fingerprint(*rows, repr((*cutoffs, h, frequency.season, frequency.cycles)))


def of_rivals() -> str:
    """Return a fingerprint of the rivals' code and libraries."""
    code = (Path(file).read_bytes() for file in (__file__, baselines.__file__))
    return fingerprint(*code, *map(version, LIBRARIES))
