"""Counts the series of a wide CSV file from its first lines, so that too many are refused before it is read.

Only the plain case is counted: different dates down the first column, and measurements in all others.
"""

from __future__ import annotations

import csv
import re
from itertools import islice
from pathlib import Path
from typing import Final

_LINES: Final = 20
_BYTES: Final = 1 << 22
_DATE: Final = re.compile(r"\d{4}-\d\d.*|\d\d?[./]\d\d?[./]\d{4}.*")
_NUMBER: Final = re.compile(r"-?\d+([.,]\d*)?([eE][-+]?\d+)?")
_FLAG: Final = re.compile(r"[01]([.,]0*)?")


def series_in_columns(path: Path, least: int) -> int | None:
    """Return the number of series in a file that plainly has one in each column, and more than `least`."""
    try:
        if not path.is_file():  # a pipe can be read only once
            return None
        with path.open("rb") as file:
            lines = file.read(_BYTES).decode(errors="replace").split("\n", _LINES)[:-1]
        separator = max(",;\t|", key=lines[0].count)
        header, *rows = islice(csv.reader(lines, delimiter=separator), _LINES)
    except (OSError, IndexError, csv.Error):
        return None
    if len(header) - 1 <= least or "y" in header or not rows or {*map(len, rows)} != {len(header)}:
        return None
    times, *columns = zip(*rows, strict=True)
    dated = len(set(times)) == len(times) and all(map(_DATE.fullmatch, times))
    return len(columns) if dated and all(map(_measures, columns)) else None


def _measures(cells: tuple[str, ...]) -> bool:
    return any(_NUMBER.fullmatch(cell) and not _FLAG.fullmatch(cell) for cell in cells)
