"""Marks the columns of some cases: constant, cut at the limit, or separating (`protocol.risk.column_mark`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.risk.column_mark import BOTH, EVENTS, NON_EVENTS, Values, mark_of
from ledgerfed.results.risk.estimable import Counts, levels_of
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.units import Design, modality_of_columns, standardised

FEWEST_RECORDED: Final = 10
"""A column with gaps is judged by its recorded values only if so many of each outcome have one."""


def column_marks(design: Design, rows: RiskRows, basis: RiskBasis, least: int) -> tuple[int, ...]:
    """Return each column's mark; `rows` give the outcomes, and fewer than `least` cases count as none."""
    outcomes = np.asarray(EVENTS * rows.events.any(1) + NON_EVENTS * (rows.at_risk > rows.events).any(1))
    present = design.present[:, modality_of_columns(basis)]
    sides = dict(_of_flags(design.X, present, outcomes, basis, least))
    cut, marks = at_limit(design.X, basis).sum(0), []
    for j, (column, has) in enumerate(zip(design.X.T.copy(), present.T.copy(), strict=True)):
        values, kind = column[has], Values.AS_THEY_ARE
        if not (differing := int((values != quantiles(values, 0.5)).sum()) if len(values) else 0):
            kind = Values.UNIFORM
        elif cut[j] >= least:
            kind = Values.MOSTLY_CUT if 2 * cut[j] > differing else Values.CUT
        if j not in sides:
            sides[j] = _of_threshold(values, outcomes[has], least) if differing else (0, 0)
        marks.append(mark_of(kind, *sides[j]))
    return tuple(marks)


def at_limit(X: Floats, basis: RiskBasis) -> Flags:
    """Return which values [n, p] were cut; a deviation is cut with its feature, and does not count again."""
    is_linear = np.array([column.shape is Shape.LINEAR for column in basis.columns])
    return np.asarray((np.abs(X) >= (basis.limit or np.inf)) & is_linear)


def _of_flags(
    X: Floats, present: Flags, outcomes: Counts, basis: RiskBasis, least: int
) -> Iterator[tuple[int, tuple[int, int]]]:
    limit = basis.limit or np.inf
    for places in levels_of(basis):
        ends = np.array([standardised(basis.columns[j], np.array([1.0, 0.0])) for j in places])
        has, lacks = (present[:, places] & (X[:, places] == end) for end in ends.clip(-limit, limit).T)
        is_category = has.sum(1).max(initial=0) <= 1
        for k, j in enumerate(places):
            lower = lacks.all(1) if is_category else lacks[:, k]
            yield j, (_seen(outcomes[has[:, k]], least), _seen(outcomes[lower], least))


def _seen(outcomes: Counts, least: int) -> int:
    return int(np.bitwise_or.reduce(outcomes)) if len(outcomes) >= least else 0


def _of_threshold(values: Floats, outcomes: Counts, least: int) -> tuple[int, int]:
    """Return the outcomes above and below a threshold; cases on it may have both."""
    recorded, of_kind = values != 0, [outcomes & kind > 0 for kind in (EVENTS, NON_EVENTS)]
    for chosen, fewest in ((True, least), (recorded, max(least, FEWEST_RECORDED))):
        ones, zeros = (values[chosen & has] for has in of_kind)
        if min(len(ones), len(zeros)) < fewest:
            return (BOTH, BOTH) if chosen is recorded else (0, 0)
        if ones.min() >= zeros.max() and ones.max() > zeros.min():
            return EVENTS, NON_EVENTS
        if zeros.min() >= ones.max() and zeros.max() > ones.min():
            return NON_EVENTS, EVENTS
    return BOTH, BOTH
