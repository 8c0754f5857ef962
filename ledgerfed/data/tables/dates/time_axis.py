"""Finds the times of a table's rows, in one column or in several.

Rules:
- the columns that are named count. Else one of dates does; else the finest of: a column of periods, a year
  with its parts, numbers under a name that means time; else numbers that count the rows;
- parts of a date without a name are told from their cells (`tables.dates.unnamed_parts`);
- a column with the same date in all rows, or with a date in few, is used only if there is no other;
- days that repeat are joined with a column of hours or of times of day, if most days have most of them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dates.named_format import format_advice, format_like, named_format
from ledgerfed.data.tables.dates.numeric_times import read_numeric_times
from ledgerfed.data.tables.dates.periods import read_periods
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_columns import read_spans, read_time_column
from ledgerfed.data.tables.dates.time_names import PARTS, Role, role_of
from ledgerfed.data.tables.dates.time_parts import clock_of, from_parts, on_the_dial, with_clock
from ledgerfed.data.tables.dates.times import (
    REGULAR,
    different_times,
    has_named_format,
    is_clock,
    is_iso,
    read_dates,
    regularity,
    sample,
)
from ledgerfed.data.tables.dates.unnamed_parts import parts_by_cells
from ledgerfed.data.tables.layout.headings import words_of
from ledgerfed.data.tables.table import UNNAMED, Column, columns_named, free_name
from ledgerfed.data.tables.values.numbers import is_number
from ledgerfed.errors import InvalidValueError

Cells = Mapping[str, Sequence[str]]


@dataclass(frozen=True, slots=True, eq=False)
class Axis:
    """The times of the rows, NaT where one has none; they are called `name` and come from `sources`."""

    name: str
    column: Column
    sources: tuple[str, ...]

    @property
    def count(self) -> int:
        """The number of different times."""
        return len(different_times(self.column.values))


def find_axis(
    place: str, columns: Cells, where: Sequence[str], given: str | None, taken: Collection[str]
) -> Axis:
    """Return the times of the rows; `given` names their columns, and those `taken` have another role.

    Raises:
        NotFoundError: there is no column of a given name.
        InvalidValueError: no column holds times, or several do.
    """
    named = columns_named(place, columns, given) if given else ()
    free = {name: cells for name, cells in columns.items() if name in named or name not in taken}
    if not named and named_format() is not None:
        named = (_in_named_format(place, free or columns),)
    if len(named) > 1:
        return _of_several(place, {name: columns[name] for name in named}, where)
    axis = _of_one(named[0], free or columns, where) if named else _found(place, free, where)
    return _with_hours(axis, free, where)


def _in_named_format(place: str, columns: Cells) -> str:
    """Return the column that has the named format; without one, the likeliest, whose cells then say why."""
    names = [name for name, cells in columns.items() if has_named_format(cells, expected=bool(role_of(name)))]
    if len(names) > 1 and "ds" not in names:
        raise InvalidValueError(f"{place} has times in {' and '.join(names)}; say which with --time")
    names += [name for name, cells in columns.items() if is_iso(cells) or role_of(name) is Role.TIME]
    return "ds" if "ds" in names else [*names, *columns][0]


def _of_one(name: str, columns: Cells, where: Sequence[str]) -> Axis:
    """Return the times in a column, or in it and the other parts of the date if it repeats."""
    axis = Axis(name, read_time_column(name, columns[name], where), (name,))
    parts = _parts(columns) if role_of(name) in PARTS else None
    alone = axis.column.doubt is None and axis.column.spelling not in (Spelling.YEAR, Spelling.COUNT)
    return parts if parts and not alone and (axis.column.doubt or parts.count > axis.count) else axis


def _of_several(place: str, columns: Cells, where: Sequence[str]) -> Axis:
    """Return the times that all these columns give; names that say nothing are year, month, day, …"""
    first, *others = columns
    dates = read_dates(columns[first], where, expected=True)
    order = [role for role in PARTS if role not in (Role.QUARTER, Role.WEEK)]
    order = order[order.index(Role.HOUR) :] if dates else order
    named = zip(others if dates else columns, order, strict=False)
    roles: dict[str, Role] = {
        name: said if (said := role_of(name)) in PARTS else role for name, role in named
    }
    roles |= {} if dates else parts_by_cells(columns)
    axis = Axis(first, dates, (first,)) if dates else _parts(columns, roles)
    axis = axis and _with_hours(axis, columns, where, roles)
    if axis is None:
        raise InvalidValueError(
            f"{place}: {', '.join(columns)} give no times; name year, month and day, or a date and its hour"
        )
    return axis


def _found(place: str, columns: Cells, where: Sequence[str]) -> Axis:
    dates = [Axis(n, found, (n,)) for n, cells in columns.items() if (found := _dates(n, cells, where))]
    full = [axis for axis in dates if 2 * np.isnat(axis.column.values).sum() < len(where)]
    full = [axis for axis in full if axis.count > 1 or _with_hours(axis, columns, where).count > 1]
    full = [axis for axis in full if not "".join(sample(axis.column.cells, 3)).isdecimal()] or full
    if not full:
        others = sorted(_without_dates(columns, where), key=lambda axis: (-_merit(axis), -axis.count))
        full = [
            axis for axis in others[:1] if not dates or axis.column.spelling is not Spelling.COUNT
        ] or dates
    if len(full) > 1 and "ds" not in (names := [axis.name for axis in full]):
        raise InvalidValueError(f"{place} has times in {' and '.join(names)}; say which with --time")
    if not full:
        raise InvalidValueError(_no_times(place, columns))
    return next((axis for axis in full if axis.name == "ds"), full[0])


def _dates(name: str, cells: Sequence[str], where: Sequence[str]) -> Column | None:
    return read_dates(cells, where, expected=role_of(name) is not None)


def _merit(axis: Axis) -> int:
    """Return how sure it is that these are the times: a count is less, and one time for all rows least."""
    return 0 if axis.count < 2 or axis.column.doubt else 1 if axis.column.spelling is Spelling.COUNT else 2


def _without_dates(columns: Cells, where: Sequence[str]) -> Iterator[Axis]:
    """Yield the times that periods, spans, parts and numbers give."""
    if parts := _parts(columns):
        yield parts
    roles = {name: role_of(name) for name in columns}
    unread = [name for name, role in roles.items() if role is Role.TIME and _is_text(columns[name])]
    for at, (name, cells) in enumerate(columns.items()):
        role = roles[name] or (Role.COUNTER if name.lower().startswith(UNNAMED) and not at else None)
        found = read_periods(cells, role) or read_spans(cells, where) if role or _is_text(cells) else None
        if found is None and (role or not at):
            found = read_numeric_times(cells, roles[name])
        if found is None:
            continue
        counted, regular = found.spelling is Spelling.COUNT, regularity(found.values) >= REGULAR
        likely = (role and regular and not unread) if counted else (roles[name] or regular)
        if likely or (found.doubt and roles[name] in (Role.TIME, Role.COUNTER)):
            yield Axis(name, found, (name,))


def _is_text(cells: Sequence[str]) -> bool:
    """Return whether a column has something else than plain numbers; 01.2026 is none."""
    return any(not is_number(cell) or cell.startswith("0") for cell in sample(cells, 5))


def _roles(columns: Cells) -> dict[str, Role]:
    """Return the part of a date that each column holds; a `period` beside a year is a quarter or a month."""
    roles = {name: role for name in columns if (role := role_of(name)) in PARTS}
    for name in (name for name in columns if name.lower() in ("period", "periode")):
        numbers = {cell[-2:].lstrip("0Qq") for cell in columns[name]}
        roles[name] = Role.QUARTER if numbers <= set("1234") else Role.MONTH
    return dict(reversed(roles.items()))


def _parts(columns: Cells, roles: Mapping[str, Role] | None = None) -> Axis | None:
    shown = {} if roles else parts_by_cells(columns)
    names = {role: name for name, role in (roles or shown | _roles(columns)).items()}
    found = from_parts({role: columns[name] for role, name in names.items()})
    if found is None:
        return None
    sources = tuple(names[role] for role in found[1])
    said = (repr(n) + (f" (read as {shown[n].name.lower()}s)" if n in shown else "") for n in sources)
    column = replace(found[0], note=f"made of {', '.join(said)}")
    return Axis(free_name("date", set(columns) - set(sources)), column, sources)


def _with_hours(
    axis: Axis, columns: Cells, where: Sequence[str], roles: Mapping[str, Role] | None = None
) -> Axis:
    """Return days with their times of day, if other columns have these; with `roles` the user says so."""
    days, others = axis.column, {name: cells for name, cells in columns.items() if name not in axis.sources}
    known = days.values[~np.isnat(days.values)]
    if days.spelling is not Spelling.DATE or (known.astype(np.int64) % DAY).any():
        return axis
    if roles is None and axis.count == len(known):
        return axis
    clock, names = _clock(others, roles or _roles(others))
    both = with_clock(days, clock, where) if names else None
    if both is None:
        return axis
    note = f"read together with {', '.join(map(repr, names))}"
    note = note if days.note is None else f"{days.note}; {note}"
    joined = Axis(axis.name, replace(both, note=note), (*axis.sources, *names))
    hours = len(set(clock))
    most = hours > 1 and 2 * joined.count > axis.count * hours
    said = roles is not None or (_names_hours(names[0], axis.name) and hours > 1)
    return (
        joined if most or said or joined.count == len(known) or regularity(both.values) >= REGULAR else axis
    )


def _names_hours(name: str, date: str) -> bool:
    """Return whether a name says that its column has the times of day, as `Time` does, or `TxnTime`."""
    return role_of(name) is Role.TIME or words_of(name) == [
        word.replace("date", "time") for word in words_of(date)
    ]


def _clock(columns: Cells, roles: Mapping[str, Role]) -> tuple[Sequence[str], list[str]]:
    """Return each row's time of day, and the columns that give it; none if no column does, or several."""
    clocks = [name for name, cells in columns.items() if _is_clock(name, cells)]
    if len(clocks) == 1:
        return [*map(_with_minutes, columns[clocks[0]])], clocks
    names = {role: name for name, role in roles.items() if name in columns}
    clock, used = clock_of({role: columns[name] for role, name in names.items()}) or ((), [])
    return clock, [names[role] for role in used]


def _with_minutes(cell: str) -> str:
    """Return a time of day with the zeros that it lost as a number: 18.3 is 18:30, and 18 is 18:00."""
    hour, _, minutes = cell.partition(".")
    is_cut = hour.isdecimal() and len(hour) <= 2 and len(minutes) <= 2 and f"{minutes}0".isdecimal()
    return f"{hour:0>2}:{minutes:0<2}" if is_cut else cell


def _is_clock(name: str, cells: Sequence[str]) -> bool:
    """Return whether nearly all cells are times of day; under such a name they may be written 14.00.00."""
    some = cells[:: len(cells) // 20 + 1]
    some = [cell.replace(".", ":", 2 * (":" not in cell)) for cell in some] if role_of(name) else some
    is_mostly_plain = 2 * sum(map(is_clock, some)) > len(some)  # unlike minutes and seconds, as 35:10
    return is_mostly_plain and 10 * sum(is_clock(on_the_dial(cell)) for cell in some) > 8 * len(some)


def _no_times(place: str, columns: Cells) -> str:
    likely = [name for name in columns if role_of(name) and any(columns[name])]
    likely.sort(key=lambda name: role_of(name) is Role.COUNTER)
    likely += [name for name, cells in columns.items() if any(map(format_like, sample(cells, 1)))]
    example = next(filter(None, columns[likely[0]])) if likely else ""
    if likely:
        instead = f"{likely[0]!r} holds {example[:60]!r}"
    else:
        instead = f"only {', '.join(list(columns)[:20])}"
        if len(columns) > 20:
            instead += ", …"
    return (
        f"{place} has no column of times such as 2026-01-31 14:00, 2026-01 or 2026-Q1: {instead}. "
        f"If a column has times, {format_advice(example)}. "
        "Or, if a column of numbers gives the times or counts the rows, name it with --time"
    )
