"""A certified global risk model as a JSON document, for use without ledgerfed (docs/how-to/risk-export.md).

Rules:
- the document holds all that `risk.model.predict.Predictor` computes a global risk from, and nothing of a
  member's own; so every member gets the same one for a round;
- a change that makes the documented script give other risks needs a new VERSION. A model that needs
  nothing new keeps its earlier version, so that scripts that were copied then go on working.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import KNOTS_A_HORIZON, Column, Point, RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.risk.rule import Condition
from ledgerfed.results.risk.odds_ratios import MEAN_DEVIATION
from ledgerfed.tasks.risk.model.baseline import middles
from ledgerfed.tasks.risk.model.likelihood import intercepts
from ledgerfed.tasks.risk.model.model_kinds import CERTIFIED, KIND
from ledgerfed.tasks.risk.model.needed_history import Need, history_in_words, needs_of
from ledgerfed.tasks.risk.model.overlap import DISCOUNT
from ledgerfed.tasks.risk.model.shared_model import global_theta, in_floats

FORMAT: Final = "ledgerfed-risk-model"
VERSION: Final = 4
WITHOUT_RULES: Final = 3
WITHOUT_POINTS: Final = 2
NOTES: Final = (
    "This is the federation's global model, not a member's personal model. `ledgerfed predict` blends it "
    "with the member's own model and base rate, so its risks differ.",
    "The encoders are not included: the input is their features, such as a laboratory value's last result, "
    "in the federation's units of measurement. No value is checked for its unit or range.",
)
_OWN_BASE_RATES: Final = (
    "Each member of this federation has its own base rate, which is not included; recalibrate the "
    "intercepts for your site."
)
_NO_PRECISION: Final = (
    "This fit publishes no information matrix. `precision` is the identity, so that a missing modality "
    "counts as being at its centre; compute no confidence interval from it."
)
_UNFINISHED: Final = "The fit had not converged in this round."


def exported(basis: RiskBasis, model: GlobalModel, fit: Fit, number: int) -> dict[str, Any]:
    """Return the document of the model of the round `number`; `basis` has the units of that round."""
    shared, features = in_floats(model), len(basis.columns)
    kept, theta = [*range(features), basis.width - 1], global_theta(model, fit)[features:]
    changes = theta[basis.intervals - max(1, len(basis.knots)) : -1]
    has_precision = fit.information is None
    precision = shared.precision[np.ix_(kept, kept)] if has_precision else np.eye(len(kept))
    apart = [[basis.modalities[position] for position in pair] for pair in fit.apart or ()]
    applies = {
        _NO_PRECISION: not has_precision,
        _OWN_BASE_RATES: basis.site_intercepts,
        _UNFINISHED: not fit.converged,
    }
    return {
        "format": FORMAT,
        "version": VERSION if basis.rules or apart else WITHOUT_RULES if basis.points else WITHOUT_POINTS,
        "round": number,
        "model": to_hex(model.hash()),
        KIND: CERTIFIED,
        "converged": fit.converged,
        "notes": [*NOTES, *filter(applies.get, applies)],
        "outcome": basis.outcome,
        "horizon": basis.horizon or None,
        "encoders": [encoding.document() for encoding in basis.encodings],
        "history": [_history(basis, need) for need in needs_of(basis)],
        "limit": basis.limit or None,
        "mean_deviation": MEAN_DEVIATION,
        "columns": [*map(_column, basis.columns, shared.theta[:features].tolist())],
        "intercepts": np.resize(
            intercepts(np.r_[theta[: -1 - len(changes)], theta[-1]]), basis.parts
        ).tolist(),
        "middles": middles(basis).tolist(),
        "knots": [knot / KNOTS_A_HORIZON for knot in basis.knots] or [1.0],
        "baseline": np.cumsum([0.0, *changes]).tolist(),
        "precision": precision.tolist(),
        "has_precision": has_precision,
    } | ({"apart": apart, "discount": DISCOUNT} if apart else {})


def _history(basis: RiskBasis, need: Need) -> dict[str, Any]:
    return {
        "modality": need.modality,
        "needs": history_in_words(basis)[need.modality],
        "window": need.window or None,
        "values": need.values or None,
        "from_entry": not need.window and not need.values,
    }


def _column(column: Column, coefficient: float) -> dict[str, Any]:
    return {
        "modality": column.modality,
        "feature": column.feature,
        "log_shift": None if column.log_shift is None else float(column.log_shift),
        "centre": float(column.centre),
        "scale": float(column.scale),
        "shape": column.shape.value,
        "coefficient": coefficient,
        **({} if column.rule is None else {"rule": [*map(_condition, column.rule.conditions)]}),
    } | ({} if column.point is None else {"point": _point(column.point)})


def _condition(one: Condition) -> dict[str, Any]:
    return {"feature": one.feature, "above": one.above, "threshold": float(one.threshold or 0)}


def _point(point: Point) -> dict[str, Any]:
    return {
        "name": point.label,
        "modality": point.modality,
        "features": [*point.features],
        "values": [*map(float, (*point.rises, *point.falls))],
        "weights": [0, 1][: len(point.rises)] + [1, 0][: len(point.falls)],
    }
