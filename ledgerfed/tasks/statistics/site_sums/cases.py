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
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.protocol.statistics.analysis_plan import (
    COX,
    GAUSSIAN,
    MILLION,
    AnalysisPlan,
    Curves,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import ATT, LARGEST_PROPENSITY_WEIGHT
from ledgerfed.tasks.statistics.plans.design import Design, design_of, factor_values, model_of, scaled
from ledgerfed.tasks.statistics.plans.formula import parse, parse_factor
from ledgerfed.tasks.statistics.plans.variables import Codebook
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.subsets import apply_filters, narrow_codebook, reindex_levels

_SCATTER: Final = 48_271
_PRIME: Final = 65_537
"""A patient's number times _SCATTER, modulo _PRIME, picks one of its rows without a random draw."""
_LARGEST_LOG_ODDS: Final = 100
"""Keeps the odds finite. Their weight is capped far below that."""


@dataclass(frozen=True, slots=True, eq=False)
class Cases:
    """The n cases of a regression.

    Attributes:
        design: their terms and outcomes.
        weights: their weights [n], as shares of `largest`.
        offset: what is added to each linear predictor [n].
        entry: the time after which each is at risk [n]; -1 without delayed entry.
        strata: the number of each one's stratum [n].
        largest: the largest weight that the plan allows, in the user's units.
        treatment: the same rows as cases of the propensity model.
        capped: how many have the largest weight in place of a larger one.
        competing: which have a competing event [n], and not the event itself.
        patient: the number of each one's patient [n]; None if every row is a patient.
        visit: in a model for repeated measures, the position of each one's visit among the model's [n].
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
    visit: NDArray[np.intp] | None = None

    @classmethod
    def plain(cls, design: Design) -> Cases:
        """Return the cases of a model without methods."""
        n = len(design.z)
        return cls(
            design=design,
            weights=np.ones(n),
            offset=np.zeros(n),
            entry=np.broadcast_to(-1.0, n),
            strata=np.zeros(n, np.intp),
        )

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
        row_counts = np.bincount(self.patient)
        # A patient's rows are sorted by their values, so that the order of the table does not matter.
        by_patient = np.lexsort((self.design.response, *self.design.z.T, self.patient))
        first_rows = row_counts.cumsum() - row_counts
        scattered = np.arange(len(row_counts)) * _SCATTER % _PRIME
        return np.asarray(by_patient[first_rows + scattered % row_counts])


def propensity_weights(treatment: Cases, theta: Floats, estimand: str) -> tuple[Floats, int]:
    """Return the weights [n] at these coefficients as shares of the largest, and how many would be larger."""
    is_treated = treatment.design.y > 0
    log_odds = treatment.design.z @ theta
    log_odds_of_other_arm = np.where(is_treated, -log_odds, log_odds)
    odds_of_other_arm = np.exp(np.minimum(log_odds_of_other_arm, _LARGEST_LOG_ODDS))
    if estimand == ATT:  # the controls are weighted to resemble the treated
        shares = np.where(is_treated, 1, odds_of_other_arm) / LARGEST_PROPENSITY_WEIGHT
    else:  # 1 + odds is the inverse of the probability of the row's own arm
        shares = (1 + odds_of_other_arm) / LARGEST_PROPENSITY_WEIGHT
    return np.minimum(shares, 1), int((shares > 1).sum())


def columns_of(analysis: Curves | Regression) -> tuple[str, ...]:
    """Return the columns that a complete row has, each once."""
    columns: list[str | None]
    if isinstance(analysis, Curves):
        columns = [analysis.time, analysis.event, analysis.by, analysis.competing]
    else:
        methods = analysis.methods
        offset = None if analysis.offset is None else parse_factor(analysis.offset.name).column
        columns = [*parse(analysis.formula).columns, analysis.event, methods.entry, methods.competing, offset]
        columns += methods.strata
        if analysis.visits is not None:
            columns.append(analysis.visits.column)
    if analysis.weights is not None:
        columns.append(analysis.weights.name)
    if analysis.propensity is not None:
        columns += columns_of(analysis.propensity)
    return tuple(dict.fromkeys(name for name in columns if name))


def select_cases(plan: AnalysisPlan, fit: Curves | Regression, rows: Rows) -> Booleans:
    """Return which rows [n] are cases if they pass the filters."""
    codebook = plan.codebook
    is_case = rows.has(columns_of(fit))
    if fit.weights is not None:
        is_case &= _read_numbers(rows, fit.weights.name, codebook) > 0
    if isinstance(fit, Regression) and fit.methods.entry is not None:
        entries = _read_numbers(rows, fit.methods.entry, codebook)
        is_case &= entries < _read_numbers(rows, parse(fit.formula).outcome.column, codebook)
    return is_case


def complete_rows(plan: AnalysisPlan, fit: Curves | Regression, rows: Rows) -> tuple[Rows, int]:
    """Return the rows that are cases, and how many others have passed the filters."""
    passed, _ = apply_filters(rows, fit.subset, plan)
    kept = Rows(passed.complete(columns_of(fit)))
    is_case = select_cases(plan, fit, kept)
    if not is_case.all():
        kept = kept[is_case]
    return kept, len(passed) - len(kept)


def plain_cases(
    plan: AnalysisPlan, fit: Regression, subset: Sequence[str], kept: Rows, left_out: int
) -> Cases:
    """Return the rows that `complete_rows` has kept as the cases of a formula, without any method."""
    narrowed_codebook = narrow_codebook(plan.codebook, subset, plan.rules)
    described = None if plan.rule_set.opens_all_cells else plan.describe
    model = model_of(
        fit.formula, fit.family, fit.event, codebook=narrowed_codebook, described=described, rules=plan.rules
    )
    design = design_of(model, reindex_levels(kept, plan.codebook, narrowed_codebook), narrowed_codebook)

    # Under fixed site effects the site solves for its own intercept, so the formula's is no term.
    has_own_intercept = fit.family != COX and not fit.has_intercept
    first_term = 1 if has_own_intercept else 0
    design = replace(design, z=design.z[:, first_term:], left_out=left_out)

    patient = None
    if PATIENT in kept.values:  # numbered anew, since some patients may have no case
        _, patient = np.unique(kept.values[PATIENT], return_inverse=True)
    return replace(Cases.plain(design), patient=patient)


def cases_of(plan: AnalysisPlan, fit: Regression, rows: Rows) -> Cases:
    """Return a regression's cases among a site's rows."""
    codebook = plan.codebook
    kept, left_out = complete_rows(plan, fit, rows)
    cases = plain_cases(plan, fit, fit.subset, kept, left_out)
    if fit.propensity is not None:
        cases = replace(cases, treatment=plain_cases(plan, fit.propensity, fit.subset, kept, left_out))
    if fit.visits is not None:  # a filter can leave the model fewer levels than the column has
        levels = [*map(codebook[fit.visits.column].levels.index, fit.visits.levels)]
        cases = replace(cases, visit=np.searchsorted(levels, kept.values[fit.visits.column]))
    if fit.methods.competing is not None:
        has_competing_event = kept.values[fit.methods.competing] == 1
        # A row with both events counts as having the event of interest.
        cases = replace(cases, competing=has_competing_event & (cases.design.y == 0))
    if fit.offset is not None:
        offset = factor_values(parse_factor(fit.offset.name), kept.values, codebook)
        if fit.family == GAUSSIAN:  # the outcome is scaled, so its offset must be taken off before
            y = scaled(cases.design.outcome - offset, fit.outcome)
            cases = replace(cases, design=replace(cases.design, y=y))
        else:
            cases = replace(cases, offset=offset)
    if fit.weights is not None:
        weights = _read_numbers(kept, fit.weights.name, codebook)
        largest = fit.weights.high / MILLION
        cases = replace(cases, weights=weights / largest, largest=largest)
    if fit.methods.entry is not None:
        cases = replace(cases, entry=_read_numbers(kept, fit.methods.entry, codebook))
    for name in fit.methods.strata:  # each combination of levels gets a number
        strata = cases.strata * plan.groups(name) + kept.values[name].astype(np.intp)
        cases = replace(cases, strata=strata)
    return cases


def _read_numbers(rows: Rows, name: str, codebook: Codebook) -> Floats:
    return numbers_of(rows.values[name], codebook[name])
