"""The sums at a fit's estimate: dispersion, robust errors, the estimate within members, and tests.

Rules:
- one sum has all parts that the model needs. Their size per row is not known before, so a member whose answer
  exceeds a bound says so, and the sum is asked again with wider ones;
- a second moment of members' own figures is asked only of `min_sites` members or more;
- Cochran's Q takes each member's variance as known, and so rejects too often where some are small. From rules
  13 on, all members then give one Newton step from the common estimate, and one factor scales all their
  variances. Q is then a score test of the term's interaction with the members.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping, Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import Table, figure, pieces
from ledgerfed.consensus.totals.statistics.grid import Grid, grid_sizes
from ledgerfed.consensus.totals.statistics.linear import (
    FIXED_FLOOR,
    ONE,
    Vector,
    applied,
    as_numbers,
    inner,
    over,
    part_of,
    partial_inverse,
    root,
    score_test,
    symmetric,
    times,
    triangle_size,
    widened,
)
from ledgerfed.consensus.totals.statistics.named_sites import SITES, may_name, site_estimates
from ledgerfed.consensus.totals.statistics.newton import Found, Search
from ledgerfed.consensus.totals.statistics.user_units import UserUnits
from ledgerfed.consensus.totals.statistics.visit_covariance import Covariance
from ledgerfed.consensus.totals.steps import NO_CONSENT, Consent, Reply
from ledgerfed.protocol.statistics.analysis_plan import COX, GAUSSIAN, POISSON, Regression
from ledgerfed.protocol.statistics.fit_methods import CLUSTER, COMMON, FIXED, HC1, NONROBUST, RANDOM
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity

PARTS: Final = ("pearson", "meat", "within", "within_matrix", "ph", "ph_matrix", "moments")
"""The parts of a closing sum, in their order."""
_WIDENINGS: Final = (8, 18, 28)


@dataclass(frozen=True, slots=True)
class Sample:
    """The complete `rows`, the `members` that have any, and those with their own estimate of each term.

    `mean_weight` is that of the rows, with 128 places. It `needs_scores` if a member's own fit is too unsure
    for a test of heterogeneity.
    """

    rows: int
    members: int
    estimating: Sequence[int]
    min_sites: int
    mean_weight: int = ONE
    consent: Consent = NO_CONSENT
    needs_scores: bool = False


def closing_sizes(analysis: Regression, sample: Sample, nuisance: int) -> dict[str, int]:
    """Return how many real numbers each part has; a common baseline has `nuisance` coefficients."""
    methods, width, slopes = analysis.methods, len(analysis.terms), len(analysis.slopes)
    is_pooled = analysis.kind == "glm" and methods.site_effects is None and sample.members > 1
    tested = nuisance + (methods.baseline == COMMON) + 2 * width if methods.ph_test else 0
    sizes = (
        int(analysis.family == POISSON),
        triangle_size(width) * (methods.cov_type != NONROBUST),
        slopes * is_pooled,
        triangle_size(slopes) * (is_pooled and sample.members >= sample.min_sites),
        tested,
        triangle_size(tested),
        0 if sample.needs_scores else 4 * sum(count >= sample.min_sites for count in sample.estimating),
    )
    return dict(zip(PARTS, sizes, strict=True))


@dataclass(frozen=True, slots=True)
class Closing:
    """Asks for the last sums of a fit that stands."""

    search: Search
    found: Found
    sample: Sample
    units: UserUnits

    def keys(self) -> Generator[Ask, Reply, Table | None]:
        """Return the covariance and what else the table gains; None if an answer exceeds every bound."""
        analysis, sample, found = self.search.analysis, self.sample, self.found
        sizes = closing_sizes(analysis, sample, self.search.nuisance)
        compared = dict(zip(analysis.methods.heterogeneity, sample.estimating, strict=True))
        terms = [term for term, members in compared.items() if members >= sample.min_sites]
        rows = self.units.whitening(found) if sizes["meat"] else []
        at = [*found.theta, *(times(self.search.scale, value) for row in rows for value in row)]
        if sizes["moments"]:
            at += (number for term in terms for number in (term * ONE, self._error(term)))
        if sizes["ph"] and self.search.rules.scales_pivot_floor:
            at += map(self._test_scale, range(len(analysis.terms)))
        parts = yield from self._unheld("closing", sizes, at)
        if parts is None:
            return None
        table: Table = {"covariance": self._covariance(parts.get("meat"))}
        if "pearson" in parts:
            pearson = times(times(self.search.scale, parts["pearson"][0]), sample.mean_weight)
            table["dispersion"] = figure(pearson, self._freedom)
        if "within" in parts:
            table["within"] = self._within(parts["within"], parts.get("within_matrix"))
        if "ph" in parts:
            table |= self._ph_test(parts["ph"], parts["ph_matrix"])
        if compared:
            if sample.needs_scores:
                spread = yield from self._heterogeneity_by_scores(compared, terms)
                table["is_score_test"] = True
            else:
                moments = dict(zip(terms, pieces(parts.get("moments", ()), 4), strict=True))
                spread = yield from self._heterogeneity(compared, moments, {})
            if spread is None:
                return None
            yield from self._add_named_sites(spread)
            table["heterogeneity"] = spread
        return table

    def grid(
        self, *, has_level: bool, min_cell: int, covariance: Covariance | None
    ) -> Generator[Ask, Reply, Table | None]:
        """Return the table's key `grid`; None if an answer exceeds every bound."""
        search, sample, found = self.search, self.sample, self.found
        directions = 0 if covariance is None else covariance.directions
        sizes = grid_sizes(search.analysis, has_level=has_level, directions=directions)
        # The root of the rows keeps the digits of the level's variance, at any size of the members.
        full_weight = isqrt(sample.rows) if sample.members >= sample.min_sites else 0
        at = [full_weight * ONE, max(1, min_cell) * ONE, root(found.dispersion)]
        at += [*(() if covariance is None else covariance.numbers()), *found.theta]
        parts = yield from self._unheld("grid", sizes, at)
        if parts is None:
            return None
        factor = over(self._dispersion, search.scale)
        if search.analysis.methods.cov_type != NONROBUST:
            factor = times(found.dispersion, self._robust_factor)
        inverse = [search.scaled(row) for row in found.inverse]
        grid = Grid(
            fit=search.analysis,
            units=self.units,
            rows=sample.rows,
            scale=search.scale if search.analysis.methods.frequencies else ONE,
            inverse=inverse,
            factor=factor,
        )
        return grid.table(parts)

    def _add_named_sites(self, spread: Sequence[Table]) -> Generator[Ask, Reply]:
        """Add the consenting sites' estimates to the lines that may have them."""
        search, sample = self.search, self.sample
        lines = [line for line in spread if may_name(sample.consent, line["members"], sample.min_sites)]
        terms = [line["term"] for line in lines]
        at = [*self.found.theta, *(number for term in terms for number in (term * ONE, self._error(term)))]
        steps = site_estimates(search.index, sample.consent, len(terms), search.context + as_numbers(at))
        for line, term, sites in zip(lines, terms, (yield from search.counted(steps)), strict=True):
            common, unit = self.found.theta[search.nuisance + term], self._error(term)
            line[SITES] = [
                {
                    "member": site.member,
                    "coef": self.units.slope(term, common + times(unit, site.value)),
                    "se": self.units.slope(term, times(unit, site.error)),
                    "is_small": site.is_small,
                }
                for site in sites
            ]

    def _unheld(
        self, step: str, sizes: Mapping[str, int], at: Vector
    ) -> Generator[Ask, Reply, dict[str, Vector] | None]:
        """Return the totals of the parts that have a size. The numbers begin with all sizes."""
        asked = {name: size for name, size in sizes.items() if size}
        if not asked:
            return {}
        largest = self.search.analysis.outcome.ceiling if self.search.analysis.family == POISSON else 1
        bounds = {
            name: (isqrt(size) + 1) * (largest if "within" in name else 1) for name, size in asked.items()
        }
        at = [*(size * ONE for size in sizes.values()), *at]
        has_matrix = not asked.keys().isdisjoint(("meat", "within_matrix", "ph_matrix"))
        for bits in _WIDENINGS:
            reals = (Quantity(REAL, size, min(bounds[name] << bits, 1 << 52)) for name, size in asked.items())
            reply = yield from self.search.ask(step, *reals, Quantity(COUNT, 1), at=at, has_matrix=has_matrix)
            if not reply.values[-1][0]:
                return dict(zip(asked, map(widened, reply.values), strict=False))
        return None

    @property
    def _cases(self) -> int:
        """The rows, or the sum of their weights if these are frequencies; with 128 places."""
        return self.sample.rows * (
            self.sample.mean_weight if self.search.analysis.methods.frequencies else ONE
        )

    @property
    def _freedom(self) -> int:
        analysis = self.search.analysis
        fitted = self.search.rank + self.sample.members * (analysis.methods.site_effects == FIXED)
        return max(ONE, self._cases - fitted * ONE)

    @property
    def _dispersion(self) -> int:
        """The factor of the inverse matrix, whose rows had a mean weight of 1."""
        analysis = self.search.analysis
        if analysis.family != GAUSSIAN:
            return over(self.found.dispersion, self.sample.mean_weight)
        if not analysis.methods.frequencies:
            return self.found.dispersion
        fitted = self.search.rank + self.sample.members * (analysis.methods.site_effects == FIXED)
        return over(self.found.dispersion * (self.sample.rows - fitted), self._freedom)

    def _error(self, term: int) -> int:
        at = self.search.nuisance + term
        return max(1, isqrt(max(0, self._dispersion * self.found.inverse[at][at])))

    def _test_scale(self, term: int) -> int:
        """Return the factor that keeps a term's digits in the test of proportional hazards, at any range."""
        return 0 if term in self.search.dropped else max(ONE, self._error(term))

    def _covariance(self, meat: Vector | None) -> list[str]:
        if meat is None:
            return self.units.covariance(self.found.inverse, self._dispersion)
        return self.units.robust_covariance(self.found, [times(self._robust_factor, value) for value in meat])

    @property
    def _robust_factor(self) -> int:
        """The correction of robust variances for few rows or members."""
        analysis, members = self.search.analysis, self.sample.members
        if analysis.methods.cov_type == HC1:
            return over(self._cases, self._freedom)
        if analysis.methods.cov_type == CLUSTER and analysis.family != COX:
            return over(members, members - 1)
        return ONE

    def _within(self, totals: Vector, triangle: Vector | None) -> list[Table]:
        """Return one Newton step towards the model with an intercept for each member, by term.

        Without its matrix, the step has the pooled one, and so is too short.
        """
        gradient, slopes = self.search.scaled(totals), range(len(totals))
        pooled = part_of(self.found.inverse, [slope + 1 for slope in slopes])
        kept = [slope for slope in slopes if slope + 1 not in self.search.dropped]
        inverse = part_of(pooled, kept)
        if triangle is not None:
            own, inverse = partial_inverse(
                part_of(symmetric(self.search.scaled(triangle), len(totals)), kept), self.search.floor()
            )
            kept = [kept[at] for at in own]
        shifts = applied(inverse, [gradient[slope] for slope in kept])
        return [
            {
                "term": slope + 1,
                "shift": self.units.slope(slope + 1, shifts[at]),
                "pooled": self.units.variance(slope + 1, times(self._dispersion, pooled[slope][slope])),
                "variance": triangle
                and self.units.variance(slope + 1, times(self._dispersion, inverse[at][at])),
            }
            for at, slope in enumerate(kept)
        ]

    def _ph_test(self, totals: Vector, triangle: Vector) -> Table:
        """Return the score tests of each term's product with time, last of all together, and of splines."""
        floor = self.search.floor(self.sample.mean_weight)
        weight = times(self.search.scale, self.sample.mean_weight)
        score = [times(weight, value) for value in totals]
        matrix = symmetric([times(weight, value) for value in triangle], len(score))
        tested = range(len(score) - len(self.search.analysis.terms), len(score))
        kept, inverse = partial_inverse(part_of(matrix, range(tested.start)), floor)
        across = [[matrix[i][j] for j in kept] for i in tested]
        solved = [applied(inverse, row) for row in across]
        rest = [
            score[i] - inner(row, [score[j] for j in kept]) for i, row in zip(tested, solved, strict=True)
        ]
        variance = [
            [
                matrix[i][j] - inner(solved[min(i, j) - tested.start], across[max(i, j) - tested.start])
                for j in tested
            ]
            for i in tested
        ]

        def joint_test(terms: Sequence[int]) -> Table:
            chi2, df = score_test([rest[term] for term in terms], part_of(variance, terms), floor)
            return {"chi2": figure(chi2, ONE), "df": df}

        all_terms, splines = range(len(rest)), self.search.analysis.splines
        keys = {"ph_test": [*(joint_test([term]) for term in all_terms), joint_test(all_terms)]}
        if splines and self.search.rules.tests_splines_jointly:
            keys["ph_splines"] = [joint_test(spline.terms) for spline in splines]
        return keys

    def _heterogeneity_by_scores(
        self, compared: Mapping[int, int], terms: Sequence[int]
    ) -> Generator[Ask, Reply, list[Table] | None]:
        """Return `_heterogeneity` of the members' first Newton steps.

        A member's precision is its information times a *unit*. The first unit is only of the right size. A
        fifth moment gives the mean factor by which the members' own variances exceed what that unit implies.
        """
        units = {term: self._inverse_information(term) for term in terms}
        at = [*self.found.theta]
        at += (number for term in terms for number in (term * ONE, self._error(term), units[term]))
        parts = yield from self._unheld("scores", {"scores": 5 * len(terms)}, at)
        if parts is None:
            return None
        moments = {}
        for term, totals in zip(terms, pieces(parts.get("scores", ()), 5), strict=True):
            weight, squares, first, second, variances = totals
            if weight <= 0 or variances <= 0:
                continue
            factor = over(weight, variances)
            units[term] = times(factor, units[term])
            squares = times(times(factor, factor), squares)
            moments[term] = times(factor, weight), squares, times(factor, first), times(factor, second)
        return (yield from self._heterogeneity(compared, moments, units))

    def _inverse_information(self, term: int) -> int:
        """Return a term's variance without any residual variance, at the members' weights."""
        analysis, at = self.search.analysis, self.search.nuisance + term
        variance = times(self.search.scale, self.found.inverse[at][at])
        if analysis.family == GAUSSIAN and analysis.methods.site_effects == RANDOM:
            return over(variance, max(1, self.found.theta[len(analysis.terms)]))
        return variance

    def _heterogeneity(
        self, compared: Mapping[int, int], moments: Mapping[int, Vector], units: Mapping[int, int]
    ) -> Generator[Ask, Reply, list[Table] | None]:
        """Return Cochran's Q, and tau² and the estimate of DerSimonian and Laird, for each term.

        Members give their estimates from the common one, and in its standard errors. Those with `units` are
        Newton steps.
        """
        spreads = {term: spread_between(compared[term], *own) for term, own in moments.items()}
        pooled = [term for term in moments if compared[term] > self.sample.min_sites]
        at = [*self.found.theta]
        for term in pooled:
            at += term * ONE, self._error(term), spreads[term][1]
            if units:
                at.append(units[term])
        step = "between-scores" if units else "between"
        parts = yield from self._unheld(step, {"between": 2 * len(pooled)}, at)
        if parts is None:
            return None
        weighted = dict(zip(pooled, pieces(parts.get("between", ()), 2), strict=True))
        found = []
        for term, members in compared.items():
            table: Table = {"term": term, "members": members} | dict.fromkeys(
                ("q", "tau2", "coef", "variance")
            )
            squared = times(self._error(term), self._error(term))
            if term in spreads:
                q, tau2 = spreads[term]
                table |= {"q": figure(q, ONE), "tau2": self.units.variance(term, times(tau2, squared))}
            weight, moment = weighted.get(term, (0, 0))
            if weight > 0:
                common = self.found.theta[self.search.nuisance + term]
                table["coef"] = self.units.slope(term, common + self._error(term) * moment // weight)
                table["variance"] = self.units.variance(term, squared * (ONE + spreads[term][1]) // weight)
            found.append(table)
        return found


def spread_between(members: int, weight: int, squares: int, first: int, second: int) -> tuple[int, int]:
    """Return Q and tau², from the sums of v, v², vb and vb² over estimates b with the precisions v."""
    if weight <= 0:
        return 0, 0
    q, room = max(0, second - first * first // weight), weight - over(squares, weight)
    return q, over(max(0, q - (members - 1) * ONE), room) if room > FIXED_FLOOR.of(weight) else 0
