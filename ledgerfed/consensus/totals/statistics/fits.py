"""A regression from its first sum to its table: linear, logistic, Poisson or Cox.

1. A propensity model is fitted first, like any other; members weight their rows by it.
2. A Cox model with a common baseline, or with a test on Kaplan-Meier times, opens a life table. A common
   baseline of weighted rows also needs its weighted events and exposures.
   A model with splines, powers or products narrows its ranges (`narrowing`).
3. The first sum has a matrix, and counts the rows of each guard. The fit ends there if a guard of the outcome
   has none (before rules 9, any guard), or if the complete rows or the members are too few. With an
   intercept for each member, their sizes and what varies within them count too (`site_intercepts`).
4. It is solved, or climbs to the maximum (`starts`, `newton`). The table names the terms that are not
   estimable. If a reference level has no rows, the next level that has some takes its place.
   A model for repeated measures then goes on to its covariance (`repeated`).
5. The sums at the estimate follow (`closing`, `grid`). The table's `influence` lets each member compute its
   own pull.
6. The cells of its two-valued terms are counted, for a release (`cross_counts`). For the same end, a
   linear or Poisson model asks which terms rest on a patient with a leverage near 1.

Members work in units that scale each range to [-1, 1], and each weight to at most 1; the table is in the
user's units. A plan with flags spends a sum on flags before the first matrix, and one on the pulls at the
end.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from dataclasses import dataclass, field, replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.closing import Closing, Sample
from ledgerfed.consensus.totals.statistics.cross_counts import cross_counts, value_quantities
from ledgerfed.consensus.totals.statistics.figures import (
    COLLINEAR,
    DONE,
    INCONSISTENT,
    SEPARATION,
    TOO_FEW,
    TOO_FEW_SITES,
    TOO_MANY_COLUMNS,
    Table,
    figure,
    table_of,
)
from ledgerfed.consensus.totals.statistics.life_tables import (
    Counting,
    baseline_bins,
    blocks_with_events,
    cells_as_numbers,
    first_spans,
)
from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    Vector,
    as_numbers,
    over,
    symmetric,
    times,
    triangle_size,
    widened,
)
from ledgerfed.consensus.totals.statistics.mixed import MixedSearch, is_mixed_by_site
from ledgerfed.consensus.totals.statistics.narrowing import in_written_ranges, narrow_ranges
from ledgerfed.consensus.totals.statistics.newton import (
    REFERENCE,
    SEPARATED,
    Found,
    Search,
    derivatives_of,
    has_grown,
)
from ledgerfed.consensus.totals.statistics.repeated import fit_repeated
from ledgerfed.consensus.totals.statistics.site_intercepts import (
    find_term_of_sites,
    has_too_few_weighted_rows,
    is_logistic_within_sites,
    may_be_conditional,
    needs_conditional_fit,
)
from ledgerfed.consensus.totals.statistics.starts import Finding, from_products, from_zero
from ledgerfed.consensus.totals.statistics.user_units import UserUnits
from ledgerfed.consensus.totals.statistics.visit_covariance import Covariance
from ledgerfed.consensus.totals.steps import NO_CONSENT, Consent, Reply, Steps
from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    GAUSSIAN,
    MILLION,
    POISSON,
    AnalysisPlan,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import (
    CLUSTER,
    COMMON,
    FIXED,
    LARGEST_PROPENSITY_WEIGHT,
    RANDOM,
)
from ledgerfed.protocol.totals import COUNT, FLAG, PULL, REAL, Ask, Quantity
from ledgerfed.protocol.versions import Rules

PROPENSITY: Final = "propensity-"
"""What the steps of a propensity model begin with."""
SITE_VARIANCE: Final = "the variance between members"
_MOST_MEMBERS: Final = 1 << 10
"""No registry holds more."""


def fit_steps(plan: AnalysisPlan, analysis: Regression, index: int, consent: Consent) -> Steps:
    """Ask for the sums of a regression, and return its table."""
    kind = MixedSearch if is_mixed_by_site(analysis) else Search
    fit = _Fit(plan, kind(analysis, index, rules=plan.rule_set), consent)
    if not plan.rule_set.opens_all_cells:
        return fit.table((yield from fit.with_flags()))
    if analysis.propensity is not None:
        before, fit.search.context = yield from propensity_steps(plan, analysis.propensity, index)
        fit.search.sums, fit.search.matrices = before["sums"], before["matrices"]
        fit.keys["propensity"] = before
        if not fit.search.context:
            return fit.table(Found(before["status"]))
    if analysis.methods.needs_life_table and (failed := (yield from fit.open_life_table())):
        return fit.table(failed)
    found = yield from fit.estimate()
    return fit.table((yield from fit.closed(found)) if found.theta else found)


def propensity_steps(
    plan: AnalysisPlan, model: Regression, index: int
) -> Generator[Ask, Reply, tuple[Table, tuple[str, ...]]]:
    """Fit a propensity model; return its table, and its coefficients as numbers of an ask if it stands."""
    fit = _Fit(plan, Search(model, index, prefix=PROPENSITY, rules=plan.rule_set))
    found = yield from fit.estimate()
    if found.theta:
        yield from fit.count_cells()
    return fit.table(found), as_numbers(
        in_written_ranges(found.theta, fit.search.analysis.terms, model.terms)
    )


def first_quantities(plan: AnalysisPlan, analysis: Regression, nuisance: int) -> tuple[Quantity, ...]:
    """Return the quantities of `first`: a matrix, guards, members, two weights, balance, and values."""
    cells = len(analysis.guards) + len(analysis.cross_table) + analysis.methods.by_patient
    sizes = cells + 2, 3 + len(analysis.methods.heterogeneity) + counts_small_sites(analysis, plan.rule_set)
    balance = [] if analysis.propensity is None else [2 * (3 * len(analysis.propensity.slopes) + 2)]
    return (
        *_first_matrix(analysis, nuisance),
        *(Quantity(COUNT, size, isqrt(size) + 1) for size in sizes),
        *(Quantity(REAL, size, isqrt(size) + 1) for size in (2, *balance)),
        *value_quantities(plan, analysis),
    )


def counts_small_sites(analysis: Regression, rules: Rules) -> bool:
    """Return whether `first` ends its counts of members with those too small for a fit of their own."""
    return rules.compares_within_sites and bool(analysis.methods.heterogeneity)


def starts_at_zero(analysis: Regression) -> bool:
    """Return whether a fit's first matrix is the information at 0, and not a sum of products."""
    return not analysis.has_intercept and analysis.family != GAUSSIAN


def _first_matrix(analysis: Regression, nuisance: int = 0) -> tuple[Quantity, ...]:
    if starts_at_zero(analysis):
        return derivatives_of(analysis, nuisance)
    return (Quantity(REAL, triangle_size(len(analysis.terms) + 1), len(analysis.terms) + 1),)


@dataclass(slots=True)
class _Fit:
    """A regression under way, with the `keys` that its table has so far."""

    plan: AnalysisPlan
    search: Search
    consent: Consent = NO_CONSENT
    keys: Table = field(default_factory=dict)
    sample: Sample = Sample(0, 0, (), 0)  # noqa: RUF009 (it is frozen)
    values: tuple[Vector, ...] = ()
    covariance: Covariance | None = None

    def table(self, found: Found) -> Table:
        search, analysis = self.search, self.search.analysis
        names = [term.name for term in analysis.terms]
        after = SITE_VARIANCE if isinstance(search, MixedSearch) and search.taken else analysis.outcome.name
        about = "" if found.term is None else (*names, after, after)[max(0, found.term - search.nuisance)]
        table = table_of(analysis, found.status, about=about) | {"family": analysis.family, "terms": names}
        return table | {"sums": search.sums, "matrices": search.matrices} | self.keys

    def open_life_table(self) -> Generator[Ask, Reply, Found | None]:
        """Put the life table before the numbers of all later asks; return how the fit ends, if it does."""
        search, analysis = self.search, self.search.analysis
        counting = Counting(search.index, self.plan.baselines(analysis), analysis.methods.entry is not None)
        spans = first_spans(analysis.edges)
        reply = yield from search.counted(_asking(counting.ask("life", spans)))
        cells = yield from search.counted(counting.refined(counting.cells_in(reply, spans)))
        if cells is None:
            return Found(INCONSISTENT)
        search.context += tuple(map(str, cells_as_numbers(cells)))
        if analysis.methods.baseline != COMMON:
            return None
        search.nuisance = sum(map(len, baseline_bins(cells, is_weighted=analysis.is_weighted)))
        blocks = blocks_with_events(cells)
        if analysis.is_weighted and blocks:
            reply = yield from search.ask("hazard", Quantity(REAL, 2 * blocks, isqrt(blocks) + 2))
            search.context += tuple(map(str, reply.values[0]))
        return None

    def estimate(self) -> Finding:
        """Ask for `first`, and find the maximum."""
        yield from narrow_ranges(self.search)
        search, analysis, methods = self.search, self.search.analysis, self.search.analysis.methods
        at = [0] * (search.nuisance + len(analysis.terms)) if starts_at_zero(analysis) else []
        if may_be_conditional(analysis, search.rules):
            search.context += ("0",)
        reply = yield from search.ask(
            "first", *first_quantities(self.plan, analysis, search.nuisance), at=at, has_matrix=True
        )
        search.first = search.sums
        counts, sites, weights, *rest = reply.values[len(_first_matrix(analysis, search.nuisance)) :]
        balance = () if analysis.propensity is None else rest.pop(0)
        self.values = tuple(rest)
        (*cells, rows, left_out), (members, idle, capped, *estimating) = counts, sites
        if min(*counts, *sites) < 0 or not max(estimating, default=0) <= members <= _MOST_MEMBERS:
            return Found(INCONSISTENT)
        needs_scores = counts_small_sites(analysis, search.rules) and estimating.pop() > 0
        self.keys |= {"patients": cells.pop()} if methods.by_patient else {}
        self.keys |= {"rows": rows, "left_out": left_out, "cells": cells}
        self.keys |= {"members": members, "idle": idle, "capped": capped}
        search.members = members
        own = members * (methods.site_effects == FIXED)
        needed = min(len(analysis.guards), analysis.outcome_guards if search.may_drop else len(cells))
        if failed := self._too_few(cells[:needed], rows, own):
            return failed
        search.dropped |= dict.fromkeys(_of_next_references(analysis, cells), REFERENCE)
        if (methods.site_effects == RANDOM or methods.cov_type == CLUSTER) and members < self.plan.min_sites:
            return Found(TOO_FEW_SITES)
        weight, outcomes = widened(weights)
        if analysis.is_weighted and weight <= 0:
            return Found(INCONSISTENT)
        search.scale = over(rows * ONE, weight) if analysis.is_weighted else ONE
        self.sample = Sample(
            rows,
            members,
            estimating,
            self.plan.min_sites,
            _mean_weight(analysis, weight, rows),
            self.consent,
            needs_scores,
        )
        if failed := (yield from self._check_sites(reply)):
            return failed
        if starts_at_zero(analysis):
            events = times(search.scale, outcomes) * (
                analysis.outcome.ceiling if analysis.family == POISSON else 1
            )
            information = (
                events * (rows * ONE - events) // (rows * ONE) if analysis.family == BINOMIAL else events
            )
            solution = yield from from_zero(search, reply, information)
        else:
            solution = yield from from_products(search, reply, rows - own)
        if solution.theta and analysis.visits is not None:
            repeated = yield from fit_repeated(search, analysis.visits, solution, rows)
            solution, self.covariance = repeated.found, repeated.covariance
            self.keys |= repeated.keys
        if solution.theta and search.may_drop:
            solution = self._with_reasons(solution)
        if solution.theta:
            has_events = analysis.family in (BINOMIAL, COX) and analysis.guards
            self.keys |= {
                "params": self._units(solution).params(solution.theta),
                "events": cells[0] if has_events else None,
            }
            if balance:
                self.keys["balance"] = [figure(difference, 1 << UNIT_BITS) for difference in balance]
            if self.values:
                self.keys["means"] = [figure(total, rows << UNIT_BITS) for total in self.values[1]]
        return solution

    def _check_sites(self, first: Reply) -> Generator[Ask, Reply, Found | None]:
        """Apply the rules of `site_intercepts`; return how the fit ends, if it does."""
        search, analysis, sample = self.search, self.search.analysis, self.sample
        if starts_at_zero(analysis):
            matrix = search.matrix_in(first)
        else:
            matrix = symmetric(search.totals(first, 0), len(analysis.terms) + 1)
        term = yield from find_term_of_sites(search, matrix, sample.rows)
        search.first = search.sums
        if term is not None:
            self.keys["is_of_sites"] = True
            return Found(COLLINEAR, term)

        if may_be_conditional(analysis, search.rules):
            if needs_conditional_fit(sample.rows, sample.members):
                search.context = (*search.context[:-1], "1")
                self.keys["is_conditional"] = True
        elif is_logistic_within_sites(analysis, search.rules):
            cases = sample.rows * (sample.mean_weight if analysis.methods.frequencies else ONE)
            if has_too_few_weighted_rows(cases, sample.members):
                self.keys["has_small_sites"] = True
                return Found(TOO_MANY_COLUMNS)
        return None

    def _with_reasons(self, found: Found) -> Found:
        """Name the terms that are not estimable; a model, unlike a propensity, needs one slope that is."""
        search, analysis, reasons = self.search, self.search.analysis, dict(self.search.dropped)
        if found.earlier:
            now, earlier = map(self._units(found).variances, (found.inverse, found.earlier))
            reasons |= {term: SEPARATED for term, one in enumerate(now) if has_grown(one, earlier[term])}
        if found.earlier and not search.prefix:
            if reasons.keys() >= {*range(analysis.has_intercept, len(analysis.terms))}:
                return Found(SEPARATION, found.term)
            found = replace(found, status=DONE, term=None)
        if reasons:
            self.keys["not_estimable"] = [{"term": term, "reason": reasons[term]} for term in sorted(reasons)]
        return found

    def closed(self, found: Found) -> Finding:
        """Add the keys of a fit that stands."""
        units = self._units(found)
        closing = Closing(self.search, found, self.sample, units)
        keys = yield from closing.keys()
        if keys is None:
            return Found(INCONSISTENT)
        if self.search.analysis.has_grid:
            has_intercepts = self.search.analysis.methods.site_effects == FIXED
            has_level = has_intercepts and not self.keys["idle"] and "is_conditional" not in self.keys
            keys["grid"] = yield from closing.grid(
                has_level=has_level, min_cell=self.plan.min_cell, covariance=self.covariance
            )
            if keys["grid"] is None:
                return Found(INCONSISTENT)
        self.keys |= keys | {"influence": [*self.search.context, *as_numbers(self._influence(found))]}
        if isinstance(self.search, MixedSearch):
            self.keys["variances"] = [*map(units.of_outcome, found.theta[len(self.search.analysis.terms) :])]
        yield from self.count_cells()
        if self.plan.checks_leverage(self.search.analysis):
            yield from self._check_leverage()
        return found

    def _check_leverage(self) -> Generator[Ask, Reply]:
        """Add the terms that rest on a single patient, for a release."""
        width = len(self.search.analysis.terms)
        inverse = self.search.scaled([value for row in self.search.first_inverse for value in row])
        reply = yield from self.search.ask("leverage", Quantity(COUNT, width, isqrt(width) + 1), at=inverse)
        self.keys["of_one_patient"] = [term for term, members in enumerate(reply.values[0]) if members]

    def count_cells(self) -> Generator[Ask, Reply]:
        """Add the cross counts, if it needs them."""
        self.keys |= yield from cross_counts(self.plan, self.search, self.values, self.keys["rows"])

    def with_flags(self) -> Finding:
        """Ask for all sums of a plan with flags."""
        search, analysis = self.search, self.search.analysis
        flags = [Quantity(FLAG, len(analysis.guards), max(1, self.plan.min_cell))] if analysis.guards else []
        reply = yield from search.ask("guards", *flags, Quantity(COUNT, 2))
        rows, left_out = reply.values[-1]
        if min(rows, left_out) < 0:
            return Found(INCONSISTENT)
        self.keys |= {"rows": rows, "left_out": left_out}
        if failed := self._too_few(reply.values[0] if flags else (), rows):
            return failed
        step, at = ("matrix", [0] * len(analysis.terms)) if analysis.family == COX else ("products", [])
        reply = yield from search.ask(step, *_first_matrix(analysis), at=at, has_matrix=True)
        search.first = search.sums
        if analysis.family == COX:
            (events,) = reply.values[2]
            found = replace((yield from from_zero(search, reply, events * ONE)), events=events)
        else:
            found = yield from from_products(search, reply, rows)
        if found.theta:
            units = self._units(found)
            reply = yield from search.ask(
                "pull", Quantity(PULL, len(analysis.slopes)), at=self._influence(found)
            )
            self.keys |= {
                "params": units.params(found.theta),
                "covariance": units.covariance(found.inverse, found.dispersion),
                "events": found.events,
                "pulls": [max(votes, default=0) for votes in reply.declared],
                "unexplained": figure(max(map(abs, reply.values[0])), 1 << UNIT_BITS),
            }
        return found

    def _too_few(self, guarded: Vector, rows: int, own_intercepts: int = 0) -> Found | None:
        analysis, width = self.search.analysis, len(self.search.analysis.terms)
        if not all(guarded):
            self.keys["about"] = analysis.guards[guarded.index(0)]
            return Found(TOO_FEW)
        is_wide = rows < max(self.plan.rows_per_column * width, width + own_intercepts + 1)
        return Found(TOO_MANY_COLUMNS) if is_wide else None

    def _units(self, found: Found) -> UserUnits:
        return UserUnits(self.search.analysis, len(found.theta), self.search.nuisance)

    def _influence(self, found: Found) -> list[int]:
        """Return any covariance, the coefficients, and each slope's row that turns a gradient into a pull."""
        analysis = self.search.analysis
        numbers = [*(() if self.covariance is None else self.covariance.numbers()), *found.theta]
        for j in range(
            self.search.nuisance + analysis.has_intercept, self.search.nuisance + len(analysis.terms)
        ):
            error = max(1, isqrt(max(0, found.dispersion * found.inverse[j][j])))
            numbers += self.search.scaled([over(value, error) for value in found.inverse[j]])
        return numbers


def _of_next_references(analysis: Regression, cells: Vector) -> Iterator[int]:
    """Yield the terms of the first level with rows, in each category whose reference level has none."""
    for category in analysis.categories:
        filled = [level for level, guard in enumerate(category.guards) if cells[guard]]
        yield from category.terms[filled[0] - 1] if filled and filled[0] else ()


def _asking(ask: Ask) -> Generator[Ask, Reply, Reply]:
    return (yield ask)


def _mean_weight(analysis: Regression, total: int, rows: int) -> int:
    """Return the rows' mean weight, from the `total` of weights that were divided by the largest possible."""
    if not analysis.is_weighted:
        return ONE
    largest = LARGEST_PROPENSITY_WEIGHT * MILLION if analysis.weights is None else analysis.weights.high
    return max(1, total * largest // (MILLION * rows))
