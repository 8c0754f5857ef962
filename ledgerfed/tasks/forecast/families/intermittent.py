"""Intermittent demand: a combination of methods that forecast the mean demand a row.

The methods are ADIDA, which smooths the sums of as many rows as lie between two demands (Nikolopoulos et al.
2011, J. Operational Research Society 62); SBA, which smooths sizes and intervals (Syntetos & Boylan 2005,
Int. J. Forecasting 21); and TSB, which smooths sizes and the probability of a demand (Teunter et al. 2011,
European J. Operational Research 214).

Rules:
- zero is the least fitted value, since the series is standardised;
- a series is intermittent if its mean interval between demands is 1.32 rows or more;
- the methods are weighted by the likelihood of their past errors;
- a mean of few demands is divided by 1 plus its relative variance, which gives the least squared error. That
  lowers the forecast by about a tenth after ten demands, and a hundredth after a hundred.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.univariate import (
    MOST_ORIGINS,
    TINY,
    FromOrigins,
    counted,
    held,
    likelihood_weights,
    rounded,
    smoothed,
    span,
)

LEAST_INTERVAL: Final = 1.32
"""From this mean interval between demands on, a series is intermittent (Syntetos et al. 2005)."""
_SAME: Final = 1e-9
"""Values this close to zero are no demand."""


def _adida(demand: Floats, alpha: float, bucket: int) -> Floats:
    """Return the smoothed mean of buckets that end at each row."""
    from scipy.signal import lfilter

    fading = np.concatenate([[1.0], np.zeros(bucket - 1), [alpha - 1]])
    sums, weights = lfilter(np.ones(bucket), fading, [demand, np.ones(len(demand))])
    return np.asarray(sums / weights)


def _sba(demand: Floats, alpha: float, _: int) -> Floats:
    """Return the smoothed size over the smoothed interval, less the bias of that ratio."""
    at, intervals = np.flatnonzero(demand), np.full(len(demand), np.nan)
    intervals[at] = np.diff(at, prepend=-1)
    return np.nan_to_num((1 - alpha / 2) * _sizes(demand, alpha) / smoothed(intervals, alpha))


def _tsb(demand: Floats, alpha: float, _: int) -> Floats:
    """Return the smoothed size times the smoothed probability of a demand."""
    return np.nan_to_num(_sizes(demand, 0.1) * smoothed(np.sign(demand), alpha))


def _sizes(demand: Floats, alpha: float) -> Floats:
    return smoothed(np.where(demand > 0, demand, np.nan), alpha)


_METHODS: Final = {"adida": _adida, "sba": _sba, "tsb": _tsb}
_TRIED: Final = (
    *(("adida", alpha) for alpha in (0.01, 0.1, 0.2, 0.3)),
    ("sba", 0.1),
    *(("tsb", alpha) for alpha in (0.02, 0.05, 0.2)),
)


@dataclass(frozen=True, slots=True)
class FittedIntermittent(FromOrigins):
    """`zero` is no demand in standardised units, `bucket` the rows that ADIDA sums; a weight a method."""

    zero: float
    bucket: int
    weights: tuple[float, ...]
    family: ClassVar[str] = "intermittent"

    def described(self) -> dict[str, float]:
        """Return the rows in a bucket, the mean α, and the weight of each method."""
        names, alphas = map(np.array, zip(*_TRIED, strict=True))
        numbers = np.array([np.full(len(names), self.bucket), alphas, *(names == name for name in _METHODS)])
        means = rounded(np.average(numbers, axis=1, weights=self.weights))
        return dict(zip(("bucket", "alpha", *_METHODS), means, strict=True))

    def from_origins(self, values: Floats, steps: int, first: int) -> Floats:
        """Return the forecasts that each row from `first` on makes, float64 [steps, T - first]."""
        there, rate = ~np.isnan(values), np.full(len(values), np.nan)
        rates = _rates(_demand(values[there], self.zero), self.bucket)
        rate[there] = (np.array(self.weights)[:, None] * rates).sum(axis=0)
        return np.broadcast_to(self.zero + held(rate)[first:], (steps, len(values) - first))


@dataclass(frozen=True, slots=True)
class Intermittent:
    """ADIDA, SBA and TSB combined, for demand with many zeros."""

    name: ClassVar[str] = "intermittent"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True
    prior: ClassVar[float] = 8.0

    def work(self, design: Design) -> float:
        """Return the expected milliseconds of a fit and its paths; infinite without many zeros."""
        suits = span(design) and is_intermittent(design.y[design.rows])
        return 2 + span(design) / 500 if suits else np.inf

    def fit(self, design: Design) -> FittedIntermittent:
        """Return the fitted model; raises FitError when there are too few rows."""
        values = counted(design, self.name)
        known = values[~np.isnan(values)]
        zero = float(known.min())
        demand = _demand(known, zero)
        bucket = _bucket(demand)
        missed = (demand[1:] - _rates(demand, bucket)[:, :-1])[:, -MOST_ORIGINS:]
        weights = likelihood_weights((missed**2).mean(axis=1), missed.shape[1])
        return FittedIntermittent(len(values), zero, bucket, rounded(weights))


def is_intermittent(values: Floats) -> bool:
    """Return whether the least of `values` [T] repeats so often that they are intermittent demand."""
    known = values[~np.isnan(values)]
    demands = np.count_nonzero(_demand(known, known.min(initial=np.inf)))
    return bool(len(known) - demands > 1 and len(known) >= LEAST_INTERVAL * demands)


def _demand(known: Floats, zero: float) -> Floats:
    return np.where(known > zero + _SAME, known - zero, 0.0)


def _bucket(demand: Floats) -> int:
    """Return the mean interval between demands, up to the last; 1 without any."""
    at = np.flatnonzero(demand)
    return round(int(at[-1] + 1) / len(at)) if len(at) else 1


def _rates(demand: Floats, bucket: int) -> Floats:
    """Return each method's mean demand a row, as estimated after each value, float64 [methods, n]."""
    if not len(demand):
        return np.zeros((len(_TRIED), 0))
    rates = np.array([_METHODS[name](demand, alpha, bucket) for name, alpha in _TRIED])
    relative_variance = np.cumsum(demand**2) / (np.cumsum(demand) ** 2 + TINY)
    return np.asarray(rates / (1 + relative_variance))
