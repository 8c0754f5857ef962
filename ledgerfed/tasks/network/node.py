"""The task of a running node that trains a network."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.modality_tables import resolved_places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.task import TaskMaker
from ledgerfed.runtime.node_setup import Equipment
from ledgerfed.runtime.progress import Reporter
from ledgerfed.tasks.network.gossip import Gossiping
from ledgerfed.tasks.network.learner import NodeNetwork
from ledgerfed.tasks.network.own_learners import learners_of


@contextmanager
def network_task(home: Path, own: Equipment, tell: Reporter) -> Iterator[TaskMaker]:
    """Yield what makes the node's task; its workers outlast a new connection. Raises as `learners_of`."""
    config, data = own.file.config, own.data
    if config.network is None or data is None:
        raise ConfigurationError(f"{config.name!r} trains a network; start its node with `ledgerfed up`")
    data = replace(data, source=data.source.resolved(), modalities=resolved_places(data.modalities))
    with learners_of(home, config.name, config.network, own.client or OwnClient(), data, tell) as learners:
        yield lambda node: NodeNetwork(node, Gossiping(node, learners.trainer), learners.scorer)
