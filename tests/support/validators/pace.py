"""How long rounds take, as functions of what the nodes have reported.

A round *ends* when the last of the watched sites has its certificate. It *begins* when the round before has
ended; in the forecast study, when the tables get their new rows. A study's *usual length* is the median
length of its rounds before the first fault. A *wait* is the part of a round that lies after a fault.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

MOST_USUAL_LENGTHS = 3
"""No wait may be longer."""


@dataclass(frozen=True, slots=True)
class Round:
    """A certified round, the number of the `previous` one, and times by `time.monotonic()`."""

    number: int
    previous: int
    began: float
    ended: float

    @property
    def seconds(self) -> float:
        return self.ended - self.began


def rounds_of(
    certified: Sequence[Sequence[Mapping[str, Any]]], new_rows: Mapping[int, float] | None = None
) -> list[Round]:
    """Return the rounds that all sites have, but the first, from each site's events "certified".

    `new_rows` says when the tables grew after the round with a number.
    """
    ends = {}
    for number in sorted({line["round"] for lines in certified for line in lines}):
        # A site that catches up may report only the newest round.
        times = [[line["at"] for line in lines if line["round"] >= number] for lines in certified]
        if all(times):
            ends[number] = max(map(min, times))
    return [
        Round(number, previous, began=(new_rows or {}).get(previous, ends[previous]), ended=ends[number])
        for previous, number in pairwise(ends)
    ]


def waits_after(fault: float, rounds: Iterable[Round]) -> list[float]:
    """Return the waits up to the end of the first round that began after a fault; none before that end.

    The first certificate after a fault would say little: it may have been on its way.
    """
    waits = []
    for each in rounds:
        if each.ended > fault:
            waits.append(each.ended - max(each.began, fault))
        if each.began > fault:
            return waits
    return []
