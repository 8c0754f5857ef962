"""The rows in which a custodian sees, and corrects, how the codebook maps a data set to a study's columns."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.data.modalities.reading.column_settings import ColumnSetting
from ledgerfed.membership.wanted_columns import A_FLAG, WantedColumn
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import ColumnKind, Entry
from ledgerfed.sdk.codebook.mapper import distinct_columns
from ledgerfed.sdk.codebook.matching import Match
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.mappings import MappedColumn, by_column
from ledgerfed_api.pages.codebook_form import declared_in_words


@dataclass(frozen=True, slots=True, kw_only=True)
class MappingRow:
    """One column of the study.

    Attributes:
        wanted: the study's column.
        choices: the label of each of the site's columns, by its heading.
        match: how it is mapped so far; None until a column is chosen.
        levels: for each code of a category, the label of each value that it may be read as.
        takes_factor: whether the custodian may have to say how its numbers are converted.
        declared: IT's settings of the chosen column, in words; `it_converts` if they have a conversion.
        unlisted: the column that would fit, and that the codebook does not list.
    """

    wanted: WantedColumn
    choices: Mapping[str, str]
    match: Match | None
    levels: Mapping[str, Mapping[str, str]]
    takes_factor: bool
    declared: str
    it_converts: bool
    unlisted: str = ""


def mapping_rows(
    data: SiteData,
    wanted: Sequence[WantedColumn],
    query: Mapping[str, str],
    given: Sequence[MappedColumn] = (),
) -> list[MappingRow]:
    """Return a row for each wanted column, as it is `given` or else as the codebook has it.

    A page asks with the `query` parameters `row` and `column` how another column would be mapped there.
    """
    mapper, rows = data.mapper(), list[MappingRow]()
    settled = {(mapped.table, mapped.name): mapped for mapped in given}
    for place, column in enumerate(distinct_columns(wanted)):
        entries = mapper.codebook.of_table(column.table)
        chosen = settled.get((column.table, column.name))
        if query.get("row") == str(place) and (heading := query.get("column")):
            chosen = MappedColumn(table=column.table, name=column.name, column=heading)
        match, choices = (
            mapper.match(column, chosen),
            {entry.column: describe_entry(entry) for entry in entries if entry.is_listed},
        )
        unlisted = match.entry if match and match.entry and not match.entry.is_listed else None
        match = None if unlisted else match
        if column.table != STATISTICS and not column.is_event and column.name not in choices:
            choices[column.name] = "Not in this codebook"  # a channel of recordings, or what the site lacks
            is_absent = unlisted is not None or not mapper.codebook.variables(column.table)
            if not entries or (is_absent and not column.is_required):
                match = Match(mapped=MappedColumn(table=column.table, name=column.name, column=column.name))
        entry = match.entry if match else None
        declared = by_column(data.settings(column.table), choices)
        setting = declared.get(match.mapped.column, ColumnSetting()) if match else ColumnSetting()
        is_number = entry is not None and entry.kind is ColumnKind.NUMBER and not column.choices
        rows.append(
            MappingRow(
                wanted=column,
                choices=choices,
                match=match,
                levels=_level_choices(entry, column) if entry and column.choices else {},
                takes_factor=is_number and match is not None and not match.has_known_unit,
                declared=declared_in_words(setting),
                it_converts=setting.converts,
                unlisted=describe_entry(unlisted) if unlisted else "",
            )
        )
    return rows


def describe_entry(entry: Entry) -> str:
    """Return what a custodian's lists call a column."""
    return entry.title if entry.title == entry.column else f"{entry.title} ({entry.column})"


def _level_choices(entry: Entry, wanted: WantedColumn) -> dict[str, dict[str, str]]:
    labels = {level: level for level in wanted.choices}
    if wanted.is_event:
        labels = {"0": "no event", "1": f"the event: {wanted.event}" if wanted.event else "the event"}
    elif wanted.expects == A_FLAG:
        labels = {"0": "no", "1": "yes"}
    choices = {}
    for code, level in entry.codes.items():
        may_stay = wanted.table != STATISTICS and wanted.levels and level not in labels
        choices[code] = labels | ({level: "another level"} if may_stay else {}) | {"": "a missing value"}
    return choices
