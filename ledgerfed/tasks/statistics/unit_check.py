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

from collections.abc import Iterator
from math import sqrt
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.numbers import readable
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves, Describe, Regression
from ledgerfed.results.statistics.analysis import AnalysisResult
from ledgerfed.tasks.statistics.levels import numbers_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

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


def unit_notes(shown: AnalysisResult, index: int, site: SiteAnswers, whose: str) -> Iterator[str]:
    """Yield a note on each column of a result in which the site seems to have another unit."""
    plan = shown.plan
    if plan is None or not plan.rule_set.checks_units or not shown.rows:
        return
    for comparison in _compared(shown, plan, index, site):
        if (others := comparison.others_if_unlike()) is not None:
            unit = plan.variable(comparison.column).measured_in
            expected = f", which should be {unit}" if unit else ""
            yield (
                f"{whose} mean of {comparison.column} is {readable(float(comparison.own.mean()))}, and that "
                f"of all other sites {readable(others)}; check the unit{expected}"
            )


def _compared(shown: AnalysisResult, plan: AnalysisPlan, index: int, site: SiteAnswers) -> Iterator[Compared]:
    analysis, table = shown.analysis, shown.table
    if isinstance(analysis, Describe):
        rows = site.described_rows(analysis)
        for variable, column in zip(plan.described(analysis), table["columns"], strict=True):
            if variable.is_numeric and not variable.levels and column["mean"][-1] is not None:
                own = numbers_of(rows.values[variable.name], variable)
                yield Compared(
                    variable.name, own[~np.isnan(own)], float(column["mean"][-1]), sum(column["counts"][-1])
                )
    elif isinstance(analysis, Curves):
        edges = np.array(analysis.edges) / MILLION
        middles, ended = (edges[:-1] + edges[1:]) / 2, -np.diff(np.sum(table["at_risk"], axis=0), append=0)
        own = middles[np.searchsorted(edges[1:-1], site.curve_rows(analysis).followed.time)]
        yield Compared(analysis.time, own, middles @ ended / table["rows"], table["rows"], FOLLOW_UP_FACTOR)
    elif isinstance(analysis, Regression) and "means" in table:
        design, terms = site.cases(index, analysis).design, (*analysis.slopes, analysis.outcome)
        columns = [*design.z[:, analysis.has_intercept :].T, design.response]
        for at, mean in zip(numeric_columns(analysis), map(float, table["means"]), strict=True):
            term, source = terms[at], plan.codebook.get(terms[at].name)
            if (
                source is not None
                and not source.levels
                and (term.low, term.high) == (source.low, source.high)
            ):
                middle, half = (term.low + term.high) / (2 * MILLION), (term.high - term.low) / (2 * MILLION)
                yield Compared(term.name, middle + half * columns[at], middle + half * mean, table["rows"])
