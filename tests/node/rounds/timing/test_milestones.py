"""A step that the schedule leaves out would have done nothing, in whatever order messages arrive."""

import random

import pytest
from support.federations.secure_world import secure

from ledgerfed.node.rounds.messages import PART, SETTLED, TOPICS, VOTE
from ledgerfed.node.rounds.step_schedule import StepSchedule
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.transport import InProcessTransport, Message

pytestmark = pytest.mark.integration
WINDOWS = Windows(commit=160, force=3, score=160, certify=160, challenge=3)


class Post(InProcessTransport):
    """Holds each message of a round until the test delivers it."""

    def __init__(self):
        super().__init__()
        self.held, self.sent = [], []

    def publish_to(self, topic, sender, receivers, data):
        copies = [(peer, Message(topic, sender, data)) for peer in receivers if peer != sender]
        self.sent += copies
        self.held += copies

    def deliver_any(self, rng):
        peer, message = self.held.pop(rng.randrange(len(self.held)))
        self._inboxes[peer].put(message)
        return peer


def doings(agent):
    return agent.node.reporter.actions_taken


def play(world, seed, rounds):
    """Play with one message at a time; return how many steps were left out, each of which was idle."""
    rng, post, ledger = random.Random(seed), world.transport, world.gateway()
    schedules = {index: StepSchedule(agent, poll=1.0) for index, agent in world.agents.items()}
    left_out = 0

    def step(index):
        nonlocal left_out
        agent, schedule = world.agents[index], schedules[index]
        schedule.is_watching = True
        schedule.begin_step()
        while agent.step(rounds) and schedule.is_another_step_needed():
            pass
        require_idle(index)

    def require_idle(index):
        agent = world.agents[index]
        block, before = agent.view.block, doings(agent)
        if ledger.block_number() == block:
            agent.step(rounds)
            assert doings(agent) == before, (index, agent.view.phase, world.seen[-1])

    while any(agent.view.round <= rounds for agent in world.agents.values()):
        behind = [index for index, agent in world.agents.items() if agent.view.block < ledger.block_number()]
        if behind:
            step(rng.choice(behind))
        elif not post.held:
            ledger.wait_for_block(ledger.block_number() + 1)
            assert world.view().block < world.view().deadline
        elif schedules[peer := post.deliver_any(rng)].is_step_needed():
            step(peer)
        else:
            left_out += 1
            require_idle(peer)
    return left_out


def open_world(new_world):
    return new_world(nodes=5, config={"windows": WINDOWS, "depth": 3})


def secure_world(new_world):
    return secure(new_world, nodes=5, config={"windows": WINDOWS})[0]


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 9))])
@pytest.mark.parametrize("founded", [open_world, secure_world])
def test_a_message_that_completes_no_set_needs_no_step(new_world, founded, seed):
    world = founded(new_world)
    world.transport = post = Post()
    world.start()
    for agent in world.agents.values():
        agent.node.follow()
        agent.listen()

    left_out = play(world, seed, rounds=1)

    world.assert_one_history()
    assert world.reasons(1) == ["admitted"] * 5
    assert left_out > len(post.sent) / 3
    assert {message.topic for _, message in post.sent} <= {*TOPICS, SETTLED, VOTE, PART}


def test_scores_that_went_with_their_commitment_are_not_sent_again(new_world):
    world = secure_world(new_world)
    world.transport = post = Post()
    world.start()
    for agent in world.agents.values():
        agent.node.follow()
        agent.listen()
    play(world, 0, rounds=1)

    with_scores = [
        peer for peer, message in post.sent if message.sender == 0 and b'"scores":[' in message.data
    ]
    proposed = [peer for peer, message in post.sent if message.sender == 0 and message.topic == "proposal"]
    anchored = 3 * ("scores" in world.steps(0))
    assert len(with_scores) == 3 + len(proposed) + anchored
    assert "reveal" in world.steps(0)
