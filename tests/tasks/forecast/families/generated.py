"""Designs of generated series, for the families that read only the target."""

from __future__ import annotations

import numpy as np

from ledgerfed.data.regression import Basis, Design
from ledgerfed.data.series.frequency import DAY, Frequency
from ledgerfed.tasks.forecast.families import Family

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


def standardised_forecast(family: Family, values: np.ndarray, frequency: Frequency, steps: int) -> np.ndarray:
    """The same in the values' own unit, by the family fitted to the standardised values."""
    mean, spread = np.nanmean(values), np.nanstd(values)
    return mean + spread * forecast(family, (values - mean) / spread, frequency, steps)


def rmse(found: np.ndarray, truth: np.ndarray) -> float:
    return float(np.sqrt(np.mean((found - truth) ** 2)))


def footfall(weeks: int, seed: int, day: int = 24) -> np.ndarray:
    """Counts from a Monday on, with two peaks on working days and one at weekends."""
    rng, rows = np.random.default_rng(seed), np.arange(weeks * 7 * day)
    hours = rows % day * 24 / day
    working = 300 * np.exp(-((hours - 8) ** 2) / 3) + 250 * np.exp(-((hours - 17) ** 2) / 5)
    usual = 10 + np.where(rows // day % 7 < 5, working, 120 * np.exp(-((hours - 14) ** 2) / 18))
    return rng.poisson(usual * np.repeat(rng.normal(1, 0.04, weeks * 7), day)).astype(float)
