"""Standardised mean differences between the groups of Table 1, as R's tableone has them.

A category has that of Yang and Dalton (2012). More than two groups have the mean over their pairs.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, groupby
from math import sqrt
from statistics import fmean
from typing import Any

import numpy as np

from ledgerfed.audit.results.study_describe import HEADER
from ledgerfed.audit.results.study_words import Row

_Group = Sequence[dict[str, Any]]


def with_differences(rows: Sequence[Row]) -> Iterator[Row]:
    """Yield rows of Table 1 with one more cell: in the group of all rows, the column's difference."""
    for _, of_column in groupby(rows, lambda row: row[0]):
        own = [*of_column]
        records = [dict(zip(HEADER, row, strict=True)) for row in own]
        *names, whole = dict.fromkeys(record["group"] for record in records)
        groups = ([record for record in records if record["group"] == name] for name in names)
        pairs = [
            *map(_between, combinations((one for one in groups if any(r["count"] != 0 for r in one)), 2))
        ]
        known = [pair for pair in pairs if pair is not None]
        mean = float(f"{fmean(known):.10g}") if pairs and known == pairs else None
        yield from ((*row, mean if row[2] == whole else None) for row in own)


def _between(pair: tuple[_Group, _Group]) -> float | None:
    """Return the difference; None if a figure is lacking, or if the groups differ without any spread."""
    if pair[0][0]["level"] is None:
        means, spreads = ([group[0][key] for group in pair] for key in ("mean", "sd"))
        if None in means + spreads or not (any(spreads) or means[0] == means[1]):
            return None
        return abs(float(means[0] - means[1])) / sqrt(fmean(sd * sd for sd in spreads) or 1)
    if any(record["count"] is None for group in pair for record in group):
        return None
    counts = np.array([[record["count"] for record in group] for group in pair], np.float64)
    one, other = counts / counts.sum(axis=1, keepdims=True)
    covariance = (np.diag(one + other) - np.outer(one, one) - np.outer(other, other)) / 2
    if not (one * other).any():
        return None
    return sqrt(
        max(0, float((one - other) @ np.linalg.pinv(covariance, 1e-12, hermitian=True) @ (one - other)))
    )
