"""What waits is judged as soon as it can be, and waiting keeps nobody from waiting for the next block."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ledgerfed.node.rounds.evidence_pool import EvidencePool
from ledgerfed.node.rounds.handovers import SURE
from ledgerfed.node.rounds.messages import BLOB, HELD, PAYLOAD
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.transcript import Phase


@pytest.mark.ci
def test_a_reveal_that_came_before_the_anchored_set_counts_when_the_set_comes(revealed) -> None:
    full = revealed.agents[0].node.inbox.pool
    late = EvidencePool(full.config, full.view)
    reveals, openings = tuple(full.reveals.values()), tuple(full.openings.values())
    late.merge(late.fragment(reveals=tuple(sorted(reveals, key=lambda reveal: reveal.index))), 1)
    late.merge(late.fragment(openings=tuple(sorted(openings, key=lambda opening: opening.index))), 1)
    assert not late.reveals
    assert not late.openings
    late.merge(late.fragment(commitments=full.scored), 2)
    assert late.reveals == full.reveals
    late.merge(late.fragment(leaves=full.sealed), 2)
    assert late.openings == full.openings


@pytest.mark.ci
def test_a_payload_that_was_lost_on_the_way_once_is_asked_for_again_before_scoring(new_world) -> None:
    lost: set[tuple[int, int]] = set()

    def lose_the_first(message, receiver):
        once = (message.sender, receiver)
        if message.topic == PAYLOAD:
            return ()
        if message.topic != BLOB or once in lost:
            return (0,)
        lost.add(once)
        return ()

    world = new_world(lose_the_first)
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4


def test_a_node_that_waits_for_bytes_lets_the_chain_go_on(new_world) -> None:
    world = new_world(lambda message, receiver: () if message.topic == BLOB else (0,))
    world.start()
    for other in world.agents.values():
        other.step(0)  # they have to see the round before they can say what this node has signed in it
    agent = world.agents[0]
    agent.step(1)
    assert agent.view.phase is Phase.OPEN
    unknown = replace(agent.view.genesis, model=bytes(range(32)))
    agent.node.chain.view = replace(agent.view, genesis=unknown)
    agent.node.follow = lambda: None  # it would read the true genesis again
    agent.node.signing._cached_entries.clear()
    agent.node.inbox.pool.leaves.clear()
    recalled = agent.node.signing.recalled
    agent.node.signing.recalled = lambda step, *about: recalled(step, *about) if step == SURE else None
    busy = [agent.step(1) for _ in range(3)]
    assert world.steps(0)[-1] == "wait"
    assert busy == [True, False, False]
    world.gateway().wait_for_block(world.gateway().block_number() + 1)
    assert world.steps(0).count("wait") == 1


@pytest.mark.ci
@pytest.mark.threat("B3")
def test_a_node_does_not_wait_while_its_evidence_is_encoded_for_another_member(revealed, monkeypatch) -> None:
    """With a thousand members that takes so long that a few questions at once would hold up every step."""
    node, encode, waits = revealed.agents[0].node, RoundEvidence.to_bytes, []

    def watched(evidence: RoundEvidence) -> bytes:
        waits.append(node.inbox.reading.locked())
        return encode(evidence)

    monkeypatch.setattr(RoundEvidence, "to_bytes", watched)
    assert revealed.transport.request(0, HELD, node.chain.view.opened_at, 1)
    assert waits == [False]
