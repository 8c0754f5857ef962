"""Designs of generated series, for the families that read only the target."""

from __future__ import annotations

import numpy as np

from ledgerfed.exchange import Basis, Design
from ledgerfed.models import Family
from ledgerfed.series.frequency import DAY, Frequency

DAILY = Frequency(DAY)


def design_of(values: np.ndarray, frequency: Frequency = DAILY) -> Design:
    """The values as they are, without columns; every value counts."""
    times = frequency.grid(np.array(["2024-01-01"], "datetime64[s]"), np.arange(len(values)))
    basis = Basis("y", "1", frequency.period, (1,), rule=frequency.rule)
    return Design(basis, times, np.zeros((len(values), basis.width)), values, ~np.isnan(values))


def forecast(family: Family, values: np.ndarray, frequency: Frequency, steps: int) -> np.ndarray:
    """The forecast of the next `steps` rows, by the family fitted to all values."""
    rows = design_of(np.concatenate([values, np.full(steps, np.nan)]), frequency)
    return np.diagonal(family.fit(rows).paths(rows, steps)[:, len(values) :])
