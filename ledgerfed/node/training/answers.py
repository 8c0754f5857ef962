"""A member's side of a study that adds up totals, such as statistics: its answers, as bounded integers.

The study's agreed plan asks questions (*asks*), such as the sums for a mean or for a regression's next step.
The certified global model records the totals so far, and the open questions follow from it (`standing`). One
sum over all members answers them all. An ask is a list of *quantities*, each so many numbers of one kind:
- count: numbers of rows, sent as they are; in a screening, a secret weight stands for a larger one;
- flag: counts, disguised by `node.training.flags`;
- real: sums of real values, in fixed point. One with an `owner` is that member's slot (`protocol.totals`), in
  which all others send zeros;
- pull: the member's pull on coefficients (`results.statistics.fits`). It publishes a bound on that as its
  vote.

Rules:
- nothing is clipped: an answer beyond its bound is an error, and the member sends nothing;
- a member declares its agreed size, from which its bounds follow, and never its number of rows;
- the same rows, secret and question give the same integers.
"""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import shake_256
from math import ceil
from typing import Final, Protocol

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.plan import blocking_leavers, standing
from ledgerfed.consensus.totals.quantities import MAX_VOTE, PULL_BITS, blocks_of, limbs_of, scale_of
from ledgerfed.consensus.totals.steps import FEWEST, MOST_WEIGHT, SALT, SALT_BYTES, SCREEN
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.training.flags import flags_of
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import is_within
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.replay.words import NUMBERED, Names
from ledgerfed.protocol.totals import COUNT, FLAG, PULL, Ask, Progress, Quantity

COMPLETE: Final = Awaited("the plan is complete, and asks for no further sum")
NO_SIZE: Final = Awaited("this member has size 0: it reads the results, and is in no sum")
"""Two reasons to send nothing that are no fault."""


class Answers(Protocol):
    """A member's private rows, as they answer questions."""

    @property
    def secret(self) -> bytes:
        """32 secret bytes that never change, and seed the member's random draws.

        If they are empty, a node derives them from its key.
        """

    @property
    def digest(self) -> bytes:
        """A hash of the rows. Once a node has answered, it sends nothing from rows with another one."""

    def answer(self, ask: Ask, progress: Progress, /) -> Sequence[Sequence[float] | NDArray[np.generic]]:
        """Return the sums over the member's rows, for each quantity of `ask`; for a flag, the plain counts.

        `progress` has the totals so far. Of the answers to slots, only that to the member's own is sent.
        """


class AnsweringTask:
    """Turns a member's `answers` into its vector for each sum; it is a `SumTask`.

    `secret` seeds the random draws if the answers have no secret of their own.
    """

    def __init__(self, answers: Answers, secret: bytes = b"") -> None:
        self.answers = answers
        self._secret = answers.secret or secret

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no question to answer; None if it has one."""
        return why_unasked(start)

    def summand(self, start: SumStart) -> Summand:
        """Return the answers to all open questions; FitError, InvalidValueError: one cannot be sent."""
        config = start.before.config
        progress = standing(config, start.before.base)
        values: list[int] = []
        votes: list[int] = []
        for ask in progress.asks:
            seed = keccak(self._secret + word(start.index) + canonical_json(ask.document()))
            # The step SALT asks for secret bytes. Their total goes into the model, so that nobody can guess
            # its counts from its public hash.
            answer = [[*seed[:SALT_BYTES]]] if ask.step == SALT else self.answers.answer(ask, progress)
            if len(answer) != len(ask.quantities):
                raise InvalidValueError(
                    f"the step {ask.step!r} asks for {len(ask.quantities)} quantities, and this member's "
                    f"task gives {len(answer)}; mend the task"
                )
            for place, (quantity, raw_numbers) in enumerate(zip(ask.quantities, answer, strict=True)):
                name = f"quantity {place + 1} of the step {ask.step!r}"
                if quantity.owner in (None, start.index):
                    numbers = _read_numbers(name, quantity, raw_numbers)
                else:  # another member's slot
                    numbers = np.zeros(quantity.size)
                if ask.step == SCREEN and place == 0:
                    numbers = _weigh_secretly(numbers, seed)
                vote = (_bound_pulls(name, numbers),) if quantity.kind == PULL else ()
                integers = _encode(config, quantity, numbers, seed=seed + word(place))
                _require_bounded(name, start, quantity, integers, vote)
                values += integers
                votes += vote
        return Summand(tuple(values), cases=config.size_of(start.index), spends=(), votes=tuple(votes))

    def everything(self) -> tuple[Span, ...]:
        """Return no values that a sum could use up: the same rows answer every question."""
        return ()


class Onlooker:
    """The `SumTask` of a member of size 0: it only reads the results, and needs no rows."""

    def lacks(self, start: SumStart) -> str | None:
        del start
        return NO_SIZE

    def summand(self, start: SumStart) -> Summand:
        del start
        raise InvalidValueError(NO_SIZE)

    def everything(self) -> tuple[Span, ...]:
        return ()


def why_unasked(start: SumStart) -> str | None:
    """Return why a member has no question to answer; None if it has one."""
    config, model = start.before.config, start.before.base
    if not config.size_of(start.index):
        return NO_SIZE
    if standing(config, model).asks:
        return None
    if leavers := blocking_leavers(config, model):  # members that left, and allow no restart without them
        return halted_by(leavers, start.name)
    return COMPLETE


def is_complete(config: FederationConfig, model: GlobalModel) -> bool:
    """Return whether a plan has had all its sums; one that is halted has not."""
    return not standing(config, model).asks and not blocking_leavers(config, model)


def halted_by(leavers: Sequence[int], name: Names = NUMBERED) -> str:
    """Return why a plan cannot go on without the members at these registry indices, and the remedy."""
    who = ", ".join(map(name, leavers))
    return (
        f"the plan is halted: {who} left without having agreed to a restart, and the same sums without it "
        "would show its figures; keep the results so far, or found a new federation"
    )


def _read_numbers(
    name: str, quantity: Quantity, raw_numbers: Sequence[float] | NDArray[np.generic]
) -> NDArray[np.float64]:
    """Return a task's answer for a quantity as floats; raise an error with its `name` if it does not fit."""
    mismatch = f"{name} is a list of {quantity.size} numbers, and this member's task gives"
    try:
        numbers = np.asarray(raw_numbers, dtype=np.float64)
    except (OverflowError, TypeError, ValueError) as error:
        raise InvalidValueError(f"{mismatch} something else; mend the task") from error
    if numbers.shape != (quantity.size,):
        raise InvalidValueError(f"{mismatch} the shape {numbers.shape}; mend the task")
    if not np.isfinite(numbers).all():
        raise FitError(f"{name} is not finite; check this member's rows for extreme values")
    if quantity.kind in (COUNT, FLAG) and (numbers != np.abs(np.rint(numbers))).any():
        raise InvalidValueError(f"{name} counts rows, so it takes whole numbers from 0; mend the task")
    return numbers


def _weigh_secretly(counts: NDArray[np.float64], seed: bytes) -> NDArray[np.float64]:
    """Return the counts with a weight from FEWEST to below MOST_WEIGHT in place of each that is enough."""
    draws = np.frombuffer(shake_256(seed).digest(4 * len(counts)), "<u4")
    return np.where(counts < FEWEST, counts, FEWEST + draws % (MOST_WEIGHT - FEWEST))


def _bound_pulls(name: str, pulls: NDArray[np.float64]) -> int:
    """Return the member's vote: the least whole number, from 1, that bounds all these pulls."""
    vote = max(1, ceil(float(np.abs(pulls).max())))
    if vote > MAX_VOTE:
        raise FitError(f"{name} is a pull above {MAX_VOTE} standard errors; the totals do not fit the rows")
    return vote


def _encode(
    config: FederationConfig, quantity: Quantity, numbers: NDArray[np.float64], *, seed: bytes
) -> list[int]:
    """Return the integers that the member sends for a quantity; `seed` makes the draws of its flags."""
    if quantity.kind == FLAG:  # its `bound` is the number of rows that a cell needs
        counts = np.minimum(numbers, quantity.bound).astype(np.int64)
        flags = flags_of(counts, least=quantity.bound, members=len(config.summands), seed=seed)
        return [int(flag) for flag in flags]
    if quantity.kind == PULL:  # in fixed point, rounded towards zero so that it stays within the vote
        return [int(pull) for pull in np.ldexp(numbers, PULL_BITS)]
    if quantity.kind == COUNT:
        return [int(count) for count in numbers]
    # A real gets as many fraction bits as the largest member's sum allows. It is then too wide for one
    # integer of a sum, and is split into a high and a low limb.
    scale = scale_of(quantity, _largest_size(config))
    return list(limbs_of([_round_to_fixed_point(value, scale) for value in numbers.tolist()]))


def _round_to_fixed_point(value: float, scale: int) -> int:
    """Return value * 2^scale to the nearest integer; in integers, since a float could overflow."""
    numerator, denominator = value.as_integer_ratio()
    numerator, denominator = numerator << max(scale, 0), denominator << max(-scale, 0)
    return (2 * numerator + denominator) // (2 * denominator)


def _require_bounded(
    name: str, start: SumStart, quantity: Quantity, integers: Sequence[int], votes: tuple[int, ...]
) -> None:
    """Raise InvalidValueError unless a quantity's `integers` are within the bounds of the member's size."""
    config = start.before.config
    size = config.size_of(start.index)
    blocks = blocks_of((quantity,), size=size, largest=_largest_size(config), votes=votes, index=start.index)
    if not is_within(blocks, integers):
        raise InvalidValueError(
            f"{name} exceeds its bound of {quantity.bound} a row for {size} rows, and nothing is clipped; "
            "check this member's rows against the plan and against the size that it joined with"
        )


def _largest_size(config: FederationConfig) -> int:
    """Return the largest agreed size of any member of the study."""
    return max(member.size for member in config.roster)
