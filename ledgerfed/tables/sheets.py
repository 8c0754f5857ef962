"""Holds the cells of a text file or a worksheet before it is known which are names and which are values.

Rules:
- rows without any value are left out, and cells lose the spaces around them;
- equal cells are one object, so that millions of rows fit into memory;
- reading stops as soon as the rows, the columns or the size pass their limits (`ledgerfed.limits`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from typing import Any, Final

import numpy as np

from ledgerfed import limits
from ledgerfed.errors import InvalidValueError
from ledgerfed.series.arrays import Booleans, Integers
from ledgerfed.tables.numbers import Exact

HEAD: Final = 200
"""The number of rows from which separator and column names are detected."""
_AT_ONCE: Final = 50_000
"""So many cells are taken from a file at a time."""
_WIDE: Final = 200
"""A table of series with more columns than this has a series, or a time, in each."""
_POINTER: Final = 8

Row = tuple[int, Sequence[str]]
"""A line's number, and its cells."""


@dataclass(frozen=True, slots=True, eq=False)
class Sheet:
    """`cells` is an array of str [n, width], filled up with empty ones; a row had `widths` [n] cells.

    `lines` [n] has each row's last line, `place` names the file in messages.
    """

    place: str
    cells: np.ndarray[Any, Any]
    lines: Integers
    widths: Integers

    def __len__(self) -> int:
        return len(self.lines)

    def row(self, at: int) -> list[str]:
        """Return the cells that a row had."""
        return list(self.cells[at, : self.widths[at]])

    def head(self) -> list[list[str]]:
        """Return the first rows."""
        return [self.row(at) for at in range(min(len(self), HEAD))]

    def column(self, at: int) -> list[str]:
        """Return the cells of a column."""
        return list(self.cells[:, at].tolist())

    def rows(self, which: Integers | Booleans | slice) -> Sheet:
        """Return some of the rows."""
        return Sheet(self.place, self.cells[which], self.lines[which], self.widths[which])

    def text(self, at: int) -> str:
        """Return a row for a message."""
        text = " ".join(filter(None, self.row(at)))
        return repr(text if len(text) <= 80 else f"{text[:80]}…")


def sheet_of(place: str, rows: Iterable[Row], *, series: bool = False) -> Sheet:
    """Return the rows that are not empty; `series` says that they are a table of series.

    Raises:
        InvalidValueError: there are none, or too many.
    """
    parts = [part for part in _parts(place, iter(rows), series) if len(part)]
    if not parts:
        raise InvalidValueError(f"{place} is empty")
    lines = np.concatenate([part.lines for part in parts])
    cells, start = np.full((len(lines), max(part.cells.shape[1] for part in parts)), "", dtype=object), 0
    for part in parts:
        cells[start : start + len(part), : part.cells.shape[1]] = part.cells
        start += len(part)
    return Sheet(place, cells, lines, np.concatenate([part.widths for part in parts]))


def require_shape(place: str, rows: int, columns: int, *, series: bool) -> None:
    """Raise InvalidValueError if a table has too many rows or columns; a wide one of `series`, values."""
    remedy = "give fewer series, or only their newest rows"
    limits.require_at_most(f"{place} has {{}} columns", columns, limits.MOST_COLUMNS, "give each value a row")
    limits.require_at_most(f"{place} has {{}} rows", rows, limits.MOST_ROWS, remedy)
    if series and columns > _WIDE:
        limits.require_at_most(f"{place} has {{}} values", rows * (columns - 1), limits.MOST_ROWS, remedy)
    require_size(place, _POINTER * rows * columns)


def require_size(place: str, size: int) -> None:
    """Raise InvalidValueError if a table takes too many bytes when it is unpacked."""
    remedy = "give fewer columns or series, or only their newest rows"
    limits.require_at_most(f"{place} takes {{}} bytes unpacked", size, limits.MOST_BYTES, remedy)


class _Stripped(dict[str, str]):
    """Each cell without the spaces around it."""

    def __missing__(self, cell: str) -> str:
        if isinstance(cell, Exact):
            return cell
        if len(self) > 4 * _AT_ONCE:  # measurements, which seldom come again
            self.clear()
        self[cell] = stripped = cell.strip()
        return stripped


def _parts(place: str, rows: Iterator[Row], series: bool) -> Iterator[Sheet]:
    stripped, count, widest = _Stripped(), 0, 1
    while chunk := list(islice(rows, min(count, _AT_ONCE // widest) + 1)):
        lines, found = zip(*chunk, strict=True)
        widths = np.fromiter(map(len, found), np.int64, len(found))
        width = int(widths.max())
        count, widest = count + len(chunk), max(widest, width)
        require_shape(place, count - 1, widest, series=series)
        cells = np.full((len(found), width), "", dtype=object)
        flat = np.fromiter(map(stripped.__getitem__, chain.from_iterable(found)), object, int(widths.sum()))
        cells[np.arange(width) < widths[:, None]] = flat
        yield Sheet(place, cells, np.array(lines), widths).rows((cells != "").any(axis=1))
