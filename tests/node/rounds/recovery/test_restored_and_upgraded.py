"""A restore costs a member rounds once: on the next contract only if the lost node may have been there."""

from __future__ import annotations

from contextlib import nullcontext
from unittest.mock import patch

import pytest
from node.rounds.conftest import NODES, OWNER
from node.rounds.recovery.test_restored import LOSER, Ear, _back_up, _restore
from node.rounds.secure.test_min_cohort import LEAST, Table, federation, shown
from support.transport.lossy_network import LossyTransport

from ledgerfed.consensus.succession import succession
from ledgerfed.ledger.deployment import deploy
from ledgerfed.protocol.reputation import reputation_tree


def upgrade(world):
    """Deploy the successor, as releases up to 0.5.0 could; the nodes stop, and keep their directories."""
    due = succession(world.view(), world.store(0).blobs.get)
    config = due.config
    root = reputation_tree(config.genesis_reputations(NODES), config.depth).root
    made = deploy(world.rpc.url, OWNER, config, due.members, config.genesis_model().hash(), root)
    world.config, world.federation = config, made.federation
    world.deployed_in = made.transaction.block_number
    restart(world)


def restart(world):
    world.transport = LossyTransport(world.transport.fault)
    world.seen.clear()
    world.start()


def as_released():
    """Let nodes treat the mark as 55f9e6c did, which wrote down no contract."""
    return patch("ledgerfed.node.rounds.recovery.restored_here", lambda _chain, _journal, mark: mark)


@pytest.fixture
def old(new_world):
    """A federation in its second round; a predecessor's version of the contract does not matter here."""
    world = new_world(Ear())
    world.start()
    world.run(1)
    return world


def restore(world, *, with_chain=False):
    """Mark a journal, and let its node find out the round."""
    world.store(LOSER).journal.mark_restored(with_chain=with_chain)
    restart(world)
    world.run(99, until=lambda: "sit out" in world.steps(LOSER))


def absences(world, rounds):
    world.run(rounds)
    return [number for number in range(1, rounds + 1) if world.reasons(number)[LOSER] != "admitted"]


@pytest.mark.ci
def test_a_member_that_is_restored_in_the_last_round_takes_part_in_the_successors_first(old) -> None:
    restore(old)
    upgrade(old)
    assert absences(old, 1) == []


@pytest.mark.ci
@pytest.mark.parametrize("with_chain", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_mark_without_a_contract_is_the_predecessors_also_when_its_round_comes(old, with_chain) -> None:
    with as_released():
        restore(old, with_chain=with_chain)
        old.run(4 if with_chain else 2)
    upgrade(old)
    old.run(1)
    restart(old)
    assert absences(old, 2) == []


@pytest.mark.slow
def test_a_member_that_an_earlier_release_left_sitting_out_returns_at_once(old) -> None:
    with as_released():
        old.run(2)
        restore(old)
        old.run(3)
        upgrade(old)
        old.run(1)
    restart(old)
    assert absences(old, 3) == [1]


@pytest.mark.slow
@pytest.mark.parametrize(("with_chain", "left_out"), [(False, [1]), (True, [1, 2])])
def test_a_mark_that_may_be_younger_than_the_successor_costs_its_first_rounds(
    old, with_chain, left_out
) -> None:
    with as_released():
        restore(old, with_chain=with_chain)
    upgrade(old)
    assert absences(old, 3) == left_out


@pytest.mark.threat("K9")
@pytest.mark.parametrize("tries_old_contract", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_a_backup_from_before_the_upgrade_signs_nothing_where_the_lost_node_has(
    old, tmp_path, tries_old_contract
) -> None:
    _back_up(old, LOSER, tmp_path / "backup")
    old.run(99, until=lambda: old.agents[LOSER].view.round == 2)
    before = old.config, old.federation, old.deployed_in
    upgrade(old)
    after = old.config, old.federation, old.deployed_in
    old.run(1, asleep={0}, until=lambda: "commit" in old.steps(LOSER))
    _restore(old, LOSER, tmp_path / "backup")
    if tries_old_contract:
        old.config, old.federation, old.deployed_in = before
        restart(old)
        old.run(2, until=lambda: "sit out" in old.steps(LOSER))
        old.config, old.federation, old.deployed_in = after
    restart(old)
    old.run(2)
    assert "commit" not in old.steps(LOSER, 1)
    assert old.reasons(2)[LOSER] == "admitted"


@pytest.mark.slow
@pytest.mark.threat("K9")
@pytest.mark.parametrize("released", [True, False])
def test_a_restore_after_the_upgrade_counts_on_the_successor(old, released) -> None:
    upgrade(old)
    old.run(1)
    with as_released() if released else nullcontext():
        restore(old)
    restart(old)
    assert absences(old, 3) == [2]


@pytest.mark.slow
@pytest.mark.threat("D1")
def test_the_last_update_before_an_upgrade_still_hides_a_single_new_series(new_world) -> None:
    own = Table(dict.fromkeys(range(LEAST), 160))
    world = federation(new_world, own, min_series=LEAST)
    world.run(1)
    before = shown(world, 1)[0]
    own.rows = dict.fromkeys(range(LEAST + 1), 160)
    upgrade(world)
    world.run(1)
    assert shown(world, 1)[0] == before
    assert world.reasons(1)[0] == "admitted"
