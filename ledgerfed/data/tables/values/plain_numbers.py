"""Converts the plain numbers of a column, such as -12.5 or 0,75, straight from a file's bytes.

Nothing here decides what a column means. `tables.values.numbers` does, from its `examples`: the first number
of each shape, and every other cell. Numbers have one shape if they differ only in their digits, and the first
digit is zero in both or in neither.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from operator import countOf, indexOf
from typing import Any, Final, overload

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.tables.formats.cell_spans import ROWS_AT_ONCE, CellSpans, Rows

_LONGEST: Final = 31
"""A longer cell is not taken for a plain number."""
_EXACT_DIGITS: Final = 15
"""So many digits are a float without rounding. One division by a power of ten then gives the nearest float,
as `float` does (Clinger 1990, "How to read floating point numbers accurately")."""
_POWERS: Final = np.array([float(10**exponent) for exponent in range(_LONGEST + 1)])
_GLANCE: Final = 500
"""So many cells from all over a column show whether it has numbers."""
_EMPTY, _OTHER = 0, 1
"""The shapes of cells that are no plain numbers."""
_ZERO, _MINUS, _POINT, _COMMA = b"0-.,"


class NumberCells(Sequence[str]):
    """The cells of a column with plain numbers; their texts are made when they are asked for.

    Attributes:
        values: [n] each plain number, with its point or comma as the decimal sign; NaN for other cells.
        other_rows: the rows with something else, such as NA or 1e-9.
        others: their cells.
        examples: the first cell of each shape, and each different other cell, in their order.
    """

    def __init__(self, spans: CellSpans, column: int) -> None:
        self._spans, self._column = spans, column
        self.values, shapes = np.empty(len(spans)), np.empty(len(spans), np.uint16)
        first_rows: dict[int, int] = {}
        for first in range(0, len(spans), ROWS_AT_ONCE):
            rows = slice(first, first + ROWS_AT_ONCE)
            self.values[rows], shapes[rows] = _scan(spans, column, rows)
            for shape in np.flatnonzero(np.bincount(shapes[rows])).tolist():
                if shape not in first_rows:
                    first_rows[shape] = first + int(np.argmax(shapes[rows] == shape))
        self.other_rows = np.flatnonzero(shapes == _OTHER)
        self.others = self.at(self.other_rows)
        rows_of = dict(zip(reversed(self.others), self.other_rows[::-1].tolist(), strict=True))
        shown = np.array(list(first_rows.values()))
        for cell, row in zip(self.at(shown), shown.tolist(), strict=True):
            rows_of[cell] = min(row, rows_of.get(cell, row))
        self.examples = sorted(rows_of, key=rows_of.__getitem__)

    def __len__(self) -> int:
        return len(self._spans)

    def __iter__(self) -> Iterator[str]:
        return chain.from_iterable(self._spans.texts(self._column))

    @overload
    def __getitem__(self, at: int) -> str: ...
    @overload
    def __getitem__(self, at: slice) -> list[str]: ...
    def __getitem__(self, at: int | slice) -> str | list[str]:
        return self.at(at) if isinstance(at, slice) else self.at(np.array([at]))[0]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, list | NumberCells) and list(self) == list(other)

    def index(self, value: Any, start: int = 0, stop: int | None = None) -> int:
        """Return the first row with this cell; ValueError: there is none."""
        rows = range(len(self))[start:stop]
        return rows[indexOf(self[start:stop], value)]

    def count(self, value: Any) -> int:
        """Return how many rows have this cell."""
        return countOf(self, value)

    def at(self, rows: Rows) -> list[str]:
        """Return the cells of some rows."""
        return list(chain.from_iterable(self._spans.rows(rows).texts(self._column)))

    def filled_rows(self) -> Integers:
        """Return the rows whose cell is not empty."""
        filled = ~np.isnan(self.values)
        filled[self.other_rows] = list(map(bool, self.others))
        return np.flatnonzero(filled)


def column_of(spans: CellSpans, column: int) -> Sequence[str]:
    """Return the cells of a column."""
    _, shapes = _scan(spans, column, slice(None, None, len(spans) // _GLANCE + 1))
    if (shapes > _OTHER).any():
        return NumberCells(spans, column)
    return list(chain.from_iterable(spans.texts(column)))


def examples_of(cells: Sequence[str]) -> Iterable[str]:
    """Return the cells in their order, but perhaps only the first plain number of each shape."""
    return cells.examples if isinstance(cells, NumberCells) else cells


def _scan(spans: CellSpans, column: int, rows: slice) -> tuple[Floats, Integers]:
    """Return the value of each cell, NaN if it is no plain number, and a code of its shape."""
    starts, full_lengths = spans.spans(column, rows)
    lengths = np.minimum(full_lengths, _LONGEST).astype(np.uint8)
    size = int(lengths.max(initial=1))
    places = np.arange(size, dtype=np.uint8)[:, None]
    # [size, n], so that each step below runs along the rows.
    letters = np.ascontiguousarray(spans.windows(starts, size).T) * (places < lengths)
    digits = letters - _ZERO
    is_digit, is_comma = digits < 10, letters == _COMMA
    is_sign = is_comma | (letters == _POINT)
    n_digits, n_signs = is_digit.sum(axis=0, dtype=np.uint8), is_sign.sum(axis=0, dtype=np.uint8)
    is_negative = letters[0] == _MINUS
    first_digit = np.where(is_negative, digits[min(1, size - 1)], digits[0])
    sign_place = (is_sign * places).sum(axis=0, dtype=np.uint8)
    is_whole = n_signs == 0
    decimals = np.where(is_whole, 0, lengths - sign_place - 1)
    is_plain = (n_digits + n_signs + is_negative == full_lengths) & (first_digit < 10)
    is_plain &= is_whole | ((n_signs == 1) & (decimals > 0))

    values = np.zeros(len(starts))
    for factor, digit in zip(1 + np.uint8(9) * is_digit, digits * is_digit, strict=True):  # Horner's rule
        values *= factor
        values += digit
    values /= _POWERS.take(decimals, mode="clip")
    np.negative(values, out=values, where=is_negative)
    if (is_long := is_plain & (n_digits > _EXACT_DIGITS)).any():
        with_points = np.where(is_comma, _POINT, letters)[:, is_long]
        values[is_long] = np.ascontiguousarray(with_points.T).view(f"S{size}")[:, 0].astype(np.float64)
    values[~is_plain] = np.nan

    shapes = lengths.astype(np.uint16) * (_LONGEST + 1) + decimals
    for trait in (is_negative, first_digit == 0, is_comma.any(axis=0)):
        shapes = 2 * shapes + trait
    return values, np.where(is_plain, shapes, np.where(lengths > 0, _OTHER, _EMPTY))
