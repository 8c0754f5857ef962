"""Tables of results as CSV, in which no text of a user becomes a formula, and safe names for their files.

Results hold texts that users chose, such as the names of analyses, columns and levels. A spreadsheet runs a
cell that starts like a formula, so such a text gets an apostrophe in front (a guard against CSV injection).
And an analysis's name becomes that of a file, so it must not hold a path or name a device.
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Sequence
from typing import Final, Protocol

from ledgerfed.display.text import in_cell

_LONGEST_STEM: Final = 60
"""Letters of a file's name; at four bytes each, every file system takes them."""
_DEVICES: Final = {
    *("con", "prn", "aux", "nul"),
    *(f"{port}{digit}" for port in ("com", "lpt") for digit in range(10)),
}
"""Names that Windows keeps for devices, whatever ending follows."""


class OwnId(str):
    """A row's id from the member's own data, which was found to be no formula when that was read.

    A CSV file has it unchanged, so that it joins that table again: a telephone number keeps its plus sign.
    """

    __slots__ = ()


class Tabular(Protocol):
    """Any table with the names of its columns, and rows that have a cell for each."""

    @property
    def header(self) -> Sequence[str]: ...

    @property
    def rows(self) -> Sequence[Sequence[object]]: ...


def csv_of(table: Tabular) -> str:
    """Return header and rows as RFC 4180 has them, with all digits; a cell without a figure is empty."""
    text = io.StringIO(newline="")
    writer = csv.writer(text)
    for row in (table.header, *table.rows):
        writer.writerow([_escape_cell(cell) for cell in row])
    return text.getvalue()


def _escape_cell(cell: object) -> object:
    """Return a text with its control characters made visible, and an apostrophe before a formula.

    Numbers stay as they are, so a negative one keeps its sign.
    """
    if isinstance(cell, str) and not isinstance(cell, OwnId):
        return in_cell(cell)
    return cell


def file_stems(names: Sequence[str]) -> list[str]:
    """Return for each table a name that is safe as a file, in a URL's path and as an anchor.

    A plain name stays. In any other, hyphens replace the unsafe characters. A stem gets a number, as in
    "age-2", if it is a device, if an earlier stem differs from it at most in case, which some file systems
    ignore, or if it is the name of another table.
    """
    stems: list[str] = []
    taken = set(_DEVICES)
    for name in names:
        plain = re.sub(r"[^\w-]+", "-", name)[:_LONGEST_STEM].strip("-") or "analysis"
        stem, number = plain, 1
        while stem.casefold() in taken or (stem != name and stem in names):
            number += 1
            stem = f"{plain}-{number}"
        stems.append(stem)
        taken.add(stem.casefold())
    return stems
