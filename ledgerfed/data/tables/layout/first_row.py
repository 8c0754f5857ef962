"""Tells whether a row holds column names or values, by comparing each cell with those below it.

Rules:
- for names speak a word above numbers or times, a number far outside its column, a word that its category
  never has, and a word without digits above codes such as MRN-4711;
- for values speak a time above times, a number within its column's range, a word that recurs in its column,
  and a code that is built like those below. An empty cell or a mark such as ? says nothing;
- numbers that count, such as 0, 1, 2, or years or wavelengths in their order, are names unless the rows below
  are ordered too;
- a word above numbers or times outweighs most else, since `age,male,died` may stand above `63,male,died`;
- a row with much of both is unclear.

Only the different rows count, so a table says the same however often its rows are repeated.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from enum import Enum, auto
from functools import cached_property, lru_cache
from itertools import pairwise
from math import isclose
from typing import Final

from ledgerfed.data.tables.dates.periods import is_period
from ledgerfed.data.tables.dates.times import is_clock, is_time
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.values.annotations import is_value, without_marks
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE, limit_of, number_in

_EDGE: Final = 30
"""So many columns at the left and at the right edge are compared."""
_GLANCE: Final = 15
"""So many filled cells show what a column holds."""
_CLEARLY: Final = 3
"""A row holds values if so many times as many cells speak for that as against it."""
_UNSEEN: Final = 0.2
"""In a category, at most this share of the rows have a level of their own (Good and Turing's estimate)."""
_FEWEST_IN_STEPS, _FEWEST_IN_ORDER = 3, 6
"""So many numbers in equal steps, or in order, are unlikely to be one row's measurements."""
_YEARS: Final = range(1800, 2101)
_LABELS: Final = r"id|name|country|region|state|station|site|sample|item"
"""Headings of columns in which every row may have another word."""
_DIGITS: Final = re.compile(r"\d+")

Row = Sequence[str]


class Holds(Enum):
    """What a row holds."""

    NAMES = auto()
    VALUES = auto()
    UNCLEAR = auto()


class _Type(Enum):
    NOTHING = auto()
    NUMBER = auto()
    TIME = auto()
    WORD = auto()


class _Sign(Enum):
    """What a cell shows beside its column."""

    NOTHING = auto()
    HEADING = auto()  # a word above numbers or times, or a time above numbers
    STRANGER = auto()  # a number or a word of which the column has none alike
    FREE_TEXT = auto()  # a word where every row has another
    NUMBER = auto()
    LEVEL = auto()
    KEY = auto()  # a time or a code like those below


_OF_VALUES: Final = (_Sign.NUMBER, _Sign.LEVEL, _Sign.KEY)


class RowAbove:
    """A `row`, and the rows `below` it."""

    def __init__(self, row: Row, below: Sequence[Row]) -> None:
        self._row = row
        self._below = [other for other in dict.fromkeys(map(tuple, below)) if other != tuple(row)]
        places = range(len(row))
        self._places = sorted({*places[:_EDGE], *places[-_EDGE:]})

    def holds(self) -> Holds:
        """Return what the row holds; where nothing shows it, names."""
        if all(_type_of(self._row[at]) in (_Type.WORD, _Type.NOTHING) for at in self._places) and any(
            self._sign(at) is _Sign.HEADING for at in self._places
        ):
            return Holds.NAMES  # as most tables have it, so the other columns need no look
        signs = self._signs
        for_values = sum(signs[sign] for sign in _OF_VALUES)
        for_names = signs[_Sign.HEADING] + signs[_Sign.STRANGER]
        if not for_values:
            return Holds.NAMES
        if _are_in_order(self._row) and 2 * sum(map(_are_in_order, self._below)) < len(self._below):
            return self._holds_with_ordered_numbers(for_names)
        if signs[_Sign.HEADING]:
            return Holds.UNCLEAR if for_values >= _CLEARLY * for_names and self._is_mixed() else Holds.NAMES
        if for_values >= _CLEARLY * for_names:
            return Holds.VALUES
        return Holds.NAMES if for_names >= for_values else Holds.UNCLEAR

    def describes_columns(self) -> bool:
        """Return whether the row has units: words above numbers and nothing like a value, or only dashes."""
        if not "".join(self._row).strip("-–—"):
            return True
        if any(self._sign(at) in _OF_VALUES for at in self._places):
            return False
        has_numbers = any(_type_of(self._row[at]) is _Type.NUMBER for at in self._places)
        return not has_numbers and self._signs[_Sign.HEADING] > self._signs[_Sign.FREE_TEXT]

    def _holds_with_ordered_numbers(self, for_names: int) -> Holds:
        signs = self._signs
        if signs[_Sign.LEVEL] or signs[_Sign.KEY]:
            return Holds.NAMES if for_names else Holds.VALUES
        is_like_pandas = [*self._row] in ([str(start + n) for n in range(len(self._row))] for start in (0, 1))
        is_by_chance = len(self._row) <= _FEWEST_IN_STEPS and all(
            self._row[at] in self._column(at) for at in self._places
        )
        is_labelled = for_names or signs[_Sign.FREE_TEXT] or not self._row[0]
        return Holds.NAMES if is_labelled or (is_like_pandas and not is_by_chance) else Holds.UNCLEAR

    def _is_mixed(self) -> bool:
        """Return whether the cells that are like values are more than numbers, which may be stations' ids."""
        numbers = [cell for cell in self._row if _type_of(cell) is _Type.NUMBER]
        are_ids = all(map(str.isdecimal, numbers)) and len(set(numbers)) == len(numbers)
        is_series = any(_type_of_column(self._column(at)) is _Type.TIME for at in self._headings())
        has_words = bool(self._signs[_Sign.LEVEL] or self._signs[_Sign.KEY])
        return not is_series and (has_words or not are_ids)

    def _headings(self) -> list[int]:
        return [at for at in self._places if self._sign(at) is _Sign.HEADING]

    @cached_property
    def _signs(self) -> Counter[_Sign]:
        return Counter(map(self._sign, self._places))

    def _column(self, at: int) -> list[str]:
        cells = (row[at] for row in self._below if at < len(row))
        return [cell for cell in cells if cell.lower() not in NOT_AVAILABLE]

    def _sign(self, at: int) -> _Sign:
        cell, column = self._row[at], self._column(at)
        own, usual = _type_of(cell), _type_of_column(column)
        if _Type.NOTHING in (own, usual):
            return _Sign.NOTHING
        if own is usual is _Type.NUMBER:
            return _Sign.NUMBER if _is_in_range(cell, column) else _Sign.STRANGER
        if own is usual is _Type.TIME:
            return _Sign.KEY
        if cell in column:
            return _Sign.LEVEL
        if usual is _Type.WORD:
            return _sign_above_words(cell, column)
        return _Sign.STRANGER if own is _Type.NUMBER else _Sign.HEADING


def _sign_above_words(cell: str, column: Sequence[str]) -> _Sign:
    """Return the sign of a cell that does not recur in its column."""
    has_digits = _DIGITS.search(cell) is not None
    if has_digits and _DIGITS.sub("0", cell) in (_DIGITS.sub("0", other) for other in column):
        return _Sign.KEY
    is_category = [*Counter(column).values()].count(1) <= _UNSEEN * len(column)
    is_above_codes = all(map(_DIGITS.search, column))
    if is_category or (not has_digits and (is_above_codes or has_word(cell, _LABELS))):
        return _Sign.STRANGER
    return _Sign.FREE_TEXT


@lru_cache(maxsize=1 << 12)
def _type_of(cell: str) -> _Type:
    if cell.lower() in NOT_AVAILABLE:
        return _Type.NOTHING
    if not _DIGITS.search(cell):  # `No` is a heading, though it is read as 0 among numbers
        return _Type.WORD
    if is_value(cell) or limit_of(cell):
        return _Type.NUMBER
    return _Type.TIME if is_time(cell) or is_period(cell) or is_clock(cell) else _Type.WORD


def _type_of_column(column: Sequence[str]) -> _Type:
    types = Counter(map(_type_of, column[:_GLANCE]))
    return types.most_common(1)[0][0] if types else _Type.NOTHING


def _number(cell: str) -> float | None:
    bare = without_marks(cell, unit=True)
    return number_in(limit_of(bare) or bare) if _DIGITS.search(cell) else None


def _is_in_range(cell: str, column: Sequence[str]) -> bool:
    """Return whether a number is at most the column's range away from it; a year above prices is not."""
    if cell in column:
        return True
    number, others = _number(cell), [value for value in map(_number, set(column)) if value is not None]
    if number is None or not others:
        return True
    low, high = min(others), max(others)
    return low - (high - low) <= number <= high + (high - low)


def _are_in_order(row: Row) -> bool:
    """Return whether a row's numbers are such as name columns: counted, years, or many in their order."""
    numbers = [number for number in map(_number, row[:_EDGE]) if number is not None]
    steps = [after - before for before, after in pairwise(numbers)]
    if not steps or not (min(steps) > 0 or max(steps) < 0):
        return False
    are_years = all(number in _YEARS for number in numbers)
    are_counted = isclose(min(steps), max(steps)) and (len(numbers) >= _FEWEST_IN_STEPS or numbers == [0, 1])
    return are_years or are_counted or len(numbers) >= _FEWEST_IN_ORDER
