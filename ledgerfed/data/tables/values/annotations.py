"""Takes the units and the flags off numbers as they are published: $12.50, 4.1 %, 4.1(P), `4.1 p`.

Rules:
- most cells of a column may have one sign of a currency or of per cent. With several signs, or one in few
  cells, its numbers are not comparable;
- for a value beyond a limit, such as <0.01, the limit stands in;
- (P), (R) and (E), also in square brackets, flag a value as provisional, revised or estimated;
- Eurostat's flags are small letters after a space. They count only where the times run across the columns, as
  in its tables, since elsewhere such letters are units.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from ledgerfed.data.tables.values.numbers import is_number, limit_of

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
    patterns = [_FLAG]
    if turned:
        patterns.append(_EUROSTAT)
    if has_one_unit(different):
        patterns.append(_UNIT)
    bare: dict[str, str] = {}
    for pattern in patterns:
        marked = filter(pattern.search, different)
        bare |= {cell: pattern.sub("", bare.get(cell, cell)).strip() for cell in marked}
    limits = {cell: limit for cell in different if (limit := limit_of(bare.get(cell, cell)))}
    examples = dict.fromkeys(next(iter(kind)) for kind in (bare, limits) if kind)
    if not examples:
        return None
    bare |= limits
    note = "; ".join(f"cells such as {cell!r} were read as {bare[cell]!r}" for cell in examples)
    return Bare([bare.get(cell, cell) for cell in cells], note)


def has_one_unit(different: Sequence[str]) -> bool:
    """Return whether most of a column's different cells have the same sign, and none has another."""
    units = _UNIT.findall("".join(different))
    return len(set(units)) == 1 and 2 * len(units) > len(different)


def without_marks(cell: str, *, unit: bool) -> str:
    """Return a number or limit without its flag in brackets, and its `unit`; any other cell as it is."""
    bare = _FLAG.sub("", cell)
    bare = (_UNIT.sub("", bare) if unit else bare).strip()
    return (
        bare if bare != cell and any(map(str.isdigit, bare)) and is_number(limit_of(bare) or bare) else cell
    )
