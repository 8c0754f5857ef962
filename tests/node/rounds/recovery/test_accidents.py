"""Honest nodes that lost what they had signed are not convicted, whatever else goes wrong meanwhile.

In all of these the member's table has grown since, so it would sign another statement than before.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ledgerfed.errors import FitError, NotFoundError
from ledgerfed.node.rounds.messages import PROPOSAL, SIGNATURE, Statement
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.workspace import open_store
from ledgerfed.tasks.forecast.model.training.update import TrainingContext, honest_update
from ledgerfed.transport import Message


class Port:
    """A port of a node, of which a test changes a part."""

    def __init__(self, port: Any) -> None:
        self._port = port

    def __getattr__(self, name: str) -> Any:
        return getattr(self._port, name)


class Syncing(Port):
    """A chain endpoint that has seen no block after `newest` yet."""

    newest: int | None = None

    def block_number(self) -> int:
        real = self._port.block_number()
        return real if self.newest is None else min(real, self.newest)

    def head(self) -> Any:
        return self._port.block(self.block_number())


class Unplugged(Port):
    """A network that reaches nobody until the cable is back."""

    is_plugged = False

    def request(self, *question: object) -> bytes:
        if not self.is_plugged:
            raise NotFoundError("no route to host")
        return self._port.request(*question)

    def request_all(self, *question: object) -> Any:
        return self._port.request_all(*question) if self.is_plugged else iter(())


def _grow(world: Any, index: int) -> None:
    """Let a member's table grow: from now on it would sign another leaf."""
    world.updates[index] = lambda context: replace(honest_update(context), n_samples=79)


def _await_leaves(world: Any, number: int, relayer: int) -> None:
    """Let all but the relayer commit in a round, which stays open."""
    world.run(number, asleep={relayer}, until=lambda: world.steps(round_number=number).count("commit") == 3)
    assert world.phase() is Phase.OPEN


def _assert_nobody_was_accused(world: Any) -> None:
    world.assert_one_history()
    assert not world.view().removed
    assert not [step for step in world.steps() if step.startswith("challenge")]


@pytest.mark.ci
@pytest.mark.threat("K9")
@pytest.mark.parametrize("is_restored", [True, False])
def test_a_node_without_memory_waits_until_its_chain_endpoint_has_caught_up(
    new_world: Callable, tmp_path: Path, is_restored: bool
) -> None:
    """The endpoint shows round 2 at first, and then round 3, in which the node had spoken."""
    world = new_world()
    world.start()
    world.run(1)
    in_round_2 = world.gateway().block_number()
    world.run(2)
    relayer = world.relayer()
    loser = (relayer + 1) % 4
    world.stop(loser)
    shutil.copytree(world.directory / str(loser), tmp_path / "backup")
    world.start(loser)
    _await_leaves(world, 3, relayer)
    world.stop(loser)
    shutil.rmtree(world.directory / str(loser))
    if is_restored:
        shutil.copytree(tmp_path / "backup", world.directory / str(loser))
        with open_store(world.directory / str(loser)) as store:
            store.journal.mark_restored(with_chain=False)
    _grow(world, loser)
    endpoints: list[Syncing] = []

    def sync(_index: int, ports: Any) -> Any:
        endpoints.append(Syncing(ports.ledger))
        endpoints[-1].newest = in_round_2
        return replace(ports, ledger=endpoints[-1])

    world.wrap = sync
    world.start(loser)
    world.agents[loser].step()
    assert world.agents[loser].view.round == 2
    endpoints[-1].newest = None
    for _ in range(3):
        world.agents[loser].step()
    world.run(4)
    _assert_nobody_was_accused(world)
    assert world.reasons(4) == ["admitted"] * 4


@pytest.mark.ci
@pytest.mark.threat("K9")
@pytest.mark.parametrize("rounds_before", [0, 1])
def test_a_node_that_lost_its_directory_signs_nothing_before_its_peers_have_answered(
    new_world: Callable, rounds_before: int
) -> None:
    world = new_world()
    world.start()
    if rounds_before:
        world.run(rounds_before)
    number, relayer = rounds_before + 1, world.relayer()
    loser = (relayer + 1) % 4
    _await_leaves(world, number, relayer)
    world.stop(loser)
    shutil.rmtree(world.directory / str(loser))
    _grow(world, loser)
    networks: list[Unplugged] = []

    def unplug(_index: int, ports: Any) -> Any:
        networks.append(Unplugged(ports.transport))
        return replace(ports, transport=networks[-1])

    world.wrap = unplug
    world.start(loser)
    world.agents[loser].step(number)
    networks[-1].is_plugged = True
    world.agents[loser].step(number)
    world.run(number + 1)
    _assert_nobody_was_accused(world)
    assert world.reasons(number + 1) == ["admitted"] * 4


@pytest.mark.ci
@pytest.mark.threat("K9")
def test_a_node_that_starts_again_at_once_learns_what_its_peers_have_yet_to_read(
    new_world: Callable,
) -> None:
    """As a container without a disk of its own does while its peers still fit their models."""
    world, loser = new_world(), 3
    world.start()
    world.run(1, until=lambda: "commit" in world.steps(loser))
    assert not [a for i, a in world.agents.items() if i != loser and loser in a.node.inbox.pool.leaves]
    world.stop(loser)
    shutil.rmtree(world.directory / str(loser))
    _grow(world, loser)
    world.start(loser)
    for _ in range(2):
        world.agents[loser].step(1)
    world.run(2)
    _assert_nobody_was_accused(world)
    assert world.reasons(2) == ["admitted"] * 4


@pytest.mark.ci
@pytest.mark.threat("K9", "R1")
def test_a_relayer_without_an_update_that_lost_its_directory_breaks_no_receipt(new_world: Callable) -> None:
    """It has signed nothing but receipts, and one of those whom it gave them is away when it seals."""

    def no_update(context: TrainingContext) -> Update:
        raise FitError("too few rows")

    world = new_world()
    relayer = world.relayer()
    away, late, other = (index for index in range(4) if index != relayer)
    world.updates[relayer] = no_update
    world.start()

    def acknowledged() -> set[int]:
        return {index for _, index in world.agents[other].node.inbox.pool.receipts}

    world.run(1, asleep={late}, until=lambda: acknowledged() >= {away, other})
    world.agents[relayer].node.listener.listen()  # what came before it died is lost
    world.stop(relayer)
    shutil.rmtree(world.directory / str(relayer))
    world.start(relayer)
    world.run(1, asleep={away}, until=lambda: bool(world.view().removed) or world.view().round > 1)
    world.run(2)
    _assert_nobody_was_accused(world)


@pytest.mark.ci
@pytest.mark.threat("K9", "V4")
def test_a_validator_on_a_machine_that_was_set_back_certifies_no_second_outcome(
    new_world: Callable, tmp_path: Path
) -> None:
    """Nobody has marked the snapshot as a backup; then somebody proposes evidence that lacks a reveal."""
    signed: dict[int, set[bytes]] = {}

    def ear(message: Message, _receiver: int) -> tuple[int, ...]:
        if message.topic == SIGNATURE:
            statement = Statement.from_bytes(message.data)
            signed.setdefault(statement.signer, set()).add(statement.subject)
        return (0,)

    world = new_world(ear)
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SCORED)
    speaker = world.relayer()
    node = (speaker + 1) % 4
    world.stop(node)
    shutil.copytree(world.directory / str(node), tmp_path / "snapshot")
    world.start(node)
    world.run(1, until=lambda: node in signed)
    evidence = world.agents[speaker].node.inbox.pool.evidence()
    world.agents[node].node.listener.listen()  # what came before it was set back is lost
    world.stop(node)
    shutil.rmtree(world.directory / str(node))
    shutil.copytree(tmp_path / "snapshot", world.directory / str(node))
    world.start(node)
    tempting = replace(evidence, reveals=tuple(r for r in evidence.reveals if r.index != (node + 1) % 4))
    world.transport.publish(PROPOSAL, speaker, tempting.to_bytes())
    ledger = world.gateway()
    for _ in range(4):
        world.agents[node].step(1)
        ledger.wait_for_block(ledger.block_number() + 1)
    assert len(signed[node]) == 1
    world.run(2)
    _assert_nobody_was_accused(world)
