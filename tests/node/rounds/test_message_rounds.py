"""Nodes on a plan of messages: each step has every member's message, and noise never leaves twice."""

from __future__ import annotations

import secrets
import shutil
from dataclasses import replace
from functools import partial

import pytest
from support.consensus.sum_recorder import Recorder, until_killed

from ledgerfed.consensus.totals.messages import read_log
from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.declared_sizes import sizes_among, with_roster
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.rounds import message_rounds
from ledgerfed.node.rounds.message_rounds import HALTED, IN_DOUBT, MessageRounds, SentMessages
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.messages import Content, MessagePlan
from ledgerfed.protocol.task import TaskId
from ledgerfed.protocol.totals import DeclaredSize

pytestmark = pytest.mark.slow
OWNER = demo_key(11, 5)
PLAN = MessagePlan("greetings", ("hello", "noise", "goodbye"), epsilon="1", delta="1e-06")
HELLO, NOISE, GOODBYE = range(3)
MARK = b"noise of "


class Greeter:
    """Sends a long greeting, then fresh noise, then the length of all the greetings that it can read."""

    def __init__(self, index):
        self.index, self.drawn, self.recorded, self.failure = index, [], [], None

    def compose(self, log):
        if self.failure:
            raise InvalidValueError(self.failure)
        if len(log.steps) == HELLO:
            return Content(b"hello", (bytes([self.index]) * 100_000, bytes([self.index + 10]) * 7))
        if len(log.steps) == NOISE:
            self.drawn.append(MARK + bytes([self.index]) + secrets.token_bytes(16))
            return Content(self.drawn[-1])
        parts = [part for member in sorted(log.present) for part in log.content(HELLO, member).parts]
        return Content(str(sum(map(len, parts))).encode())

    def is_irreplaceable(self, step):
        return step == NOISE

    def record(self, log):
        self.recorded.append(len(log.steps))


class Study:
    """Four agents on PLAN; `network` keeps all that they say."""

    def __init__(self, new_world):
        def configure(usual):
            config = sum_configuration(
                name="greetings",
                basis=PLAN.to_bytes(),
                task=TaskId("greetings", "1"),
                stakes=[DeclaredSize(4)] * 4,
                hidden=False,
            )
            return replace(config, windows=usual.windows)

        self.world = new_world(configure=configure, nodes=4, owner=OWNER.address)
        self.network = self.world.transport = Recorder()
        self.greeters = [Greeter(index) for index in range(4)]
        for index in range(4):
            self.start(index)

    def start(self, index, is_restored=False):
        sent = SentMessages(self.world.directory / str(index) / "messages")
        self.world.tasks[index] = partial(
            MessageRounds, correspondent=self.greeters[index], sent=sent, is_restored=is_restored
        )
        self.world.start(index)
        self.network.dead.discard(index)
        self.world.agents[index].step = until_killed(self.world.agents[index].step)

    def kill(self, index):
        self.network.dead.add(index)
        self.world.stop(index)

    def kill_after(self, index, step):
        """Let a member die just after it has published its leaf or its opening, and the round end."""
        number = self.world.view().round
        self.network.doomed = {index: step}
        self.world.run(number, until=lambda: index in self.network.dead)
        self.kill(index)
        self.world.run(number)

    def play(self, steps):
        while len(self.world.view().certified) < steps:
            self.world.run(max(1, self.world.view().round), self.network.dead.__contains__)

    def idle(self, blocks=3):
        world, end = self.world, self.world.gateway().block_number() + blocks
        world.run(99, self.network.dead.__contains__, lambda: world.gateway().block_number() >= end)

    def copy(self, index):
        """Return a function that puts the member's directory back as it is now."""
        home, copy = self.world.directory / str(index), self.world.directory / "copy"
        self.kill(index)
        shutil.copytree(home, copy)
        self.start(index)

        def put_back():
            shutil.rmtree(home)
            shutil.copytree(copy, home)

        return put_back

    def remove(self, index):
        world, members = self.world, [*self.world.view().members]
        members[index] = VACANT
        staying = tuple(member for member in range(4) if member != index)
        after = with_roster(world.config, sizes_among(world.config, members), staying)
        world.announce(after, {index: VACANT})
        world.store(staying[0]).blobs.put(after.to_bytes())
        world.run(99, until=lambda: all(agent.view.epoch.number for agent in world.agents.values()))
        for agent in world.agents.values():
            agent.node.consenting.look = partial(setattr, agent.node.consenting, "is_given", True)
            agent.node.reporter.unhindered("terms")

    def log(self, reader=1):
        agent = self.world.agents[reader]
        config, first = agent.node.chain.config, agent.node.archive.config(agent.view.epochs[0].config_hash)
        return read_log(config, agent.view.federation, agent.base_model(), agent.fetch, first)

    def noise_that_left(self, index):
        said = b"".join(message.data for message in self.network.said)
        return [noise for noise in self.greeters[index].drawn if noise in said]

    def why(self, index):
        return self.world.agents[index].node.reporter.sits_out["why"]


@pytest.fixture
def study(new_world):
    return Study(new_world)


@pytest.mark.ci
def test_a_member_that_dies_in_a_round_sends_the_same_noise_again(study):
    study.play(1)
    study.kill_after(3, "leaf")
    assert len(study.world.view().certified) == 1

    study.start(3)
    study.play(3)
    study.idle()
    log = study.log()
    assert [message.body for message in log.steps[NOISE].values()] == [g.drawn[0] for g in study.greeters]
    assert [len(greeter.drawn) for greeter in study.greeters] == [1, 1, 1, 1]
    assert {message.body for message in log.steps[GOODBYE].values()} == {b"400028"}
    assert all(agent.is_finished() and not agent.has_more_to_tell() for agent in study.world.agents.values())
    assert study.greeters[0].recorded[-1] == 3
    study.world.assert_one_history()


@pytest.mark.parametrize("is_marked", [pytest.param(False, marks=pytest.mark.ci), True])
def test_a_directory_from_before_its_noise_left_sends_a_refusal(study, is_marked):
    """Member 2 makes the round fail after member 3 has opened. A mere copy has no mark of a restore."""
    study.greeters[3].failure = "not yet"
    study.world.run(1, until=lambda: "no update" in study.world.steps(3))
    put_back = study.copy(3)
    study.greeters[3].failure = None
    study.play(1)
    study.kill_after(2, "leaf")
    assert study.noise_that_left(3) == study.greeters[3].drawn

    study.kill(3)
    put_back()
    if is_marked:
        study.world.store(3).journal.mark_restored(with_chain=False)
    study.start(2)
    study.start(3)
    study.play(3)
    assert study.log().steps[NOISE][3].refusal == IN_DOUBT
    assert len(study.greeters[3].drawn) == 1
    assert study.log().steps[NOISE][2].body == study.greeters[2].drawn[0]


@pytest.mark.parametrize("is_before_the_start", [False, True])
def test_a_restored_node_takes_nobodys_word_that_its_noise_has_not_left(study, is_before_the_start):
    study.kill(3)
    if not is_before_the_start:
        study.world.store(3).journal.mark_restored(with_chain=False)
    study.start(3, is_restored=is_before_the_start)
    study.play(3)
    assert (study.log().steps[NOISE][3].refusal, study.greeters[3].drawn) == (IN_DOUBT, [])
    assert study.log().steps[GOODBYE][3].body == b"400028"


def test_the_plan_goes_on_without_a_lost_member(study):
    study.play(1)
    study.kill(3)
    study.remove(3)
    study.play(3)
    log = study.log()
    assert [sorted(step) for step in log.steps] == [[0, 1, 2, 3], [0, 1, 2], [0, 1, 2]]
    assert (log.sizes, log.present, log.steps[GOODBYE][0].body) == ((4, 4, 4, 4), {0, 1, 2}, b"300021")


def test_a_plan_without_its_proposer_is_halted(study):
    study.play(1)
    study.kill(0)
    study.remove(0)
    study.idle()
    assert study.why(1) == HALTED
    assert not study.world.agents[1].is_finished()


def test_a_member_that_cannot_write_says_why_and_tries_again(study, monkeypatch):
    monkeypatch.setattr(message_rounds, "RETRY_SECONDS", 0.0)
    study.greeters[2].failure = "the table is gone"
    study.idle()
    assert study.why(2) == "this member cannot write its message for the step 'hello': the table is gone"
    assert b"the table is gone" not in b"".join(message.data for message in study.network.said)

    study.greeters[2].failure = None
    study.play(1)
