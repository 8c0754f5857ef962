"""Marks some cases' columns as constant, cut at the limit, or separating (`protocol.risk.column_mark`)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.risk.column_mark import BOTH, EVENTS, NON_EVENTS, Values, mark_of
from ledgerfed.results.risk.estimable import Counts, levels_of
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns, standardised
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.privacy.minimum import Minimum, Subjects

FEWEST_RECORDED: Final = 10
"""A column with gaps is judged by its recorded values only if so many of each outcome have one."""
_NO_OUTCOME: Final = 0


def column_marks(
    design: Design, rows: RiskRows, basis: RiskBasis, least: int, subject: Subjects | None = None
) -> tuple[int, ...]:
    """Return each column's mark; `rows` give the outcomes, and fewer than `least` subjects count as none.

    `subject` [n] numbers that of each case; by default each is its own.
    """
    minimum = Minimum.of(basis, np.arange(len(design.X)) if subject is None else subject, least)
    # Each case's outcomes as bits. A case that passes an interval before its event has both.
    has_event = rows.events.any(1)
    has_non_event = (rows.at_risk > rows.events).any(1)
    outcomes: Counts = np.bitwise_or(np.where(has_event, EVENTS, 0), np.where(has_non_event, NON_EVENTS, 0))

    present = design.present[:, modality_of_columns(basis)]
    sides_of_flags = dict(_find_sides_of_flags(design.X, present, outcomes, basis, minimum))
    is_cut = at_limit(design.X, basis)
    marks = []
    for j, (column, is_present) in enumerate(zip(design.X.T.copy(), present.T.copy(), strict=True)):
        values = column[is_present]
        differing = 0
        if len(values):
            differing = int((values != quantiles(values, 0.5)).sum())

        if not differing:
            kind = Values.UNIFORM
        elif not minimum.is_met(is_cut[:, j]):  # a mark must not tell of so few
            kind = Values.AS_THEY_ARE
        elif 2 * is_cut[:, j].sum() > differing:
            kind = Values.MOSTLY_CUT
        else:
            kind = Values.CUT

        if j in sides_of_flags:
            upper, lower = sides_of_flags[j]
        elif differing:
            upper, lower = _find_sides_of_threshold(
                column, np.where(is_present, outcomes, _NO_OUTCOME), minimum
            )
        else:
            upper, lower = _NO_OUTCOME, _NO_OUTCOME
        marks.append(mark_of(kind, upper, lower))
    return tuple(marks)


def at_limit(X: Floats, basis: RiskBasis) -> Flags:
    """Return which values [n, p] were cut; a deviation is cut with its feature, and does not count again."""
    is_linear = np.array([column.shape is Shape.LINEAR for column in basis.columns])
    return np.asarray((np.abs(X) >= (basis.limit or np.inf)) & is_linear)


def _find_sides_of_flags(
    X: Floats, present: Flags, outcomes: Counts, basis: RiskBasis, minimum: Minimum
) -> Iterator[tuple[int, tuple[int, int]]]:
    """Yield each flag's position, with the outcomes of the cases that have it and of those that do not."""
    limit = basis.limit or np.inf
    for positions in levels_of(basis):  # the flags of one variable
        ends = np.array([standardised(basis.columns[j], np.array([1.0, 0.0])) for j in positions])
        value_if_set, value_if_unset = ends.clip(-limit, limit).T
        is_set = present[:, positions] & (X[:, positions] == value_if_set)
        is_unset = present[:, positions] & (X[:, positions] == value_if_unset)
        # A category's level is compared with the reference level, whose cases have none of the flags.
        is_category = is_set.sum(1).max(initial=0) <= 1
        for level, j in enumerate(positions):
            is_reference = is_unset.all(1) if is_category else is_unset[:, level]
            upper = _unite_outcomes(outcomes, is_set[:, level], minimum)
            lower = _unite_outcomes(outcomes, is_reference, minimum)
            yield j, (upper, lower)


def _unite_outcomes(outcomes: Counts, chosen: Flags, minimum: Minimum) -> int:
    """Return which outcomes occur among some cases; none, if they are too few to be told of."""
    if not minimum.is_met(chosen):
        return _NO_OUTCOME
    return int(np.bitwise_or.reduce(outcomes[chosen]))


def _find_sides_of_threshold(values: Floats, outcomes: Counts, minimum: Minimum) -> tuple[int, int]:
    """Return the outcomes above and below a threshold; cases on it may have both."""
    events = (outcomes & EVENTS) > 0
    non_events = (outcomes & NON_EVENTS) > 0
    if not (minimum.is_met(events) and minimum.is_met(non_events)):
        return _NO_OUTCOME, _NO_OUTCOME
    sides = _find_separation(values[events], values[non_events])
    if sides != (BOTH, BOTH):
        return sides

    # Missing values are 0 whatever the outcome, and can hide that the recorded ones separate.
    events &= values != 0
    non_events &= values != 0
    of_recorded = replace(minimum, cases=max(minimum.cases, FEWEST_RECORDED))
    if not (of_recorded.is_met(events) and of_recorded.is_met(non_events)):
        return BOTH, BOTH
    return _find_separation(values[events], values[non_events])


def _find_separation(of_events: Floats, of_non_events: Floats) -> tuple[int, int]:
    """Return the outcome with the higher values and that with the lower; BOTH twice if the values overlap."""
    if of_events.min() >= of_non_events.max() and of_events.max() > of_non_events.min():
        return EVENTS, NON_EVENTS
    if of_non_events.min() >= of_events.max() and of_non_events.max() > of_events.min():
        return NON_EVENTS, EVENTS
    return BOTH, BOTH
