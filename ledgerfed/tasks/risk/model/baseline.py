"""The baseline hazard: how the log odds depend on the time since entry, whatever the features are.

Rules:
- the log odds are linear in the logarithm of the time between the basis's knots, and constant outside them.
  So a Weibull hazard is a straight line, and each quarter of the first horizon has a hazard of its own;
- an interval of a case's horizon has the log odds of its middle;
- each coefficient is the change from one knot to the next. They are intercepts: no ridge shrinks them, and
  a weak prior carries the last hazard on to times that nobody has reached.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.labels import Codes
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import KNOTS_A_HORIZON, RiskBasis
from ledgerfed.tasks.risk.model.likelihood import RiskRows

KNOTS: Final = (1, 3, 5, 7, 9, 16, 32, 64, 128, 256, 1024)
"""Those of a new federation, in eighths of the horizon. They do not depend on the founder's data."""


def middles(basis: RiskBasis) -> Floats:
    """Return the middle of each interval of the horizon, as a share of it."""
    return (np.arange(basis.parts) + 0.5) / basis.parts


def intercept_terms(basis: RiskBasis, since_entry: Floats | None, cases: int) -> Floats | None:
    """Return what each intercept is multiplied by, [n, parts, intervals]; None for a basis without knots.

    `since_entry` [n] is in horizons; without it, all cases are at entry.
    """
    if not basis.knots:
        return None
    began = np.zeros(cases) if since_entry is None else since_entry
    knots, time = np.log(np.array(basis.knots) / KNOTS_A_HORIZON), np.log(began[:, None] + middles(basis))
    ramps = np.clip((time[:, :, None] - knots[:-1]) / np.diff(knots), 0, 1)
    later = np.eye(basis.parts, basis.intervals - len(basis.knots), k=-1)
    shape = cases, basis.parts
    return np.dstack([np.broadcast_to(later, (*shape, later.shape[1])), ramps, np.ones(shape)])


def nearness(rows: RiskRows, basis: RiskBasis) -> Floats:
    """Return the share of each knot in the log odds of each case and interval, [n, K, knots]."""
    if rows.terms is None:
        return np.zeros((*rows.events.shape, 0))
    return -np.diff(rows.terms[:, :, -len(basis.knots) : -1], prepend=1, append=0)


def shown_terms(rows: RiskRows, unit: Codes, basis: RiskBasis) -> Floats | None:
    """Return the intercepts' terms with those held constant that only a few cases or units set apart.

    Their cross-products with the features would be the rows of those few, such as the longest survivor's.
    `unit` [n] numbers each case's patient or machine.
    """
    if rows.terms is None:
        return None
    shown = rows.terms.copy()
    for k in range(basis.intervals - len(basis.knots), basis.intervals - 1):
        for usual in (1.0, 0.0):
            apart = ((rows.terms[:, :, k] != usual) & (rows.at_risk > 0)).any(1)
            if apart.sum() < basis.min_events or len(np.unique(unit[apart])) < basis.min_units:
                shown[:, :, k] = usual
    return shown


def first_residuals(rows: RiskRows) -> Floats:
    """Return the residuals [n, K] of a secure sum's first batch; they add up to those at a risk of one half.

    A Newton step from a constant hazard overshoots where the hazard is high, and falls short where it is low.
    One pass cannot make up for that, so the residuals lead to the batch's own baseline hazard in one step.
    """
    plain = rows.events - rows.at_risk / 2
    if rows.terms is None:
        return plain
    alone = replace(rows, X=rows.X[:, :0])
    log_odds = alone.log_odds(alone.fit(0.0))
    hazard, level = expit(log_odds), np.average(log_odds, weights=rows.at_risk)
    rate = np.average(hazard, weights=rows.at_risk)
    found = rows.events - rows.at_risk * (hazard - rate * (1 - rate) * (log_odds - level))
    return np.asarray(found + rows.at_risk * (plain.sum() - found.sum()) / rows.at_risk.sum())
