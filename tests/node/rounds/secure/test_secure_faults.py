"""Nodes die, forget and change, and chains fork: rounds end, and no value enters a second sum."""

from __future__ import annotations

import shutil
from dataclasses import replace
from functools import partial
from itertools import product
from operator import sub

import pytest
from support.consensus.sum_recorder import MEMBERS_STEPS, STEPS, Watched
from support.federations.secure_world import Numbers, opened_sums

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.rounds.secure.opener import Opener
from ledgerfed.node.rounds.secure.sums import NodeSums
from ledgerfed.node.rounds.task import Summands
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.workspace import open_store
from ledgerfed.tasks.forecast.defaults import configuration

OWNER = demo_key(11, 5)
slow = partial(pytest.param, marks=pytest.mark.slow)


@pytest.fixture
def watch(new_world, monkeypatch):
    """Found a secure federation, and start its nodes."""

    def started(nodes=5, holders=4, **options):
        watched = Watched(new_world, monkeypatch, nodes, holders, **options)
        watched.start()
        return watched

    return started


def rosters(watched):
    """Return the roster of each certified round, by its number."""
    rounds = (done.round for done in watched.world.view().certified)
    return dict(zip(rounds, (set(opened.roster) for opened in opened_sums(watched.world)), strict=True))


def batches_in_sums(watched, member):
    """Return which of its summands a member has in each sum that can be opened."""
    made = list(dict.fromkeys(summand.values for summand in watched.members[member].made))
    return [made.index(one.values) for summed in watched.sums() for one in summed if one.member == member]


@pytest.mark.ci
@pytest.mark.threat("H2")
@pytest.mark.parametrize(
    ("nodes", "holders", "step"),
    [
        *((7, 4, step) if step == "share" else slow(7, 4, step) for step in STEPS),
        *(slow(20, 7, step) for step in STEPS),
    ],
)
def test_the_round_ends_though_f_holders_and_a_fifth_of_the_members_are_killed(watch, nodes, holders, step):
    """The relayer is among the holders that die, and so is the one that would take over."""
    watched = watch(nodes, holders)
    world, network = watched.world, watched.network
    world.agents[0].node.follow()
    on_committee = sorted(range(holders), key=world.agents[0].node.chain.rank)[: world.config.faults]
    others = list(range(nodes - nodes // 5, nodes))
    network.doomed = dict.fromkeys(on_committee + others * (step in MEMBERS_STEPS), step)
    watched.run(1, until=lambda: bool(network.dead))
    if step == "part":  # the holder that collects the parts sends none
        watched.kill(*{*on_committee} - network.dead)
    if step not in MEMBERS_STEPS:
        watched.kill(*others)
    watched.run(1)

    killed, everybody = {*on_committee, *others}, set(range(nodes))
    assert network.dead == killed
    assert rosters(watched)[1] >= (everybody - killed if step in MEMBERS_STEPS else everybody)
    assert step != "leaf" or rosters(watched)[1].isdisjoint(killed)

    watched.start(*killed)
    watched.run(2)
    assert rosters(watched)[2] == everybody
    assert len(watched.sums()) == 2
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H2")
@pytest.mark.parametrize("step", STEPS)
def test_every_node_restarts_from_its_journal_and_the_sum_is_whole(watch, step):
    watched = watch()
    network, restarted = watched.network, set()
    network.doomed = dict.fromkeys(range(5 if step in MEMBERS_STEPS else 4), step)
    while watched.run(1, until=lambda: bool(network.dead)) or network.dead:
        restarted |= network.dead
        watched.start(*network.dead)

    assert len(restarted) >= watched.world.config.quorum
    assert rosters(watched) == {1: set(range(5))}
    assert [len(watched.payloads(member)) for member in range(5)] == [1] * 5
    watched.assert_private_and_exact()


def _abort_after_the_shares(watched):
    watched.lose("receipts")
    watched.run(1)
    watched.lose()
    assert all(watched.network.letters[member] for member in watched.members)
    assert (rosters(watched), watched.sums()) == ({}, [])


@pytest.mark.slow
@pytest.mark.threat("H2")
def test_a_retry_after_an_abort_sends_the_same_bytes(watch):
    watched = watch()
    _abort_after_the_shares(watched)
    watched.start()
    watched.run(2)

    assert rosters(watched) == {2: set(range(5))}
    assert [len(watched.payloads(member)) for member in range(5)] == [1] * 5
    assert len(watched.dealt) == 5
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H2")
def test_a_sum_that_was_opened_and_not_certified_has_spent_its_values(watch):
    watched = watch()
    watched.lose("signature")
    watched.run(1)
    watched.lose()
    watched.kill(4)
    watched.run(2)

    assert rosters(watched) == {2: {0, 1, 2, 3}}
    assert batches_in_sums(watched, 0) == [0, 1]
    watched.assert_private_and_exact()


def _fork_to_another_roster(watched):
    """Open a sum of five; on another branch that round aborts, and its batch is tried again without one."""
    world = watched.world
    watched.run(1, until=lambda: world.phase() is Phase.SEALED)
    fork = world.rpc.call("evm_snapshot")
    watched.lose("signature")
    watched.run(1, until=lambda: world.steps().count("certify") >= 4)
    assert len(watched.sums()) == 1
    assert world.rpc.call("evm_revert", fork)
    world.rpc.call("evm_increaseTime", 7)
    ledger = world.gateway()
    ledger.wait_for_block(ledger.block_number() + world.config.windows.force + world.config.windows.score)
    watched.kill(4)
    watched.lose()
    watched.start(0, 1, 2, 3)


@pytest.mark.ci
@pytest.mark.threat("H2", "H3")
def test_a_reorganisation_with_another_roster_opens_no_second_sum(watch):
    watched = watch()
    _fork_to_another_roster(watched)
    watched.run(3)

    assert watched.world.view().given_up == (2,)
    assert rosters(watched) == {3: {0, 1, 2, 3}}
    assert batches_in_sums(watched, 0) == [0, 1]
    watched.assert_private_and_exact()


@pytest.mark.slow
def test_holders_that_forgot_their_roster_would_give_an_update_away(watch, monkeypatch):
    """The control of the test above: the recorder finds the second sum, and anybody reads the difference."""
    watched = watch()
    _fork_to_another_roster(watched)
    monkeypatch.setattr(Opener, "_roster", lambda self, _: self._anchored())
    for path in watched.world.directory.glob("*/shares/part-*"):
        path.unlink()
    watched.run(2)

    assert watched.in_two_sums() == {0, 1, 2, 3}
    one, other = watched.totals_from_messages(watched.dealt[0].terms)
    assert watched.members[4].made[0].values in (tuple(map(sub, one, other)), tuple(map(sub, other, one)))


@pytest.mark.slow
@pytest.mark.threat("H2")
def test_a_reorganisation_that_takes_back_a_certificate_opens_no_second_sum(watch):
    """The nodes have erased their shares by then."""
    watched = watch()
    world = watched.world
    watched.run(1, until=lambda: world.phase() is Phase.SEALED)
    fork = world.rpc.call("evm_snapshot")
    watched.run(2)
    assert world.rpc.call("evm_revert", fork)
    world.rpc.call("evm_increaseTime", 7)
    ledger = world.gateway()
    ledger.wait_for_block(ledger.block_number() + 40)
    watched.kill(4)
    watched.run(4, until=lambda: all(agent.view.round <= 2 for agent in world.agents.values()))
    watched.run(4)

    assert rosters(watched)[4] == {0, 1, 2, 3}
    watched.assert_private_and_exact()


def _forget_the_first_sum(watched, copy, how, lost):
    """Node 2 is `restored` from a backup, `reset` to a snapshot without knowing it, or has `lost` all."""
    home = watched.world.directory / "2"
    watched.run(1, until=lambda: len(watched.dealt) == 5)
    watched.kill(2)
    shutil.copytree(watched.world.empty_store if how == "lost" else home, copy)
    watched.start(2)
    watched.lose(lost)
    watched.run(1)
    watched.lose()
    watched.kill(2)
    shutil.rmtree(home)
    shutil.copytree(copy, home)
    if how == "restored":
        with open_store(home) as store:
            store.journal.mark_restored(with_chain=False)
    watched.start(2)


@pytest.mark.slow
@pytest.mark.threat("H2")
def test_a_node_reset_to_a_snapshot_does_not_repeat_a_batch_that_was_given_up(watch, tmp_path):
    watched = watch()
    _forget_the_first_sum(watched, tmp_path / "snapshot", "reset", lost="signature")
    watched.run(2)

    assert rosters(watched) == {2: set(range(5))}
    assert batches_in_sums(watched, 2) == [0, 1]
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H2")
@pytest.mark.parametrize(
    ("how", "lost"),
    [*product(("restored", "lost"), ("", "signature")), ("reset", "")],
)
def test_a_node_that_forgot_a_sum_sends_only_values_that_came_since(watch, tmp_path, how, lost):
    """The forgotten sum is certified, or opened in a round that is given up."""
    watched = watch()
    _forget_the_first_sum(watched, tmp_path / "backup", how, lost)
    watched.run(3)
    assert rosters(watched)[2] == rosters(watched)[3] == {0, 1, 3, 4}

    watched.members[2].batches += 1
    watched.run(4)
    assert rosters(watched)[4] == set(range(5))
    assert [summand.spends[0].subject for summand in watched.members[2].made] == ["0", "8"]
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H2")
def test_values_that_one_committee_has_shares_of_are_not_dealt_to_the_next(watch):
    watched = watch(owner=OWNER.address)
    world = watched.world
    after = replace(world.config, committee=(1, 2, 3, 4))
    world.announce(after, {}, voters=(0, 1, 2))
    _abort_after_the_shares(watched)
    watched.run(2)

    assert world.view().committee == after.committee
    assert rosters(watched) == {2: set(range(5))}
    assert {vote.index for vote in opened_sums(world)[0].votes} <= set(after.committee)
    assert [batches_in_sums(watched, member) for member in range(5)] == [[1]] * 5
    watched.assert_private_and_exact()


@pytest.mark.slow
@pytest.mark.threat("H2")
def test_a_joiner_meets_only_new_values_and_holds_shares_at_once(watch):
    watched = watch(4, owner=OWNER.address, config={"depth": 3})
    world = watched.world
    world.announce(replace(world.config, committee=(1, 2, 3, 4)), {4: world.key(4).address}, voters=(0, 1, 2))
    watched.run(2, until=lambda: world.view().epoch.number == 1)
    watched.members[4] = Numbers()
    world.tasks[4] = lambda node: NodeSums(node, Summands(task=watched.members[4]))
    watched.kill(1)  # so the quorum needs the joiner
    watched.start(4)
    watched.run(2)

    assert rosters(watched) == {1: {0, 1, 2, 3}, 2: {0, 2, 3, 4}}
    assert [batches_in_sums(watched, member) for member in (0, 4)] == [[0, 1], [0]]
    watched.assert_private_and_exact()


def test_a_secure_federation_continues_no_other_whose_values_it_would_send_again():
    config = with_privacy(configuration("sums", shared_columns("y", "", 86_400, 100), 7), SecureSum())
    earlier = Predecessor(
        Federation(31337, bytes(range(20))), bytes(32), 1, encode_model(config.genesis_model()), ()
    )
    assert replace(config, privacy=None, predecessor=earlier).predecessor == earlier
    with pytest.raises(InvalidValueError, match="cannot continue another one"):
        replace(config, predecessor=earlier)
