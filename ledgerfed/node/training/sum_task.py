"""The interface of a task whose rounds add up the members' vectors, and a member's checks of its own.

A member's vector is its *summand*, which it makes of one batch of its data (`consensus.summed_round`). Under
secure aggregation nobody sees a summand. Its member proves instead that each block of it, a run of numbers,
has a bounded Euclidean norm. The validators' side is `consensus.secure.rules`.

Sums use a member's data in one of three ways:
- once: a spent value enters no other sum, since two totals could show it (`node.training.spent`);
- in a *descent*, a fit by clipped and noisy gradients, the same patients enter many sums. Their uses are
  counted. A member may have to prove how far its last summand *agreed* with the total;
- with a fixed roster, as in statistics, the same rows answer every sum.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Block, Nearness, is_within
from ledgerfed.protocol.replay.words import NUMBERED, Names

Earlier = Callable[[], Sequence[tuple[BatchStart, tuple[int, ...], int]]]
"""Returns each certified sum, oldest first: what it began with, its total, and the number of its members."""


@dataclass(frozen=True, slots=True, eq=False)
class SumStart:
    """What a member knows when a batch begins.

    Attributes:
        before: what the certified rounds have left: the rules (`config`), the model (`base`) and the state of
            the sums.
        blocks: the sizes and bounds of the sum's blocks.
        index: the member's place in the contract's registry.
        spent: the member's values that have been in sums.
        earlier: returns the certified sums.
        tested: the member's own values in the last sum, if it is asked to prove their agreement.
        name: returns what messages call a member.
    """

    before: BatchStart
    blocks: tuple[Block, ...]
    index: int
    spent: Spent
    earlier: Earlier = tuple
    tested: tuple[int, ...] | None = None
    name: Names = field(default=NUMBERED, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Summand:
    """A member's part in one sum.

    Attributes:
        values: the vector, within the bounds; secure aggregation hides it.
        cases: how many cases the member declares behind it; this is public.
        spends: spans (a subject and a period each) that cover every value that it was made from.
        votes: further public numbers, such as a bound or an agreement that the member declares.
        doubtful: further values that an earlier release would have put into this batch. They count as spent
            if the batch was given up and the node's journal has no record of it.
    """

    values: tuple[int, ...]
    cases: int
    spends: tuple[Span, ...]
    votes: tuple[int, ...] = ()
    doubtful: tuple[Span, ...] = ()


class SumTask(Protocol):
    """A member's private data, as sums use them."""

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no batch now, with the remedy; None if it has one. Asked often."""

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch; FitError or InvalidValueError: the member sits it out, and why."""

    def everything(self) -> tuple[Span, ...]:
        """Return spans that cover all of the member's present values."""


def checked(start: SumStart, summand: Summand) -> Summand:
    """Return the summand unchanged, if the member may send it.

    Raises:
        InvalidValueError: it repeats a spent value, has too few cases or the wrong length, exceeds its
            bounds, or claims an agreement that is not true.
    """
    before, config = start.before, start.before.config
    if is_repeated(config, start.spent, summand.spends):
        raise InvalidValueError(
            "the batch holds a value that has been in a sum; no value enters a second one"
        )
    privacy = config.privacy  # None without secure aggregation
    if privacy is not None and summand.cases < privacy.min_cases:
        raise InvalidValueError(
            f"the batch has {summand.cases} cases and needs {privacy.min_cases}; give more rows"
        )
    if config.has_descent:
        reason = sum_rules(before).refusal(before, start.index, summand.cases)
        if reason is not None:
            raise InvalidValueError(f"the sum would reject this member with {summand.cases} cases ({reason})")
    size = sum(block.size for block in start.blocks)
    if len(summand.values) != size:
        raise InvalidValueError(f"the batch has {len(summand.values)} numbers, and the sum takes {size}")
    if not is_within(own_blocks(start, summand.votes), summand.values):
        raise InvalidValueError("the batch exceeds its bound; clip it, and round towards zero")
    claim = nearness(start, summand.votes)
    if claim is not None and not claim.holds_for(start.tested or ()):
        raise InvalidValueError(f"the member cannot prove the agreement {summand.votes[0]}; declare less")
    return summand


def is_repeated(config: FederationConfig, spent: Spent, spans: Sequence[Span]) -> bool:
    """Return whether a batch has values that may enter no further sum; a descent counts uses instead."""
    return not config.has_descent and any(map(spent.touches, spans))


def in_doubt(before: BatchStart, spans: tuple[Span, ...]) -> tuple[Span, ...]:
    """Return what counts as spent when a node's record may be incomplete, as after a restore from a backup.

    `spans` cover all of the member's values, and all count. In a descent a span runs over the numbers of fits
    instead of seconds, and each subject counts as used in every fit so far.
    """
    if not before.config.has_descent:
        return spans
    fits = before.sums.descent.number if before.sums.descent else 0
    return tuple(Span(span.subject, 0, fits) for span in spans)


def nearness(start: SumStart, votes: tuple[int, ...]) -> Nearness | None:
    """Return the claim that the member must prove for the agreement in its `votes`; None if none is asked.

    It says how near the member's values in the last sum were to that sum's total.
    """
    if not start.before.config.has_descent:
        return None
    return sum_rules(start.before).nearness(start.before, start.index, votes)


def own_blocks(start: SumStart, votes: tuple[int, ...]) -> tuple[Block, ...]:
    """Return this member's bounds; with a roster or in a descent they follow from its size and `votes`."""
    if not (start.before.config.roster or start.before.config.has_descent):
        return start.blocks
    blocks_of_member = sum_rules(start.before).own_blocks
    if blocks_of_member is None:
        return start.blocks
    return blocks_of_member(start.before, start.index, votes)
