"""Standardised mean differences (SMD) between the groups of Table 1, as R's tableone has them.

- For a numeric column, it is the distance of two means, over the root of the mean of the two variances.
- For a category, it is that of Yang and Dalton (2012): the Mahalanobis distance of the levels' shares.
- More than two groups have the mean over their pairs. A group without any value is left out.

They are computed from the rows of Table 1 alone, so those of a release follow from its rounded figures. Such
a row is of one column, level and group, and the last group is that of all rows.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, groupby
from math import sqrt
from statistics import fmean
from typing import Any

import numpy as np

from ledgerfed.results.statistics.describe import HEADER
from ledgerfed.results.statistics.words import Row

Group = Sequence[dict[str, Any]]
"""A column's rows in one group: one for each level, or the one of a numeric column."""


def groups_by_column(rows: Sequence[Row]) -> dict[Any, list[Group]]:
    """Return the groups in which each column may have a value, without the group of all rows."""
    columns: dict[Any, list[Group]] = {}
    for column, rows_of_column in groupby(rows, lambda row: row[0]):
        records = [dict(zip(HEADER, row, strict=False)) for row in rows_of_column]
        *names, _ = dict.fromkeys(record["group"] for record in records)
        groups = [[record for record in records if record["group"] == name] for name in names]
        # A redacted count is None, and may stand for some rows.
        columns[column] = [group for group in groups if any(record["count"] != 0 for record in group)]
    return columns


def with_differences(rows: Sequence[Row]) -> Iterator[Row]:
    """Yield rows of Table 1 with one more cell: in the group of all rows, the column's difference."""
    differences = {column: _average_over_pairs(groups) for column, groups in groups_by_column(rows).items()}
    for row in rows:
        is_of_all_rows = row[2] == rows[-1][2]
        yield *row, differences[row[0]] if is_of_all_rows else None


def _average_over_pairs(groups: Sequence[Group]) -> float | None:
    """Return the mean difference with ten digits; None if there is no pair, or any pair has none."""
    differences = []
    for left, right in combinations(groups, 2):
        is_numeric = left[0]["level"] is None
        difference = _compare_means(left[0], right[0]) if is_numeric else _compare_shares(left, right)
        if difference is None:
            return None
        differences.append(difference)
    return float(f"{fmean(differences):.10g}") if differences else None


def _compare_means(left: dict[str, Any], right: dict[str, Any]) -> float | None:
    """Return the difference; None if a figure is lacking, or if the groups differ without any spread."""
    means, sds = (left["mean"], right["mean"]), (left["sd"], right["sd"])
    if None in means or None in sds:
        return None
    if not any(sds) and means[0] != means[1]:
        return None
    variance = fmean(sd * sd for sd in sds)
    return abs(float(means[0] - means[1])) / sqrt(variance or 1)


def _compare_shares(left: Group, right: Group) -> float | None:
    """Return the difference; None if a count is redacted, or if the groups have no level in common."""
    if any(record["count"] is None for record in (*left, *right)):
        return None
    counts = np.array([[record["count"] for record in group] for group in (left, right)], np.float64)
    p, q = counts / counts.sum(axis=1, keepdims=True)
    if not (p * q).any():
        return None
    # The mean of two multinomial covariances. It is singular, since shares add up to 1.
    covariance = (np.diag(p + q) - np.outer(p, p) - np.outer(q, q)) / 2
    return sqrt(max(0, float((p - q) @ np.linalg.pinv(covariance, 1e-12, hermitian=True) @ (p - q))))
