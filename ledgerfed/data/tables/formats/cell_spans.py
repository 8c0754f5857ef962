"""Finds the cells of a text table in its bytes, so that a cell becomes a Python object only on demand.

The cells are those that `csv` gives, without the spaces around them. A file for which that is not certain has
no spans: one with a quote inside a cell without quotes, with a carriage return alone, or with a huge cell.
"""

from __future__ import annotations

import codecs
import csv
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import filterfalse
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Booleans, Integers

Bytes = npt.NDArray[np.uint8]
Rows = Integers | Booleans | slice

ROWS_AT_ONCE: Final = 1 << 14
"""So many cells of a column are handled at a time, which keeps their arrays in the processor's cache."""
_BYTES_AT_ONCE: Final = 1 << 18
_SHORT: Final = 64
"""Cells of fewer bytes are copied together, others one by one."""
_REMEMBERED: Final = 100_000
"""With more different cells than this they are measurements, which seldom come again."""
_NEWLINE, _RETURN, _SPACE, _QUOTE, _TILDE = b'\n\r "~'
_ENCODINGS: Final = {"utf-8": "utf-8", "utf-8-sig": "utf-8", "cp1252": "cp1252"}
"""The encodings in which no other letter has a byte of ASCII, each with that of a single cell."""


@dataclass(frozen=True, slots=True, eq=False)
class CellSpans:
    """The rows of a file.

    Attributes:
        data: the file.
        encoding: that of a cell.
        bounds: cell k lies between the bytes `bounds[k]` and `bounds[k + 1]`.
        firsts: [n] each row's first cell.
        widths: [n] how many cells it has.
        lines: [n] the number of its last line.
        wrapping: those of space, quote and carriage return that occur in the file.
    """

    data: bytes
    encoding: str
    bounds: Integers
    firsts: Integers
    widths: Integers
    lines: Integers
    wrapping: bytes

    def __len__(self) -> int:
        return len(self.firsts)

    def rows(self, which: Rows) -> CellSpans:
        """Return some of the rows."""
        return replace(self, firsts=self.firsts[which], widths=self.widths[which], lines=self.lines[which])

    def row(self, at: int) -> list[str]:
        """Return the cells of a row."""
        first = int(self.firsts[at])
        starts, ends = self._spans(np.arange(first, first + int(self.widths[at])))
        spans = zip(starts.tolist(), ends.tolist(), strict=True)
        return self._decoded([self.data[start:end] for start, end in spans])

    def spans(self, column: int, rows: Rows) -> tuple[Integers, Integers]:
        """Return where a column's cells start, and their lengths; a short row has an empty cell."""
        widths = self.widths[rows]
        starts, ends = self._spans(self.firsts[rows].astype(np.int64) + np.minimum(column, widths - 1))
        return starts, np.where(column < widths, ends - starts, 0)

    def windows(self, starts: Integers, size: int) -> Bytes:
        """Return [n, size] the bytes from each start on; zeros follow the end of the file."""
        last = len(self.data) - size
        from_each_byte = np.ndarray((last + 1,), f"V{size}", self.data, strides=(1,))
        windows = from_each_byte[np.minimum(starts, last)].view(np.uint8).reshape(len(starts), size)
        for row in np.flatnonzero(starts > last):
            windows[row] = list(self.data[starts[row] :].ljust(size, b"\0"))
        return np.asarray(windows)

    def _padded(self, starts: Integers, lengths: Integers) -> npt.NDArray[np.bytes_]:
        """Return cells as an array of bytes of one length."""
        size = int(lengths.max(initial=1))
        windows = self.windows(starts, size)
        if (lengths < size).any():
            windows[np.arange(size) >= lengths[:, None]] = 0
        return windows.view(f"S{size}")[:, 0]

    def texts(self, column: int) -> Iterator[list[str]]:
        """Yield the cells of a column, some at a time; equal ones are mostly one object, to save memory."""
        decoded: dict[bytes, str] = {}
        for first in range(0, len(self), ROWS_AT_ONCE):
            starts, lengths = self.spans(column, slice(first, first + ROWS_AT_ONCE))
            heads = self._padded(starts, np.minimum(lengths, _SHORT))
            # Ids and times mostly come in runs, so only the first cell of each is looked up.
            is_whole = lengths < _SHORT
            runs = np.flatnonzero(np.append(True, (heads[1:] != heads[:-1]) | ~is_whole[1:]))
            cells = heads[runs].tolist()
            for run in np.flatnonzero(~is_whole[runs]).tolist():
                start = starts[runs[run]]
                cells[run] = self.data[start : start + lengths[runs[run]]]
            if len(decoded) > _REMEMBERED:
                decoded.clear()
            if new := list(filterfalse(decoded.__contains__, dict.fromkeys(cells))):
                decoded.update(zip(new, self._decoded(new), strict=True))
            texts = np.fromiter(map(decoded.__getitem__, cells), object, len(cells))
            yield np.repeat(texts, np.diff(runs, append=len(starts))).tolist()

    def filled(self, from_column: int = 0) -> Booleans:
        """Return which rows have a value in this column or a later one."""
        filled = np.zeros(len(self), np.bool_)
        rows, column = np.flatnonzero(self.widths > from_column), from_column
        while len(rows):
            starts, lengths = self.spans(column, rows)
            first = self._bytes.take(starts, mode="clip")
            has_value = (lengths > 0) & (first > _SPACE) & (first <= _TILDE)
            unsure = np.flatnonzero((lengths > 0) & ~has_value)  # Unicode has further spaces
            texts = self.rows(rows[unsure]).texts(column)
            has_value[unsure] = [bool(text) for some in texts for text in some]
            filled[rows[has_value]] = True
            column += 1
            rows = rows[~has_value & (self.widths[rows] > column)]
        return filled

    @property
    def _bytes(self) -> Bytes:
        return np.frombuffer(self.data, np.uint8)

    def _decoded(self, cells: list[bytes]) -> list[str]:
        text = b"\0".join(cells).decode(self.encoding).replace('""', '"')
        return list(map(str.strip, text.split("\0")))

    def _spans(self, cells: Integers) -> tuple[Integers, Integers]:
        """Return where cells start and end, without their quotes and the plain spaces around them."""
        starts, ends = self.bounds[cells].astype(np.int64) + 1, self.bounds[cells + 1].astype(np.int64)
        data = self._bytes
        if _RETURN in self.wrapping:
            ends[(starts < ends) & (data[ends - 1] == _RETURN)] -= 1
        if _QUOTE in self.wrapping:
            quoted = (starts < ends) & (data[ends - 1] == _QUOTE)
            starts, ends = starts + quoted, ends - quoted
        if _SPACE in self.wrapping:
            spaced = np.flatnonzero((starts < ends) & (data.take(starts, mode="clip") == _SPACE))
            while len(spaced):
                starts[spaced] += 1
                spaced = spaced[starts[spaced] < ends[spaced]]
                spaced = spaced[data[starts[spaced]] == _SPACE]
        return starts, ends


def find_spans(data: bytes, encoding: str, separator: str, *, skipped: int = 0) -> CellSpans | None:
    """Return all rows after the `skipped` first lines; None if only `csv` can tell their cells.

    The `encoding` is the one that `decode_text` has found for these bytes.
    """
    if encoding not in _ENCODINGS or not separator.isascii() or separator in ' "' or b"\0" in data:
        return None
    wrapping = bytes(byte for byte in (_RETURN, _QUOTE, _SPACE) if byte in data)
    if _RETURN in wrapping and data.count(b"\r") != data.count(b"\r\n"):
        return None
    start = len(codecs.BOM_UTF8) if encoding == "utf-8-sig" else 0
    for _ in range(skipped):
        start = data.find(b"\n", start) + 1 or len(data)
    if start == len(data):
        return None
    text = np.frombuffer(data if data.endswith(b"\n") else data + b"\n", np.uint8)
    # Half the memory for all but the largest files.
    index = np.int32 if len(text) < np.iinfo(np.int32).max else np.int64
    bounds, row_ends, lines = [np.array([start - 1], index)], [np.zeros(1, index)], []
    n_cells, n_lines, n_quotes, last_bound = 0, skipped, 0, start - 1
    for offset in range(start, len(text), _BYTES_AT_ONCE):
        part = text[offset : offset + _BYTES_AT_ONCE]
        signs = np.flatnonzero((part == ord(separator)) | (part == _NEWLINE))
        is_newline = part[signs] == _NEWLINE
        numbers = n_lines + 1 + np.arange(np.count_nonzero(is_newline))
        n_lines += len(numbers)
        if _QUOTE in wrapping:
            quotes = np.flatnonzero(part == _QUOTE)
            if not _enclose_cells(text, offset + quotes, n_quotes, start, ord(separator)):
                return None
            outside = (n_quotes + np.searchsorted(quotes, signs)) % 2 == 0
            signs, is_newline, numbers = signs[outside], is_newline[outside], numbers[outside[is_newline]]
            n_quotes += len(quotes)
        if not len(signs):
            continue
        ends = np.asarray(offset + signs, index)
        if max(ends[0] - last_bound, np.diff(ends).max(initial=0)) > csv.field_size_limit():
            return None
        bounds.append(ends)
        row_ends.append((n_cells + 1 + np.flatnonzero(is_newline)).astype(index))
        lines.append(numbers)
        n_cells, last_bound = n_cells + len(signs), int(ends[-1])
    if n_quotes % 2:
        return None
    firsts: np.ndarray = np.concatenate(row_ends)
    return CellSpans(
        data=data,
        encoding=_ENCODINGS[encoding],
        bounds=np.concatenate(bounds),
        firsts=firsts[:-1],
        widths=np.diff(firsts),
        lines=np.concatenate(lines),
        wrapping=wrapping,
    )


def _enclose_cells(text: Bytes, quotes: Integers, n_before: int, start: int, separator: int) -> bool:
    """Return whether each of these quotes begins a cell, ends one, or is doubled within one (RFC 4180)."""
    opening, closing = quotes[n_before % 2 :: 2], quotes[1 - n_before % 2 :: 2]
    neighbours = np.concatenate([text[opening[opening > start] - 1], text[closing + 1]])
    return bool(np.isin(neighbours, (separator, _NEWLINE, _RETURN, _QUOTE)).all())
