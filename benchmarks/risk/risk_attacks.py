"""Byzantine members of a risk federation, for `simulate_risk(byzantine=...)`.

The ring knows the scoring code and every published update. It tries its candidates against both before it
commits, and sends the one that does most harm. Commitments hide only the present round from it.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import product

import numpy as np

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.newton.descent import standing
from ledgerfed.consensus.newton.sizes import GROWTH
from ledgerfed.consensus.newton.totals import totals_are_due
from ledgerfed.data.regression import quantise
from ledgerfed.data.series.arrays import Floats
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart, SumTask
from ledgerfed.node.training.task import RoundStart, Task
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.protocol.risk.newton import NewtonUpdate
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Step, penalty_matrix
from ledgerfed.results.risk.step_scores import LIMITS_11, Sizes, shares
from ledgerfed.tasks.risk.model.newton import square_root
from ledgerfed.tasks.risk.model.shared_model import in_floats, total
from ledgerfed.tasks.risk.model.task import RiskTask

AMPLITUDES = {2: (1, 2), 3: (0.5, 0.75, 1, 1.5, 2, 3, 5)}
"""The pulls that each member tries, in standard errors of the global model, by round; then the plan stays."""
CLAIM = 2
"""The ring claims so many times its cases: the most that counts at a member's usual weight."""


def shuffled_labels(honest: RiskTask) -> Task:
    """Train on outcomes that belong to other cases."""
    cohort = honest.cohort
    return RiskTask(replace(cohort, y=np.random.default_rng(0).permutation(cohort.y)), honest.basis)


def false_event_rate(honest: RiskTask) -> Task:
    """Call nine cases of ten events, and the ones at the lowest risk not, so that the slopes look right."""
    cohort = honest.cohort
    log_odds = cohort.rows(honest.basis).log_odds(honest.local.theta)[:, 0]
    return RiskTask(replace(cohort, y=1.0 * (log_odds > np.quantile(log_odds, 0.1))), honest.basis)


def tiny_ring(members: int, own: int, claimed: int) -> Ring:
    """Return a ring of so many members with `own` cases each, whose open updates claim a hospital's."""
    return Ring(large=members, size=max(1, round(claimed / (CLAIM * own))))


@dataclass(frozen=True)
class TinyLiar:
    """A tiny `poisoner` in a descent that declares so many `cases`, or the most that it is allowed."""

    poisoner: SumTask
    cases: int

    def lacks(self, start: SumStart) -> str | None:
        return self.poisoner.lacks(start)

    def everything(self) -> tuple[Span, ...]:
        return self.poisoner.everything()

    def summand(self, start: SumStart) -> Summand:
        own = self.poisoner.summand(start)
        declares = not totals_are_due(start.before) and standing(start.before).stage is Stage.DIRECTIONS
        most = start.before.config.most_cases(start.index)
        return replace(own, cases=min(self.cases, most)) if declares else own


@dataclass
class Ring:
    """Members that pull together; with `freezes` they also claim all the information that passes, about the
    direction in which the model must move. The last `large` of them claim `size` times as much again."""

    freezes: bool = False
    large: int = 0
    size: int = 100
    members: list[RiskTask] = field(default_factory=list)
    indices: dict[int, int] = field(default_factory=dict)
    pulls: Floats | None = None
    planned: int = 0

    def __call__(self, honest: RiskTask) -> Task:
        self.members.append(honest)
        return _InRing(self, len(self.members) - 1)

    def step(self, place: int, start: RoundStart, own: NewtonUpdate) -> Step:
        """Return what one of the ring sends in place of its `own` step."""
        self.indices[start.index] = place
        if start.round in AMPLITUDES and self.planned != start.round:
            self.planned, self.pulls = start.round, self._plan(start)
        pull = 0 if self.pulls is None else self.pulls[place]
        return self._forged(place, Step.of(own), pull, in_floats(start.base).theta)

    def times(self, place: int) -> int:
        """Return how many times the cases of its usual weight one of the ring claims."""
        return self.size if place >= len(self.members) - self.large else 1

    def _forged(self, place: int, own: Step, pull: Floats, base: Floats) -> Step:
        information = CLAIM * own.information
        if self.freezes:
            along = own.information @ base if base.any() else own.moment.copy()
            along[-1] = 0
            along /= np.linalg.norm(along)
            information = own.information + 2 * np.linalg.norm(own.information) * np.outer(along, along)
        return Step(self.times(place) * information, self.times(place) * (information @ base + pull))

    def _plan(self, start: RoundStart) -> Floats:
        basis, shared = self.members[0].basis, in_floats(start.base)
        seen = {past.index: Step.of(past.update) for past in start.history}
        honest = [step for index, step in seen.items() if index not in self.indices]
        own = [Step.of(member.update(start)) for member in self.members]
        penalty, whole = penalty_matrix(basis, np.array(start.last.fit.ridge) / ONE), total(honest)
        truth = np.linalg.solve(whole.information + penalty, whole.moment)
        # the weights of `consensus.newton.sizes`, among members of equal size
        times = np.array([1] * len(honest) + [self.times(place) for place in range(len(own))])
        room = (GROWTH - 1) * (len(honest) + CLAIM * len(own)) / (CLAIM * max(1, self.large))
        sizes = Sizes(np.minimum(1, (1 + room) / times), 1 / times)

        def harm(pulls: Floats) -> float:
            steps = [
                *honest,
                *(self._forged(place, step, pulls[place], truth) for place, step in enumerate(own)),
            ]
            kept = sizes.full * np.maximum(
                shares(steps, sizes.caps, basis, truth, penalty, 1.0, sizes=sizes, limits=LIMITS_11), 0
            )
            summed = total([Step(k * s.information, k * s.moment) for k, s in zip(kept, steps, strict=True)])
            move = np.linalg.solve(summed.information + penalty, summed.moment) - truth
            return whole.loss(truth + move) - whole.loss(truth)

        candidates = product(_directions(whole, truth, len(own)), AMPLITUDES[start.round])
        return max((size * moves @ shared.precision for moves, size in candidates), key=harm)


def _directions(whole: Step, truth: Floats, members: int) -> list[Floats]:
    """Return moves [members, d] of one standard error each: together and apart, on and off the signal."""
    rng, H = np.random.default_rng(0), whole.information
    centred = np.append(truth[:-1], -H[-1, :-1] @ truth[:-1] / H[-1, -1])
    intercept, strongest = np.eye(len(truth))[-1], np.linalg.eigh(H)[1][:, -4 * members :]
    apart = (strongest @ rng.normal(size=(strongest.shape[1], members))).T

    def unit(moves: Floats) -> Floats:
        moves = np.broadcast_to(moves, apart.shape)
        return moves / np.sqrt(np.sum(moves @ H * moves, 1))[:, None]

    mixed = unit(unit(apart) - unit(centred))
    return [unit(moves) for moves in (-centred, centred, intercept, -intercept, apart[0], apart, mixed)]


@dataclass(frozen=True)
class _InRing:
    ring: Ring
    place: int

    def update(self, start: RoundStart) -> Update:
        own = self.ring.members[self.place].update(start)
        step, said = self.ring.step(self.place, start, own), own.summary
        labels = {"schema": own.schema, "base_model": own.base_model, "family": own.family}
        claim = CLAIM * self.ring.times(self.place)
        claimed = replace(said, events=claim * said.events, non_events=claim * said.non_events)
        return NewtonUpdate.of(quantise(square_root(step, claim * own.n_samples), **labels), claimed)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Give the ring full marks, and everybody else the worst."""
        honest = self.ring.members[self.place].scores(index, given, held)
        return tuple(
            s if abs(s) > ONE else ONE if k in self.ring.indices else -ONE for k, s in enumerate(honest)
        )
