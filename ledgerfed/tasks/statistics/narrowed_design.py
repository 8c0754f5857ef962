"""A site's part in narrowing the ranges of a model's terms (`consensus.totals.statistics.narrowing`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ledgerfed.consensus.totals.statistics.narrowing import HALVINGS, narrow_term, narrowable_terms
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.analysis_plan import Regression, Term
from ledgerfed.tasks.statistics.cases import Cases


def count_by_halvings(fit: Regression, cases: Cases) -> list[float]:
    """Return for each narrowable term the rows that its range holds after 0, 1, … halvings, and no more."""
    counts: list[float] = []
    for at in narrowable_terms(fit):
        column, held = cases.design.z[:, at], [len(cases)]
        for halvings in range(1, HALVINGS):
            low, high = _scaled_ends(fit.terms[at], halvings)
            is_outside = ((low > -1) & (column < low)) | ((high < 1) & (column > high))
            held.append(len(cases) - int(is_outside.sum()))
        counts += (-np.diff([*held, 0])).tolist()
    return counts


def narrow_cases(fit: Regression, cases: Cases, halvings: Sequence[int]) -> Cases:
    """Return the cases with each narrowed range scaled to [-1, 1]."""
    if not any(halvings):
        return cases
    z: Floats = cases.design.z.copy(order="F")
    for at, times in zip(narrowable_terms(fit), halvings, strict=True):
        low, high = _scaled_ends(fit.terms[at], times)
        # Only another member's false counts can leave a row outside, where it would exceed the bounds.
        z[:, at] = np.clip((2 * z[:, at] - (low + high)) / (high - low), -1, 1)
    return replace(cases, design=replace(cases.design, z=z))


def _scaled_ends(term: Term, halvings: int) -> tuple[float, float]:
    narrow, ends, span = narrow_term(term, halvings), term.low + term.high, term.high - term.low
    return (2 * narrow.low - ends) / span, (2 * narrow.high - ends) / span
