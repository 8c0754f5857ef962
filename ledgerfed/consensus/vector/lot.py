"""Draws the order in which validators score a network's updates; they have time for only a few.

The lot favours the updates that would move the model most, and whose authors have waited longest. It follows
from the sealed leaves, so no author knows it in time.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ledgerfed.consensus.round_input import RoundInput, last_measures, order_key
from ledgerfed.protocol.hashing import keccak, word

WAITED: Final = "waited"
"""The measure with the rounds since an author's last score."""
LONGEST_WAIT: Final = 8
"""An author without a score counts as having waited so long."""


def waited(given: RoundInput, index: int) -> int:
    """Return how many rounds a member has waited for a score, this one included."""
    return last_measures(given, index).get(WAITED, LONGEST_WAIT) + 1


def by_lot(given: RoundInput, pulls: Mapping[int, int]) -> list[int]:
    """Return the indices, the most urgent first; `pulls` say how far each update would move the model."""
    seed = keccak(word(given.evidence.round) + b"".join(signed.leaf for signed in given.evidence.leaves))

    def urgency(index: int) -> int:
        return waited(given, index) * pulls[index] * int.from_bytes(order_key(seed, index)[:4])

    return sorted(pulls, key=urgency, reverse=True)
