"""What the loop asks of a federation, and what the runs without a chain have in common."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import TYPE_CHECKING, Protocol

from ledgerfed.errors import RoundAbortedError
from ledgerfed.node.simulation.record import PlayedRound, PlayedRounds
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest, Outcome
from ledgerfed.protocol.model import GlobalModel

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.node.simulation.federation import SimulatedMember


class Run(Protocol):
    """A federation that plays one round at a time."""

    def is_due(self) -> bool:
        """Return whether enough members have data left for another round."""

    def next_round(self) -> PlayedRound:
        """Play a round."""

    def model(self) -> GlobalModel:
        """Return the model in force."""

    def shard(self, digest: bytes, /) -> bytes:
        """Return the shard with this hash."""

    def record(self, rounds: Sequence[PlayedRound]) -> PlayedRounds:
        """Return the record of the run after these rounds."""


class MemoryRun(ABC):
    """A `Run` without a chain.

    `models` are the certified ones, the genesis model first; `last` is the newest certified manifest, and
    `reputations` are those after it. `sat_out` says who sent no update in which round, and why.
    `payload_sizes` are the bytes of each round's open updates, by index, without the shards that they name.
    Those, and the shards of the models, are in `store`.
    """

    def __init__(self, config: FederationConfig, members: int, store: MemoryShards | None = None) -> None:
        self.config = config
        self.store = MemoryShards() if store is None else store
        self.round = 0
        self.models = [config.genesis_model()]
        self.last: Manifest | None = None
        self.reputations = (config.genesis_reputation,) * members
        self.sat_out: list[SatOut] = []
        self.payload_sizes: list[dict[int, int]] = []

    @abstractmethod
    def play(self) -> Outcome | RoundAbortedError:
        """Return the outcome of the next round, or its error; an aborted round changes nothing."""

    @abstractmethod
    def as_node(self, index: int, name: str, signer: Signer) -> SimulatedMember:
        """Return a member as the node that plays the same rounds on a chain."""

    def is_due(self) -> bool:
        """Return whether enough members have data left for another round."""
        return True

    def next_round(self) -> PlayedRound:
        """Play a round."""
        outcome = self.play()
        if isinstance(outcome, RoundAbortedError):
            return PlayedRound(self.round, str(outcome), {})
        return PlayedRound(self.round, outcome.manifest(), {})

    def model(self) -> GlobalModel:
        """Return the model in force."""
        return self.models[-1]

    def shard(self, digest: bytes, /) -> bytes:
        """Return the shard with this hash; NotFoundError: the store lacks it."""
        return self.store.get(digest)

    def record(self, rounds: Sequence[PlayedRound]) -> PlayedRounds:
        """Return the record of the run after these rounds."""
        return PlayedRounds(
            rounds=tuple(rounds),
            model=self.model(),
            shards=self.store,
            sat_out=tuple(self.sat_out),
            models=tuple(self.models[1:]),
        )

    def _certify(self, outcome: Outcome) -> None:
        self.models.append(outcome.model)
        self.reputations = outcome.reputations
        self.last = outcome.manifest()
