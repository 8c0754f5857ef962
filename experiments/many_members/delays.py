"""How long a round takes when its members live all over the world.

Stated, not recorded: members live in twelve cities, dealt out in turn. A message needs 5 ms for the last mile
and 10 ms for 1,000 km: light in glass needs half of that, and cables do not run straight. Everybody can send
100 megabits a second. Messages take the fewest links over those that `ledgerfed.transport.Links` makes; a
node sends to one neighbour after the other, and to the validators last.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from experiments.many_members.costs import Costs
from ledgerfed.data.series.arrays import Floats
from ledgerfed.membership.settings import windows
from ledgerfed.node.rounds import messages as topics
from ledgerfed.transport import Links

CITIES: Final = np.radians(
    [
        (50.1, 8.7),  # Frankfurt
        (51.5, -0.1),  # London
        (40.7, -74.0),  # New York
        (37.8, -122.4),  # San Francisco
        (-23.6, -46.6),  # São Paulo
        (-33.9, 18.4),  # Cape Town
        (-1.3, 36.8),  # Nairobi
        (19.1, 72.9),  # Mumbai
        (1.4, 103.8),  # Singapore
        (35.7, 139.7),  # Tokyo
        (-33.9, 151.2),  # Sydney
        (59.3, 18.1),  # Stockholm
    ]
)
EARTH_KM, LAST_MILE, SECONDS_PER_KM = 6371.0, 0.005, 1e-5
BYTES_A_SECOND: Final = 100e6 / 8


@dataclass(frozen=True, slots=True, eq=False)
class Net:
    """Who links to whom, by registry index."""

    links: Sequence[frozenset[int]]

    @staticmethod
    def of(members: int, topology: str) -> Net:
        """Return the links that nodes make when all of them listen."""
        near: list[set[int]] = [set() for _ in range(members)]
        for own in range(members):
            for other in Links(topology).neighbours(own, range(members)):
                near[own].add(other)
                near[other].add(own)
        return Net([frozenset(found) for found in near])

    def arrivals(self, sender: int, size: float) -> Floats:
        """Return after how many seconds each member has a message of so many bytes, float64 [n]."""
        found = np.full(len(self.links), np.inf)
        found[sender], queue = 0.0, deque([sender])
        while queue:
            here = queue.popleft()
            new = [other for other in sorted(self.links[here], reverse=True) if np.isinf(found[other])]
            for place, other in enumerate(new, start=1):
                found[other] = found[here] + place * size / BYTES_A_SECOND + _delay(here, other)
            queue += new
        return found


def _delay(one: int, other: int) -> float:
    (a, b), (c, d) = CITIES[one % len(CITIES)], CITIES[other % len(CITIES)]
    cosine = np.sin(a) * np.sin(c) + np.cos(a) * np.cos(c) * np.cos(b - d)
    return LAST_MILE + float(EARTH_KM * np.arccos(np.clip(cosine, -1, 1))) * SECONDS_PER_KM


def round_seconds(costs: Costs, net: Net, committee: Sequence[int], block: float) -> float:
    """Return how long a round takes on a chain with a block every `block` seconds; infinity if a phase takes
    longer than its window, so that the round is given up.

    A transaction stands in the next block. Before the seal everybody trains and publishes its leaf. When the
    force window is over and the sealed leaves have come, validators say what they see, everybody opens, and
    validators read, score and commit. Then they reveal their scores, the relayer proposes, and all of them
    decide and sign.
    """
    relayer, validators, window = committee[0], list(committee), windows(block)
    proposal = max(len(said) for said in costs.said if said.topic == topics.PROPOSAL)
    leaves = max(len(said) for said in costs.said if said.topic == topics.EVIDENCE)
    small = float(np.max(net.arrivals(relayer, 1000)))
    everybody = costs.bytes_of(topics.EVIDENCE, topics.PAYLOAD) / BYTES_A_SECOND

    sealed = _mined(costs.training + small + everybody, block)
    forced, known = window.force * block, float(np.max(net.arrivals(relayer, leaves)))
    opened = sealed + max(forced, known) + 2 * small + everybody
    scored = _mined(opened + costs.reading + costs.scoring + small, block)
    revealed = max(float(net.arrivals(i, proposal / len(committee))[relayer]) for i in validators)
    proposed = float(np.max(net.arrivals(relayer, proposal)[validators]))
    certified = _mined(scored + revealed + proposed + 2 * costs.deciding + small, block)

    phases = (
        (sealed, window.commit),
        (scored - sealed - forced, window.score),
        (certified - scored, window.certify),
    )
    return certified if all(seconds <= blocks * block for seconds, blocks in phases) else math.inf


def _mined(ready: float, block: float) -> float:
    return (ready // block + 1) * block
