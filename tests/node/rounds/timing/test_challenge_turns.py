"""When a member sends a proof, whatever the size of the committee."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ledgerfed.node.rounds.challenger import MEDIANS, Challenger
from ledgerfed.node.rounds.step_schedule import StepSchedule

LIGHT = None


def blocks_until_sent(rank, *, is_contestable, culprit=1):
    chain, ledger = Mock(head=0, is_validator=rank is not LIGHT, rank=lambda: rank), Mock()
    chain.view = Mock(convicted=(), contestable=lambda _: Mock() if is_contestable else None)
    challenger = Challenger(chain, Mock(), Mock(), Mock(), Mock(), ledger, Mock())
    challenger._proofs = lambda: [(culprit, Mock())]
    for chain.head in range(40):
        challenger.send_due_proof()
        if ledger.challenge.called:
            break
    return chain.head


@pytest.mark.parametrize(("rank", "blocks"), [(0, 0), (2, 2), (12, 3), (30, 3), (LIGHT, 3)])
def test_members_take_turns_for_three_blocks_and_one_at_most_in_a_challenge_window(rank, blocks):
    assert blocks_until_sent(rank, is_contestable=False) == blocks
    assert blocks_until_sent(rank, is_contestable=True) == min(blocks, 1)
    assert blocks_until_sent(rank, is_contestable=True, culprit=MEDIANS) == 0


@pytest.mark.integration
def test_the_next_block_wakes_a_member_that_could_not_check_the_certificate(new_world, monkeypatch):
    world = new_world()
    world.config = replace(world.config, windows=replace(world.config.windows, commit=160, challenge=12))
    world.found()
    world.start()
    world.run(1)
    agent = world.agents[0]
    schedule = StepSchedule(agent, poll=1.0)
    assert schedule._due_block() > agent.view.block + 1
    monkeypatch.setattr(agent, "is_content", lambda: False)
    assert schedule._due_block() == agent.view.block + 1
