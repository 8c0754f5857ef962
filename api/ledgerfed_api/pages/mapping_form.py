"""The rows in which a custodian says which of a data set's columns is which.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from ledgerfed.data.modalities.column_settings import ColumnSettings, setting_in_words
from ledgerfed.data.modalities.source import find_name
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.datasets import OUTCOMES, SiteData, distinct_columns
from ledgerfed.sdk.mappings import MappedColumn, by_column


@dataclass(frozen=True, slots=True, kw_only=True)
class MappingRow:
    """One column of the study.

    Attributes:
        wanted: the study's column.
        choices: the label of each choice, by the site's name.
        mapped: how it is mapped so far; its `column` is empty until one is chosen.
        declared: IT's settings in words, by the site's name.
        converted: the names whose unit IT's settings convert.
        asked_again: why an earlier mapping does not hold, if so.
    """

    wanted: WantedColumn
    choices: Mapping[str, str]
    mapped: MappedColumn
    declared: Mapping[str, str]
    converted: Sequence[str]
    asked_again: str


def mapping_rows(data: SiteData, wanted: Sequence[WantedColumn]) -> list[MappingRow]:
    """Return a row for each wanted column: as it is remembered, or else with the one that has its name."""
    headings = {table: data.headings(table) for table in {column.table for column in wanted}}
    settings = {table: by_column(data.settings(table), names) for table, names in headings.items()}
    memory, rows = data.memory(), []
    for column in distinct_columns(wanted):
        own, declared = headings[column.table], settings[column.table]
        choices = {name: name for name in own}
        usual = _read_as(column.name, own, declared)
        if usual not in own:  # a variable in the rows of a long table, a channel, or what this site lacks
            choices[usual] = f"By name: {usual}"
        asked_again = memory.why_asked_again(column)
        must_choose = asked_again or (usual not in own and column.table in (STATISTICS, OUTCOMES))
        proposed = MappedColumn(
            table=column.table,
            name=column.name,
            column="" if must_choose else usual,
            missing=memory.missing_codes(column),
        )
        rows.append(
            MappingRow(
                wanted=column,
                choices=choices,
                mapped=memory.find(column) or proposed,
                declared=_in_words(declared),
                converted=[name for name, setting in declared.items() if setting.converts],
                asked_again=asked_again,
            )
        )
    return rows


def _read_as(name: str, own: Sequence[str], declared: ColumnSettings) -> str:
    """Return the site's name for what is read under a study's name if nothing is mapped."""
    renamed = [column for column, setting in declared.items() if find_name([setting.name], name)]
    candidates = [*renamed, find_name(own, name) or name]
    return next((column for column in candidates if column in own), candidates[0])


def _in_words(declared: ColumnSettings) -> dict[str, str]:
    """Return what settings do to values and rows; the names that they give show in what is chosen."""
    return {
        name: setting_in_words(replace(setting, name=""))
        for name, setting in declared.items()
        if setting.converts or setting.values or setting.missing or setting.keep
    }
