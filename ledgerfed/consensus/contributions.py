"""What the schemes `information` and `newton` share: their updates expand to information in integers.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus.aggregation.space import expand
from ledgerfed.consensus.copies import Copied, Shown
from ledgerfed.consensus.open_rules import Rank
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.errors import InvalidValueError


def with_information(given: RoundInput, candidate: Candidate) -> Candidate:
    """Return the candidate with its update expanded; InvalidValueError: it was not decoded."""
    del given
    if candidate.update is None:
        raise InvalidValueError(f"update {candidate.index} was not decoded")
    return replace(candidate, information=expand(candidate.update))


def copies_by_information(
    find: Callable[[RoundInput, Sequence[Shown], Sequence[Shown], Rank], Mapping[int, Copied]],
    given: RoundInput,
    passed: Sequence[Candidate],
    rank: Rank,
) -> Mapping[int, Copied]:
    """Return the copies that `find` sees in the information of earlier updates and of those that `passed`."""
    before = [Shown(past.round, past.index, past.information) for past in given.history]
    now = [Shown(given.evidence.round, c.index, c.information) for c in passed if c.information]
    return find(given, before, now, rank)
