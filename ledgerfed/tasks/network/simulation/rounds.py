"""Plays the rounds of a network federation among learners, in memory or on a chain."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.consensus import PastUpdate, RoundInput, needed_shards
from ledgerfed.errors import FitError, InvalidValueError, RoundAbortedError
from ledgerfed.network.links import Links
from ledgerfed.neural.gossip import Shown, distrusted, gossip
from ledgerfed.neural.learner import Learner
from ledgerfed.neural.task import NetworkTask
from ledgerfed.node.reporting import Progress
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.protocol.vector import ReadShard, VectorUpdate
from ledgerfed.simulation.dry_run import TaskRun
from ledgerfed.simulation.shards import MemoryShards
from ledgerfed.training.task import SatOut


@dataclass(frozen=True, slots=True, eq=False)
class NetworkRound:
    """A round's manifest, or why it was aborted; `sent` are the bytes of each update by index."""

    number: int
    result: Manifest | str
    sent: Mapping[int, int]


class NetworkRun(TaskRun):
    """A run in which members gossip in lockstep with their neighbours in `links`, if `training` says so.

    `bytes_sent` has the sizes of the last round's updates with their shards, by index. `shards` keeps the
    first and the newest model, and no update.
    """

    def __init__(
        self,
        config: FederationConfig,
        learners: Sequence[Learner],
        genesis: Sequence[bytes],
        links: Links | None = None,
    ) -> None:
        self.shards, self._learners, self._links = MemoryShards(genesis), learners, links or Links()
        self.members = [NetworkTask(config, learner, self.shards) for learner in learners]
        self.bytes_sent: dict[int, int] = {}
        self.unscored: list[SatOut] = []
        super().__init__(config, self.members, self.shards)

    def next_round(self) -> NetworkRound:
        """Play a round."""
        outcome = self.play()
        kept = {*self.models[0].shards, *self.models[-1].shards}
        self.shards.held = {digest: self.shards.held[digest] for digest in kept}
        result = str(outcome) if isinstance(outcome, RoundAbortedError) else outcome.manifest()
        return NetworkRound(self.round, result, self.bytes_sent)

    def reveals(self, given: RoundInput) -> tuple[ScoreVector, ...]:
        """Return the committee's scores, and note the sizes of the updates and who abstains."""
        self.bytes_sent = _sizes(given.config, given.evidence, given.payloads.__getitem__, given.shard)
        reveals = super().reveals(given)
        failures = ((index, self.members[index].scoring_failure) for index in self.config.committee)
        self.unscored += [SatOut(self.round, index, why) for index, why in failures if why]
        return reveals

    def sent(self, history: tuple[PastUpdate, ...]) -> Mapping[int, Update | VectorUpdate]:
        """Return the round's updates by index; a member whose client fails in any step sits the round out."""
        basis, training = self.config.network, self.config.training
        if basis is None or training is None or not training.gossip_steps:
            return super().sent(history)
        starts = [self.start(index, history, self.models[-1]) for index in range(len(self.members))]
        base, everyone = self.members[0].base_vector(starts[0]), range(len(starts))
        running = {i: gossip(self._learners[i], basis, training, base, self.round) for i in everyone}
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


@dataclass(frozen=True, slots=True, eq=False)
class NetworkRounds:
    """What rounds leave: the last certified `model` with its `shards`, and who sent no update or scores."""

    rounds: tuple[NetworkRound, ...]
    model: GlobalModel
    shards: MemoryShards
    sat_out: tuple[SatOut, ...]
    unscored: tuple[SatOut, ...] = ()


Watch = Callable[[NetworkRound, GlobalModel, ReadShard], None]
"""Is told each round when it is over, with the model in force after it."""


def play_in_memory(run: NetworkRun, rounds: int, watch: Watch) -> NetworkRounds:
    """Return the result of so many rounds without a chain."""
    played = []
    for _ in range(rounds):
        played.append(run.next_round())
        watch(played[-1], run.models[-1], run.shards.get)
    return NetworkRounds(tuple(played), run.models[-1], run.shards, tuple(run.sat_out), tuple(run.unscored))


def play_on_ledger(
    workspace: Path,
    config: FederationConfig,
    learners: Mapping[str, Learner],
    genesis: Sequence[bytes],
    rounds: int,
    watch: Watch,
) -> NetworkRounds:
    """Return the result of so many rounds among nodes; ConfigurationError: the workspace is not empty."""
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.tasks.network.simulation.nodes import NetworkMember
    from ledgerfed.tasks.risk.simulation.rounds import members_on_ledger

    played, sat_out = [], list[SatOut]()

    def told(progress: Progress) -> None:
        if progress.step == "sit out":
            sat_out.append(SatOut(progress.round, progress.index, progress.detail))

    members = [
        NetworkMember(name, learner, demo_key(0, place), () if place else genesis)
        for place, (name, learner) in enumerate(learners.items())
    ]
    with members_on_ledger(workspace, config, members, told) as federation:
        first, fetch = federation.agents[0], federation.fetch
        for number in range(1, rounds + 1):
            federation.run(number)
            manifest = next((one for one in first.manifests() if one.round == number), None)
            if manifest is None:
                played.append(NetworkRound(number, "too few updates were admitted", {}))
            else:
                evidence = RoundEvidence.from_bytes(fetch(manifest.evidence))
                played.append(NetworkRound(number, manifest, _sizes(config, evidence, fetch, fetch)))
            watch(played[-1], first.base_model(), fetch)
        model = first.base_model()
        return NetworkRounds(tuple(played), model, MemoryShards(map(fetch, model.shards)), tuple(sat_out))


def _sizes(
    config: FederationConfig, evidence: RoundEvidence, payload: ReadShard, shard: ReadShard
) -> dict[int, int]:
    heads = {opening: payload(opening.update_hash) for opening in evidence.openings}
    return {
        opening.index: len(head) + sum(len(shard(digest)) for digest in needed_shards(config, opening, head))
        for opening, head in heads.items()
    }
