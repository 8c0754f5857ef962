"""Forecasts by a cycle of a series that is not the calendar's, such as that of a machine.

Rules:
- unless the member names it (`Panel.cycle`), it is the first high peak of the autocorrelation after that has
  fallen below zero. The series must have had FEWEST_CYCLES of it. The calendar's is taken out first, and
  so is a monthly pattern (`forecast.model.own_month`);
- its forecast is the mean of the last cycles. How many, and the fraction of a row by which a cycle that was
  found is longer or shorter, are those that forecast the series best;
- it is stacked on the other models (`forecast.model.validation`), and a note names it.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from typing import Final

import numpy as np

from ledgerfed.data.regression.direct import divided
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.display.notes import decisive, routine
from ledgerfed.tasks.forecast.model.own_models import Combined
from ledgerfed.tasks.forecast.model.result import Part, with_part
from ledgerfed.tasks.forecast.model.validation import stacked, unseen_errors
from ledgerfed.tasks.forecast.model.views import View

CYCLE: Final = "own_cycle"
PRIOR: Final = 1 / 2
AVERAGED: Final = (1, 3, 8)
FEWEST_CYCLES: Final = 5
STRONG: Final = 0.6
"""The least autocorrelation at the cycle's length."""
_EXACT: Final = 1e-9
NEARLY: Final = 0.9
"""A peak with this share of the highest one is the cycle, and later ones are its multiples."""


def with_own_cycle(
    together: Combined, alone: Combined, panel: Panel, view: View
) -> tuple[Combined, Combined]:
    """Return the forecasts of a series with the federation and without; `view` is its member's own."""
    past, values = panel.target[: view.seen], view.plus_month(panel.target, -1)
    if not (rows := panel.cycle or own_cycle(values[: view.seen], panel.frequency)):
        return together, alone
    named = str(replace(panel.frequency, count=round(rows * panel.frequency.count)))
    if 2 * rows > np.count_nonzero(~np.isnan(past)):
        note = decisive(f"the season of {named} is not used: that takes the values of two", "season not used")
        return replace(together, notes=(*together.notes, note)), alone
    lengths = [rows] if panel.cycle else (rows + np.linspace(-0.5, 0.5, 21)).tolist()
    length, count = _best(values[: view.seen], lengths)
    back = 1 + np.floor(np.arange(len(alone.paths)) / np.floor(length)).astype(int)
    means = np.array([_mean_of_cycles(values, length, first, count) for first in range(1, back[-1] + 1)])
    made = view.plus_month(means, 1)
    local, own_share = _joined(alone, made[back - 1], past)
    federated, share = (local, own_share) if together is alone else _joined(together, made[back - 1], past)
    parts = with_part(
        federated.parts, Part(CYCLE, share, own_share, parameters={"rows": length, "cycles": count})
    )
    note = routine(f"it repeats every {named}; the last cycles have {share:.0%} of the weight", "own cycle")
    notes = (*federated.notes, note) if share or panel.cycle else federated.notes
    return replace(federated, parts=parts, notes=notes), local


def _best(values: Floats, lengths: list[float]) -> tuple[float, int]:
    """Return which of the `lengths`, and how many cycles of it, forecast the values best."""

    def error(choice: tuple[float, int]) -> float:
        missed = (values - _mean_of_cycles(values, choice[0], 1, choice[1]))[int(lengths[-1]) + 1 :]
        return float(np.nansum(missed**2)) / max(1, int((~np.isnan(missed)).sum()))

    return min(product(lengths, AVERAGED), key=error)


def _mean_of_cycles(values: Floats, length: float, first: int, count: int) -> Floats:
    """Return the mean of the values `first` and more cycles before each row, `count` at most; [T]."""
    rows = np.arange(len(values)) - np.rint(length * np.arange(first, first + count)).astype(int)[:, None]
    earlier = np.where(rows >= 0, values[np.maximum(rows, 0)], np.nan)
    return divided(np.nansum(earlier, axis=0), (~np.isnan(earlier)).sum(axis=0))


def _joined(found: Combined, made: Floats, past: Floats) -> tuple[Combined, float]:
    """Return the forecasts with those `made` by the cycle, and the mean weight of these."""
    shares = np.full(len(made), PRIOR)
    if found.tried is not None:
        own, other = (unseen_errors(paths, past, found.cut) for paths in (found.tried, made))
        shares = stacked(own, other, PRIOR)[1]

    def mixed(paths: Floats) -> Floats:
        return np.where(np.isnan(made), paths, paths + shares[:, None] * (made - paths))

    tried = None if found.tried is None else mixed(found.tried)
    return replace(found, paths=mixed(found.paths), tried=tried), float(shares.mean())


def own_cycle(values: Floats, frequency: Frequency) -> int:
    """Return the rows in the cycle of `values` [T], which may have gaps; 0 if they have none of their own."""
    known, longest = ~np.isnan(values), len(values) // FEWEST_CYCLES
    if longest < 2 or not np.ptp(values[known]):
        return 0
    season = max((rows for rows in frequency.cycles if rows <= longest), default=1)
    times = np.arange(len(values)) % season
    sums = np.bincount(times, np.nan_to_num(values)).astype(np.float64)
    usual = divided(sums, np.bincount(times[known], minlength=season))
    centred = np.nan_to_num(values - usual[times])
    if np.abs(centred).max() <= _EXACT * np.ptp(values[known]):
        return 0
    products, pairs = (
        np.fft.irfft(np.abs(np.fft.rfft(one, 2 * len(values))) ** 2)[: longest + 2]
        for one in (centred, known * 1.0)
    )
    covariance = products / np.maximum(pairs, 1)
    correlation = covariance / covariance[0]
    inner = correlation[1:-1]
    is_peak = (inner >= correlation[:-2]) & (inner > correlation[2:]) & (np.minimum.accumulate(inner) < 0)
    heights = inner * is_peak
    if heights.max() < STRONG:
        return 0
    rows = 1 + int(np.argmax(heights >= NEARLY * heights.max()))
    is_yearly = bool(frequency.year) and abs(rows / frequency.year - 1) < 1 - NEARLY
    return 0 if is_yearly or rows in frequency.cycles else rows
