"""Finds the level of the codebook that a text means, however it was saved.

Rules:
- a level matches by its label (1, 1.0 and "1" are one), else without regard to letter case, width and
  spaces, else by its number (01, 1,5);
- two levels that say no and yes, such as 0 and 1, also match every other way to say so: N and Y, False and
  True. Which of two other words is meant is never guessed;
- a way of matching counts only if it finds exactly one level.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Collection, Sequence
from math import isnan, nan
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import label
from ledgerfed.protocol.statistics.analysis_plan import Variable

FEWEST_TO_NAME: Final = 3
"""All members read a plan, so a value from a site's rows enters it by default only if so many have it."""


def level_of(text: str, levels: Sequence[str], number: float = nan, answer: float = nan) -> int | None:
    """Return the index of the level that a cell means, None if there is none.

    `number` is the cell's value if it has one, and `answer` 0 or 1 if it says no or yes.
    """
    ways = (
        [label(level) == label(text) for level in levels],
        [_normalize_text(level) == _normalize_text(text) for level in levels],
        [_equals_number(level, number) for level in levels],
        [meaning == answer for meaning in no_and_yes(levels)],
    )
    for matches in ways:
        if matches.count(True) == 1:
            return matches.index(True)
    return None


def no_and_yes(levels: Sequence[str]) -> tuple[float, ...]:
    """Return (0, 1) or (1, 0) if there are two levels and they say no and yes; otherwise ()."""
    answers = read_yes_no([*map(label, levels)])
    meant = tuple(answers.get(label(level), nan) for level in levels)
    return meant if meant in ((0, 1), (1, 0)) else ()


def read_yes_no(texts: Collection[str]) -> dict[str, float]:
    """Return those of a column's different labels that say no (0), yes (1) or unknown (NaN)."""
    return answers_of(texts) | {text: number_of(text) for text in texts if number_of(text) in (0, 1)}


def number_of(level: str) -> float:
    """Return the number that a level of the codebook spells, NaN if it is none."""
    try:
        return float(level)
    except ValueError:
        return nan


def numbers_of(values: Floats, variable: Variable) -> Floats:
    """Return a numeric variable's numbers; if it has levels too, its `values` are their indices."""
    if not variable.levels:
        return values
    return look_up([*map(number_of, variable.levels)], values)


def look_up(number_by_level: Sequence[float], indices: Floats) -> Floats:
    """Return in each row the number for the level of that index; NaN where the index is missing."""
    numbers = np.array([*number_by_level, nan])
    return numbers[np.nan_to_num(indices, nan=-1).astype(np.intp)]  # -1 picks the NaN at the end


def are_numbers(levels: Sequence[str]) -> bool:
    """Return whether every level spells a number."""
    return not any(isnan(number_of(level)) for level in levels)


def _equals_number(level: str, number: float) -> bool:
    """Return whether a level is this number; a fraction may have been saved in single precision."""
    meant = number_of(level)
    if meant == number:
        return True
    is_fraction = 0 < meant % 1 < 1
    return is_fraction and float(np.float32(meant)) == number


def _normalize_text(text: str) -> str:
    return " ".join(unicodedata.normalize("NFKC", label(text)).casefold().split())
