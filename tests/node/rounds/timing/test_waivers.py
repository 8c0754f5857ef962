"""The embedded chain's host ends a force or challenge window early only if every member has waived it."""

from contextlib import ExitStack
from dataclasses import replace

import pytest
from node.rounds.conftest import WINDOWS
from node.rounds.test_challenges import second_leaf
from node.rounds.test_relaying import _censor
from support.chain.roles import replace_relayer

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.messages import EVIDENCE
from ledgerfed.node.runtime.chain.skipping import Skipping
from ledgerfed.node.runtime.chain.waiver import VALID_SECONDS, Waiver
from ledgerfed.node.runtime.chain.waiver_links import wants_full_windows
from ledgerfed.node.runtime.chain.waiving import Waiving
from ledgerfed.protocol.transcript import Phase

ALL = range(4)


class Hosted:
    """A federation whose nodes tell a host what they waive, when the test says so."""

    def __init__(self, world, chain, stack):
        self.world, self.chain, self.now = world, chain, 0.0
        self.keys = [world.key(index).address for index in ALL]
        self.host = Skipping(chain, lambda: self.keys, lambda: self.now)
        self.nodes = [Waiving(lambda: self.now) for _ in ALL]
        self.seats = [stack.enter_context(node.seat()) for node in self.nodes]

    def reach(self, phase, number=1, asleep=()):
        """Play until the window that begins this phase of a round is open, and nobody has more to do."""
        views = lambda: {(a.view.round, a.view.phase) for a in self.world.agents.values()}  # noqa: E731
        self.world.run(number, until=lambda: (number, phase) in views())
        self.settle(asleep)
        assert self.left() > 1

    def settle(self, asleep=()):
        awake = [agent for index, agent in self.world.agents.items() if index not in asleep]
        while sum(agent.step() for agent in awake):
            pass

    def tell(self, *members):
        for index in members:
            self.seats[index].look(self.world.agents[index])
            if (waiver := self.nodes[index].news()) is not None:
                self.host.take(self.keys[index], Waiver.from_bytes(waiver.to_bytes()))

    def left(self):
        """The blocks that the window still has."""
        return self.world.view().end - self.chain.head.header.number


@pytest.fixture
def hosted(new_world, devnet):
    world = new_world(config={"windows": replace(WINDOWS, force=6, challenge=10)})
    world.start()
    with ExitStack() as stack:
        yield Hosted(world, devnet.chain, stack)


@pytest.mark.ci
def test_a_silent_member_keeps_both_windows_and_its_waiver_ends_them(hosted):
    for phase, number, blocks in ((Phase.SEALED, 1, 6), (Phase.OPEN, 2, 10)):
        hosted.reach(phase, number)
        hosted.tell(0, 1, 2)
        hosted.host.take(bytes(20), Waiver(1, hosted.world.view().end))  # a stranger is no fourth
        assert hosted.left() == blocks
        hosted.tell(3)
        assert hosted.left() == 0
    hosted.world.run(2)
    hosted.world.assert_one_history()
    assert hosted.world.reasons(1) == ["admitted"] * 4


@pytest.mark.ci
def test_a_member_that_was_left_out_waives_only_after_forcing_and_all_must_waive_anew(hosted, monkeypatch):
    world = hosted.world
    victim = (world.relayer() + 1) % 4
    for agent in world.agents.values():
        replace_relayer(agent, _censor(victim))
    with monkeypatch.context() as slow:
        slow.setattr("ledgerfed.node.rounds.trainer.Trainer._force", lambda *_: None)
        hosted.reach(Phase.SEALED)
        hosted.tell(*ALL)
    assert hosted.left() == 6
    hosted.settle()
    hosted.tell(victim)
    assert hosted.left() == 5, "the others have waived a window without the forced leaf"
    hosted.tell(*ALL)
    assert hosted.left() == 0
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4


@pytest.mark.ci
def test_a_member_that_gets_a_proof_takes_its_waiver_back_and_the_certificate_falls(hosted):
    world = hosted.world
    hosted.reach(Phase.OPEN, 2)
    hostile, accuser, *others = world.view().turns  # the accuser's turn to send comes a block later
    hosted.tell(hostile, accuser, others[0])
    world.transport.publish(EVIDENCE, hostile, second_leaf(world, hostile))
    world.agents[accuser].step()
    hosted.tell(accuser, others[1])
    assert hosted.left() == 10
    world.run(2, until=lambda: bool(world.view().removed))
    assert (world.view().round, world.view().phase) == (1, Phase.SCORED)


@pytest.mark.ci
def test_a_member_that_still_trains_and_another_study_keep_the_challenge_window(hosted, new_world):
    world = hosted.world
    world.run(1)
    world.agents[3].has_turn = lambda: False
    hosted.settle()
    hosted.tell(*ALL)
    assert hosted.left() == 10
    world.agents[3].has_turn = lambda: True
    hosted.settle()
    with hosted.nodes[3].seat():  # a study that has not reported
        hosted.tell(*ALL)
        assert hosted.left() == 10
    hosted.now += VALID_SECONDS
    hosted.tell(3)
    assert hosted.left() == 10, "the others' waivers have expired"


def test_a_study_without_a_round_needs_its_commit_window_and_then_no_time(hosted):
    agent, node, seat = hosted.world.agents[0], hosted.nodes[0], hosted.seats[0]
    for one in hosted.world.agents.values():
        one._news.joins = lambda: False
    asked = (1000).to_bytes(8, "big")
    for mined, answer in ((0, None), (WINDOWS.commit + 1, 1000)):
        hosted.chain.mine(mined)
        hosted.settle()
        seat.look(agent)
        assert node.news() is None
        told = node.answer(1, asked)
        assert (Waiver.from_bytes(told).until if told else None) == answer
    seat.look(agent, is_voting=True)
    assert node.news().until == 0


def test_nothing_is_skipped_while_a_transaction_waits_or_for_another_branch(hosted, devnet, monkeypatch):
    hosted.reach(Phase.SEALED)
    hosted.tell(0, 1, 2)
    hosted.seats[3].look(hosted.world.agents[3])
    last = hosted.nodes[3].news()
    hosted.host.take(hosted.keys[3], replace(last, seen=(replace(last.seen[0], hash=bytes(32)),)))
    assert hosted.left() == 6
    monkeypatch.setattr(hosted.chain, "automine", False)
    account = devnet.accounts[0].checksum_address
    hosted.world.rpc.call("eth_sendTransaction", {"from": account, "to": account})
    hosted.host.take(hosted.keys[3], replace(last, serial=last.serial + 1))
    assert hosted.left() == 6
    hosted.chain.mine()
    hosted.host.take(hosted.keys[3], replace(last, serial=last.serial + 2))
    assert hosted.left() == 0
    for key in hosted.keys:  # without a new event
        hosted.host.take(key, Waiver(1 << 63, last.until + 100))
    assert hosted.left() == 0


@pytest.mark.parametrize("size", [0, 15, 17, 16 + 60 * 257])
def test_bytes_of_another_length_are_no_waiver(size):
    with pytest.raises(InvalidValueError, match="no waiver"):
        Waiver.from_bytes(bytes(size))


def test_a_directory_remembers_that_its_member_never_waives(tmp_path):
    said = [None, True, None, False, None]
    assert [wants_full_windows(tmp_path, one) for one in said] == [False, True, True, False, False]
