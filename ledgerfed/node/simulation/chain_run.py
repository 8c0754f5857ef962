"""Plays a simulation's rounds among nodes, on a chain of their own in a workspace."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from time import time

from ledgerfed.consensus import scheme_of
from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.rounds.reporting import Progress
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.simulation.federation import SimulatedFederation, SimulatedMember, simulated_tasks
from ledgerfed.node.simulation.record import PlayedRound, PlayedRounds
from ledgerfed.node.simulation.run import MemoryRun
from ledgerfed.node.simulation.shards import MemoryShards, sizes_with_shards
from ledgerfed.node.simulation.workspace import require_empty
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel


@dataclass(eq=False)
class ChainRun:
    """A `Run` among nodes, as the first of them sees it; their reports fill `sat_out`."""

    federation: SimulatedFederation
    sat_out: Sequence[SatOut]
    round: int = 0

    def is_due(self) -> bool:
        """Return True: nodes do not tell each other what they have left."""
        return True

    def next_round(self) -> PlayedRound:
        """Play a round."""
        self.round += 1
        self.federation.run(self.round)
        for manifest in self.federation.agents[0].manifests():
            if manifest.round == self.round:
                return PlayedRound(self.round, manifest, self._sent(manifest))
        return PlayedRound(self.round, "too few updates were admitted", {})

    def model(self) -> GlobalModel:
        """Return the model in force."""
        return self.federation.agents[0].base_model()

    def shard(self, digest: bytes, /) -> bytes:
        """Return the shard with this hash, from the first node that has it."""
        return self.federation.fetch(digest)

    def record(self, rounds: Sequence[PlayedRound]) -> PlayedRounds:
        """Return the record of the run after these rounds; it outlasts the nodes."""
        model = self.model()
        shards = MemoryShards(map(self.shard, model.shards))
        return PlayedRounds(rounds=tuple(rounds), model=model, shards=shards, sat_out=tuple(self.sat_out))

    def _sent(self, manifest: Manifest) -> dict[int, int]:
        config = self.federation.file.config
        if not scheme_of(config).has_shards:
            return {}
        fetch = self.federation.fetch
        evidence = RoundEvidence.from_bytes(fetch(manifest.evidence))
        return sizes_with_shards(config, evidence, payload=fetch, shard=fetch)


@contextmanager
def on_chain(workspace: Path, run: MemoryRun, names: Sequence[str]) -> Iterator[ChainRun]:
    """Yield the members of a run as nodes of these names; raises as `members_on_ledger`."""
    sat_out: list[SatOut] = []

    def note(progress: Progress) -> None:
        if progress.step == "sit out":
            sat_out.append(SatOut(progress.round, progress.index, progress.detail))

    members = [run.as_node(index, name, demo_key(0, index)) for index, name in enumerate(names)]
    with members_on_ledger(workspace, run.config, members, note) as federation:
        yield ChainRun(federation, sat_out)


@contextmanager
def members_on_ledger(
    workspace: Path,
    config: FederationConfig,
    members: Sequence[SimulatedMember],
    told: Callable[[Progress], None],
) -> Iterator[SimulatedFederation]:
    """Yield the members' nodes, on a chain in a workspace; ConfigurationError: it is not empty."""
    require_empty(workspace)
    with (
        own_chain(workspace, clock=lambda: int(time())) as url,
        simulated_tasks(workspace, url, config, members, told) as federation,
    ):
        yield federation
