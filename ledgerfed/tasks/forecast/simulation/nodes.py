"""Members that forecast one series each, as the nodes of a simulated federation on a chain."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.exchange import Basis
from ledgerfed.forecasting.selection import named_family
from ledgerfed.forecasting.training.local import Reading, prepare
from ledgerfed.forecasting.training.update import UpdateMaker, honest_update
from ledgerfed.ledger.keys import Signer
from ledgerfed.network import InProcessTransport
from ledgerfed.node import NodeAgent, Ports, Progress
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.series import Panel, Split
from ledgerfed.simulation.federation import SimulatedFederation, simulated_agents


@dataclass(frozen=True, slots=True, eq=False)
class Member:
    """A node to simulate: its panel, model family and key, and how it makes updates if it is hostile."""

    panel: Panel
    family: str
    signer: Signer
    make_update: UpdateMaker = honest_update
    attack: str | None = None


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
    with simulated_agents(directory, url, config, named, agent, transport) as federation:
        yield federation
