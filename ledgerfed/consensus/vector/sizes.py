"""What a member's agreed size allows its update of a network.

Rules:
- a member with an agreed size has at most so many examples, whatever it claims;
- more examples mean more steps, and a longer update. So the limits on its norm grow with the square root of
  its examples over the usual number: its **room**. A claim alone gives no room;
- without `step_memory` no size is agreed.
"""

from __future__ import annotations

from dataclasses import replace
from math import isqrt

from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.protocol.score import ONE


def agreed_size(given: RoundInput, index: int) -> int:
    """Return a member's agreed size; 0 if it has none."""
    training = given.config.training
    return training.size_of(index) if training is not None and given.config.gates.step_memory else 0


def within_size(given: RoundInput, candidate: Candidate) -> Candidate:
    """Return the candidate with no more examples than its member's agreed size."""
    update, size = vector_of(candidate), agreed_size(given, candidate.index)
    return (
        replace(candidate, update=replace(update, n_samples=size))
        if 0 < size < update.n_samples
        else candidate
    )


def room(given: RoundInput, candidate: Candidate, usual_examples: int) -> int:
    """Return the Q16 factor on the limits of an update's norm."""
    if not agreed_size(given, candidate.index):
        return ONE
    return max(ONE, isqrt(vector_of(candidate).n_samples * ONE * ONE // usual_examples))
