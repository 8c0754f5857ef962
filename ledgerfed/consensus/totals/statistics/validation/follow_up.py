"""Decides whether a stratum's censoring weights come from each site's own rows, or from those of all sites.

A site's own weights also hold if sites differ both in risk and in follow-up. But they need rows that were
followed to the horizon, and enough of them. Rules:
1. the sites count the rows of those that followed nobody so long (*short*), and the rows that their own
   weights would count more than tenfold;
2. if there are any, and two sites have rows, they open a life table, from which all take their weights;
3. the table has two cells for each hundredth of the horizon: the rows that ended in it, and then those that
   were censored. Its last cell has the rows that were followed to the horizon;
4. a site's weights then no longer add up to its rows, so the bounds of its sums grow by the largest weight.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.consensus.totals.statistics.linear import Vector
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    Question,
    Step,
    run_together,
)
from ledgerfed.protocol.totals import COUNT, REAL, Quantity

TIME_BINS: Final = 100
CELLS: Final = 2 * TIME_BINS + 1


@dataclass(frozen=True, slots=True)
class PooledFollowUp:
    """A stratum's `life_table`, and how many of its rows are of `short` sites."""

    life_table: Vector
    short: int

    @property
    def weight_bound(self) -> int:
        """A whole number above the largest weight, which is that of the rows in the last cell."""
        remaining, at_risk, staying = self.life_table[-1], 1, 1
        if not remaining:
            return 1
        for cell in reversed(range(CELLS - 1)):
            if cell % 2:  # censored
                at_risk *= remaining + self.life_table[cell]
                staying *= remaining
            remaining += self.life_table[cell]
        return at_risk // staying + 1


def pool_follow_up(strata: int) -> Computation[dict[int, PooledFollowUp]]:
    """Return the follow-up of those strata whose weights come from all sites, by their place."""
    decided = yield from run_together(*map(_pool_stratum, range(strata)))
    return {stratum: pooled for stratum, pooled in enumerate(decided) if pooled is not None}


def weights_preface(pooled: Mapping[int, PooledFollowUp]) -> list[Question]:
    """Return what begins every later ask, so that a site needs no memory of the life tables."""
    return [Question(Step.WEIGHTS, stratum, (), [own.life_table]) for stratum, own in pooled.items()]


def widen_bounds(pooled: Mapping[int, PooledFollowUp], question: Question) -> Question:
    """Return a question whose bounds allow for its stratum's weights (rule 4)."""
    if question.stratum not in pooled:
        return question
    weight = pooled[question.stratum].weight_bound
    factors = {REAL: weight, COUNT: weight**2 if question.step == Step.TOTALS else 1}
    quantities = (replace(one, bound=one.bound * factors[one.kind]) for one in question.quantities)
    return replace(question, quantities=tuple(quantities))


def _pool_stratum(stratum: int) -> Computation[PooledFollowUp | None]:
    (((sites, short, heavy),),) = yield [Question(Step.FOLLOW_UP, stratum, (Quantity(COUNT, 3, 2),))]
    if sites < 2 or not (short or heavy):
        return None
    ((life_table,),) = yield [Question(Step.LIFE_TABLE, stratum, (Quantity(COUNT, CELLS),))]
    return PooledFollowUp(life_table, short)
