"""A network federation of real nodes in one process, on a development chain."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace

from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.simulation.federation import simulated_tasks
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.tasks.network.simulation.nodes import NetworkMember
from support.network.networks import tiny_federation

WINDOWS = Windows(commit=12, force=1, score=24, certify=12, challenge=0)


@contextmanager
def network_nodes(directory, url, clients=None, on_progress=lambda _: None, **options):
    """Yield the `SimulatedFederation` of `tiny_federation(clients, **options)` on the chain at `url`.

    After `.run(rounds)`, the store at the top of `directory` has all that an audit needs.
    """
    config, learners, shards = tiny_federation(clients, **options)
    members = [
        NetworkMember(f"site {index}", learner, demo_key(35, index), () if index else shards)
        for index, learner in enumerate(learners)
    ]
    with simulated_tasks(directory, url, replace(config, windows=WINDOWS), members, on_progress) as nodes:
        yield nodes
