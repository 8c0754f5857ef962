"""Keeps in a codebook how a column was mapped for a signature, so that a later study need not ask again.

Rules:
- a study's name belongs to one column: a new alias takes it from any other;
- a column may have an alias for each unit, or each set of levels, of that name;
- a column that has no entry gets one from its first mapping. Researchers see none until it is confirmed.
"""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.data.tables.values.labels import label
from ledgerfed.sdk.codebook.aliases import Alias
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry, own_table


def add_alias(codebook: Codebook, alias: Alias) -> Codebook:
    """Return the codebook with an alias, in place of those that it makes obsolete."""
    place = (own_table(alias.mapped.table), alias.mapped.column)
    entries = [_without_obsolete(entry, alias) for entry in codebook.entries]
    if all((entry.table, entry.column) != place for entry in entries):
        entries.append(_describe_mapped(alias))
    for position, entry in enumerate(entries):
        if (entry.table, entry.column) == place:
            entries[position] = replace(entry, aliases=(*entry.aliases, alias))
    if not codebook.is_confirmed:
        entries = [entry for entry in entries if entry.aliases]
    return replace(codebook, entries=tuple(entries))


def _without_obsolete(entry: Entry, new: Alias) -> Entry:
    return replace(entry, aliases=tuple(old for old in entry.aliases if not _is_obsolete(old, new)))


def _is_obsolete(old: Alias, new: Alias) -> bool:
    if not old.is_named_as(new.mapped):
        return False
    if old.mapped.column != new.mapped.column or not old.made_for or not new.made_for:
        return True
    return any(old.other_use(wanted) is None for wanted in new.made_for)


def _describe_mapped(alias: Alias) -> Entry:
    """Return what a mapping says of its column: one that was not converted has the study's unit."""
    mapped = alias.mapped
    units = {wanted.unit for wanted in alias.made_for}
    levels = {code: level for code, level in mapped.codes.items() if level}
    is_category = bool(levels) or any(wanted.levels for wanted in alias.made_for)
    return Entry(
        table=own_table(mapped.table),
        column=mapped.column,
        name=mapped.name,
        kind=ColumnKind.CATEGORY if is_category else ColumnKind.NUMBER,
        label=next((wanted.label for wanted in alias.made_for), ""),
        unit=units.pop() if len(units) == 1 and not mapped.converts else "",
        codes=levels,
        missing=(*map(label, mapped.missing), *(code for code in mapped.codes if code not in levels)),
        is_listed=False,
    )
