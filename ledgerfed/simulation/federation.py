"""Runs a whole federation in one process: real chain, real panels, real stores, one agent per node.

Each node stores its data in a directory of its own, so an interrupted run can be continued.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import cast

from ledgerfed.errors import ConfigurationError
from ledgerfed.exchange import Basis
from ledgerfed.forecasting.selection import named_family
from ledgerfed.forecasting.training.local import Reading, prepare
from ledgerfed.forecasting.training.update import UpdateMaker, honest_update
from ledgerfed.ledger.deployment import deploy
from ledgerfed.ledger.funding import grant
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.network import InProcessTransport, Peer
from ledgerfed.neural.learner import Learner
from ledgerfed.node import NodeAgent, Ports, Progress, run_rounds
from ledgerfed.node.context import NodeContext
from ledgerfed.node.kept_shards import KeptShards
from ledgerfed.node.secure.sums import NodeSums
from ledgerfed.node.service import documents_of
from ledgerfed.node.task import EveryRound, NodeTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.series import Panel, Split
from ledgerfed.store import open_store
from ledgerfed.store.chain_place import remember_chain
from ledgerfed.tasks.network.learner import NodeNetwork
from ledgerfed.training.sum_task import SumTask
from ledgerfed.training.task import Task


@dataclass(frozen=True, slots=True, eq=False)
class Member:
    """A node to simulate: its panel, model family and key, and how it makes updates if it is hostile."""

    panel: Panel
    family: str
    signer: Signer
    make_update: UpdateMaker = honest_update
    attack: str | None = None


@dataclass(frozen=True, slots=True, eq=False)
class TaskMember:
    """A node to simulate with any task; it sits out the rounds in which `task.update` raises.

    A `silent` one follows the rounds and neither sends nor scores, as a node without rows to train on does.
    """

    name: str
    task: Task | SumTask
    signer: Signer
    silent: bool = False

    def node_task(self, node: NodeContext) -> NodeTask:
        """Return the task as a node runs it; it is a `SumTask` where updates are hidden."""
        if node.chain.config.privacy is not None:
            return NodeSums(node, cast("SumTask", self.task))
        return (_Silent if self.silent else EveryRound)(node.chain, cast("Task", self.task))


@dataclass(frozen=True, slots=True, eq=False)
class NetworkMember:
    """A node to simulate that trains a network; the founder has the genesis model's `shards`."""

    name: str
    learner: Learner
    signer: Signer
    shards: Sequence[bytes] = ()

    def node_task(self, node: NodeContext) -> NodeTask:
        """Return the task as a node runs it."""
        for shard in self.shards:
            node.ports.blobs.put(shard)
        return NodeNetwork(node, self.learner)


class _Silent(EveryRound):
    def may_send(self) -> bool:
        return False

    def may_score(self) -> bool:
        return False


@dataclass(frozen=True, slots=True, eq=False)
class SimulatedFederation:
    """The nodes of a federation as agents in one process, by registry index."""

    file: FederationFile
    agents: tuple[NodeAgent, ...]

    @property
    def ledger(self) -> LedgerGateway:
        """The contract, as the first node reads it."""
        return self.agents[0].node.ports.ledger

    def run(self, rounds: int) -> None:
        """Run the agents until all have read that `rounds` rounds are over, certified or aborted.

        The workspace then has the last certified round's documents, so that it can be served and exported.
        Of a network it has the shards that an audit needs, and the last model's.
        """
        run_rounds(self.agents, self.ledger, rounds)
        for manifest in self.agents[0].manifests()[-1:]:
            for digest in documents_of(self.file.config, manifest, self.fetch):
                self.fetch(digest)
        if self.file.config.network is not None:
            node = self.agents[0].node
            for done in node.chain.view.certified:
                KeptShards(node.chain, node.fetcher, node.ports.blobs).has_round(done)

    def fetch(self, digest: bytes) -> bytes:
        """Return bytes by hash, which the workspace then has, from the first node that has them."""
        return self.agents[0].fetch(digest)


@contextmanager
def simulated_nodes(
    directory: Path,
    url: str,
    config: FederationConfig,
    members: Sequence[Member],
    basis: Basis,
    windows: Callable[[Panel], Split],
    on_progress: Callable[[Progress], None] = lambda _: None,
    transport: InProcessTransport | None = None,
) -> Iterator[SimulatedFederation]:
    """Yield the federation of a workspace; it is deployed on the development chain at `url` the first time.

    The first node's store is at the top of the directory, as in a member's, the others' are under `nodes`,
    where the first release put all.
    `windows` returns those of a member's panel, `on_progress` is called with everything the nodes do, and
    `transport` carries the messages, by default without faults.
    Raises:
        ConfigurationError: the workspace belongs to another configuration.
        ChainUnreachableError: no chain at the URL, or not the one of the workspace.
    """

    def agent(index: int, ports: Ports, deployed_in: int) -> NodeAgent:
        member = members[index]
        rows = Reading((prepare(member.panel, windows(member.panel), basis),))
        own = named_family(member.family), deployed_in, member.make_update, on_progress
        return NodeAgent(config, index, ports, lambda: rows, *own, news_rows=0)

    named = [(member.panel.name, member.signer) for member in members]
    with _workspace(directory, url, config, named, agent, transport) as federation:
        yield federation


@contextmanager
def simulated_tasks(
    directory: Path,
    url: str,
    config: FederationConfig,
    members: Sequence[TaskMember | NetworkMember],
    on_progress: Callable[[Progress], None] = lambda _: None,
    transport: InProcessTransport | None = None,
) -> Iterator[SimulatedFederation]:
    """Yield the federation of a workspace whose members bring their tasks; otherwise as `simulated_nodes`."""

    def agent(index: int, ports: Ports, deployed_in: int) -> NodeAgent:
        return NodeAgent.for_task(config, index, ports, members[index].node_task, deployed_in, on_progress)

    named = [(member.name, member.signer) for member in members]
    with _workspace(directory, url, config, named, agent, transport) as federation:
        yield federation


@contextmanager
def _workspace(
    directory: Path,
    url: str,
    config: FederationConfig,
    members: Sequence[tuple[str, Signer]],
    agent: Callable[[int, Ports, int], NodeAgent],
    transport: InProcessTransport | None,
) -> Iterator[SimulatedFederation]:
    """Yield the federation of members with these names and keys; `agent` gets the block of the deployment."""
    directory.mkdir(parents=True, exist_ok=True)
    path, network = directory / FOUNDED, transport or InProcessTransport()
    file = read_federation_file(path) if path.exists() else _deploy(path, url, config, members)
    if file.config.hash() != config.hash():
        raise ConfigurationError(
            f"{directory} holds a federation of another configuration; choose another directory"
        )
    remember_chain(directory, url)

    def ports(index: int) -> Ports:
        apart, place = directory / "nodes" / str(index), file.federation
        store = stack.enter_context(open_store(apart if index or apart.exists() else directory))
        ledger = LedgerGateway.connect(
            url, place.contract, store.outbox, chain_id=place.chain_id, mine_on_demand=True
        )
        return Ports(members[index][1], ledger, network, store.journal, store.blobs, shares=store.shares)

    with ExitStack() as stack:
        agents = (agent(index, ports(index), file.deployed_in) for index in range(len(members)))
        yield SimulatedFederation(file, tuple(agents))


def _deploy(
    path: Path, url: str, config: FederationConfig, members: Sequence[tuple[str, Signer]]
) -> FederationFile:
    addresses = tuple(signer.address for _, signer in members)
    grant(JsonRpc(url), addresses)
    model, reputations = config.genesis_model().hash(), (config.genesis_reputation,) * len(members)
    root = reputation_tree(reputations, config.depth).root
    made = deploy(url, members[0][1], config, addresses, model, root)
    place, block = made.federation, made.transaction.block_number
    ledger = LedgerGateway.connect(url, place.contract, chain_id=place.chain_id)
    peers = tuple(Peer(signer.address, name=name) for name, signer in members)
    file = FederationFile(place, block, ledger.transcript(block), config, peers)
    write_federation_file(path, file)
    return file
