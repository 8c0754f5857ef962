"""The baseline hazard: how the log odds depend on the time since entry, whatever the features are.

Rules:
- the log odds are linear in the logarithm of the time between the basis's knots, and constant outside them.
  So a Weibull hazard is a straight line, and each quarter of the first horizon has a hazard of its own;
- an interval of a case's horizon has the log odds of its middle;
- each coefficient is the change from one knot to the next. They are intercepts: no ridge shrinks them, and
  a weak prior carries the last hazard on to times that nobody has reached.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.metrics import expit
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.protocol.risk.basis import KNOTS_A_HORIZON, RiskBasis
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.privacy.minimum import Minimum, least_subjects

KNOTS: Final = (1, 3, 5, 7, 9, 16, 32, 64, 128, 256, 1024)
"""Those of a new federation, in eighths of the horizon. They do not depend on the founder's data."""


def interval_midpoints(basis: RiskBasis) -> Floats:
    """Return the middle of each interval of the horizon, as a share of it."""
    return (np.arange(basis.parts) + 0.5) / basis.parts


def intercept_terms(basis: RiskBasis, since_entry: Floats | None, cases: int) -> Floats | None:
    """Return what each intercept is multiplied by, [n, parts, intervals]; None for a basis without knots.

    `since_entry` [n] is in horizons; without it, all cases are at entry.
    """
    if not basis.knots:
        return None
    if since_entry is None:
        since_entry = np.zeros(cases)
    shape = cases, basis.parts

    # Each change of the baseline hazard is a ramp from 0 at one knot to 1 at the next.
    log_knots = np.log(np.array(basis.knots) / KNOTS_A_HORIZON)
    log_times = np.log(since_entry[:, None] + interval_midpoints(basis))
    ramps = np.clip((log_times[:, :, None] - log_knots[:-1]) / np.diff(log_knots), 0, 1)

    # The intervals after the first may have intercepts of their own, which are the same for all cases.
    indicators = np.eye(basis.parts, basis.intervals - len(basis.knots), k=-1)
    later_intervals = np.broadcast_to(indicators, (*shape, indicators.shape[1]))
    common_intercept = np.ones(shape)
    return np.dstack([later_intervals, ramps, common_intercept])


def shares_of_knots(rows: RiskRows, basis: RiskBasis) -> Floats:
    """Return the share of each knot in the log odds of each case and interval, [n, K, knots]."""
    if rows.terms is None:
        return np.zeros((*rows.events.shape, 0))
    # A knot's share is the ramp that leads to it, less the ramp that leads on from it.
    ramps = rows.terms[:, :, -len(basis.knots) : -1]
    return -np.diff(ramps, prepend=1, append=0)


def masked_terms(rows: RiskRows, unit: Codes, basis: RiskBasis) -> Floats | None:
    """Return the intercepts' terms with those held constant that only a few cases or units set apart.

    Their cross-products with the features would be the rows of those few, such as the longest survivor's.
    `unit` [n] numbers each case's subject.
    """
    if rows.terms is None:
        return None
    minimum = Minimum(unit, basis.min_events, least_subjects(basis, unit))
    shown = rows.terms.copy()
    first_ramp = basis.intervals - len(basis.knots)
    for ramp in range(first_ramp, basis.intervals - 1):
        # The few may be those below a ramp's top, 1, or those above its foot, 0.
        for usual in (1.0, 0.0):
            is_apart = ((rows.terms[:, :, ramp] != usual) & (rows.at_risk > 0)).any(1)
            if not minimum.is_met(is_apart):
                shown[:, :, ramp] = usual
    return shown


def first_residuals(rows: RiskRows) -> Floats:
    """Return the residuals [n, K] of a secure sum's first batch; they add up to those at a risk of one half.

    A Newton step from a constant hazard overshoots where the hazard is high, and falls short where it is low.
    One pass cannot make up for that, so the residuals lead to the batch's own baseline hazard in one step.
    """
    at_one_half = rows.events - rows.at_risk / 2
    if rows.terms is None:
        return at_one_half

    # The batch's own baseline hazard, without any feature.
    null_rows = replace(rows, X=rows.X[:, :0])
    log_odds = null_rows.log_odds(null_rows.fit(0.0))
    hazard = expit(log_odds)
    mean_log_odds = np.average(log_odds, weights=rows.at_risk)
    mean_hazard = np.average(hazard, weights=rows.at_risk)

    # A step from the mean hazard expects the hazard to change by this, if it arrives at those log odds.
    linear_change = mean_hazard * (1 - mean_hazard) * (log_odds - mean_log_odds)
    residuals = rows.events - rows.at_risk * (hazard - linear_change)
    shift = rows.at_risk * (at_one_half.sum() - residuals.sum()) / rows.at_risk.sum()
    return np.asarray(residuals + shift)
