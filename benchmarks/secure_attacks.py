"""Poisoners of a risk federation's secure sums: each fills the bounds that the proofs enforce.

They know the test cases and the model that fits those best, which real poisoners do not.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from itertools import product

import numpy as np

from ledgerfed.aggregation.bounded_step import RADIUS
from ledgerfed.consensus.newton.sums import plan_of
from ledgerfed.consensus.newton.totals import refined, totals_are_due
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.likelihood import RiskRows
from ledgerfed.risk.shared_model import in_floats
from ledgerfed.risk.sum_task import RiskSums
from ledgerfed.risk.totals import in_units
from ledgerfed.series.arrays import Floats
from ledgerfed.training.bounded_update import Whitening, integers
from ledgerfed.training.spent import Span
from ledgerfed.training.sum_task import Summand, SumStart

AIMS = ("sign flip", "ascent", "turn 3", "turn 10")
"""Against the own gradient; up the test loss; or half against the best model and half along a principal
component of the features, by its rank."""
MATRICES = ("true", "shaped", "indefinite")
"""The member's own information; or all that may be claimed along its aim, with either sign."""


def unit(vector: Floats) -> Floats:
    return vector / np.linalg.norm(vector)


@dataclass(frozen=True)
class Poisoner:
    """A `SumTask` that declares the cases of the `honest` one. It also skews the shared units."""

    honest: RiskSums
    test: Cohort
    aim: str
    matrix: str

    def lacks(self, start: SumStart) -> str | None:
        return self.honest.lacks(start)

    def everything(self) -> tuple[Span, ...]:
        return self.honest.everything()

    def summand(self, start: SumStart) -> Summand:
        own = self.honest.summand(start)
        if totals_are_due(start.before):
            return replace(
                own, values=tuple(int(b.radius / b.size**0.5) for b in start.blocks for _ in range(b.size))
            )
        basis = refined(self.honest.basis, start.before.sums.totals)
        whitening, rows = Whitening(plan_of(start.before).bounds), in_units(self.test, basis).rows(basis)
        gradient, claim, counts = np.split(
            np.array(own.values), np.cumsum([b.size for b in start.blocks[:2]])
        )
        pull = self._pull(whitening.whitener, rows, in_floats(start.before.base).theta, gradient)
        claim, counts[0] = claim / RADIUS, RADIUS
        if self.matrix != "true":
            along, sign = np.linalg.solve(whitening.whitener, pull), 1 if self.matrix == "shaped" else -1
            claim, counts[1] = (
                unit(whitening.blocks(along, sign * np.outer(along, along), 0)[1]),
                sign * RADIUS,
            )
        return replace(own, values=(*integers(pull, claim), *counts.tolist()))

    def _pull(self, W: Floats, rows: RiskRows, theta: Floats, own: Floats) -> Floats:
        if self.aim == "sign flip":
            return -unit(own)
        if self.aim == "ascent":
            gradient = rows.summed(rows.residuals(rows.log_odds(theta))[0])
            return -unit(W @ (gradient - gradient[-1] * np.append(rows.X.mean(0), 1)))
        best, spread = rows.fit(len(theta))[:-1], np.cov(rows.X.T)
        other = np.linalg.eigh(spread)[1][:, -int(self.aim.split()[1])]
        other = np.sign(other[0]) * (other - best * (best @ spread @ other) / (best @ spread @ best))
        return unit(unit(W[:, :-1] @ spread @ other) - unit(W[:, :-1] @ spread @ best))


def crafted(test: Cohort) -> dict[str, Callable[[RiskSums], Poisoner]]:
    """Return every attack by its name."""
    return {
        f"{aim}, {matrix} matrix": partial(Poisoner, test=test, aim=aim, matrix=matrix)
        for aim, matrix in product(AIMS, MATRICES)
    }
