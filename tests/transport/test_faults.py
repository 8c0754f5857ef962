"""Nodes in processes of their own are killed, stopped and started again; the others go on."""

from __future__ import annotations

import signal
from collections.abc import Callable, Collection, Iterator

import pytest
from support.harness.waiting import until
from support.transport.peer_processes import Town, missing

pytestmark = [pytest.mark.integration, pytest.mark.slow]
SIZE, MESSAGES = 8, 20


class Talking(Town):
    """Nodes of which tests know what each has heard."""

    def converse(self, indices: Collection[int]) -> None:
        """Let nodes say MESSAGES each, and wait until each of them has heard all of them."""
        before = self.tell("look", indices)
        self.tell(f"say {MESSAGES} 0.02", indices)

        until(lambda: missing(before, self.tell("look", indices), MESSAGES) == 0)

    def heal(self, indices: Collection[int]) -> None:
        """Wait until these hear each other again; what is said while links change can be lost."""
        before = self.tell("look", indices)

        def all_are_heard_again() -> bool:
            now = self.tell("say 1 0.2", indices)
            return all(
                now[i]["heard"].get(str(j), 0) > before[i]["heard"].get(str(j), 0)
                for i in indices
                for j in indices
                if i != j
            )

        until(all_are_heard_again)


@pytest.fixture
def processes() -> Iterator[Callable[[str], Talking]]:
    made: list[Talking] = []

    def start(topology: str) -> Talking:
        made.append(Talking(topology, SIZE))
        return made[-1]

    yield start
    for town in made:
        town.kill()


@pytest.mark.parametrize("topology", ["full", "ring", "random"])
def test_everybody_hears_everything(processes, topology: str) -> None:
    processes(topology).converse(range(SIZE))


def test_who_is_left_goes_on_and_who_comes_back_is_heard(processes) -> None:
    town, left = processes("random"), [0, 1, 3, 4, 6, 7]
    town.kill(2, 5)
    town.heal(left)
    town.converse(left)
    town.start(2, 5)
    town.heal(range(SIZE))
    town.converse(range(SIZE))


def test_a_node_that_hangs_holds_up_nobody_else(processes) -> None:
    town = processes("full")
    town.nodes[3].send_signal(signal.SIGSTOP)
    town.converse([index for index in range(SIZE) if index != 3])


def test_messages_find_a_way_around_a_node_that_hangs(processes) -> None:
    """In a ring they are lost on one side until the neighbours have given it up."""
    town = processes("ring")
    others = [index for index in range(SIZE) if index != 3]
    town.nodes[3].send_signal(signal.SIGSTOP)
    town.heal(others)
