"""A table in memory, with columns of times, numbers or text, and doubts about their meaning."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from itertools import compress
from typing import Any, Final, overload

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Integers
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.display.notes import on_column
from ledgerfed.errors import InvalidValueError, NotFoundError

UNNAMED: Final = "unnamed"
"""The beginning of names that programs give to columns without one, such as pandas' row numbers."""
JOIN: Final = " / "
"""Stands between the keys in the name of a series that has several, and between their columns' names."""
_SHOWN: Final = 40


class Kind(Enum):
    """The type of a column's cells."""

    TIME = "times"
    NUMBER = "numbers"
    TEXT = "text"


@dataclass(frozen=True, slots=True, eq=False)
class Places(Sequence[str]):
    """The position of each row for messages, such as `line 4`: a word, and the rows' numbers."""

    word: str
    numbers: Integers

    def __len__(self) -> int:
        return len(self.numbers)

    @overload
    def __getitem__(self, at: int) -> str: ...
    @overload
    def __getitem__(self, at: slice) -> Places: ...
    def __getitem__(self, at: int | slice) -> str | Places:
        return (
            Places(self.word, self.numbers[at])
            if isinstance(at, slice)
            else f"{self.word} {self.numbers[at]}"
        )


@dataclass(frozen=True, slots=True, eq=False)
class Column:
    """A column of a table. `values` are datetime64[s] with NaT, float64 with NaN, or str, by `kind`.

    `doubt` says why times or numbers must not be used: a cell is none, or can mean two things. `note` says
    how a column was understood that could have been read in another way. `decimal` is the decimal sign of
    numbers, None if no number of the table shows it.

    Times that were written with an offset are in UTC, and `offsets` int64 [n] says how many seconds the clock
    was ahead of UTC at each. `spelling` says whether times are dates, periods or numbers. Unix times are
    `utc` without offsets; `finer` times had fractions of a second. `unreadable` names the cells that are no
    numbers, if the `doubt` has no other cause.
    """

    kind: Kind
    values: np.ndarray[Any, Any]
    cells: Sequence[str]
    doubt: str | None = None
    note: str | None = None
    decimal: str | None = None
    offsets: Integers | None = None
    spelling: Spelling = Spelling.DATE
    utc: bool = False
    finer: bool = False
    unreadable: str | None = None

    def __post_init__(self) -> None:
        self.values.setflags(write=False)

    @property
    def empty(self) -> bool:
        """Whether nothing stands in any cell; such a column is one of numbers."""
        return not any(self.cells)


@dataclass(frozen=True, slots=True, eq=False)
class Table:
    """A table's columns by name; `place` is its path in messages, `name` that of its series if it has one.

    `time` is the column with the times, if that is settled. A text file has a `separator` and an `encoding`.
    """

    place: str
    name: str
    columns: Mapping[str, Column]
    notes: tuple[str, ...] = ()
    time: str | None = None
    separator: str = ""
    encoding: str = ""

    def __len__(self) -> int:
        return len(next(iter(self.columns.values())).cells)

    def rows(self, kept: Booleans) -> Table:
        """Return the table with the rows that are `kept`, bool [n]."""
        columns = {
            name: replace(
                column,
                values=column.values[kept],
                cells=list(compress(column.cells, kept)),
                offsets=None if column.offsets is None else column.offsets[kept],
            )
            for name, column in self.columns.items()
        }
        return replace(self, columns=columns)

    def without(self, names: str | None) -> Table:
        """Return the table without a column, or a list such as `a,b`; NotFoundError: it lacks one."""
        gone = columns_named(self.place, self.columns, names) if names else ()
        return replace(self, columns={name: one for name, one in self.columns.items() if name not in gone})

    def of(self, kind: Kind) -> list[str]:
        """Return the names of the columns of a kind, without those that a program named."""
        return [
            name
            for name, column in self.columns.items()
            if column.kind is kind and (kind is Kind.TIME or not name.lower().startswith(UNNAMED))
        ]

    def find(self, name: str) -> str | None:
        """Return the column with this name, None if there is none.

        Letter case, spaces and underscores are ignored if only one column matches.
        """
        return find_name(self.columns, name)

    def require(self, name: str) -> str:
        """Return the column with this name; NotFoundError: there is none."""
        return _required(self.place, self.columns, name)

    def values(self, name: str, kind: Kind) -> np.ndarray[Any, Any]:
        """Return a column's times or numbers; InvalidValueError: it is of another kind, or in doubt."""
        column = self.columns[name]
        if column.kind is not kind:
            example = next(filter(None, column.cells), "")
            raise InvalidValueError(f"{self.place}: {name!r} holds no {kind.value} but {example!r}")
        if column.doubt is not None:
            raise InvalidValueError(f"{self.place}, {name!r}, {column.doubt}")
        return column.values

    def names(self, column: str, *, required: bool = True) -> Sequence[str]:
        """Return the name of each row's series; InvalidValueError: a row has none, and it is `required`."""
        cells = self.columns[column].cells
        spelled = {cell: " ".join(unicodedata.normalize("NFC", cell).split()) for cell in set(cells)}
        if required and not all(spelled.values()):
            raise InvalidValueError(f"{self.place} has a row without a name in {column!r}; complete it")
        return list(map(spelled.__getitem__, cells))

    def notes_on(self, columns: Iterable[str]) -> tuple[str, ...]:
        """Return the notes on how these columns were read."""
        found = ((name, self.columns[name].note) for name in columns)
        return tuple(
            on_column(self.place, name, note, "how a column is read")
            for name, note in found
            if note is not None
        )


def text_column(cells: Sequence[str]) -> Column:
    """Return cells as a column of text."""
    return Column(Kind.TEXT, np.array(cells, dtype=object), cells)


def find_name(names: Collection[str], name: str) -> str | None:
    """Return `name` if it is there, else the only one that differs in case, spaces and underscores."""
    if name in names:
        return name
    alike = [other for other in names if _plain(other) == _plain(name)]
    return alike[0] if len(alike) == 1 else None


def columns_named(place: str, names: Collection[str], given: str) -> tuple[str, ...]:
    """Return the column of this name, or else those of a list such as `shop,item`.

    Raises:
        NotFoundError: there is no such column.
    """
    parts = [given] if find_name(names, given) else re.split(f",|{JOIN}", given)
    return tuple(dict.fromkeys(_required(place, names, part) for part in parts))


def names_among(names: Collection[str], given: Iterable[str]) -> list[str]:
    """Return the columns that are given, alone or in lists such as `shop,item`; unknown ones as they are."""
    parts = (part for text in given for part in ([text] if find_name(names, text) else text.split(",")))
    return [find_name(names, part) or part for part in parts]


def free_name(wanted: str, names: Collection[str]) -> str:
    """Return a name for a new column: the one `wanted`, with underscores after it if that is in use."""
    while wanted in names:
        wanted += "_"
    return wanted


def coded(cells: Sequence[str]) -> tuple[list[str], Integers]:
    """Return the different cells in the order in which they come, and each row's place among them."""
    places = {cell: at for at, cell in enumerate(dict.fromkeys(cells))}
    return list(places), np.fromiter(map(places.__getitem__, cells), np.int64, len(cells))


def _required(place: str, names: Collection[str], name: str) -> str:
    heading = find_name(names, name)
    if heading is None:
        shown = ", ".join(list(names)[:_SHOWN])
        if len(names) > _SHOWN:
            shown += ", …"
        raise NotFoundError(f"{place} has no column {name!r}, only {shown}")
    return heading


def _plain(name: str) -> str:
    return re.sub(r"[\s_-]+", "_", name.strip().casefold())
