"""A certified global risk model as a JSON document, for use without ledgerfed (docs/tasks/risk-export.md).

Rules:
- the document holds all that `risk.model.predictions.predict.Predictor` computes a global risk from, and
  nothing of a member's own; so every member gets the same one for a round;
- a change that makes the documented script give other risks needs a new VERSION. A model that needs
  nothing new keeps its earlier version, so that scripts that were copied then go on working.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import KNOTS_A_HORIZON, Column, Point, RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.risk.rule import Condition
from ledgerfed.results.risk.odds_ratios import MEAN_DEVIATION
from ledgerfed.tasks.risk.model.baseline import interval_midpoints
from ledgerfed.tasks.risk.model.likelihood import intercepts
from ledgerfed.tasks.risk.model.personalisation.model_kinds import CERTIFIED, KIND
from ledgerfed.tasks.risk.model.predictions.needed_history import Need, history_in_words, needs_of
from ledgerfed.tasks.risk.model.predictions.overlap import DISCOUNT
from ledgerfed.tasks.risk.model.shared_model import global_theta, with_means

FORMAT: Final = "ledgerfed-risk-model"
VERSION: Final = 5
WITHOUT_DATES: Final = 4
"""The version of a model whose encoders know every row from its time on, and that gives every case a risk."""
WITHOUT_RULES: Final = 3
"""The version of one that also has no rules, and no modalities that were never seen together."""
WITHOUT_POINTS: Final = 2
"""The version of one that has no operating points either."""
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
    "This {} no information matrix. `precision` is the identity, so that a missing modality "
    "counts as being at its centre; compute no confidence interval from it."
)
_ONLY_MEANS: Final = (
    "This fit publishes no information matrix. `precision` only makes a missing modality count as being at "
    "its mean; compute no confidence interval from it."
)
_UNFINISHED: Final = "The fit had not converged in this round."


def export_model(
    basis: RiskBasis,
    model: GlobalModel,
    fit: Fit,
    number: int,
    *,
    with_precision: bool = True,
    unlearned: Sequence[int] = (),
) -> dict[str, Any]:
    """Return the document of the model of the round `number`; `basis` has the units of that round.

    The precision holds cross-products of patients' rows, so only `with_precision` is it included.
    `unlearned` are the positions of the columns whose rare values get no risk (`withholding`).
    """
    shared = with_means(basis, model, fit)
    features = len(basis.columns)

    # After the features come the later intervals, the changes from knot to knot, and the common intercept.
    of_time = global_theta(model, fit)[features:]
    later_intervals = basis.intervals - max(1, len(basis.knots))
    knot_changes = of_time[later_intervals:-1]
    interval_intercepts = intercepts(np.r_[of_time[:later_intervals], of_time[-1]])

    # The document has the precision of the features and the common intercept alone.
    kept = [*range(features), basis.width - 1]
    has_precision = with_precision and fit.information is None
    has_means = fit.means is not None
    precision = shared.precision[np.ix_(kept, kept)] if has_precision or has_means else np.eye(len(kept))

    notes = [*NOTES]
    if has_means:
        notes.append(_ONLY_MEANS)
    elif not has_precision:
        notes.append(_NO_PRECISION.format("fit publishes" if with_precision else "file has"))
    if basis.site_intercepts:
        notes.append(_OWN_BASE_RATES)
    if not fit.converged:
        notes.append(_UNFINISHED)

    # The earliest version that can hold the model keeps scripts working that were copied then.
    apart = [[basis.modalities[position] for position in pair] for pair in fit.apart or ()]
    if unlearned or any(encoding.dates_next_day for encoding in basis.encodings):
        version = VERSION
    elif basis.rules or apart:
        version = WITHOUT_DATES
    elif basis.points:
        version = WITHOUT_RULES
    else:
        version = WITHOUT_POINTS

    document: dict[str, Any] = {
        "format": FORMAT,
        "version": version,
        "round": number,
        "model": to_hex(model.hash()),
        KIND: CERTIFIED,
        "converged": fit.converged,
        "notes": notes,
        "outcome": basis.outcome,
        "horizon": basis.horizon or None,
        "encoders": [encoding.document() for encoding in basis.encodings],
        "history": [_export_need(basis, need) for need in needs_of(basis)],
        "limit": basis.limit or None,
        "mean_deviation": MEAN_DEVIATION,
        "columns": [*map(_export_column, basis.columns, shared.theta[:features].tolist())],
        # Intervals without intercepts of their own all repeat the common one.
        "intercepts": np.resize(interval_intercepts, basis.parts).tolist(),
        "middles": interval_midpoints(basis).tolist(),
        "knots": [knot / KNOTS_A_HORIZON for knot in basis.knots] or [1.0],
        "baseline": np.cumsum([0.0, *knot_changes]).tolist(),
        "precision": precision.tolist(),
        "has_precision": has_precision,
    }
    if apart:
        document.update(apart=apart, discount=DISCOUNT)
    if unlearned:
        document.update(unlearned=[*unlearned])
    return document


def export_bytes(document: dict[str, Any]) -> bytes:
    """Return the file of a model's document."""
    return (json.dumps(document, indent=1) + "\n").encode()


def _export_need(basis: RiskBasis, need: Need) -> dict[str, Any]:
    return {
        "modality": need.modality,
        "needs": history_in_words(basis)[need.modality],
        "window": need.window or None,
        "values": need.values or None,
        "from_entry": not need.window and not need.values,
    }


def _export_column(column: Column, coefficient: float) -> dict[str, Any]:
    document: dict[str, Any] = {
        "modality": column.modality,
        "feature": column.feature,
        "log_shift": None if column.log_shift is None else float(column.log_shift),
        "centre": float(column.centre),
        "scale": float(column.scale),
        "shape": column.shape.value,
        "coefficient": coefficient,
    }
    if column.rule is not None:
        document["rule"] = [_export_condition(condition) for condition in column.rule.conditions]
    if column.point is not None:
        document["point"] = _export_point(column.point)
    return document


def _export_condition(condition: Condition) -> dict[str, Any]:
    threshold = float(condition.threshold or 0)
    return {"feature": condition.feature, "above": condition.above, "threshold": threshold}


def _export_point(point: Point) -> dict[str, Any]:
    """Return a point with the `weights` that a case has at its `values`, between which they are linear."""
    weights = []
    if point.rises:
        weights += [0, 1]
    if point.falls:
        weights += [1, 0]
    return {
        "name": point.label,
        "modality": point.modality,
        "features": [*point.features],
        "values": [*map(float, (*point.rises, *point.falls))],
        "weights": weights,
    }
