"""Puts prediction intervals around a member's forecast, each from the past errors of rows like its own.

Rules:
- rows with the same flags, such as a promotion's, are of one kind. A series with many zeros and a yearly
  profile also has the kinds in season and out of season;
- the intervals of a kind are measured on its own errors, if it has FEWEST at each horizon that all rows have
  (Mondrian conformal prediction). Else they are measured on all rows;
- a peak of the profile, such as Black Friday, is too rare for that. Its interval widens with its height;
- a monthly pattern is stronger in one month than in another. So intervals widen with its effect, as far as
  past errors have grown with it;
- those of idle rows (`forecast.model.idle_rows`), such as all of intermittent demand, begin at the least
  value, so only errors above the forecast count. Other rows are measured without the idle ones.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from statistics import NormalDist
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.tasks.forecast.families.intermittent import is_intermittent
from ledgerfed.tasks.forecast.model.forecaster import Forecaster
from ledgerfed.tasks.forecast.model.idle_rows import error_sizes, idle_rows
from ledgerfed.tasks.forecast.model.intervals import excesses, half_widths, telling, trend_doubt
from ledgerfed.tasks.forecast.model.own_models import Combined
from ledgerfed.tasks.forecast.model.result import Bands
from ledgerfed.tasks.forecast.model.views import View

FEWEST: Final = 10
_PEAK: Final = 4.0
"""A peak of the profile has so many times its root mean square."""


def prediction_intervals(member: Forecaster, found: Combined, levels: Iterable[float]) -> tuple[Bands, int]:
    """Return the prediction intervals of the rows after the known ones, and how many were measured."""
    errors, levels, view = member.errors(found), [*levels], member.own.candidates.view
    measured = len(telling(errors, view.basis.frequency))
    past, coming = np.split(_kinds(view, member.values), [member.trained])
    ends = np.zeros((len(levels), 2, len(coming)))
    for kind in np.unique(coming):
        is_own = past == kind
        is_enough = (~np.isnan(errors[:measured, is_own])).sum(axis=1).min() >= FEWEST
        of_kind = _ends(member, found, errors, is_own | (not is_enough), levels)
        ends[..., coming == kind] = of_kind[..., coming == kind]
    return {level: (lower, upper) for level, (lower, upper) in zip(levels, ends, strict=True)}, measured


def _kinds(view: View, values: Floats) -> Integers:
    """Return a number for each row's kind, int64 [T]."""
    in_season = (view.profile.values > 0) & is_intermittent(values[: view.seen])
    return np.unique(np.vstack([view.flags, in_season]), axis=1, return_inverse=True)[1].ravel()


def _ends(
    member: Forecaster, found: Combined, errors: Floats, counted: Booleans, levels: Sequence[float]
) -> Floats:
    """Return the intervals' lower and upper ends, float64 [levels, 2, steps], by the `counted` known rows."""
    steps, frequency, mean = len(found.paths), member.view.basis.frequency, found.coming(member.trained)
    missed, middle = telling(np.where(counted, errors, np.nan), frequency), member.standard(mean)
    known, rows = np.where(counted, member.values[: member.trained], np.nan), missed.shape[1]
    wider = trend_doubt(missed, frequency, steps, int((~np.isnan(member.values)).sum()))
    idle, usual = idle_rows(known, frequency.cycles, rows, steps)
    resting, running = _errors_in(missed, idle[:rows]), _errors_in(missed, ~idle[:rows])
    sizes, profile = error_sizes(running, usual), member.view.profile
    monthly = member.view.monthly
    doubt = np.hypot(profile.doubt(steps), _at_peaks(profile.values - monthly, errors[0], counted))
    doubt = np.hypot(doubt, _by_day_of_month(monthly, np.where(counted, errors, np.nan)))
    least, ends = np.minimum(np.nanmin(known[-rows:]), mean), np.zeros((len(levels), 2, steps))
    for level, (lower, upper) in zip(levels, ends, strict=True):
        above, around = (
            np.pad(measured, (0, steps - len(missed)), mode="edge")
            for measured in (excesses(resting, level / 100), half_widths(running / sizes[:rows], level / 100))
        )
        measured = np.where(idle[rows:], above, around * sizes[rows:])
        half = np.hypot(wider * measured, NormalDist().inv_cdf(0.5 + level / 200) * doubt)
        lower[:] = np.where(idle[rows:], least, member.in_unit(middle - half))
        upper[:] = np.maximum(mean, member.in_unit(middle + half))
    return ends


def _at_peaks(profile: Floats, errors: Floats, counted: Booleans) -> Floats:
    """Return the standard deviation of what the profile misses at its coming peaks, float64 [steps].

    It is the share of a peak's height that the `errors` [T] had at earlier ones.
    """
    past, coming = np.split(profile, [len(errors)])
    high = _PEAK * np.sqrt(np.mean(past**2))
    met = counted & (np.abs(past) > high) & ~np.isnan(errors)
    share = np.linalg.norm(errors[met]) / np.linalg.norm(past[met]) if met.any() else 0.0
    return np.asarray(share * np.abs(coming) * (np.abs(coming) > high))


def _by_day_of_month(monthly: Floats, errors: Floats) -> Floats:
    """Return the standard deviation that the `monthly` effect [T] adds to the coming rows, float64 [steps].

    At each horizon, the squared `errors` [steps, known rows] are regressed on the squared effect.
    """
    past, coming = np.split(monthly**2, [errors.shape[1]])
    deviations = np.zeros(len(coming))
    if not monthly.any():
        return deviations
    for step, missed in enumerate(errors):
        sizes, squares = past[~np.isnan(missed)], missed[~np.isnan(missed)] ** 2
        if len(sizes) >= FEWEST and sizes.var() > 0:
            slope = max(0.0, float(np.mean((sizes - sizes.mean()) * squares) / sizes.var()))
            deviations[step] = np.sqrt(slope * max(0.0, coming[step] - sizes.mean()))
    return deviations


def _errors_in(errors: Floats, rows: Booleans) -> Floats:
    """Return the `errors` [h, T] with NaN outside these `rows`; all of them if a horizon would have none."""
    found = np.where(rows, errors, np.nan)
    return errors if np.isnan(found).all(axis=1).any() else found
