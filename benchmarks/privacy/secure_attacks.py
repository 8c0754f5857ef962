"""Poisoners of a risk federation's secure sums: each fills the bounds that the proofs enforce.

They know the test cases and the model that fits those best, which real poisoners do not. `Poisoner` attacks
the one-pass fit, and `AdaptivePoisoner` the fit by descent.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property, lru_cache

import numpy as np

from ledgerfed.consensus.aggregation.bounded_step import RADIUS
from ledgerfed.consensus.newton.descent import HALF_WEIGHT, MOST_CURVATURE, START, excess_block, standing
from ledgerfed.consensus.newton.gradient_steps import WEIGHT_BITS, Allowance, ridge_of
from ledgerfed.consensus.newton.sums import plan_of
from ledgerfed.consensus.newton.totals import BLOCK, refined, totals_are_due
from ledgerfed.data.series.arrays import Floats
from ledgerfed.node.training.bounded_update import Whitening, integers
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.descent import Descent, Stage
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
from ledgerfed.tasks.risk.model.secure.sum_task import RiskSums
from ledgerfed.tasks.risk.model.secure.totals import in_units
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.simulation.federation import Attack

SIGN_FLIP = "sign flip"
"""The aim against the member's own gradient, which needs no test cases; `Target.harm` has the others."""
SKEWS = {"true": None, "wide": (0, 0, 1), "moved": (0, 1, 0), "both": (1, 1, 1), "narrow": (0, 0, -1)}
"""What is said in the totals: a feature's share of known values, its mean and its mean square."""
ON_ONE_PASS = {
    "sign flip": (SIGN_FLIP, "true", "true"),
    "loss, gradients alone": ("ascent", "true", "true"),
    "loss, every lie": ("ascent", "shaped", "narrow"),
    "ranks, every lie": ("ranks", "shaped", "both"),
}
ON_DESCENT = ON_ONE_PASS | {
    "loss, every lie": ("ascent", "most", "wide"),
    "ranks, every lie": ("ranks", "most", "wide"),
}
"""Each attack's aim, its matrix or claims, and its skew."""
KEPT = 0.5
"""About this share of an honest gradient is left by clipping."""


def unit(vector: Floats) -> Floats:
    return vector / np.linalg.norm(vector)


@dataclass(frozen=True, eq=False)
class Target:
    """The test cases in the units in force."""

    rows: RiskRows

    @cached_property
    def spread(self) -> Floats:
        return np.cov(self.rows.X.T)

    @cached_property
    def components(self) -> tuple[Floats, Floats]:
        return np.linalg.eigh(self.spread)

    def ascent(self, theta: Floats) -> Floats:
        """Return the gradient of the loss in the centred features' coefficients."""
        gradient = self.rows.summed(self.rows.residuals(self.rows.log_odds(theta))[0])
        return gradient[-1] * self.rows.X.mean(0) - gradient[:-1]

    def against_ranks(self, theta: Floats) -> Floats:
        """Return the direction that most lowers the standardised gap between the log odds of the outcomes."""
        y, beta = self.rows.events[:, 0], theta[:-1]
        gap, along = (y - y.mean()) @ self.rows.X, self.spread @ beta
        return along * max(0, gap @ beta) / (beta @ along + 1e-12) - gap

    def harm(self, aim: str, theta: Floats) -> Floats:
        """Return where the features' coefficients should move for the aim "ascent" or "ranks"."""
        return {"ascent": self.ascent, "ranks": self.against_ranks}[aim](theta)


@lru_cache(maxsize=4)
def target_of(test: Cohort, basis: RiskBasis) -> Target:
    return Target(in_units(test, basis).rows(basis))


def skewed(totals: Summand, skew: str) -> Summand:
    """Return the totals with the lie of that name for every feature."""
    if SKEWS[skew] is None:
        return totals
    lie = (unit(np.array(SKEWS[skew])) * (BLOCK.radius - 1)).astype(int).tolist()
    return replace(totals, values=tuple(lie * (len(totals.values) // BLOCK.size)))


@dataclass(frozen=True)
class Poisoner:
    """A `SumTask` that declares the cases of the `honest` one, and fills the gradient's radius.

    Its `matrix` is the "true" one, or all that may be claimed along its aim: "shaped", or with the other
    sign "indefinite".
    """

    honest: RiskSums
    test: Cohort
    aim: str
    matrix: str
    skew: str = "both"

    def lacks(self, start: SumStart) -> str | None:
        return self.honest.lacks(start)

    def everything(self) -> tuple[Span, ...]:
        return self.honest.everything()

    def summand(self, start: SumStart) -> Summand:
        own = self.honest.summand(start)
        if totals_are_due(start.before):
            return skewed(own, self.skew)
        target = target_of(self.test, refined(self.honest.basis, start.before.sums.totals))
        whitening = Whitening(plan_of(start.before).bounds)
        gradient, claim, counts = np.split(
            np.array(own.values), np.cumsum([b.size for b in start.blocks[:2]])
        )
        pull = self._pull(whitening.whitener[:, :-1], target, in_floats(start.before.base).theta, gradient)
        claim, counts[0] = claim / RADIUS, RADIUS
        if self.matrix != "true":
            along, sign = np.linalg.solve(whitening.whitener, pull), 1 if self.matrix == "shaped" else -1
            claim, counts[1] = (
                unit(whitening.blocks(along, sign * np.outer(along, along), 0)[1]),
                sign * RADIUS,
            )
        return replace(own, values=(*integers(pull, claim), *counts.tolist()))

    def _pull(self, W: Floats, target: Target, theta: Floats, own: Floats) -> Floats:
        return -unit(own) if self.aim == SIGN_FLIP else unit(W @ target.harm(self.aim, theta))


@dataclass(frozen=True)
class AdaptivePoisoner:
    """A `SumTask` that sends the direction of the `honest` one, and so passes the test.

    It then fills the radius of every step. It allows for the honest members' answer, and so prefers the
    directions in which they resist least. Its `claims` are "true", or it declares four times its cases as far
    as its size allows, raises the intercept, and claims the "most" or the "least" curvature and information.
    """

    honest: DescentSums
    test: Cohort
    aim: str
    claims: str
    skew: str = "both"

    def lacks(self, start: SumStart) -> str | None:
        return self.honest.lacks(start)

    def everything(self) -> tuple[Span, ...]:
        return self.honest.everything()

    def summand(self, start: SumStart) -> Summand:
        own, descent = self.honest.summand(start), standing(start.before)
        if totals_are_due(start.before):
            return skewed(own, self.skew)
        if descent.stage is Stage.DIRECTIONS:
            return own if self.claims == "true" else self._declared(own, start)
        if descent.stage is Stage.SKETCH:
            return own
        basis = refined(self.honest.basis, start.before.sums.totals)
        gradient, residuals, _, whole, *_ = Allowance.of(descent, own.cases).blocks(basis)
        theta = np.ldexp(np.array(descent.theta, np.float64), -start.before.base.theta.scale)
        pull = self._pull(basis, descent, theta, np.array(own.values[: gradient.size], np.float64))
        rest = own.values[gradient.size :]
        if self.claims != "true":
            excess = [block.radius for block in excess_block(start.before, own.cases)]
            of_modalities = rest[5 + len(excess) :]
            claimed = whole.radius if self.claims == "most" else -whole.radius
            rest = (residuals.radius, whole.radius + claimed, claimed, claimed, rest[4], *excess)
            rest += of_modalities
        return replace(own, values=(*(unit(pull) * (gradient.radius - 1)).astype(int).tolist(), *rest))

    def _declared(self, own: Summand, start: SumStart) -> Summand:
        sign, curvature = (1, MOST_CURVATURE) if self.claims == "most" else (-1, 1)
        return replace(
            own,
            values=(*own.values[:-2], START, sign * HALF_WEIGHT),
            cases=min(4 * own.cases, start.before.config.most_cases(start.index)),
            votes=(curvature, *own.votes[1:]),
        )

    def _pull(self, basis: RiskBasis, descent: Descent, theta: Floats, own: Floats) -> Floats:
        if self.aim == SIGN_FLIP:
            return -own
        target = target_of(self.test, basis)
        variances, axes = target.components
        information = KEPT * len(descent.members) * descent.usual * np.ldexp(descent.weight, -WEIGHT_BITS)
        return axes @ (
            target.harm(self.aim, theta) @ axes / (information * variances + ridge_of(basis) / ONE)
        )


def crafted(test: Cohort, *, one_pass: bool) -> dict[str, Attack]:
    """Return the attacks on one of the two fits by their names; the strongest were searched on ICU set A."""
    kind, attacks = (Poisoner, ON_ONE_PASS) if one_pass else (AdaptivePoisoner, ON_DESCENT)
    return {name: lambda honest, how=how: kind(honest, test, *how) for name, how in attacks.items()}
