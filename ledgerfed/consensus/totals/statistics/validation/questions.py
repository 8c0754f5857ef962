"""Lets the independent computations of one analysis share its asks.

Rules:
- a computation yields a list of questions, and receives the totals of each. Reals then have 128 places;
- an ask takes the waiting questions in their order, as far as they fit; the rest go into the next ask;
- an ask's numbers have, for each question: its step, its stratum, how many arguments it has, and for each
  argument its length and its integers;
- a negative count ends the analysis as inconsistent.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from itertools import islice
from typing import Any, Final, TypeVar

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.linear import PLACES, Vector, widened
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.errors import LedgerFedError
from ledgerfed.protocol.statistics.validation import VALIDATE
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

MOST_INTEGERS: Final = 4096
"""A quarter of what a sum holds, so that other analyses advance too."""


class Step(IntEnum):
    """What a question asks of a stratum's rows."""

    TOTALS = 0
    HISTOGRAM = 1
    BINS = 2
    BANDS = 3
    PLACEMENTS = 4
    SQUARES = 5
    DERIVATIVES = 6
    ESTIMATING = 7
    MOMENTS = 8
    BETWEEN = 9
    FOLLOW_UP = 10
    LIFE_TABLE = 11
    WEIGHTS = 12
    PAIRED_SITES = 13
    PAIRS = 14


class InconsistentTotalsError(LedgerFedError):
    """No rows give these totals."""


@dataclass(frozen=True, slots=True)
class Question:
    """The `quantities` that a `step` needs of one `stratum`, and the `arguments` that sites need for them."""

    step: Step
    stratum: int
    quantities: tuple[Quantity, ...]
    arguments: Sequence[Vector] = ()


Totals = Sequence[Vector]
Result = TypeVar("Result")
Computation = Generator[list[Question], list[Totals], Result]


def real_argument(*values: int) -> Vector:
    """Return reals as an ask carries them, with 64 places."""
    return [value >> (PLACES - UNIT_BITS) for value in values]


def run_together(*computations: Computation[Any]) -> Computation[list[Any]]:
    """Advance several computations side by side, and return their results."""
    results: list[Any] = [None] * len(computations)
    answers: dict[int, Any] = dict.fromkeys(range(len(computations)))
    while True:
        waiting: dict[int, list[Question]] = {}
        for place, answer in answers.items():
            try:
                waiting[place] = computations[place].send(answer)
            except StopIteration as end:
                results[place] = end.value
        if not waiting:
            return results
        totals = iter((yield [question for questions in waiting.values() for question in questions]))
        answers = {place: [*islice(totals, len(questions))] for place, questions in waiting.items()}


def run_in_asks[Result](
    computation: Computation[Result],
    index: int,
    preface: Sequence[Question] = (),
    adapt: Callable[[Question], Question] = lambda question: question,
) -> Generator[Ask, Reply, Result]:
    """Put a computation's questions into asks of the analysis `index`, and return its result.

    Every ask begins with the `preface`, which has no quantities. Each question first passes through `adapt`.

    Raises:
        InconsistentTotalsError: no rows give the totals.
    """
    questions = next(computation)
    while True:
        answers: list[Totals] = []
        for batch in _batches(questions):
            reply = yield _pack([*preface, *map(adapt, batch)], index)
            values = iter(reply.values)
            answers += ([*map(_read_total, question.quantities, values)] for question in batch)
        try:
            questions = computation.send(answers)
        except StopIteration as end:
            result: Result = end.value
            return result


def unpack(ask: Ask) -> Iterator[tuple[Step, int, list[list[int]]]]:
    """Yield the step, the stratum and the arguments of each question in an ask."""
    numbers = map(int, ask.numbers)
    for step in numbers:
        stratum, arguments = islice(numbers, 2)
        yield Step(step), stratum, [[*islice(numbers, next(numbers))] for _ in range(arguments)]


def _pack(questions: Sequence[Question], index: int) -> Ask:
    numbers: list[int] = []
    for question in questions:
        numbers += question.step.value, question.stratum, len(question.arguments)
        for argument in question.arguments:
            numbers += len(argument), *argument
    quantities = tuple(quantity for question in questions for quantity in question.quantities)
    return Ask(index, VALIDATE, quantities, tuple(map(str, numbers)))


def _batches(questions: Sequence[Question]) -> Iterator[list[Question]]:
    batch: list[Question] = []
    filled = 0
    for question in questions:
        integers = sum(quantity.integers for quantity in question.quantities)
        if batch and filled + integers > MOST_INTEGERS:
            yield batch
            batch, filled = [], 0
        batch.append(question)
        filled += integers
    yield batch


def _read_total(quantity: Quantity, total: Vector) -> Vector:
    if quantity.kind != COUNT:
        return widened(total)
    if min(total) < 0:
        raise InconsistentTotalsError("a count is negative")
    return total
