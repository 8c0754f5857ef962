"""The predictors that rank the outcome best by themselves, among which a reader can spot a leak.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.audit.results.feature_words import parts_of
from ledgerfed.protocol.risk_basis import RiskBasis, Shape
from ledgerfed.tasks.risk.model.checks import MOST_CHECKED, separation
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.measuring import Measured, measured_cases

NAMED: Final = 3


@dataclass(frozen=True, slots=True)
class SinglePredictor:
    """A variable's best feature, with its AUROC in the better direction."""

    modality: str
    feature: str
    auroc: float


def strongest_predictors(basis: RiskBasis, cohorts: Iterable[Cohort]) -> list[SinglePredictor]:
    """Return the NAMED best variables on all members' measured cases; none without both outcomes."""
    outcomes, weights, values = [], [], []
    for cohort in cohorts:
        measured = Measured.of(cohort[measured_cases(basis, cohort)])
        known = measured.cohort[measured.known]
        outcomes.append(known.y)
        weights.append(np.ones(len(known)) if measured.weights is None else measured.weights[measured.known])
        values.append(known.design.X if known.design.recorded is None else known.design.recorded)
    chosen = slice(None, None, 1 + sum(map(len, outcomes)) // MOST_CHECKED)
    y, w = np.concatenate(outcomes)[chosen], np.concatenate(weights)[chosen]
    if not 0 < y.sum() < len(y):
        return []

    features = [
        SinglePredictor(column.modality, column.feature, separation(y, recorded, w))
        for column, recorded in zip(basis.columns, np.vstack(values)[chosen].T, strict=True)
        if column.shape is Shape.LINEAR and column.point is None
    ]
    best: dict[tuple[str, str], SinglePredictor] = {}
    for feature in sorted(features, key=lambda feature: -feature.auroc):
        variable = parts_of(basis, feature.modality, feature.feature).variable
        best.setdefault((feature.modality, variable), feature)
    return [*best.values()][:NAMED]


def describe_predictors(predictors: Sequence[SinglePredictor]) -> list[str]:
    """Return the sentence that names them, if there are any."""
    if not predictors:
        return []
    named = ", ".join(f"{predictor.feature!r} {predictor.auroc:.2f}" for predictor in predictors)
    return [f"strongest single predictors, by AUROC: {named}; leave out any that is known only afterwards"]
