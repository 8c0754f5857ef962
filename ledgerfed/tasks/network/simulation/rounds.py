"""The members of a simulated network federation, who may gossip before they commit."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from ledgerfed.consensus import PastUpdate, RoundInput
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.record import PlayedRound, PlayedRounds
from ledgerfed.node.simulation.shards import MemoryShards, sizes_with_shards
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.tasks.network.clients.early_stopping import has_stalled
from ledgerfed.tasks.network.clients.gossip import Shown, distrusted, gossip
from ledgerfed.tasks.network.clients.learner import Learner, evaluate_certified
from ledgerfed.tasks.network.clients.task import NetworkTask
from ledgerfed.tasks.network.clients.vectors import read_model
from ledgerfed.tasks.network.counting_learner import CountingLearner
from ledgerfed.tasks.network.metrics import MetricsLog
from ledgerfed.transport.links import Links

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.node.simulation.federation import SimulatedMember


class NetworkRun(TaskRun):
    """A run in which members gossip in lockstep with their neighbours in `links`, if `training` says so.

    `bytes_sent` has the sizes of the last round's updates with their shards, by index. `shards` keeps the
    first and the newest model, or with `keep_models` every model, and no update. Every member evaluates each
    certified model: `metrics` keeps the results with those of `fit`, and `unmeasured` says who gave none.
    """

    def __init__(
        self,
        config: FederationConfig,
        learners: Sequence[Learner],
        genesis: Sequence[bytes],
        links: Links | None = None,
        *,
        keep_models: bool = False,
        metrics: MetricsLog | None = None,
    ) -> None:
        self.shards = MemoryShards(genesis)
        self._genesis = genesis
        self._certified: dict[int, bytes] = {}
        self._given = learners
        self._learners = [CountingLearner(one, self._certified.keys) for one in learners]
        self._links = links or Links()
        self._keep_models = keep_models
        self.metrics = metrics or MetricsLog()
        self.members = [NetworkTask(config, one, self.shards, self.metrics.trained) for one in self._learners]
        self.bytes_sent: dict[int, int] = {}
        self.unscored: list[SatOut] = []
        self.unmeasured: list[SatOut] = []
        super().__init__(config, self.members, self.shards)

    def next_round(self) -> PlayedRound:
        """Play a round, let the members evaluate its model, and drop the shards that are not kept."""
        played = super().next_round()
        if not played.is_aborted:
            self._certified[self.round] = self.models[-1].hash()
            self._evaluate()
        models = self.models if self._keep_models else [self.models[0], self.models[-1]]
        kept = {digest for model in models for digest in model.shards}
        self.shards.held = {digest: self.shards.held[digest] for digest in kept}
        return replace(played, sent=self.bytes_sent)

    def record(self, rounds: Sequence[PlayedRound]) -> PlayedRounds:
        """Return the record of the run after these rounds, with the validators that abstained."""
        return replace(super().record(rounds), unscored=tuple(self.unscored))

    def as_node(self, index: int, name: str, signer: Signer) -> SimulatedMember:
        """Return a member as a node; only the founder has the genesis model at first."""
        from ledgerfed.tasks.network.simulation.nodes import NetworkMember, WatchedLearner

        shards = self._genesis if index == 0 else ()
        learner = WatchedLearner(self._given[index], index, self.unscored, self.unmeasured)
        return NetworkMember(name, learner, signer, shards, self.metrics)

    def reveals(self, given: RoundInput) -> tuple[ScoreVector, ...]:
        """Return the committee's scores, and note the sizes of the updates and who abstains."""
        self.bytes_sent = sizes_with_shards(
            given.config, given.evidence, payload=given.payloads.__getitem__, shard=given.shard
        )
        reveals = super().reveals(given)
        failures = ((index, self.members[index].scoring_failure) for index in self.config.committee)
        self.unscored += [SatOut(self.round, index, why) for index, why in failures if why]
        return reveals

    def sent(self, history: tuple[PastUpdate, ...]) -> Mapping[int, Update | VectorUpdate]:
        """Return the round's updates by index; a member whose client fails in any step sits the round out."""
        updates = self._trained(history)
        patience = 0 if self.config.training is None else self.config.training.patience
        if not patience:
            return updates

        def stalls(index: int) -> bool:
            return has_stalled(self.metrics.losses(index, self._certified), [*self._certified], patience)

        return {
            index: replace(update, has_stalled=stalls(index))
            for index, update in updates.items()
            if isinstance(update, VectorUpdate)
        }

    def _trained(self, history: tuple[PastUpdate, ...]) -> Mapping[int, Update | VectorUpdate]:
        basis = self.config.network
        training = self.config.training
        if basis is None or training is None or not training.gossip_steps:
            return super().sent(history)
        starts = [self.start(index, history, self.models[-1]) for index in range(len(self.members))]
        base = self.members[0].base_vector(starts[0])
        everyone = range(len(starts))
        running = {i: gossip(self._learners[i], basis, training, base, self.round) for i in self.trainers()}
        shown: dict[int, Shown] = {}
        updates: dict[int, VectorUpdate] = {}

        def advance(index: int, heard: Mapping[int, Shown]) -> None:
            trusted = heard.keys() - distrusted(self.last)
            near = {other: heard[other] for other in trusted & {*self._links.neighbours(index, everyone)}}
            try:
                shown[index] = running[index].send(near) if index in heard else next(running[index])
            except StopIteration as done:
                updates[index] = self.members[index].commit(starts[index], done.value)

        while running:
            before, shown = shown, {}
            for index in running:
                try:
                    advance(index, before)
                except (FitError, InvalidValueError) as error:
                    self.sat_out.append(SatOut(self.round, index, str(error)))
            running = {index: running[index] for index in shown}
        return updates

    def _evaluate(self) -> None:
        basis, model = self.config.network, self.models[-1]
        assert basis is not None
        vector = read_model(basis, model, self.shards.get)
        for index, learner in enumerate(self._learners):
            try:
                found = evaluate_certified(learner, vector, self.round)
                self.metrics.evaluated(index, self.round, model.hash(), found)
            except FitError as error:
                self.unmeasured.append(SatOut(self.round, index, str(error)))
