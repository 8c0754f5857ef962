"""The record of a simulation's rounds, which is the same for every task, in memory and on a chain."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from ledgerfed.consensus.finish import Finish
from ledgerfed.errors import NotFoundError
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel


@dataclass(frozen=True, slots=True, eq=False)
class PlayedRound:
    """A round's manifest, or why it was aborted.

    Where updates name shards, `sent` are the bytes of each update with its shards, by index.
    """

    number: int
    result: Manifest | str
    sent: Mapping[int, int]

    @property
    def is_aborted(self) -> bool:
        """Whether the round ended without a certificate."""
        return isinstance(self.result, str)

    @property
    def has_converged(self) -> bool:
        """Whether the round certified the end of an iterative fit."""
        if isinstance(self.result, str) or self.result.fit is None:
            return False
        return self.result.fit.converged


@dataclass(frozen=True, slots=True, eq=False)
class KeptModel:
    """The `model` that a `round` certified, with its `shards`."""

    round: int
    model: GlobalModel
    shards: MemoryShards


def required_best(best: KeptModel | None) -> KeptModel:
    """Return a run's best model; NotFoundError: it has none."""
    if best is None:
        raise NotFoundError(
            "the run did not stop early, so no round is named the best; give `patience` and enough `rounds`, "
            "or leave out best=True for the last model"
        )
    return best


@dataclass(frozen=True, slots=True, eq=False)
class PlayedRounds:
    """What rounds leave: the last certified `model` with its `shards`, and who sent no update or no scores.

    Rounds in memory also leave the `models` of all certified rounds and, if updates are open, each round's
    `payload_sizes` in bytes, by index. Secure sums on a chain have their `rehearsal` in memory. A network
    that stopped early has its `finish`, and the `best` model.
    """

    rounds: tuple[PlayedRound, ...]
    model: GlobalModel
    shards: MemoryShards
    sat_out: tuple[SatOut, ...]
    unscored: tuple[SatOut, ...] = ()
    models: tuple[GlobalModel, ...] = ()
    payload_sizes: tuple[Mapping[int, int], ...] = ()
    rehearsal: PlayedRounds | None = None
    finish: Finish | None = None
    best: KeptModel | None = None

    @property
    def decided(self) -> tuple[Manifest, ...]:
        """The manifests of the certified rounds, oldest first."""
        return tuple(one.result for one in self.rounds if not isinstance(one.result, str))

    @property
    def aborted(self) -> dict[int, str]:
        """Why each of the other rounds was aborted, by its number."""
        return {one.number: one.result for one in self.rounds if isinstance(one.result, str)}
