"""Looks at the first lines of a CSV file, before the whole is read.

They show whether it has only one column, or too many series. Only the plain case of series is counted:
different dates down the first column, and measurements in all others.
"""

from __future__ import annotations

import csv
import re
from itertools import islice
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.saved_text import decode_text

_LINES: Final = 20
_BYTES: Final = 1 << 22
_HEADING_BYTES: Final = 1 << 16
_DATE: Final = re.compile(r"\d{4}-\d\d.*|\d\d?[./]\d\d?[./]\d{4}.*")
_NUMBER: Final = re.compile(r"-?\d+([.,]\d*)?([eE][-+]?\d+)?")
_FLAG: Final = re.compile(r"[01]([.,]0*)?")


def read_beginning(path: Path, size: int = _HEADING_BYTES) -> str:
    """Return the text of the lines within a file's first `size` bytes.

    It is empty if the file cannot be read or is no text; the reader of the whole file says why.
    """
    try:
        with path.open("rb") as file:
            data = file.read(size)
        if len(data) == size:  # the last letter may be cut
            end = max(data.rfind(b"\n"), data.rfind(b"\r"), 0)
            data = data[: end + end % 2]  # at an even place, as UTF-16 needs it
        return decode_text(path, data).text
    except OSError, InvalidValueError:
        return ""


def series_in_columns(path: Path, least: int) -> int | None:
    """Return the number of series in a file that plainly has one in each column, and more than `least`."""
    try:
        if not path.is_file():  # a pipe can be read only once
            return None
        lines = read_beginning(path, _BYTES).split("\n", _LINES)[:-1]
        separator = max(",;\t|", key=lines[0].count)
        header, *rows = islice(csv.reader(lines, delimiter=separator), _LINES)
    except OSError, IndexError, csv.Error:
        return None
    if len(header) - 1 <= least or "y" in header or not rows or {*map(len, rows)} != {len(header)}:
        return None
    times, *columns = zip(*rows, strict=True)
    dated = len(set(times)) == len(times) and all(map(_DATE.fullmatch, times))
    return len(columns) if dated and all(map(_measures, columns)) else None


def _measures(cells: tuple[str, ...]) -> bool:
    return any(_NUMBER.fullmatch(cell) and not _FLAG.fullmatch(cell) for cell in cells)
