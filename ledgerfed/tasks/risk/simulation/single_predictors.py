"""The predictors that rank the outcome best by themselves, among which a reader can spot a leak."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.results.risk.feature_words import parts_of
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.data_checks.checks import MOST_CHECKED, separation
from ledgerfed.tasks.risk.model.measures.measuring import MeasuredCases, measured_cases

NAMED: Final = 3


@dataclass(frozen=True, slots=True)
class SinglePredictor:
    """A variable's best feature, with its AUROC pooled and within sites, in the better direction."""

    modality: str
    feature: str
    auroc: float
    auroc_within_sites: float


def strongest_predictors(basis: RiskBasis, cohorts: Iterable[Cohort], *, pool: bool) -> list[SinglePredictor]:
    """Return the NAMED best variables within members, or in one `pool`; none without both outcomes."""
    outcomes, weights, values = [], [], []
    for cohort in cohorts:
        measured = MeasuredCases.of(cohort[measured_cases(basis, cohort)])
        known = measured.cohort[measured.known]
        outcomes.append(known.y)
        weights.append(np.ones(len(known)) if measured.weights is None else measured.weights[measured.known])
        values.append(known.design.X if known.design.recorded is None else known.design.recorded)
    chosen = slice(None, None, 1 + sum(map(len, outcomes)) // MOST_CHECKED)
    y, w = np.concatenate(outcomes)[chosen], np.concatenate(weights)[chosen]
    if not 0 < y.sum() < len(y):
        return []
    sites = None if pool else np.repeat(np.arange(len(outcomes)), [*map(len, outcomes)])[chosen]

    best: dict[tuple[str, str], SinglePredictor] = {}
    for modality, variable, feature, recorded in _candidates(basis, np.vstack(values)[chosen]):
        within = separation(y, recorded, w, sites)
        candidate = SinglePredictor(modality, feature, separation(y, recorded, w), within)
        if within > best.setdefault((modality, variable), candidate).auroc_within_sites:
            best[modality, variable] = candidate
    return sorted(best.values(), key=lambda predictor: -predictor.auroc_within_sites)[:NAMED]


def _candidates(basis: RiskBasis, values: Floats) -> Iterator[tuple[str, str, str, Floats]]:
    """Yield each feature's modality, variable, name and values, and then those of the reference levels."""
    flags_by_category: dict[tuple[str, str, str], list[Floats]] = {}
    for column, recorded in zip(basis.columns, values.T, strict=True):
        if column.shape is not Shape.LINEAR or column.point is not None:
            continue
        parts = parts_of(basis, column.modality, column.feature)
        yield column.modality, parts.variable, column.feature, recorded
        if parts.reference:
            flags_by_category.setdefault((column.modality, parts.variable, parts.reference), []).append(
                recorded
            )
    for (modality, variable, reference), flags in flags_by_category.items():
        if len(flags) > 1:  # of two levels, one flag says all
            yield modality, variable, f"{variable}={reference}", 1 - np.sum(flags, axis=0)


def describe_predictors(predictors: Sequence[SinglePredictor]) -> list[str]:
    """Return the sentence that names them, if there are any."""
    if not predictors:
        return []
    named = ", ".join(f"{predictor.feature!r} {predictor.auroc:.2f}" for predictor in predictors)
    by = "AUROC"
    if any(predictor.auroc != predictor.auroc_within_sites for predictor in predictors):
        by = "AUROC within sites (and pooled)"
        named = ", ".join(f"{p.feature!r} {p.auroc_within_sites:.2f} ({p.auroc:.2f})" for p in predictors)
    return [f"strongest single predictors, by {by}: {named}; leave out any that is known only afterwards"]
