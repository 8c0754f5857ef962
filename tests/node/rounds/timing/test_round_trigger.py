"""Rounds begin when there is something to learn; nobody pays for a round that nobody needs (ADR 24)."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from node.rounds.conftest import BASIS, NODES, OWNER, panel

from ledgerfed.data.series import split
from ledgerfed.tasks.forecast.model.training.local import Reading, prepare

IDLE = 50
"""Blocks over which a federation without new rows sends nothing."""


class Growing:
    """A member's table, to which its test adds rows."""

    def __init__(self, index: int) -> None:
        self.index = index
        self.rows = 160

    def __call__(self) -> Reading:
        found = panel(self.index, self.rows)
        windows = split(found, holdout=40, train=self.rows - 80, test=30)
        return Reading((prepare(found, windows, BASIS),))


@pytest.fixture
def growing(new_world: Callable[..., Any]) -> Any:
    """A federation whose members have learnt from all their rows."""
    return resting(new_world(news_rows=1))


def resting(world: Any) -> Any:
    """Let the members learn from all their rows."""
    world.tables = {index: Growing(index) for index in range(NODES)}
    world.start()
    world.run(1)
    world.seen.clear()
    return world


def pass_blocks(world: Any, blocks: int) -> None:
    """Let the nodes live through as many blocks."""
    last = world.gateway().block_number() + blocks
    world.run(99, until=lambda: world.gateway().block_number() >= last)


def run_to_certificate(world: Any, number: int) -> None:
    """Let the nodes go on until all have seen so many certified rounds."""
    world.run(99, until=lambda: all(len(a.view.certified) == number for a in world.agents.values()))


def transactions(world: Any, blocks: int) -> int:
    """How many transactions the last blocks hold."""
    head = world.gateway().block_number()
    found = [
        world.rpc.call("eth_getBlockByNumber", hex(n), False) for n in range(head - blocks + 1, head + 1)
    ]
    return sum(len(block["transactions"]) for block in found)


@pytest.mark.ci
def test_without_new_rows_nobody_sends_anything_and_new_rows_bring_the_next_round(growing: Any) -> None:
    pass_blocks(growing, IDLE)
    assert transactions(growing, IDLE) == 0
    assert growing.seen == []
    for index in (0, 1, 2):
        growing.tables[index].rows += 1
    run_to_certificate(growing, 2)
    assert growing.reasons(growing.view().certified[-1].round) == ["admitted"] * NODES
    assert ("abort" in growing.steps(), growing.view().certified[-1].round) == (False, 2)
    told = [p for p in growing.seen if p.step == "no news"]
    assert [p.index for p in told] == [3], "the member whose data stopped is told so, once"
    assert told[0].detail.startswith("no new rows since 2020-01-11T")
    pass_blocks(growing, IDLE)
    assert transactions(growing, IDLE) == 0


@pytest.mark.ci
def test_news_late_in_an_open_window_leave_the_others_time_to_join(growing: Any) -> None:
    pass_blocks(growing, 6)
    for index in (0, 1, 2):
        growing.tables[index].rows += 1
    run_to_certificate(growing, 2)
    assert growing.reasons(2) == ["admitted"] * NODES
    assert not {"abort", "force"} & set(growing.steps())


@pytest.mark.ci
def test_an_announced_epoch_begins_although_nobody_has_news(new_world: Callable[..., Any]) -> None:
    world = resting(new_world(news_rows=1, owner=OWNER.address))
    pass_blocks(world, 15)
    world.announce(replace(world.config, min_updates=3), {})
    world.run(99, until=lambda: world.view().epoch.number == 1)
    assert world.steps() == ["open epoch"]


def test_a_node_remembers_after_a_restart_what_the_federation_has_learnt_from_it(growing: Any) -> None:
    growing.start()
    pass_blocks(growing, IDLE)
    assert transactions(growing, IDLE) == 0


@pytest.mark.ci
def test_a_lone_leaf_waits_for_free_and_reaches_a_node_that_restarts_twice(growing: Any) -> None:
    growing.tables[2].rows += 1
    pass_blocks(growing, 15)
    for _ in range(2):
        growing.start(1)
        pass_blocks(growing, 20)
    assert growing.agents[1].heard() == [2]
    assert transactions(growing, IDLE) == 0
    growing.tables[0].rows += 1
    run_to_certificate(growing, 2)
    assert growing.reasons(2) == ["admitted"] * NODES
    assert not {"abort", "force"} & set(growing.steps())


@pytest.mark.ci
def test_after_a_pause_a_round_takes_the_force_window_and_three_blocks(growing: Any) -> None:
    pass_blocks(growing, 30)
    begun = growing.gateway().block_number()
    for table in growing.tables.values():
        table.rows += 1
    growing.start()  # they read their tables at once
    run_to_certificate(growing, 2)
    assert growing.view().certified[-1].block - begun == growing.config.windows.force + 3


@pytest.mark.ci
def test_after_a_pause_a_slow_member_is_waited_for(growing: Any) -> None:
    pass_blocks(growing, 30)
    for table in growing.tables.values():
        table.rows += 1
    slow = growing.view().turns[-1]
    growing.run(99, asleep={slow}, until=lambda: len(growing.agents[slow - 1 if slow else 1].heard()) == 3)
    late = growing.view().block + 2
    growing.run(99, asleep={slow}, until=lambda: growing.gateway().block_number() >= late)
    run_to_certificate(growing, 2)
    assert growing.reasons(2) == ["admitted"] * NODES
    assert "force" not in growing.steps()


@pytest.mark.ci
def test_after_a_pause_a_dead_relayer_is_passed_over(growing: Any) -> None:
    pass_blocks(growing, 32)
    dead, begun = growing.view().turns[0], growing.gateway().block_number()
    growing.stop(dead)
    for table in growing.tables.values():
        table.rows += 1
    growing.start(*growing.agents)
    growing.run(99, until=lambda: growing.view().seal is not None)
    assert growing.view().seal.at.block_number - begun <= growing.config.windows.commit // 4 + 2
    run_to_certificate(growing, 2)
    assert growing.reasons(2).count("admitted") == NODES - 1
    assert "abort" not in growing.steps()


@pytest.mark.ci
def test_a_restored_node_that_an_idle_round_needs_ends_it_once(new_world: Callable[..., Any]) -> None:
    world = resting(new_world(news_rows=1, config={"min_updates": NODES}))
    pass_blocks(world, 15)
    world.store(1).journal.mark_restored(with_chain=False)
    for table in world.tables.values():
        table.rows += 1
    world.start(1)
    run_to_certificate(world, 2)
    assert [p.index for p in world.seen if p.step == "abort"] == [1]
    assert world.reasons(3) == ["admitted"] * NODES
