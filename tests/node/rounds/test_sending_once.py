"""A message is sent once, kept if it comes early, and repeated only if the round stalls."""

from collections import Counter

from ledgerfed.node.rounds.messages import EVIDENCE, PAYLOAD, TOPICS
from ledgerfed.protocol.round_limits import Windows

LONG = {"windows": Windows(commit=64, force=2, score=64, certify=64, challenge=0)}


def test_an_undisturbed_round_repeats_nothing(new_world):
    said = Counter()

    def fault(message, receiver):
        said[message, receiver] += message.topic in TOPICS
        return (0,)

    world = new_world(fault, config=LONG)
    world.start()
    world.run(1)
    said.clear()  # nodes that start are told what they have missed
    world.run(2)
    assert world.reasons(2) == ["admitted"] * 4
    assert max(said.values()) == 1


def test_what_comes_before_its_round_waits_for_it(new_world):
    """A node that reads the chain late gets each message once, before it has seen the round begin."""
    had = set()

    def fault(message, receiver):
        is_repeat = message.topic in TOPICS and (message, receiver) in had
        had.add((message, receiver))
        return () if is_repeat else (0,)

    world = new_world(config=LONG)
    world.start()
    world.run(1, until=lambda: "certify" in world.steps(3))
    world.transport.fault, late = fault, world.agents[3]
    world.run(2, asleep=[3], until=lambda: sum("commit" in world.steps(one, 2) for one in range(3)) == 3)
    late.node.listener.listen()
    assert late.view.round == 1
    late.node.follow()
    late.node.listener.listen()
    assert sorted(late.node.inbox.pool.leaves) == [0, 1, 2]


def test_a_lost_leaf_is_repeated_and_a_lost_payload_is_fetched(new_world):
    payloads, had = [], set()

    def fault(message, receiver):
        is_first = (message, receiver) not in had
        had.add((message, receiver))
        if message.topic == PAYLOAD:
            payloads.append((message.sender, receiver))
        is_lost = message.topic == PAYLOAD or (message.topic == EVIDENCE and is_first)
        return () if is_lost and message.sender == 2 else (0,)

    world = new_world(config=LONG)
    world.start()
    world.run(1)
    world.transport.fault = fault
    world.run(2)
    assert world.reasons(2) == ["admitted"] * 4
    assert len(payloads) == len(set(payloads)) == 12
