"""Of five members, any one may be lost at any moment: with the default windows, rounds go on in time."""

from __future__ import annotations

import pytest

from ledgerfed.membership.defaults import WINDOWS
from ledgerfed.protocol.transcript import Phase

FIVE = {"depth": 3, "committee": (0, 1, 2, 3, 4), "min_updates": 3, "windows": WINDOWS}
MOMENTS = ("start", "commit", "seal", "open", "score", "scores", "reveal", "propose")
"""What somebody has done when the member is lost."""
QUICK = {(1, "seal"), (2, "commit")}
"""In round 1, member 1 seals and member 2 anchors the scores and proposes."""
CASES = [
    pytest.param(lost, moment, marks=() if (lost, moment) in QUICK else pytest.mark.slow)
    for lost in (1, 2, 3)
    for moment in MOMENTS
]


@pytest.mark.ci
@pytest.mark.parametrize(("lost", "moment"), CASES)
def test_each_round_after_a_loss_takes_forty_blocks_at_most(new_world, lost: int, moment: str) -> None:
    world = new_world(config=FIVE, nodes=5)
    world.start()
    lost_in: list[int] = []

    def is_gone(index: int) -> bool:
        own = moment in ("commit", "open", "score", "reveal")
        if not lost_in and (moment == "start" or moment in world.steps(lost if own else None)):
            lost_in.append(world.gateway().block_number())
            world.transport.fault = lambda message, to: () if lost in (message.sender, to) else (0,)
        return index == lost and bool(lost_in)

    world.run(2, asleep=is_gone)
    view = world.view()
    assert ([done.round for done in view.certified], view.phase) == ([1, 2], Phase.OPEN)
    assert view.certified[0].block - lost_in[0] <= 40
    assert view.certified[1].block - view.certified[0].block <= 40
