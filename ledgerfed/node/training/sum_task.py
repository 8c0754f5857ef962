"""What a task gives a secure sum on a member's side; `consensus.secure.rules` is the exact side."""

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
    """What member `index` knows when a batch begins; `blocks` bound its update.

    `tested` are its own values in the last sum, if it is asked to prove something of them.
    `name` calls a member in messages.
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
    """A member's hidden `values`, within the bounds. `spends` covers every value that they were made from.

    `cases` and `votes` are published. `doubtful` are further values that an earlier release would have put
    into this batch: they count as spent if the batch was given up and the journal has no record of it.
    """

    values: tuple[int, ...]
    cases: int
    spends: tuple[Span, ...]
    votes: tuple[int, ...] = ()
    doubtful: tuple[Span, ...] = ()


class SumTask(Protocol):
    """A member's private data, for secure sums."""

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no batch now, with the remedy; None if it has one. Asked often."""

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch; FitError or InvalidValueError: the member sits it out, and why."""

    def everything(self) -> tuple[Span, ...]:
        """Return spans that cover all of the member's present values."""


def checked(start: SumStart, summand: Summand) -> Summand:
    """Return a summand; InvalidValueError: it repeats a value, has too few cases or exceeds its bounds."""
    if is_repeated(start.before.config, start.spent, summand.spends):
        raise InvalidValueError(
            "the batch holds a value that has been in a sum; no value enters a second one"
        )
    privacy = start.before.config.privacy
    if privacy is not None and summand.cases < (least := privacy.min_cases):
        raise InvalidValueError(f"the batch has {summand.cases} cases and needs {least}; give more rows")
    before = start.before
    reason = (
        sum_rules(before).refusal(before, start.index, summand.cases) if before.config.has_descent else None
    )
    if reason is not None:
        raise InvalidValueError(f"the sum would reject this member with {summand.cases} cases ({reason})")
    if len(summand.values) != (size := sum(block.size for block in start.blocks)):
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
    """Return what a journal in doubt counts of `everything`: in a descent, a use in every fit so far."""
    if not before.config.has_descent:
        return spans
    fits = before.sums.descent.number if before.sums.descent else 0
    return tuple(Span(span.subject, 0, fits) for span in spans)


def nearness(start: SumStart, votes: tuple[int, ...]) -> Nearness | None:
    """Return what the member claims of its values in the last sum by these `votes`; None if none is asked."""
    if not start.before.config.has_descent:
        return None
    return sum_rules(start.before).nearness(start.before, start.index, votes)


def own_blocks(start: SumStart, votes: tuple[int, ...]) -> tuple[Block, ...]:
    """Return the bounds of the member's update; in repeated sums they follow from its size and `votes`."""
    if not (start.before.config.roster or start.before.config.has_descent):
        return start.blocks
    of_member = sum_rules(start.before).own_blocks
    return start.blocks if of_member is None else of_member(start.before, start.index, votes)
