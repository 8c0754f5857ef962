"""The Grid of a ServerApp that runs at a member: it delivers nothing, and refuses what is not a round."""

from __future__ import annotations

from collections.abc import Iterable
from types import SimpleNamespace
from typing import Any, Final, NoReturn

from flwr import app as flower

from ledgerfed.tasks.network.clients.flower.dialects import FIRST_NODE
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.strategies import SUPPORTED

RUN_ID: Final = 1
QUERIES: Final = "queries are no training; for federated analytics use --task statistics"


class LocalGrid:
    """Has so many `nodes`, and takes the messages of the kind that the strategy has just `configured`."""

    def __init__(self, nodes: int) -> None:
        self.nodes = nodes
        self.configured: str | None = None
        self.run = SimpleNamespace(run_id=RUN_ID)

    def get_node_ids(self) -> list[int]:
        return list(range(FIRST_NODE, FIRST_NODE + self.nodes))

    def create_message(
        self, content: Any, message_type: str, dst_node_id: int, group_id: str, ttl: float | None = None
    ) -> Any:
        return flower.Message(content, dst_node_id, message_type, ttl=ttl, group_id=group_id)

    def send_and_receive(self, messages: Iterable[Any], *, timeout: float | None = None) -> list[Any]:
        """Return no replies: the strategy gets them when it aggregates."""
        del timeout
        self.push_messages(messages)
        return []

    def push_messages(self, messages: Iterable[Any]) -> list[str]:
        """Return no ids, so that nobody waits for a reply."""
        for one in messages:
            if one.metadata.message_type != self.configured:
                _refuse(one.metadata.message_type)
        return []

    def pull_messages(self, *_ids: Any, **_named_ids: Any) -> list[Any]:
        return []


def _refuse(kind: str) -> NoReturn:
    remedy = QUERIES if kind.startswith("query") else f"let a strategy run the rounds: {SUPPORTED}"
    raise RefusedAppError(
        f"the ServerApp sends {kind!r} messages of its own, which nobody would answer; {remedy}"
    )
