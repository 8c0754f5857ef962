"""Compares a site's own means with those of all others, to find a column in a wrong unit.

The others' mean is the total less the site's own, so nothing is sent, and only its operator is told. Rules:
- both sides need FEWEST rows, and means that differ by a factor of FACTOR or more. A column with negative
  values has no such scale, and one with a single value describes the site: both are left alone;
- the difference must exceed the SD of the smaller values, and four standard errors. That SD is the site's
  own, scaled down by the factor if the others have the smaller values;
- follow-up differs more between honest sites, and needs FOLLOW_UP_FACTOR.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import sqrt
from typing import Final, NamedTuple

from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.numbers import readable
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan

FEWEST: Final = 10
FACTOR, FOLLOW_UP_FACTOR = 2.0, 5.0
"""A pound is 2.2 times less than a kilogram, and a week has seven days."""


class Compared(NamedTuple):
    """A site's `own` values of a `column`, and the `mean` of all sites' so many `rows`."""

    column: str
    own: Floats
    mean: float
    rows: int
    factor: float = FACTOR

    def others_if_unlike(self) -> float | None:
        """Return the mean of the other sites, if it seems to be in another unit."""
        rest = self.rows - len(self.own)
        if min(len(self.own), rest) < FEWEST or not 0 <= self.own.min() < self.own.max():
            return None
        own, others = float(self.own.mean()), float(self.mean * self.rows - self.own.sum()) / rest
        if own * others <= 0 or 1 / self.factor < own / others < self.factor:
            return None
        smaller_sd = float(self.own.std()) * min(1.0, others / own)
        return (
            others if abs(own - others) > smaller_sd * max(1.0, 4 / sqrt(min(len(self.own), rest))) else None
        )


def unit_notes(comparisons: Iterable[Compared], plan: AnalysisPlan, whose: str) -> Iterator[str]:
    """Yield a note on each column in which the site seems to have another unit; `whose` begins it."""
    for comparison in comparisons:
        mean_of_others = comparison.others_if_unlike()
        if mean_of_others is None:
            continue
        unit = plan.variable(comparison.column).measured_in
        expected = f", which should be {unit}" if unit else ""
        yield (
            f"{whose} mean of {comparison.column} is {readable(float(comparison.own.mean()))}, and that "
            f"of all other sites {readable(mean_of_others)}; check the unit{expected}"
        )
