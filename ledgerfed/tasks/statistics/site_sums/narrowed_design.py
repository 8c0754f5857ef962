"""A site's part in narrowing the ranges of a model's terms (`consensus.totals.statistics.narrowing`)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ledgerfed.consensus.totals.statistics.narrowing import BINS, narrowable_terms
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import Regression
from ledgerfed.tasks.statistics.site_sums.cases import Cases


def count_in_bins(fit: Regression, cases: Cases) -> list[float]:
    """Return for each narrowable term the rows in equal bins of the range by which the cases are scaled."""
    counts: list[float] = []
    for position in narrowable_terms(fit):
        rows_by_bin, _ = np.histogram(np.clip(cases.design.z[:, position], -1, 1), BINS, (-1, 1))
        counts += rows_by_bin.tolist()
    return counts


def narrow_cases(fit: Regression, cases: Cases, ranges: Sequence[int]) -> Cases:
    """Return the cases scaled by narrower `ranges`: both ends of each narrowable term, in millionths."""
    if not ranges:
        return cases
    z: Floats = cases.design.z.copy(order="F")
    for position, low, high in zip(narrowable_terms(fit), ranges[::2], ranges[1::2], strict=True):
        written = fit.terms[position]
        stretch = (written.high - written.low) / (high - low)
        shift = (written.high + written.low - high - low) / (high - low)
        # Only another member's false counts can leave a row outside, where it would exceed the bounds.
        z[:, position] = np.clip(z[:, position] * stretch + shift, -1, 1)
    return replace(cases, design=replace(cases.design, z=z))
