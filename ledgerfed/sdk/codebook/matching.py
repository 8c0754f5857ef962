"""Maps a study's columns to a data set's, by its codebook. What it cannot be sure of becomes a question.

Rules:
1. The column is the one that was last signed under the study's name; else the one with that name, label or
   heading. Of a codebook that is not confirmed, only what was signed counts.
2. A level is read as the study's level of the same spelling, or that says yes or no alike. A code is never
   held against the study's levels: another site's 1 may be this site's 2. A risk study's event is the level
   that it names. Where it reads numbers, it gets levels that are numbers or yes and no, and not their codes.
3. A number is converted from its entry's unit to the study's, in place of any conversion of IT's. A study's
   column without a unit has the one in which its name ends.
4. What a custodian chooses, or has signed before, goes before rules 2 and 3. A factor that contradicts the
   two units is refused.
5. An entry's missing codes always hold.
6. Nothing that was signed before holds for an event without a name: one study's 1 is death, and the next
   one's survival.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from math import isclose, isnan, nan
from typing import Final

from ledgerfed.data.modalities.reading.column_settings import ColumnSetting, ColumnSettings
from ledgerfed.data.tables.conditions.levels import are_numbers, level_of, number_of, read_yes_no
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.membership.wanted_columns import IDS, WantedColumn
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.aliases import Alias
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry
from ledgerfed.sdk.codebook.units import Conversion, find_conversion, unit_in_name
from ledgerfed.sdk.mappings import MappedColumn, by_column

_ROUNDED: Final = 0.02
"""A typed factor may differ so much from the exact one, as 30 days do from a month."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Match:
    """How a study's column is read.

    Attributes:
        mapped: the mapping as far as it is known.
        entry: the column's entry, if the codebook has one.
        conversion: in words, how the codebook's unit becomes the study's; empty if they are the same.
        question: what a custodian must still choose; nothing can be signed until then.
        has_known_unit: whether the two units say how numbers are converted, so that nobody need.
    """

    mapped: MappedColumn
    entry: Entry | None = None
    conversion: str = ""
    question: str = ""
    has_known_unit: bool = False


def match_column(
    codebook: Codebook, wanted: WantedColumn, declared: ColumnSettings, chosen: MappedColumn | None = None
) -> Match | None:
    """Return how a study's column is read, as it is `chosen` or else by rule 1; None: by its name.

    `declared` are IT's settings of its table.
    """
    entries = codebook.of_table(wanted.table)
    if not codebook.is_confirmed:
        return Match(mapped=chosen) if chosen else _match_signed(entries, wanted)
    settings = by_column(declared, [entry.column for entry in entries])
    if chosen is None:
        entry = _find_entry(entries, wanted, settings)
    else:
        entry = _only([entry for entry in entries if entry.column == chosen.column]) or _only(
            [entry for entry in entries if plain(entry.column) == plain(chosen.column)]
        )
    if entry is None:
        return Match(mapped=chosen) if chosen else None
    mapped = chosen or MappedColumn(table=wanted.table, name=wanted.name, column=entry.column)
    signed = _signed_mapping(entry, wanted, in_any_task=True)
    if signed is not None and not mapped.codes and not mapped.converts:
        signed = replace(signed, outside_missing=mapped.outside_missing)
        mapped = replace(signed, table=wanted.table, missing=(*signed.missing, *mapped.missing))
    mapped = with_missing_codes(mapped, entry)
    if entry.kind is ColumnKind.CATEGORY and wanted.choices:
        return _match_levels(entry, wanted, mapped)
    if entry.kind is ColumnKind.CATEGORY and wanted.table != STATISTICS and _are_values(entry.levels):
        return Match(mapped=replace(mapped, codes={**entry.codes, **mapped.codes}), entry=entry)
    if entry.kind is ColumnKind.NUMBER and not wanted.levels:
        return _match_unit(entry, wanted, mapped, settings.get(entry.column, ColumnSetting()))
    return Match(mapped=mapped, entry=entry)


def _are_values(levels: Sequence[str]) -> bool:
    """Return whether levels can stand where a study reads numbers: they are numbers, or say yes and no."""
    return are_numbers(levels) or answers_of(levels).keys() == {*levels}


def with_missing_codes(mapped: MappedColumn, entry: Entry) -> MappedColumn:
    """Return a mapping that also leaves out an entry's missing codes (rule 5)."""
    is_number = entry.kind is ColumnKind.NUMBER
    numbers = {code: number_of(code) for code in entry.missing if is_number and not isnan(number_of(code))}
    words = {code: "" for code in entry.missing if code not in numbers}
    missing = tuple(dict.fromkeys([*mapped.missing, *numbers.values()]))
    return replace(mapped, codes={**mapped.codes, **words}, missing=missing)


def _match_signed(entries: tuple[Entry, ...], wanted: WantedColumn) -> Match | None:
    for entry in entries:
        if not (aliases := _aliases_named(entry, wanted)):
            continue
        if wanted.is_unnamed_event:
            question = f"the study does not say which event {wanted.name!r} is, so no earlier choice holds"
            return Match(mapped=aliases[0].mapped, question=question)
        if (signed := _signed_mapping(entry, wanted)) is not None:
            return Match(mapped=signed)
        question = (
            f"{entry.column!r} was mapped to {wanted.name!r} for {aliases[0].other_use(wanted)}, and this "
            f"plan has {wanted.expects}"
        )
        return Match(mapped=aliases[0].mapped, question=question)
    return None


def _aliases_named(entry: Entry, wanted: WantedColumn, *, in_any_task: bool = False) -> list[Alias]:
    """Return an entry's aliases of the study's name, newest first; each task has its name for the table."""
    named = (alias for alias in reversed(entry.aliases) if alias.mapped.name == wanted.name)
    return [alias for alias in named if in_any_task or alias.mapped.table == wanted.table]


def _signed_mapping(entry: Entry, wanted: WantedColumn, *, in_any_task: bool = False) -> MappedColumn | None:
    aliases = [] if wanted.is_unnamed_event else _aliases_named(entry, wanted, in_any_task=in_any_task)
    return next((alias.mapped for alias in aliases if alias.other_use(wanted) is None), None)


def _find_entry(entries: tuple[Entry, ...], wanted: WantedColumn, settings: ColumnSettings) -> Entry | None:
    """Return the one entry that the first way of rule 1 to find any has found."""
    name, renamed = plain(wanted.name), {column: setting.name for column, setting in settings.items()}
    signed = () if wanted.is_unnamed_event else entries
    ways = (
        [entry for entry in signed if _aliases_named(entry, wanted)],
        [entry for entry in signed if _aliases_named(entry, wanted, in_any_task=True)],
        [entry for entry in entries if entry.name == wanted.name],
        [entry for entry in entries if plain(entry.name) == name],
        [entry for entry in entries if plain(renamed.get(entry.column) or entry.column) == name],
        [entry for entry in entries if entry.label and plain(entry.label) in (name, plain(wanted.label))],
        [entry for entry in entries if entry.kind is ColumnKind.ID and wanted.expects == IDS],
    )
    return _only(next(filter(None, ways), []))


def _only(entries: list[Entry]) -> Entry | None:
    return entries[0] if len(entries) == 1 else None


def _match_levels(entry: Entry, wanted: WantedColumn, mapped: MappedColumn) -> Match:
    codes = {**_same_levels(entry, wanted), **mapped.codes}
    unread = dict.fromkeys(level for code, level in entry.codes.items() if code not in codes)
    question = ""
    if unread:
        asked = "is an event without a name" if wanted.is_unnamed_event else f"has {wanted.expects}"
        question = f"{wanted.name!r} {asked}, and {entry.column!r} has {listed(unread)}"
    return Match(mapped=replace(mapped, codes=codes), entry=entry, question=question)


def _same_levels(entry: Entry, wanted: WantedColumn) -> Mapping[str, str]:
    """Return the study's level for each code whose level is certain to be it (rule 2)."""
    if wanted.event:
        answer = answers_of([wanted.event]).get(wanted.event, nan)
        place = level_of(wanted.event, entry.levels, answer=answer)
        if place is None or are_numbers(entry.levels):
            return {}
        return {code: str(int(level == entry.levels[place])) for code, level in entry.codes.items()}
    answers = read_yes_no(entry.levels)
    if not {0, 1} <= {*answers.values()}:  # a lone F may be a sex
        answers = {}
    places = {
        code: level_of(level, wanted.choices, number_of(level), answers.get(level, nan))
        for code, level in entry.codes.items()
    }
    if are_numbers(entry.levels) and None in places.values():  # beside a 2, the 1 may be the study's 0
        return {}
    return {code: wanted.choices[place] for code, place in places.items() if place is not None}


def _match_unit(entry: Entry, wanted: WantedColumn, mapped: MappedColumn, setting: ColumnSetting) -> Match:
    unit = wanted.unit or unit_in_name(wanted.name)
    known = find_conversion(entry.unit, unit) if entry.unit and unit else None
    if known is None:
        is_other_unit = bool(entry.unit and wanted.unit)
        question = f"{wanted.name!r} is in {unit}, and {entry.column!r} in {entry.unit}"
        return Match(
            mapped=mapped,
            entry=entry,
            question=question if is_other_unit and not mapped.converts else "",
        )
    conversion = "" if known == Conversion() else f"converted from {entry.unit} to {unit}"
    match = Match(mapped=mapped, entry=entry, conversion=conversion, has_known_unit=True)
    if not mapped.converts:
        converted = replace(mapped, factor=known.factor, offset=known.offset, own_unit=setting.converts)
        return replace(match, mapped=converted)
    if _is_close(mapped, known):
        return match
    question = (
        f"{wanted.name!r} is in {unit}, and by the codebook {entry.column!r} is in {entry.unit}, which takes "
        f"the factor {known.factor:g} and not {mapped.factor:g}"
    )
    return replace(match, question=question)


def _is_close(mapped: MappedColumn, exact: Conversion) -> bool:
    pairs = (mapped.factor, exact.factor), (mapped.offset, exact.offset)
    return all(isclose(typed, right, rel_tol=_ROUNDED) for typed, right in pairs)
