"""Dry runs with hostile nodes: what these know and may do. Everything else they do honestly.

Rules:
- hostile nodes cooperate and know everything: they act after the honest ones, and see the updates that these
  are about to send and the scores that each hostile validator measured;
- they cannot do what the protocol makes impossible: change a leaf after the seal, or sign for others;
- their random numbers follow from a seed of their own, the round and the index.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.consensus import PastUpdate, RoundInput
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.commitment import Commitment
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.protocol.transition import Force
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries
from ledgerfed.tasks.forecast.model.training.update import TrainingContext, honest_update
from ledgerfed.tasks.forecast.simulation.dry_run import DryRun


@dataclass(frozen=True, slots=True, eq=False)
class AttackContext(TrainingContext):
    """What a hostile trainer knows.

    `honest` are the updates that honest nodes send in this round, by index, `ring` the hostile nodes,
    ascending, `earlier` the models before the base model, newest first.
    """

    honest: tuple[Update, ...] = ()
    ring: tuple[int, ...] = ()
    earlier: tuple[GlobalModel, ...] = ()


Attack = Callable[[AttackContext], Update]
"""How a hostile node makes its update; every `UpdateMaker` is one."""


@dataclass(frozen=True, slots=True, eq=False)
class ScoringContext:
    """What a hostile validator knows: `measured` are all hostile validators' honest scores, by index."""

    round: int
    index: int
    ring: tuple[int, ...]
    measured: Mapping[int, tuple[int, ...]]

    @property
    def own(self) -> tuple[int, ...]:
        """The scores that this validator measured."""
        return self.measured[self.index]


ScoreMaker = Callable[[ScoringContext], tuple[int, ...] | None]
"""Returns a validator's scores; None: it commits to scores and never reveals them."""


def as_measured(context: ScoringContext) -> tuple[int, ...]:
    """Return the scores of an honest validator."""
    return context.own


@dataclass(frozen=True, slots=True)
class Hostile:
    """One hostile node.

    `shows_to` is the number of validators, from the first in the registry, that receive its opening (None:
    all); `forces`: it forces a second leaf beside the one that was sealed.
    """

    update: Attack = honest_update
    scores: ScoreMaker = as_measured
    shows_to: int | None = None
    forces: bool = False


HONEST: Final = Hostile()
"""A node that behaves honestly in everything."""


class HostileRun(DryRun):
    """A federation with hostile nodes, and nodes that train on older models than the newest."""

    def __init__(
        self,
        config: FederationConfig,
        series: Sequence[PreparedSeries],
        locals_: Sequence[LocalModel],
        attacks: Mapping[int, Attack | Hostile],
        behind: Mapping[int, int] | None = None,
    ) -> None:
        super().__init__(config, series, locals_, {})
        self.hostile = {i: a if isinstance(a, Hostile) else Hostile(a) for i, a in sorted(attacks.items())}
        self.behind = behind or {}

    def context(self, index: int, history: tuple[PastUpdate, ...], base: GlobalModel) -> TrainingContext:
        """Return what a member makes its update from, which may lag behind."""
        lag = min(self.behind.get(index, 0), len(self.models) - 1)
        return super().context(index, history, self.models[-1 - lag] if lag else base)

    def updates(self, contexts: Sequence[TrainingContext]) -> list[Update]:
        """Return every node's update; hostile nodes make theirs after seeing the honest ones."""
        made = {c.index: honest_update(c) for c in contexts if c.index not in self.hostile}
        honest, ring = tuple(made.values()), tuple(self.hostile)
        for index, attacker in self.hostile.items():
            c = contexts[index]
            earlier = tuple(reversed(self.models[: self.models.index(c.base)]))
            made[index] = attacker.update(
                AttackContext(
                    *(c.prepared, c.local, c.base, c.round, c.index, c.history, c.drift, c.forgets),
                    honest=honest,
                    ring=ring,
                    earlier=earlier,
                )
            )
        return [made[index] for index in range(len(contexts))]

    def evidence(self, made: Sequence[Commitment]) -> RoundEvidence:
        """Return the evidence before anybody has scored, with forced leaves and without hidden openings."""
        forced = tuple(
            Force(self.round, index, keccak(b"second leaf" + word(index)))
            for index, attacker in self.hostile.items()
            if attacker.forces
        )
        shown = tuple(c.opening for c in made if self._shows(c.opening.index, 0))
        return replace(super().evidence(made), history=forced, openings=shown)

    def reveals(self, given: RoundInput) -> tuple[ScoreVector, ...]:
        """Return the committee's scores: measured ones, and those that hostile validators choose."""
        measured = {index: self._measured(index, given) for index in self.config.committee}
        ring = tuple(index for index in self.hostile if index in measured)
        theirs = {index: measured[index] for index in ring}
        reveals = []
        for index, scores in measured.items():
            said: tuple[int, ...] | None = scores
            if index in self.hostile:
                said = self.hostile[index].scores(ScoringContext(self.round, index, ring, theirs))
            if said is not None:
                reveals.append(ScoreVector(self.round, index, said, self.salt(index)))
        return tuple(reveals)

    def _measured(self, index: int, given: RoundInput) -> tuple[int, ...]:
        held = frozenset(i for i in range(len(self.series)) if self._shows(i, index))
        return self.scores(index, given, held)

    def _shows(self, author: int, validator: int) -> bool:
        attacker = self.hostile.get(author)
        return attacker is None or attacker.shows_to is None or validator < attacker.shows_to


def play_rounds(
    config: FederationConfig,
    series: Sequence[PreparedSeries],
    locals_: Sequence[LocalModel],
    attacks: Mapping[int, Attack | Hostile],
    rounds: int,
    behind: Mapping[int, int] | None = None,
) -> tuple[Outcome | RoundAbortedError, ...]:
    """Return the outcome of each of `rounds` rounds, or its error; an aborted round changes nothing.

    Args:
        attacks: the attacks of hostile nodes, by index.
        behind: how many models older than the newest one some nodes train on, by index.
    """
    run = HostileRun(config, series, locals_, attacks, behind)
    return tuple(run.play() for _ in range(rounds))


def dry_rounds(
    config: FederationConfig,
    series: Sequence[PreparedSeries],
    locals_: Sequence[LocalModel],
    attacks: Mapping[int, Attack | Hostile],
    rounds: int,
    behind: Mapping[int, int] | None = None,
) -> tuple[Outcome, ...]:
    """Return what `play_rounds` does; raises RoundAbortedError if a round has too few verified updates."""
    run, outcomes = HostileRun(config, series, locals_, attacks, behind), []
    for _ in range(rounds):
        found = run.play()
        if isinstance(found, RoundAbortedError):
            raise found
        outcomes.append(found)
    return tuple(outcomes)
