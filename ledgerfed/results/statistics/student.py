"""Student's t and Fisher's F at any degrees of freedom; an auditor's installation has no scipy."""

from __future__ import annotations

from math import exp, lgamma, log, log1p, pi
from statistics import NormalDist
from typing import Final

_MOST_STEPS: Final = 200
_TOLERANCE: Final = 1e-11
_FRACTION_DEPTH: Final = 200  # the continued fraction has converged long before, for any number of rows


def f_tail(statistic: float, df: float, df2: float) -> float:
    """Return P(F > statistic), by the beta function's continued fraction (DLMF 8.17.22)."""
    if statistic == 0:
        return 1.0
    a, b, odds = df2 / 2, df / 2, df * statistic / df2
    x = 1 / (1 + odds)
    if statistic < 1:  # the fraction converges faster in the other tail
        return 1 - f_tail(1 / statistic, df2, df)
    fraction = 1.0
    for m in range(_FRACTION_DEPTH, 0, -1):
        even = m * (b - m) * x / ((a + 2 * m - 1) * (a + 2 * m))
        odd = -(a + m - 1) * (a + b + m - 1) * x / ((a + 2 * m - 2) * (a + 2 * m - 1))
        fraction = 1 + odd / (1 + even / fraction)
    return exp(b * log(odds) - (a + b) * log1p(odds) + lgamma(a + b) - lgamma(a + 1) - lgamma(b)) / fraction


def student_p(t: float, df: float) -> float:
    """Return the two-sided p-value of a statistic."""
    return f_tail(t * t, 1, df)


def student_bound(df: float, alpha: float = 0.05) -> float:
    """Return the statistic whose two-sided p-value is `alpha`."""
    log_height = lgamma((df + 1) / 2) - lgamma(df / 2) - log(df * pi) / 2
    # The tail is convex, so Newton's steps rise from the normal quantile and never overshoot.
    t = -NormalDist().inv_cdf(alpha / 2)
    for _ in range(_MOST_STEPS):
        density = exp(log_height - (df + 1) / 2 * log1p(t * t / df))
        step = (student_p(t, df) - alpha) / (2 * density)
        t += step
        if step < _TOLERANCE * t:
            break
    return t
