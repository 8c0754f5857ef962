"""Members of a secure federation with generated values, for the `World` of the node tests."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from math import isqrt

import numpy as np

from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.rounds.secure.sums import NodeSums
from ledgerfed.node.rounds.task import Summands
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand
from ledgerfed.protocol.privacy import SecureSum

CASES = 3


@dataclass
class Numbers:
    """A `SumTask` with so many `batches` of random numbers within the bounds; `made` has its summands."""

    batches: int = 8
    made: list[Summand] = field(default_factory=list)

    def lacks(self, start):
        return None if self._free(start) else "every batch has been sent"

    def summand(self, start):
        span = self._free(start)[0]
        rng, values = np.random.default_rng([start.index, int(span.subject)]), []
        for block in start.blocks:
            most = block.radius // (isqrt(block.size) + 1)
            values += rng.integers(-most, most + 1, block.size).tolist()
        self.made.append(Summand(tuple(values), max(CASES, start.before.privacy.min_cases), (span,)))
        return self.made[-1]

    def everything(self):
        return tuple(Span(str(k)) for k in range(self.batches))

    def _free(self, start):
        return [span for span in self.everything() if not start.spent.touches(span)]


def secure(new_world, nodes=4, holders=4, task=Numbers, config=None, **options):
    """Found a secure federation, and return its world with each member's task; nothing is started."""
    members = {index: task() for index in range(nodes)}
    tasks = {
        index: lambda node, own=own: NodeSums(node, Summands(task=own)) for index, own in members.items()
    }
    shape = {"depth": max(2, (nodes - 1).bit_length()), "committee": tuple(range(holders)), **(config or {})}

    def hidden(open_config):
        return with_privacy(replace(open_config, **shape), SecureSum(min_cases=CASES))

    return new_world(configure=hidden, nodes=nodes, tasks=tasks, **options), members


def opened_sums(world):
    """Return the sum in the evidence of each certified round."""
    agent = max(world.agents.values(), key=lambda agent: agent.view.block)
    return [agent.node.archive.evidence(done.manifest).opened for done in agent.view.certified]


def total_of(summands):
    return tuple(map(sum, zip(*(summand.values for summand in summands), strict=True)))
