"""The values of a codebook."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.wanted_columns import TIMES
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.aliases import Alias

OUTCOMES: Final = "outcomes"
"""The name of a data set's main table; a folder's other tables are named after their files."""


class ColumnKind(StrEnum):
    """What a column holds."""

    NUMBER = "number"
    CATEGORY = "category"
    DATE = "date"
    ID = "id"
    TEXT = "text"


@dataclass(frozen=True, slots=True, kw_only=True)
class Entry:
    """One column of a data set.

    Attributes:
        table: OUTCOMES, or a modality.
        column: its heading in the site's table; only custodians see that.
        name: what plans and formulas call it.
        kind: what it holds.
        label: what people call it, such as "Systolic blood pressure"; it may be empty.
        unit: that of a number as it is written, before any conversion of IT's; it may be empty.
        agg: how a forecast makes a period's value of a number's rows, as `--agg`; it may be empty.
        codes: a category's level for each value as it is written. Several values may share a level.
        missing: the values, as they are written, that stand for a missing one.
        is_listed: whether researchers see it, and studies may read it.
        aliases: how it was read for studies whose names, levels or units differ from these.
    """

    table: str = OUTCOMES
    column: str
    name: str
    kind: ColumnKind
    label: str = ""
    unit: str = ""
    agg: str = ""
    codes: Mapping[str, str] = field(default_factory=dict)
    missing: tuple[str, ...] = ()
    is_listed: bool = True
    aliases: tuple[Alias, ...] = ()

    @property
    def title(self) -> str:
        """Its label, or else its name."""
        return self.label or self.name

    @property
    def levels(self) -> tuple[str, ...]:
        """A category's levels, each once, in the order of its codes."""
        return tuple(dict.fromkeys(self.codes.values()))


@dataclass(frozen=True, slots=True, kw_only=True)
class Codebook:
    """A data set's `entries`, as a custodian has confirmed them at a Unix `time`.

    Until then, it has only the columns that the site has signed with a mapping. `id_column` is the heading of
    the main table's ids, or empty for "there is none"; it is None where the entries' kinds alone tell.
    """

    entries: tuple[Entry, ...] = ()
    confirmed_by: str = ""
    time: int = 0
    id_column: str | None = None

    @property
    def is_confirmed(self) -> bool:
        """Whether a custodian has confirmed it."""
        return bool(self.time)

    @property
    def notes(self) -> tuple[str, ...]:
        """A note if it was confirmed without an id, and without the answer that there is none."""
        if not self.is_confirmed or self.id_column is not None or self.id_entry() is not None:
            return ()
        return ("the codebook names no id, so it says that there is none; name one to withdraw patients",)

    def of_table(self, table: str) -> tuple[Entry, ...]:
        """Return all entries of the table that a study calls so."""
        return tuple(entry for entry in self.entries if entry.table == own_table(table))

    def id_entry(self, table: str = OUTCOMES) -> Entry | None:
        """Return the entry of a table's ids; of several, the `id_column`, a usual heading, or the first."""
        ids = {entry.column: entry for entry in self.of_table(table) if entry.kind is ColumnKind.ID}
        if len(ids) < 2:
            return next(iter(ids.values()), None)
        from ledgerfed.data.modalities.patients.id_columns import usual_id

        return next(ids[heading] for heading in (self.id_column, usual_id(ids), *ids) if heading in ids)

    def listed(self, table: str | None = OUTCOMES) -> tuple[Entry, ...]:
        """Return the entries of a table that researchers see; with None, those of all tables."""
        return tuple(entry for entry in self.entries if entry.is_listed and table in (None, entry.table))

    def readable(self, table: str) -> tuple[Entry, ...]:
        """Return a table's listed entries, and always its ids, which join rows and find the withdrawn."""
        return tuple(
            entry for entry in self.of_table(table) if entry.is_listed or entry is self.id_entry(table)
        )

    def variables(self, table: str) -> tuple[Entry, ...]:
        """Return the listed entries of a table, but for its ids and times."""
        listed = self.listed(own_table(table))
        return tuple(entry for entry in listed if entry.kind is not ColumnKind.ID and entry.name != TIMES)


def require_listed(data_set: str, needed: Iterable[Entry]) -> None:
    """Raise InvalidValueError, which tells a custodian what to list, if a needed entry is not listed."""
    if unlisted := dict.fromkeys(place_of(entry) for entry in needed if not entry.is_listed):
        raise InvalidValueError(
            f"the study needs {', '.join(unlisted)}, which the codebook of {data_set!r} does not list; a "
            "custodian can list that in the codebook"
        )


def refuse_ids(variables: Iterable[Entry]) -> None:
    """Raise InvalidValueError if a study would take ids for one of its variables."""
    for entry in variables:
        if entry.kind is ColumnKind.ID:
            raise InvalidValueError(f"{entry.name!r} holds ids, which only join rows; choose another column")


def place_of(entry: Entry) -> str:
    """Return a column's heading for a custodian, with its table unless that is the main one."""
    return repr(entry.column) if entry.table == OUTCOMES else f"{entry.column!r} in {entry.table}"


def own_table(table: str) -> str:
    """Return a data set's name for the table that a study calls so."""
    return OUTCOMES if table == STATISTICS else table
