"""Nodes that only talk, as processes of their own, with encrypted links between them."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Collection
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from support.harness.ports import reserved_port
from support.harness.processes import kill, started
from support.harness.waiting import until

PROGRAM = Path(__file__).parents[2] / "transport" / "town_node.py"


class Town:
    """The nodes of a federation, by registry index."""

    def __init__(self, topology: str, size: int) -> None:
        self.topology, self.ports = topology, [reserved_port() for _ in range(size)]
        self.nodes: dict[int, subprocess.Popen[str]] = {}
        self._stack = ExitStack()
        with ExitStack() as failing:
            failing.callback(self.kill)
            self.start(*range(size))
            failing.pop_all()

    def start(self, *indices: int) -> None:
        """Start these, and wait until all that run know each other."""
        for index in indices:
            command = [sys.executable, str(PROGRAM), str(index), self.topology, *map(str, self.ports)]
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
            self.nodes[index] = self._stack.enter_context(started(command, **pipes))
        everybody = set(self.tell("look"))  # each answers once it has started
        until(lambda: all(everybody <= {*found["known"], i} for i, found in self.tell("look").items()))

    def tell(self, order: str, indices: Collection[int] | None = None) -> dict[int, dict[str, Any]]:
        """Give nodes an order, all at once, and return what each says then."""
        told = self.nodes if indices is None else {index: self.nodes[index] for index in indices}
        for node in told.values():
            assert node.stdin is not None
            node.stdin.write(order + "\n")
            node.stdin.flush()
        return {index: json.loads(node.stdout.readline()) for index, node in told.items() if node.stdout}

    def kill(self, *indices: int) -> None:
        """End nodes without a warning, all if none is named."""
        for index in indices or list(self.nodes):
            kill(self.nodes.pop(index))
        if not self.nodes:
            self._stack.close()


def missing(before: dict[int, dict[str, Any]], now: dict[int, dict[str, Any]], messages: int) -> int:
    """Return how many messages have not arrived, if each node has said so many to all others since."""
    return sum(
        max(0, messages - now[i]["heard"].get(str(j), 0) + before[i]["heard"].get(str(j), 0))
        for i in now
        for j in now
        if i != j
    )
