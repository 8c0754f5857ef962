"""A batch whose shares have not left is dropped when one of its patients is withdrawn."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.federations.secure_world import CASES, Numbers, opened_sums, total_of

from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.rounds.secure.sums import NodeSums
from ledgerfed.node.rounds.task import Summands
from ledgerfed.protocol.privacy import SecureSum


class Remaining(Numbers):
    withdrawn = frozenset()

    def everything(self):
        return tuple(span for span in super().everything() if span.subject not in self.withdrawn)


@pytest.mark.slow
@pytest.mark.threat("D7")
def test_a_committed_batch_with_a_withdrawn_patient_enters_no_sum(new_world):
    members = {index: Remaining() for index in range(5)}
    tasks = {
        index: lambda node, own=own: NodeSums(
            node, Summands(task=own, has_withdrawn=lambda s: bool(own.withdrawn & {*s}))
        )
        for index, own in members.items()
    }

    def hidden(config):
        return with_privacy(replace(config, depth=3, committee=(0, 1, 2, 3)), SecureSum(min_cases=CASES))

    world = new_world(configure=hidden, nodes=5, tasks=tasks)
    world.start()
    world.run(1, until=lambda: bool(members[4].made))
    members[4].withdrawn = frozenset({"0"})
    world.run(2)

    assert opened_sums(world)[0].total == total_of(members[index].made[0] for index in range(4))
    assert world.reasons(2) == ["admitted"] * 5
    assert [*world.agents[4].task._spendings.spent().spans] == ["1"]
