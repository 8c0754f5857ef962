"""A site's part in the cross counts of a model (`consensus.totals.statistics.cross_counts`).

Rows count without their weights, and only one of each patient. An interaction is the product of its factors,
each as 0 or 1.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.totals import Quantity
from ledgerfed.tasks.statistics.counts import Sums, triangle
from ledgerfed.tasks.statistics.likelihoods import products
from ledgerfed.tasks.statistics.site_model import SiteModel


def value_sums(model: SiteModel) -> Sums:
    """Return for each numeric column the rows off its two commonest values, and then its total."""
    columns, numeric = _columns(model), numeric_columns(model.fit)
    factors = (*model.cases.design.factors, (len(columns) - 1,))
    others = {at: _off_two_values(columns[at]) for at in numeric if factors[at] == (at,)}
    return [
        [max(others.get(factor, 0) for factor in factors[at]) for at in numeric],
        [float(columns[at].sum()) for at in numeric],
    ]


def cross_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return the rows and events in each pair of terms; `numbers` are each column's cut, and the terms."""
    counted, factors = model.cases.one_of_each_patient(), model.cases.design.factors
    columns = [column[counted] for column in _columns(model)]
    cuts, terms = np.split(numbers, [len(columns)])
    *above, is_event = (column > cut for column, cut in zip(columns, cuts, strict=True))
    binary = np.ones((len(is_event), len(terms) + 1), order="F")
    for place, term in enumerate(terms, 1):
        binary[:, place] = np.all([above[factor] for factor in factors[int(term)]], axis=0)
    rows, events = (triangle(products([binary], one)) for one in (binary[:, 0], is_event * 1.0))
    return [[*rows, *events][: asked[0].size]]


def _columns(model: SiteModel) -> list[Floats]:
    return [*model.slopes.T, model.cases.design.response]


def _off_two_values(column: Floats) -> int:
    return int(np.sort(np.unique(column, return_counts=True)[1])[:-2].sum())
