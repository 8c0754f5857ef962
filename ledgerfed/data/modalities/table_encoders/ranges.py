"""Means, spreads and extremes of many ranges of one array, without a loop over the ranges.

A range's result is computed from its own values alone. So no later value, and no other unit's, can change
even its rounding, as it would with differences of one cumulative sum.

- Ranges that begin where their series begins are read off running sums about the series' first value.
- Others are put together from blocks of 1, 2, 4, ... values, by the pairwise update of Chan, Golub and
  LeVeque (1979). That takes a pass over the array for each doubling of the longest range.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes

if TYPE_CHECKING:
    import pandas as pd

_Parts = tuple[Floats, ...]
_Merge = Callable[[_Parts, _Parts, Any, int], _Parts]
"""Joins the summaries of two neighbouring blocks, given the lengths of both."""


@dataclass(frozen=True, slots=True, eq=False)
class Origins:
    """For each value of an array: the place where its series `begins`, and the series as pandas groups by."""

    begins: Codes
    series: pd.Categorical

    @classmethod
    def of(cls, series: Codes, starts: Codes) -> Origins:
        """Return the origins of values with these numbers of `series`, which begin at `starts`."""
        import pandas as pd

        return cls(
            starts[series], pd.Categorical.from_codes(series, pd.RangeIndex(len(starts)), validate=False)
        )


@dataclass(frozen=True, slots=True, eq=False)
class Ranges:
    """The ranges [low, high) of an array, none empty; with `origins`, each begins where its series does."""

    low: Codes
    high: Codes
    origins: Origins | None = None

    @property
    def counts(self) -> Codes:
        """The length of each range."""
        return self.high - self.low

    def least(self, x: Floats) -> Floats:
        """Return the minimum of each range."""
        if self.origins is not None:
            return self._running(self.origins, x, "cummin")
        return self._folded((x,), lambda a, b, _m, _n: (np.minimum(a[0], b[0]),))[0]

    def mean(self, x: Floats) -> Floats:
        """Return the mean of each range."""
        if self.origins is not None:
            return (
                x[self.low] + self._running(self.origins, x - x[self.origins.begins], "cumsum") / self.counts
            )
        return self._folded((x,), lambda a, b, m, n: (a[0] + (b[0] - a[0]) * (n / (m + n)),))[0]

    def comoment(self, x: Floats, y: Floats) -> Floats:
        """Return each range's sum of (x - mean of x)(y - mean of y)."""
        both = (x,) if x is y else (x, y)
        if self.origins is None:
            return self._folded((*both, np.zeros(len(x))), _merged_moments)[-1]
        steps = [one - one[self.origins.begins] for one in both]
        *sums, products = (self._running(self.origins, t, "cumsum") for t in (*steps, steps[0] * steps[-1]))
        return products - sums[0] * sums[-1] / self.counts

    def _running(self, origins: Origins, x: Floats, how: str) -> Floats:
        import pandas as pd

        grouped = pd.Series(x, copy=False).groupby(origins.series, observed=False)
        running: Floats = getattr(grouped, how)().to_numpy()
        return running[self.high - 1]

    def _folded(self, blocks: _Parts, merge: _Merge) -> _Parts:
        low, counts = self.low, self.counts
        if counts.sum() < len(blocks[0]):  # few cases: the values outside their ranges need no blocks
            low = np.cumsum(counts) - counts
            inside = np.repeat(self.low - low, counts) + np.arange(counts.sum())
            blocks = tuple(part[inside] for part in blocks)
        found, reached, left = tuple(part[low] for part in blocks), low + 1, counts - 1
        for level in range(int(left.max(initial=0)).bit_length()):
            size = 1 << level
            if half := size // 2:
                blocks = merge(tuple(p[:-half] for p in blocks), tuple(p[half:] for p in blocks), half, half)
            due = np.flatnonzero(left & size)
            at = reached[due]
            joined = merge(tuple(p[due] for p in found), tuple(p[at] for p in blocks), at - low[due], size)
            for part, values in zip(found, joined, strict=True):
                part[due] = values
            reached[due] = at + size
        return found


def _merged_moments(a: _Parts, b: _Parts, m: Any, n: int) -> _Parts:
    """Join the means of one or two arrays, and their comoment."""
    steps, share = [later - mean for mean, later in zip(a[:-1], b[:-1], strict=True)], n / (m + n)
    means = (mean + step * share for mean, step in zip(a, steps, strict=False))
    return *means, a[-1] + b[-1] + steps[0] * steps[-1] * (m * share)
