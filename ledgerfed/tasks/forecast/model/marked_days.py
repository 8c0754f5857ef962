"""Lets the effect of a flag, such as a holiday, depend on what is usual at the marked time.

Models give a flag one effect, which is too large at a quiet weekend or at night. So the marked values are
regressed on the usual ones. A slope of 1 is one effect for all; a slope of 0 makes every holiday alike. Where
the rows do not tell, the effect is a share of the usual value. It is taken out of the series like a season.

One promotion is stronger than another. So each spell of marked rows also has an effect of its own, a random
effect that is shrunk towards none. Without it, models would take a strong promotion for a new level.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.series.frequency import Rule
from ledgerfed.tasks.forecast.families.robust_profile import median
from ledgerfed.tasks.forecast.families.univariate import TINY, held, lagged
from ledgerfed.tasks.forecast.model.idle_rows import idle_rows

_AROUND: Final = 4
"""The weeks on either side that give the usual value."""
_SLOPES: Final = 0.2
"""How far the slope is expected to be from that of a share."""
_FEWEST: Final = 10


def marked_effect(
    panel: Panel, seen: int, flags: Booleans, standard: Callable[[Floats], Floats], *, less_mean: bool
) -> tuple[Floats, Floats]:
    """Return the effect of `flags`, bool [k, T], on each row, and what its spell adds; float64 [T] each.

    The first `seen` rows show them. They are in the units that `standard` converts to. `less_mean` is for the
    global model, which brings a mean effect of its own.
    """
    (found, own), cycles = np.zeros((2, len(panel))), panel.frequency.cycles
    if not flags.any() or not cycles or panel.rule is Rule.MONTHS:
        return found, own
    values = np.where(np.arange(len(panel)) < seen, panel.target, np.nan)
    if idle_rows(values[:seen], cycles, seen, 0)[0].all():  # an effect would move the zeros of sparse demand
        return found, own
    usual = _usual(np.where(flags.any(axis=0), np.nan, values), cycles[-1])
    for flag in flags:
        met = flag & (flags.sum(axis=0) == 1) & ~np.isnan(values)
        if met.any() and not np.isnan(usual[flag & ~np.isnan(values)]).any():
            noise = float(np.nanvar((values - usual)[~flags.any(axis=0)]))
            effect = standard(_marked(values, usual, met, noise)) - standard(usual)
            found[flag] += effect[flag] - less_mean * effect[met].mean()
            own += _of_spells(flag, np.where(met, standard(values) - standard(usual) - effect, np.nan))
    return np.nan_to_num(found), own


def _of_spells(flag: Booleans, missed: Floats) -> Floats:
    """Return the random effect of each run of marked rows, float64 [T], from what the flag has `missed`."""
    spells, known = np.cumsum(np.diff(flag, prepend=False) & flag), ~np.isnan(missed)
    counts, sums = (np.bincount(spells, one) for one in (known * 1.0, np.nan_to_num(missed)))
    means, spare = sums / np.maximum(counts, 1), known.sum() - np.count_nonzero(counts)
    if spare < _FEWEST:  # single days do not tell their own effect from noise
        return np.zeros(len(flag))
    noise = np.sum((missed - means[spells])[known] ** 2) / spare
    between = max(0.0, float(np.mean(means[counts > 0] ** 2 - noise / counts[counts > 0])))
    return np.asarray((sums * between / (counts * between + noise + TINY))[spells] * flag)


def _usual(plain: Floats, week: int) -> Floats:
    """Return what each row would be without a mark, float64 [T], from the `plain` values of other weeks."""
    table = lagged(np.append(plain, np.full(_AROUND * week, np.nan)), week, 2 * _AROUND + 1)
    usual = held(median(np.delete(table, _AROUND, axis=0))[_AROUND * week :], week)
    usual = held(usual[::-1], week)[::-1]
    both = ~np.isnan(plain + usual)
    if both.sum() < _FEWEST:
        return np.full(len(plain), np.nan)
    apart = usual - usual[both].mean()
    real = apart[both] @ plain[both] / (apart[both] @ apart[both] + TINY)  # the rest of it is noise
    return np.asarray(usual - (1 - np.clip(real, 0, 1)) * apart)


def _marked(values: Floats, usual: Floats, met: Booleans, noise: float) -> Floats:
    """Return the value that the mark of the rows `met` would give to each row, float64 [T].

    `noise` is the variance of unmarked `values` around the `usual` ones.
    """
    mean, level, positive = values[met].mean(), usual[met].mean(), np.nanmin(values) >= 0
    share = mean / level if positive and level > 0 else 1.0
    apart = usual[met] - level
    missed = values[met] - mean - share * apart
    slope = share + apart @ missed / (apart @ apart + max(noise, np.mean(missed**2)) / _SLOPES**2 + TINY)
    found = mean + max(slope, 0.0) * (usual - level)
    return np.asarray(np.maximum(found, 0.0) if positive else found)
