"""The rows that a site has for one regression, as its likelihood takes them.

Rules:
- a case has passed the filters, and has every column of the model, of its propensity model and of its
  methods;
- a row with the weight 0, or that leaves no later than it enters, is left out like an incomplete one;
- `weights` are divided by the largest that the plan allows, so that they change no bound.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.statistics.analysis_plan import (
    COX,
    GAUSSIAN,
    MILLION,
    AnalysisPlan,
    Curves,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import ATT, LARGEST_PROPENSITY_WEIGHT
from ledgerfed.tasks.statistics.levels import numbers_of
from ledgerfed.tasks.statistics.plans.design import Design, design_of, factor_values, model_of, scaled
from ledgerfed.tasks.statistics.plans.formula import parse, parse_factor
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.subsets import in_levels_of, narrowed, passing

_SCATTER, _PRIME = 48_271, 65_537


@dataclass(frozen=True, slots=True, eq=False)
class Cases:
    """The `design` of n cases, with their `weights`, `offset`, `entry` and `strata`, each [n].

    The weights times `largest` are the user's. `treatment` are the same rows as cases of the propensity
    model, and `capped` of them have the largest weight in place of a larger one. Some may have
    a `competing` event, and several one `patient`.
    """

    design: Design
    weights: Floats
    offset: Floats
    entry: Floats
    strata: NDArray[np.intp]
    largest: float = 1.0
    treatment: Cases | None = None
    capped: int = 0
    competing: Booleans | None = None
    patient: NDArray[np.intp] | None = None

    @classmethod
    def plain(cls, design: Design) -> Cases:
        """Return the cases of a model without methods."""
        n = len(design.z)
        return cls(design, np.ones(n), np.zeros(n), np.broadcast_to(-1.0, n), np.zeros(n, np.intp))

    def __len__(self) -> int:
        return len(self.weights)

    def weighted(self, theta: Floats, estimand: str) -> Cases:
        """Return the cases with the weights of the propensity model at these coefficients."""
        assert self.treatment is not None
        weights, capped = propensity_weights(self.treatment, theta, estimand)
        return replace(self, weights=weights, largest=LARGEST_PROPENSITY_WEIGHT, capped=capped)

    def one_of_each_patient(self) -> NDArray[np.intp]:
        """Return a row of each patient, from all visits alike; a cell has at least so many patients."""
        if self.patient is None:
            return np.arange(len(self))
        rows = np.bincount(self.patient)
        ordered = np.lexsort((self.design.response, *self.design.z.T, self.patient))
        return ordered[rows.cumsum() - rows + np.arange(len(rows)) * _SCATTER % _PRIME % rows]


def propensity_weights(treatment: Cases, theta: Floats, estimand: str) -> tuple[Floats, int]:
    """Return the weights at these coefficients as shares of the largest, and how many would be larger."""
    is_treated, log_odds = treatment.design.y > 0, treatment.design.z @ theta
    against = np.exp(np.minimum(np.where(is_treated, -log_odds, log_odds), 100))
    shares = (
        np.where(is_treated, 1, against) if estimand == ATT else 1 + against
    ) / LARGEST_PROPENSITY_WEIGHT
    return np.minimum(shares, 1), int((shares > 1).sum())


def columns_of(analysis: Curves | Regression) -> tuple[str, ...]:
    """Return the columns that a complete row has."""
    own: tuple[str | None, ...]
    if isinstance(analysis, Curves):
        own = analysis.time, analysis.event, analysis.by, analysis.competing
    else:
        methods = analysis.methods
        offset = None if analysis.offset is None else parse_factor(analysis.offset.name).column
        own = *parse(analysis.formula).columns, analysis.event, methods.entry, methods.competing, offset
        own += methods.strata
    of_weights = () if analysis.propensity is None else columns_of(analysis.propensity)
    weights = None if analysis.weights is None else analysis.weights.name
    return tuple(dict.fromkeys(filter(None, (*own, weights, *of_weights))))


def complete_rows(plan: AnalysisPlan, fit: Curves | Regression, rows: Rows) -> tuple[Rows, int]:
    """Return the rows that are cases, and how many others have passed the filters."""
    codebook = plan.codebook
    passed, _ = passing(rows, fit.subset, plan)
    kept = Rows(passed.complete(columns_of(fit)))

    def numbers(name: str) -> Floats:
        return numbers_of(kept.values[name], codebook[name])

    if fit.weights is not None:
        kept = kept[numbers(fit.weights.name) > 0]
    if isinstance(fit, Regression) and fit.methods.entry is not None:
        kept = kept[numbers(fit.methods.entry) < numbers(parse(fit.formula).outcome.column)]
    return kept, len(passed) - len(kept)


def plain_cases(
    plan: AnalysisPlan, fit: Regression, subset: Sequence[str], kept: Rows, left_out: int
) -> Cases:
    """Return the rows that `complete_rows` has kept as the cases of a formula, without any method."""
    codebook, narrower = plan.codebook, narrowed(plan.codebook, subset, plan.rules)
    described = None if plan.rule_set.opens_all_cells else plan.describe
    model = model_of(
        fit.formula, fit.family, fit.event, codebook=narrower, described=described, rules=plan.rules
    )
    design = design_of(model, in_levels_of(kept, codebook, narrower), narrower)
    is_own = fit.family != COX and not fit.has_intercept
    patient = np.unique(kept.values[PATIENT], return_inverse=True)[1] if PATIENT in kept.values else None
    return replace(Cases.plain(replace(design, z=design.z[:, is_own:], left_out=left_out)), patient=patient)


def cases_of(plan: AnalysisPlan, fit: Regression, rows: Rows) -> Cases:
    """Return a regression's cases among a site's rows."""
    codebook, (kept, left_out) = plan.codebook, complete_rows(plan, fit, rows)
    cases = plain_cases(plan, fit, fit.subset, kept, left_out)
    if fit.propensity is not None:
        cases = replace(cases, treatment=plain_cases(plan, fit.propensity, fit.subset, kept, left_out))
    if fit.methods.competing is not None:
        cases = replace(cases, competing=(kept.values[fit.methods.competing] == 1) & (cases.design.y == 0))
    if fit.offset is not None:
        offset = factor_values(parse_factor(fit.offset.name), kept.values, codebook)
        if fit.family == GAUSSIAN:
            cases = replace(
                cases, design=replace(cases.design, y=scaled(cases.design.outcome - offset, fit.outcome))
            )
        else:
            cases = replace(cases, offset=offset)
    if fit.weights is not None:
        weights, largest = (
            numbers_of(kept.values[fit.weights.name], codebook[fit.weights.name]),
            fit.weights.high,
        )
        cases = replace(cases, weights=weights / (largest / MILLION), largest=largest / MILLION)
    if (entry := fit.methods.entry) is not None:
        cases = replace(cases, entry=numbers_of(kept.values[entry], codebook[entry]))
    for name in fit.methods.strata:
        cases = replace(cases, strata=cases.strata * plan.groups(name) + kept.values[name].astype(np.intp))
    return cases
