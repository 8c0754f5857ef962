"""The rows that a site has for one regression, as its likelihood takes them.

Rules:
- a case has passed the filters, and has every column of the model, of its propensity model and of its
  methods;
- a row with the weight 0, or that leaves no later than it enters, is left out like an incomplete one;
- `weights` are divided by the largest that the plan allows, so that they change no bound.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.analysis_plan import COX, GAUSSIAN, MILLION, AnalysisPlan, Regression
from ledgerfed.protocol.fit_methods import ATT, LARGEST_PROPENSITY_WEIGHT
from ledgerfed.tasks.statistics.design import Design, design_of, factor_values, model_of, scaled
from ledgerfed.tasks.statistics.formula import parse, parse_factor
from ledgerfed.tasks.statistics.levels import numbers_of
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.subsets import in_levels_of, narrowed, passing


@dataclass(frozen=True, slots=True, eq=False)
class Cases:
    """The `design` of n cases, with their `weights`, `offset`, `entry` and `strata`, each [n].

    The weights times `largest` are the user's. `treatment` are the same rows as cases of the propensity
    model, and `capped` of them have the largest weight in place of a larger one.
    """

    design: Design
    weights: Floats
    offset: Floats
    entry: Floats
    strata: NDArray[np.intp]
    largest: float = 1.0
    treatment: Cases | None = None
    capped: int = 0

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
        is_treated, log_odds = self.treatment.design.y > 0, self.treatment.design.z @ theta
        against = np.exp(np.minimum(np.where(is_treated, -log_odds, log_odds), 100))
        weights = np.where(is_treated, 1, against) if estimand == ATT else 1 + against
        shares = weights / LARGEST_PROPENSITY_WEIGHT
        capped = int((shares > 1).sum())
        return replace(self, weights=np.minimum(shares, 1), largest=LARGEST_PROPENSITY_WEIGHT, capped=capped)


def columns_of(fit: Regression) -> tuple[str, ...]:
    """Return the columns that a case has."""
    others = (
        fit.event,
        fit.methods.entry,
        None if fit.weights is None else fit.weights.name,
        None if fit.offset is None else parse_factor(fit.offset.name).column,
        *fit.methods.strata,
        *(() if fit.propensity is None else columns_of(fit.propensity)),
    )
    return tuple(dict.fromkeys((*parse(fit.formula).columns, *filter(None, others))))


def complete_rows(plan: AnalysisPlan, fit: Regression, rows: Rows) -> tuple[Rows, int]:
    """Return the rows that are cases, and how many others have passed the filters."""
    codebook = plan.codebook
    passed, _ = passing(rows, fit.subset, plan)
    kept = Rows(passed.complete(columns_of(fit)))

    def numbers(name: str) -> Floats:
        return numbers_of(kept.values[name], codebook[name])

    if fit.weights is not None:
        kept = kept[numbers(fit.weights.name) > 0]
    if fit.methods.entry is not None:
        kept = kept[numbers(fit.methods.entry) < numbers(parse(fit.formula).outcome.column)]
    return kept, len(passed) - len(kept)


def cases_of(plan: AnalysisPlan, fit: Regression, rows: Rows) -> Cases:
    """Return a regression's cases among a site's rows."""
    codebook, narrower = plan.codebook, narrowed(plan.codebook, fit.subset, plan.rules)
    kept, left_out = complete_rows(plan, fit, rows)

    def plain(of: Regression) -> Cases:
        described = plan.describe if plan.has_flags else None
        model = model_of(of.formula, of.family, of.event, codebook=narrower, described=described)
        design = design_of(model, in_levels_of(kept, codebook, narrower), narrower)
        is_own = of.family != COX and not of.has_intercept
        return Cases.plain(replace(design, z=design.z[:, is_own:], left_out=left_out))

    cases = replace(plain(fit), treatment=None if fit.propensity is None else plain(fit.propensity))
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
