"""Tests between the groups of Table 1, as R's `chisq.test`, `t.test` and `oneway.test` have them by default.

They use the rows of Table 1 alone, so those of a release follow from its figures and tell nothing more.
"""

from __future__ import annotations

from dataclasses import replace
from math import sqrt
from typing import Final

import numpy as np

from ledgerfed.results.statistics.curves import chi_square_tail
from ledgerfed.results.statistics.differences import Group, groups_by_column
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.student import f_tail
from ledgerfed.results.statistics.words import Row

TESTS: Final = "tests"
_HEADER: Final = ("column", "test", "statistic", "df", "df2", "p")
_FEW_EXPECTED: Final = 5  # below this count, R warns that the chi-square distribution may not fit
_LEVEL: Final = 0.05


def add_tests(result: AnalysisResult) -> AnalysisResult:
    """Return a Table 1 of several groups with its tests; each row names its method, or why it has none."""
    slack = 0
    if result.is_released and result.plan is not None:
        slack = (result.plan.round_to or 1) // 2
    rows = tuple((column, *_test(groups, slack)) for column, groups in groups_by_column(result.rows).items())
    title = "Tests between the groups, not adjusted for site"
    if result.is_released:
        title += " (approximate, from the released figures)"
    return replace(result, parts=(*result.parts, Part(TESTS, title, _HEADER, rows)))


def _test(groups: list[Group], slack: int) -> Row:
    if any(record["count"] is None for group in groups for record in group):
        return _no_test("a count is redacted")
    if len(groups) < 2:
        return _no_test("fewer than two groups have values")
    return _test_means(groups) if groups[0][0]["level"] is None else _test_counts(groups, slack)


def _no_test(why: str) -> Row:
    return f"none: {why}", None, None, None, None


def _test_counts(groups: list[Group], slack: int) -> Row:
    """Return Pearson's test of the levels that have rows, with Yates's correction in a two-by-two table.

    Rounding may have moved each count by `slack`. If that could turn the verdict, the test's name says so.
    """
    counts = np.array([[record["count"] for record in group] for group in groups], np.float64)
    counts = counts[:, counts.any(axis=0)]
    df = (counts.shape[0] - 1) * (counts.shape[1] - 1)
    if df == 0:
        return _no_test("all have one level")
    expected = np.outer(counts.sum(axis=1), counts.sum(axis=0)) / counts.sum()
    name, distances = "chi-square", np.abs(counts - expected)
    if df == 1:
        name, distances = "chi-square (Yates)", np.maximum(distances - 0.5, 0)
    if expected.min() < _FEW_EXPECTED:
        name += f"; rough, an expected count is below {_FEW_EXPECTED}"
    least, most = (
        chi_square_tail(float((np.maximum(distances + move, 0) ** 2 / expected).sum()), df)
        for move in (slack, -slack)
    )
    if least < _LEVEL <= most:
        name += f"; undecided, rounding allows p from {least:.1g} to {most:.1g}"
    statistic = float((distances**2 / expected).sum())
    return name, statistic, df, None, chi_square_tail(statistic, df)


def _test_means(groups: list[Group]) -> Row:
    """Return Welch's t test of the first group less the second, or his ANOVA of more groups."""
    if any(record["sd"] is None or record["count"] < 2 for (record,) in groups):
        return _no_test("a group has no SD")
    counts, means, sds = np.array([(record["count"], record["mean"], record["sd"]) for (record,) in groups]).T
    k, variances = len(groups), sds**2 / counts  # those of the means
    if k == 2 and variances.any():
        t = float(means[0] - means[1]) / sqrt(variances.sum())
        df = float(variances.sum() ** 2 / (variances**2 / (counts - 1)).sum())
        return "Welch's t", t, df, None, f_tail(t * t, 1, df)
    if not variances.all():
        return _no_test("a group's values are all equal")
    weights = 1 / variances
    between = float((weights * (means - np.average(means, weights=weights)) ** 2).sum()) / (k - 1)
    imbalance = float(((1 - weights / weights.sum()) ** 2 / (counts - 1)).sum()) / (k * k - 1)
    f, df2 = between / (1 + 2 * (k - 2) * imbalance), 1 / (3 * imbalance)
    return "Welch's ANOVA", f, k - 1, df2, f_tail(f, k - 1, df2)
