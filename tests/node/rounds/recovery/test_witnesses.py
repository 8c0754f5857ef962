"""A chain endpoint that lies to one member deceives nobody (threat C6).

The lie is a branch of a real chain that only its victim sees: the chain is set back before others look.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ledgerfed.consensus.authenticate import score_root
from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.rounds.messages import EVIDENCE, SETTLED
from ledgerfed.node.rounds.service import NodeService
from ledgerfed.protocol.change import Change
from ledgerfed.protocol.merkle import build_tree
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Certify
from ledgerfed.protocol.typed_data import certificate_digest
from ledgerfed.store.workspace import Store, open_store

NODES = 4
OWNER, LIAR = demo_key(11, NODES + 1), demo_key(11, NODES + 2)


@pytest.fixture
def store(tmp_path: Path) -> Iterator[Store]:
    """What the liar keeps."""
    with open_store(tmp_path / "liar") as store:
        yield store


@contextmanager
def _only_seen_now(world: Any) -> Iterator[None]:
    """What happens on the chain meanwhile has never happened for those who look later."""
    snapshot = world.rpc.call("evm_snapshot")
    yield
    assert world.rpc.call("evm_revert", snapshot)
    world.rpc.call("evm_mine")


@pytest.mark.ci
@pytest.mark.threat("C6")
def test_no_update_is_opened_after_a_seal_that_nobody_else_sees(world, store) -> None:
    """Who has not committed yet would know the victim's update then, and could copy or answer it."""
    relayer = world.relayer()
    victim = (relayer + 1) % NODES
    world.run(1, asleep={relayer}, until=lambda: world.steps().count("commit") == NODES - 1)
    with _only_seen_now(world):
        ledger, view = world.gateway(store), world.agents[victim].view
        leaves = tuple(world.agents[victim].node.inbox.pool.leaves.values())
        root = build_tree({item.index: item.leaf for item in leaves}, world.config.depth).root
        sealed = ledger.seal(world.key(relayer), 1, view.transcript, root, len(leaves))
        for block in range(sealed.block_number, sealed.block_number + 7):
            ledger.wait_for_block(block)
            world.agents[victim].step()
        assert world.agents[victim].view.phase is Phase.SEALED
        assert "open" not in world.steps(victim)
        (told,) = (p.detail for p in world.seen if p.step == "unconfirmed")
        assert f"{world.rpc.url} shows another history" in told
        assert "--rpc" in told
    world.run(2)
    world.assert_one_history()
    assert [world.reasons(number) for number in (1, 2)] == [["admitted"] * NODES] * 2


@pytest.mark.ci
@pytest.mark.threat("C6", "V1")
def test_no_scores_are_shown_before_a_quorum_has_committed_to_its_own(world, store) -> None:
    """Who has not committed yet could pass the victim's scores off as its own."""
    victim = (world.relayer() + 1) % NODES
    world.run(1, until=lambda: "score" in world.steps(victim))
    pool = world.agents[victim].node.inbox.pool
    alone = pool.fragment(commitments=(pool.commitments[victim],))
    with _only_seen_now(world):
        ledger, view = world.gateway(store), world.agents[victim].view
        turn = next(index for index in range(NODES) if world.key(index).address == ledger.relayer())
        ledger.scores(world.key(turn), 1, view.transcript, score_root(world.config, alone))
        world.transport.publish(EVIDENCE, turn, alone.to_bytes())
        for _ in range(3):
            world.agents[victim].step()
        assert world.agents[victim].view.phase is Phase.SCORED
        assert len(world.agents[victim].node.inbox.pool.scored) == 1
        assert "reveal" not in world.steps(victim)
    world.run(1)
    assert world.reasons(1) == ["admitted"] * NODES


def _certify_alone(world: Any, ledger: Any) -> None:
    """Let the owner make up an epoch with a validator of its own, and let that one certify what it likes."""
    alone = replace(world.config, committee=(0,), min_updates=1)
    manifest = replace(world.agents[0].manifests()[0], round=3)
    for document in (alone, manifest):
        world.store(0).blobs.put(document.to_bytes())
    change = Change(alone.hash(), 1, (0,), (0,), (LIAR.address,))
    ledger.propose(OWNER, 1, change)
    ledger.wait_for_block(world.view().deadline + 1)
    ledger.abort(OWNER, 2)
    _wait_for_window(ledger)
    ledger.open_epoch(OWNER, 1, change)
    _wait_for_window(ledger)
    ledger.seal(LIAR, 3, ledger.transcript(), manifest.hash(), 1)
    _wait_for_window(ledger)
    ledger.scores(LIAR, 3, ledger.transcript(), manifest.hash())
    outcome = manifest.hash(), manifest.model, manifest.reputation_root
    digest = certificate_digest(world.federation, 3, Certify(3, *outcome).after(ledger.transcript()))
    ledger.certify(LIAR, 3, *outcome, [LIAR.sign_digest(digest)])


def _wait_for_window(ledger: Any) -> None:
    ledger.wait_for_block(ledger.state().end)


@pytest.mark.ci
@pytest.mark.threat("C6")
def test_no_epoch_is_followed_and_no_model_used_that_nobody_else_sees(
    new_world: Callable[..., Any], store: Store
) -> None:
    world, victim = new_world(owner=OWNER.address), 3
    world.start()
    world.run(1)
    true_members = world.view().members
    looks: list[int] = []
    stop = threading.Event()

    class Mail:
        """Nobody writes, and after a few looks the node is told to end."""

        def wait(self, _seconds: float) -> bool:
            looks.append(world.agents[victim].view.block)
            world.rpc.call("evm_mine")
            if len(looks) == 5:
                stop.set()
            return False

    met: list[tuple[bytes, ...]] = []
    used: list[int] = []
    with _only_seen_now(world):
        _certify_alone(world, world.gateway(store))
        agent = world.agents[victim]
        service = NodeService(
            agent,
            Mail().wait,
            stop,
            0.01,
            met.append,
            lambda manifest: used.append(manifest.round),
        )
        service.run()
        assert (agent.view.epoch.number, agent.view.round, agent.view.certified[-1].round) == (1, 4, 1)
        assert used == []
        assert set(met) == {true_members}
        assert "commit" not in world.steps(victim, 4)
        assert any("this node signs nothing" in p.detail for p in world.seen if p.step == "unconfirmed")
    world.run(2)
    world.assert_one_history()
    assert world.reasons(2) == ["admitted"] * NODES


@pytest.mark.threat("C6")
def test_an_endpoint_with_other_founders_than_the_file_names_is_not_believed(world) -> None:
    founders = tuple(world.key(index).address for index in range(NODES))
    for addresses in (founders, (LIAR.address, *founders[1:])):
        world.named = [(world.config.hash(), addresses)]
        world.start(2)
        world.agents[2].node.follow()
        if addresses == founders:
            assert world.agents[2].witnesses.members() == founders
        else:
            with pytest.raises(ConfigurationError, match=f"{world.rpc.url} shows no epoch with .* --rpc"):
                assert world.agents[2].witnesses.members()


class Late:
    """An endpoint that is honest and two blocks behind."""

    def __init__(self, ledger: Any) -> None:
        self._ledger = ledger

    def __getattr__(self, name: str) -> Any:
        return getattr(self._ledger, name)

    def block_number(self) -> int:
        return self._ledger.block_number() - 2


@pytest.mark.ci
@pytest.mark.threat("C6")
def test_a_member_whose_endpoint_is_two_blocks_behind_is_in_every_round(
    new_world: Callable[..., Any],
) -> None:
    world = new_world(nodes=NODES + 1, config={"depth": 3})
    world.gateway().wait_for_block(world.deployed_in + 3)
    world.wrap = lambda index, ports: replace(ports, ledger=Late(ports.ledger)) if index == NODES else ports
    world.start()
    world.run(2)
    assert [world.reasons(number) for number in (1, 2)] == [["admitted"] * (NODES + 1)] * 2
    assert "unconfirmed" not in world.steps()


@pytest.mark.ci
@pytest.mark.threat("C6")
@pytest.mark.parametrize("members", [2, 3])
def test_a_small_federation_needs_no_more_members_than_its_quorum(
    new_world: Callable[..., Any], members: int
) -> None:
    world = new_world(nodes=members, config={"committee": tuple(range(members)), "min_updates": 1})
    world.start()
    world.run(2)
    world.assert_one_history()
    assert len(world.view().certified) == 2


@pytest.mark.threat("C6")
def test_nobody_is_heard_in_a_validators_place_before_the_first_look(world) -> None:
    """Until then the network knows the members' keys from the endpoint alone."""
    victim, settled = 3, bytes(range(32))
    for sender in range(3):
        world.transport.publish(SETTLED, sender, settled)
    world.agents[victim].node.follow()
    world.agents[victim].step()
    assert not world.agents[victim].witnesses.confirm(settled)
    for sender in range(3):
        world.transport.publish(SETTLED, sender, settled)
    world.agents[victim].step()
    assert world.agents[victim].witnesses.confirm(settled)


@pytest.mark.parametrize(("has_rounds", "warnings"), [(True, 1), (False, 0)])
def test_a_consortium_without_rounds_warns_of_none(world, monkeypatch, has_rounds, warnings) -> None:
    world.agents[0].step()
    monkeypatch.setattr(type(world.config), "has_rounds", has_rounds)
    world.agents[0].witnesses.warn("this node signs nothing")
    assert world.steps(0).count("unconfirmed") == warnings
