"""Compares a site's own means with those of all others, to find a column in a wrong unit.

The others' mean is the total less the site's own, so nothing is sent, and only its operator is told. Rules:
- both sides need FEWEST rows, and means that differ by a factor of FACTOR or more. A column with negative
  values has no such scale, and one with a single value describes the site: both are left alone;
- the difference must exceed the SD of the smaller values, and four standard errors. That SD is the site's
  own, scaled down by the factor if the others have the smaller values;
- follow-up differs more between honest sites, and needs FOLLOW_UP_FACTOR.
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
_STANDARD_ERRORS: Final = 4
"""Chance alone hardly ever moves a mean so far."""


class MeanComparison(NamedTuple):
    """A site's values of one column, beside the pooled mean.

    Attributes:
        column: the column's name.
        values: the site's values [n], without missing ones.
        mean: that of all sites, this one included.
        rows: the number of values behind that mean.
        factor: the least ratio of the means that suggests another unit.
    """

    column: str
    values: Floats
    mean: float
    rows: int
    factor: float = FACTOR

    def find_discrepant_mean(self) -> float | None:
        """Return the mean of the other sites, if it seems to be in another unit."""
        other_rows = self.rows - len(self.values)
        fewer_rows = min(len(self.values), other_rows)
        if fewer_rows < FEWEST:
            return None
        # Negative values have no ratio scale, and a single value describes the site.
        has_scale = 0 <= self.values.min() < self.values.max()
        if not has_scale:
            return None

        site_mean = float(self.values.mean())
        other_mean = float(self.mean * self.rows - self.values.sum()) / other_rows
        if site_mean * other_mean <= 0:  # no change of unit turns one into the other
            return None
        if other_mean <= 1 and {*self.values.tolist()} == {0, 1}:  # a share of yeses has no unit
            return None
        if 1 / self.factor < site_mean / other_mean < self.factor:
            return None

        # The site knows only its own SD. If the others' values are smaller, so is their SD.
        smaller_sd = float(self.values.std()) * min(1.0, other_mean / site_mean)
        least_difference = smaller_sd * max(1.0, _STANDARD_ERRORS / sqrt(fewer_rows))
        return other_mean if abs(site_mean - other_mean) > least_difference else None


def unit_notes(comparisons: Iterable[MeanComparison], plan: AnalysisPlan, whose: str) -> Iterator[str]:
    """Yield a note on each column in which the site seems to have another unit; `whose` begins it."""
    for comparison in comparisons:
        mean_of_others = comparison.find_discrepant_mean()
        if mean_of_others is None:
            continue
        unit = plan.variable(comparison.column).measured_in
        expected = f", which should be {unit}" if unit else ""
        yield (
            f"{whose} mean of {comparison.column} is {readable(float(comparison.values.mean()))}, and that "
            f"of all other sites {readable(mean_of_others)}; check the unit{expected}"
        )
