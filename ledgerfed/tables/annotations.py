"""Takes the units and the flags off numbers as they are published: $12.50, 4.1 %, 4.1(P), `4.1 p`.

Rules:
- most cells of a column may have one sign of a currency or of per cent. With several signs, or one in few
  cells, its numbers are not comparable;
- (P), (R) and (E), also in square brackets, flag a value as provisional, revised or estimated;
- Eurostat's flags are small letters after a space. They count only where the times run across the columns, as
  in its tables, since elsewhere such letters are units.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from ledgerfed.tables.numbers import is_number

_UNIT: Final = re.compile(r"[$€£¥₹₩₽₺%]")
_FLAG: Final = re.compile(r"(?<=\d) ?[(\[][PREpre][)\]]$")
_EUROSTAT: Final = re.compile(r"(?:(?<=\d) [bcdefinprsuz]{1,4}|(?<=^:) ?@?[A-Za-z]{1,4})$")


class Bare(NamedTuple):
    """The `cells` of a column without units and flags, and a `note` on these."""

    cells: list[str]
    note: str


def is_value(cell: str) -> bool:
    """Return whether a cell is a number, be it with a unit or a flag."""
    return is_number(cell) or is_number(_UNIT.sub("", _EUROSTAT.sub("", _FLAG.sub("", cell))).strip())


def has_flags(cells: Sequence[str]) -> bool:
    """Return whether some cells have a flag in brackets."""
    return any(map(_FLAG.search, set(cells)))


def bare_numbers(cells: Sequence[str], *, turned: bool) -> Bare | None:
    """Return a column without its unit and flags, None if it has none; `turned`: its times ran across."""
    different = list(dict.fromkeys(cells))
    units = _UNIT.findall("".join(different))
    one_unit = len(set(units)) == 1 and 2 * len(units) > len(different)
    patterns = [_FLAG, *[_EUROSTAT] * turned, *[_UNIT] * one_unit]
    bare: dict[str, str] = {}
    for pattern in patterns:
        marked = filter(pattern.search, different)
        bare |= {cell: pattern.sub("", bare.get(cell, cell)).strip() for cell in marked}
    if not bare:
        return None
    cell, number = next(iter(bare.items()))
    return Bare([bare.get(cell, cell) for cell in cells], f"cells such as {cell!r} were read as {number!r}")
