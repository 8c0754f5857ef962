"""Members that come back late in the score window still count, as does everything that they have missed."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

import pytest

from ledgerfed.node.rounds.messages import SETTLED
from ledgerfed.protocol.transcript import Phase

BLOCKS_LEFT = 3


def _away_until_late(world: Any, away: Collection[int], last_topic: str = "") -> None:
    """Seal round 1, and let the score window pass without some members until a quarter of it is left.

    If there is a `last_topic`, they are cut off a block after the window has begun; until then, only what
    they publish on this topic arrives.
    """
    world.start()
    world.run(1, until=lambda: world.phase() is Phase.SEALED)
    ledger, config = world.gateway(), world.config
    end = ledger.state().end
    late = end + config.windows.score - BLOCKS_LEFT
    world.transport.fault = lambda message, receiver: (
        () if {message.sender, receiver} & set(away) and message.topic != last_topic else (0,)
    )
    if last_topic:
        world.run(1, until=lambda: ledger.block_number() > end)
    world.run(1, asleep=away, until=lambda: ledger.block_number() >= late)
    assert world.phase() is Phase.SEALED
    world.heal()


@pytest.mark.ci
@pytest.mark.parametrize(("is_restarted", "last_topic"), [(True, ""), (False, ""), (True, SETTLED)])
def test_validators_that_come_back_late_score_all_updates_and_have_theirs_scored(
    new_world, is_restarted: bool, last_topic: str
) -> None:
    """The other two could anchor no scores meanwhile, so they have not given up on the missing updates."""
    world = new_world(config={"min_updates": 3})
    _away_until_late(world, {0, 1}, last_topic)
    if is_restarted:
        world.start(0, 1)
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4


@pytest.mark.ci
@pytest.mark.threat("N6", "R4")
def test_a_validator_that_comes_back_late_finds_the_sealed_set_without_the_member_that_sealed_it(
    new_world,
) -> None:
    """That member is gone for good, and its update with it: the others score without it in time."""
    world = new_world(config={"depth": 3}, nodes=7)
    relayer = world.relayer()
    other = (relayer + 1) % 4
    _away_until_late(world, {relayer, other})
    world.stop(relayer)
    world.start(other)
    world.run(1)
    expected = ["V3:withheld" if index == relayer else "admitted" for index in range(7)]
    assert world.reasons(1) == expected


@pytest.mark.ci
@pytest.mark.threat("V3")
def test_one_validator_may_hide_its_scores_even_if_all_have_waited_for_others_until_late(new_world) -> None:
    """They give up on the last update at the same time, and then the relayer waits for the scores of all."""
    world = new_world(config={"depth": 3}, nodes=5)
    _away_until_late(world, {0, 1, 4})
    world.stop(4)
    world.run(1, until=lambda: world.phase() is Phase.SCORED)
    world.stop(0)
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4 + ["V3:withheld"]
