"""Checks the entries that a custodian confirms, and decides which earlier aliases still hold beside them.

Rules:
- a table's entries have different names, and each describes another of its columns;
- the column that is named as the id gets that kind; "there is none" goes with no entry of that kind;
- a code stands for one level, or for a missing value;
- an alias stays unless the new entry reads one of the earlier codes otherwise, or names another unit: so a
  corrected codebook also corrects the next study's mapping. Missing codes are then the entry's alone.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from ledgerfed.data.tables.dates.timing import AGGREGATES
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.wanted_columns import TIMES
from ledgerfed.sdk.codebook.aliases import Alias
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, ColumnKind, Entry
from ledgerfed.sdk.codebook.suggestion import as_name, is_name
from ledgerfed.sdk.codebook.units import find_conversion, unit_in_name


class EntryError(InvalidValueError):
    """The entry at this `position` has a mistake in that `field`."""

    def __init__(self, message: str, position: int, field: str) -> None:
        super().__init__(message)
        self.position, self.field = position, field


def require_valid_entries(entries: Sequence[Entry], columns: Collection[tuple[str, str]]) -> None:
    """Raise EntryError unless the entries describe some of the `columns`, each a table and a heading."""
    for position, entry in enumerate(entries):
        for field, message in _mistakes(entry, entries[:position], columns):
            raise EntryError(message, position, field)


def with_id_column(entries: Sequence[Entry], heading: str | None) -> list[Entry]:
    """Return the entries with this heading as each table's ids; InvalidValueError: they contradict it."""
    if heading and all((entry.table, entry.column) != (OUTCOMES, heading) for entry in entries):
        raise InvalidValueError(f"the id {heading!r:.80} is no column of {OUTCOMES}; name one, or none")
    for position, entry in enumerate(entries):
        if heading == "" and entry.table == OUTCOMES and entry.kind is ColumnKind.ID:
            message = f"you say that there is no id, and {entry.column!r} is one; name it, or change its kind"
            raise EntryError(message, position, "kind")
    return [
        replace(entry, kind=ColumnKind.ID, codes={}, unit="", agg="") if entry.column == heading else entry
        for entry in entries
    ]


def confirm_entries(
    before: Codebook, entries: Sequence[Entry], person: str, time: int, id_column: str | None = None
) -> Codebook:
    """Return the codebook of these entries, with the aliases that they do not overrule."""
    earlier = {(entry.table, entry.column): entry for entry in before.entries}
    kept_names = {(entry.table, entry.column, plain(entry.name)) for entry in before.entries}
    renamed = [entry for entry in entries if (entry.table, entry.column, plain(entry.name)) not in kept_names]
    confirmed = []
    for entry in entries:
        old = earlier.get((entry.table, entry.column))
        taken = {plain(other.name) for other in renamed if other.table == entry.table and other is not entry}
        aliases = old.aliases if old is not None and _agrees(old, entry) else ()
        kept = [_beside(alias, entry) for alias in aliases if plain(alias.mapped.name) not in taken]
        confirmed.append(replace(entry, aliases=tuple(kept)))
    codebook = Codebook(entries=tuple(confirmed), confirmed_by=person, time=time)
    by_kinds = codebook.id_entry()
    is_implied = by_kinds is not None and by_kinds.column == id_column  # so format 1 can hold it
    return codebook if is_implied else replace(codebook, id_column=id_column)


def _mistakes(
    entry: Entry, others: Sequence[Entry], columns: Collection[tuple[str, str]]
) -> Iterator[tuple[str, str]]:
    """Yield the field and the message of each mistake in an entry that follows `others`."""
    others = [other for other in others if other.table == entry.table]
    if (entry.table, entry.column) not in columns:
        yield "column", f"{entry.table} has no column {entry.column!r}; load the codebook anew"
    if any(other.column == entry.column for other in others):
        yield "column", f"{entry.column!r} is described twice; leave one out"
    if not is_name(entry.name):
        yield "name", f"a name has letters, digits and _, got {entry.name!r}; write {as_name(entry.name)}"
    if entry.column == TIMES and entry.name != TIMES:
        yield (
            "name",
            f"{TIMES!r} has the times by which tables are joined; keep that name, and give it a label",
        )
    for other in others:
        if plain(other.name) == plain(entry.name):
            yield "name", f"{other.column!r} has the name {entry.name!r} too; give one of them another"
    if entry.kind is not ColumnKind.CATEGORY and entry.codes:
        yield "kind", f"{entry.column!r} has levels, and only a category can; make it one, or leave them out"
    if entry.kind is not ColumnKind.NUMBER and entry.unit:
        yield "unit", f"{entry.column!r} has a unit, and only a number can; make it one, or leave that out"
    if entry.agg and entry.agg not in AGGREGATES:
        yield "agg", f"agg is one of {', '.join(AGGREGATES)}; {entry.column!r} has {entry.agg!r}"
    if entry.kind is not ColumnKind.NUMBER and entry.agg:
        yield "agg", f"{entry.column!r} has an agg, and only a number can; make it one, or leave that out"
    if entry.kind is ColumnKind.CATEGORY and not entry.codes:
        yield "kind", f"the category {entry.column!r} has no level; name its codes, or choose another kind"
    levels = {plain(code): "a missing value" for code in ("", *entry.missing)}
    spellings: dict[str, str] = {}
    for code, level in entry.codes.items():
        if not level.strip():
            yield "codes", f"the code {code!r} of {entry.column!r} has no level; name one, or mark it missing"
        if (other_level := levels.setdefault(plain(code), repr(level))) != repr(level):
            yield (
                "codes",
                f"{code!r} of {entry.column!r} stands for both {other_level} and {level!r}; keep one",
            )
        if (spelling := spellings.setdefault(plain(level), level)) != level:
            yield "codes", f"{entry.column!r} has the levels {spelling!r} and {level!r}; spell them alike"


def _agrees(old: Entry, new: Entry) -> bool:
    has_same_codes = all(new.codes.get(code, level) == level for code, level in old.codes.items())
    has_same_codes &= not any(code in new.codes for code in old.missing)
    return has_same_codes and old.unit in ("", new.unit)


def _beside(alias: Alias, entry: Entry) -> Alias:
    """Return an alias without what the entry now says: missing codes, and a conversion of known units."""
    codes = {code: level for code, level in alias.mapped.codes.items() if level or code in entry.codes}
    mapped = replace(alias.mapped, codes=codes, missing=())
    units = [wanted.unit or unit_in_name(wanted.name) for wanted in alias.made_for]
    if entry.unit and any(unit and find_conversion(entry.unit, unit) for unit in units):
        mapped = replace(mapped, factor=1.0, offset=0.0, own_unit=False)
    return replace(alias, mapped=mapped)
