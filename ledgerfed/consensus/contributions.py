"""What the schemes `information` (forecasts) and `newton` (risk models) share: both send regressions.

An update of either is a compact square root of a precision matrix, with a vector. The checks of its content
and the aggregation work on its *information*: the same numbers as exact integers at one common scale.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus.aggregation.space import expand
from ledgerfed.consensus.copies import Copied, Shown
from ledgerfed.consensus.open_rules import Rank
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.errors import InvalidValueError


def with_information(round_input: RoundInput, candidate: Candidate) -> Candidate:
    """Return a candidate, an update that has passed the check of its format, with its `information` set.

    Raises:
        InvalidValueError: the update was not decoded.
    """
    del round_input  # every scheme's step at this point takes it, and only a neural network's reads it
    if candidate.update is None:
        raise InvalidValueError(f"update {candidate.index} was not decoded")
    return replace(candidate, information=expand(candidate.update))


def copies_by_information(
    find: Callable[[RoundInput, Sequence[Shown], Sequence[Shown], Rank], Mapping[int, Copied]],
    round_input: RoundInput,
    passed: Sequence[Candidate],
    rank: Rank,
) -> Mapping[int, Copied]:
    """Return the members whose update is a copy, by index, with the authors (gate V6).

    Args:
        find: the scheme's search, which takes the updates of earlier rounds and then those of this one.
        passed: this round's updates that have passed the gates so far.
        rank: orders members that show the same data; the first one counts.
    """
    # A `Shown` is a revealed update with its round and member. The history has those of recent rounds.
    before = [Shown(past.round, past.index, past.information) for past in round_input.history]
    now = [
        Shown(round_input.evidence.round, candidate.index, candidate.information)
        for candidate in passed
        if candidate.information
    ]
    return find(round_input, before, now, rank)
