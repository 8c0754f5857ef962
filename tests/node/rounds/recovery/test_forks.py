"""Chains that change branch (threat C1) and endpoints that lie."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import Sealed
from ledgerfed.protocol.transcript import Phase


def _fork(world: Any, snapshot: str, empty_blocks: int) -> None:
    """Undo what happened since the snapshot, and let the new branch begin with some empty blocks."""
    assert world.rpc.call("evm_revert", snapshot)
    for _ in range(empty_blocks):
        world.rpc.call("evm_mine")


@pytest.mark.ci
@pytest.mark.threat("C1")
@pytest.mark.parametrize(
    ("phase", "empty_blocks"),
    [
        (Phase.SEALED, 9),
        (Phase.SCORED, 0),
        pytest.param(Phase.SEALED, 0, marks=pytest.mark.slow),
        pytest.param(Phase.SCORED, 9, marks=pytest.mark.slow),
    ],
)
def test_a_transition_that_a_fork_took_back_is_made_again(world, phase: Phase, empty_blocks: int) -> None:
    if phase is Phase.SCORED:
        world.run(1, until=lambda: all(a.view.phase is Phase.SEALED for a in world.agents.values()))
    snapshot = world.rpc.call("evm_snapshot")
    world.run(1, until=lambda: all(a.view.phase is phase for a in world.agents.values()))
    _fork(world, snapshot, empty_blocks)
    world.run(1)
    world.run(2)
    world.assert_one_history()
    assert [done.round for done in world.view().certified] == [1, 2]
    assert world.reasons(1) == ["admitted"] * 4


@pytest.mark.threat("C1")
@pytest.mark.parametrize("empty_blocks", [1, pytest.param(30, marks=pytest.mark.slow)])
def test_a_certified_round_that_a_fork_took_back_is_certified_again(world, empty_blocks: int) -> None:
    world.run(1)
    snapshot = world.rpc.call("evm_snapshot")
    world.run(2)
    model = world.agents[0].base_model()
    _fork(world, snapshot, empty_blocks)
    world.run(3)
    world.assert_one_history()
    rounds = [done.round for done in world.view().certified]
    assert rounds[-1] == 3
    if empty_blocks == 1:
        assert world.view().certified[1].model == model.hash()


def test_a_view_is_of_the_branch_that_the_chain_follows(world) -> None:
    agent = world.agents[0]
    snapshot = world.rpc.call("evm_snapshot")
    world.run(1, until=lambda: agent.view.phase is Phase.SEALED)
    height = agent.view.block
    _fork(world, snapshot, 0)
    agent.node.follow()
    assert agent.view.block == height, "an earlier block of the same branch is an endpoint that lags"
    world.rpc.call("evm_increaseTime", 100)
    world.rpc.call("evm_mine")
    agent.node.follow()
    assert (agent.view.phase, agent.view.seal) == (Phase.OPEN, None)
    assert agent.node.publisher.is_due("leaf"), (
        "what it said on the other branch may have been dropped by others"
    )
    while world.gateway().block_number() < height:
        world.rpc.call("evm_mine")
    agent.node.follow()
    assert agent.view.block == height
    assert agent.view.transcript == world.gateway().transcript()


class Endpoint:
    """A chain endpoint that changes or hides events on the way."""

    def __init__(self, ledger: Any, distort: Any) -> None:
        self._ledger, self._distort = ledger, distort

    def __getattr__(self, name: str) -> Any:
        return getattr(self._ledger, name)

    def events(self, block_hash: bytes) -> Any:
        return self._told(self._ledger.events(block_hash))

    def ranges(self, first: int, last: int) -> Any:
        for blocks in self._ledger.ranges(first, last):
            yield [(header, self._told(events)) for header, events in blocks]

    def _told(self, events: Any) -> Any:
        return tuple(event for event in map(self._distort, events) if event is not None)


def _lie(world: Any, distort: Any) -> None:
    world.wrap = lambda index, ports: replace(ports, ledger=Endpoint(ports.ledger, distort))
    world.start(0)


@pytest.mark.ci
@pytest.mark.threat("C5")
def test_an_endpoint_that_changes_an_event_is_found_out(world) -> None:
    world.run(1)
    for field, value in (("root", bytes(range(32))), ("n", 3), ("transcript", bytes(range(32)))):
        change = {field: value}
        _lie(world, lambda event, c=change: replace(event, **c) if isinstance(event, Sealed) else event)
        with pytest.raises(VerificationError, match="do not trust this endpoint"):
            world.agents[0].step()


@pytest.mark.ci
@pytest.mark.threat("C5")
def test_an_endpoint_that_hides_an_event_is_found_out_at_the_next_one(world) -> None:
    world.run(1)
    _lie(world, lambda event: None if isinstance(event, Sealed) else event)
    with pytest.raises(VerificationError, match="do not trust this endpoint"):
        world.agents[0].step()


@pytest.mark.ci
def test_events_of_another_branch_are_read_again_instead_of_called_a_lie(world) -> None:
    world.run(1, until=lambda: world.phase() is Phase.SEALED)
    agent, snapshot = world.agents[0], world.rpc.call("evm_snapshot")
    world.start(0)
    agent = world.agents[0]
    ports = agent.node.ports

    class Changing(Endpoint):
        def _told(self, events: Any) -> Any:
            if any(isinstance(event, Sealed) for event in events):
                _fork(world, snapshot, 0)
                world.rpc.call("evm_mine")
            return tuple(replace(e, root=bytes(32)) if isinstance(e, Sealed) else e for e in events)

    world.rpc.call("evm_increaseTime", 5)
    world.rpc.call("evm_mine")
    agent.node.ports = replace(ports, ledger=Changing(ports.ledger, lambda event: event))
    assert agent.step(0) or agent.step(0)
    assert world.steps(0)[-1] == "wait"
    agent.node.ports = ports
    agent.step(0)
    assert agent.view.transcript == world.gateway().transcript()


@pytest.mark.ci
def test_a_view_replays_what_the_contract_says(world) -> None:
    world.run(2, asleep=lambda index: index in (1, 2) and world.view().round == 2)
    world.run(3)
    ledger = world.gateway()
    view = FederationState(world.federation)
    for event in ledger.read_events(0, ledger.block_number()):
        view = apply(view, event)
        state = ledger.state(event.at.block_number)
        if view.complete:
            assert (view.round, view.phase, view.end) == (state.round, state.phase, state.end)
            assert view.transcript == ledger.transcript(event.at.block_number)
    assert view.round == 4
