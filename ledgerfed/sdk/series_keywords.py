"""Turns a data set with a codebook into the keywords of a study that forecasts."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from ledgerfed.data.modalities.reading.column_settings import ColumnSetting
from ledgerfed.data.tables.dates.time_names import PARTS, role_of
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.schema import time_column
from ledgerfed.data.tables.layout.series_keys import find_keys
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.studies.genesis import planned_configuration, settings_of
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.task import task_for
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, ColumnKind, Entry, refuse_ids, require_listed
from ledgerfed.sdk.codebook.series import in_unit, map_series
from ledgerfed.sdk.codebook.units import find_conversion
from ledgerfed.sdk.column_keywords import named_entries, with_names
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.mappings import merge_setting, setting_document
from ledgerfed.sdk.values import source_of


@dataclass(frozen=True, slots=True)
class KnownSeries:
    """The `names` of the columns that a study reads, its `target`, and the target's `unit`."""

    names: Collection[str] = ()
    target: str = ""
    unit: str = ""

    @classmethod
    def of(cls, record: StudyRecord) -> KnownSeries:
        """Return what a forecast study has settled."""
        config = planned_configuration(record.proposal)
        reads = task_for(config).data_use(config).reads
        names = [column for read in reads for column in read.columns]
        return cls(names, names[0], getattr(settings_of(record.proposal), "unit", ""))


def series_keywords(
    data: SiteData,
    codebook: Codebook,
    given: Mapping[str, Any],
    modalities: Collection[str] | None,
    known: KnownSeries,
) -> tuple[dict[str, Any], Mapping[str, Any]]:
    """Return the data set's keywords, and the `given` ones in the study's names of columns.

    InvalidValueError: a custodian must list the target, the times, or a column that is named.
    """
    entries = codebook.of_table(OUTCOMES)
    mapping = map_series(codebook, known.names, named_entries(entries, {"series": given.get("series")}))
    require_listed(
        data.name, named_entries(entries, {**given, "target": given.get("target") or known.target})
    )
    refuse_ids(named_entries(entries, {**given, "series": None}))
    dates = [entry for entry in entries if entry.kind is ColumnKind.DATE]
    if not given.get("time") and not any(entry.is_listed for entry in dates):
        require_listed(data.name, dates[:1] or [entry for entry in entries if role_of(entry.column) in PARTS])

    targets, unit = _targets(codebook, given, known), given.get("unit") or known.unit
    for entry in targets if known.target or len(targets) == 1 else ():  # a proposer's others are covariates
        mapping[OUTCOMES, entry.column] = in_unit(mapping[OUTCOMES, entry.column], entry, unit)
    units = {entry.unit for entry in targets}
    if not known.target and "unit" in given and len(units) == 1:
        given = {**given, "unit": given["unit"] or units.pop()}
    if known.target and not given.get("target") and len(targets) == 1:
        (target,) = targets
        is_namesake = plain(known.target) in (plain(target.name), plain(target.column))
        if not is_namesake and unit and target.unit and find_conversion(target.unit, unit) is None:
            raise InvalidValueError(
                f"the study forecasts {known.target!r} in {unit}, and {target.column!r} is in {target.unit}; "
                "name the column to forecast, and list it if it is not listed"
            )

    keywords = data.keywords((), modalities)
    if len(aggregates := {entry.agg for entry in targets}) == 1:
        keywords["agg"] = aggregates.pop()
    document: dict[str, dict[str, Any]] = {name: {} for name in (OUTCOMES, *keywords.get("modalities", ()))}
    for mapped in (mapped for mapped in mapping.values() if mapped.table in document):
        setting = merge_setting(ColumnSetting(listed=True), mapped)
        document[mapped.table][mapped.column] = setting_document(setting)
    listed = [(entry, mapping[OUTCOMES, entry.column].name) for entry in codebook.listed()]
    names = {entry.column: name for entry, name in listed} | {entry.name: name for entry, name in listed}
    keywords["mapping"], renamed = data.write_settings(document), with_names(given, names)

    # Series that nobody names are found now, so that they too keep their codes and ids are no covariates.
    may_be_keys = {name for entry, name in listed if entry.kind in (ColumnKind.CATEGORY, ColumnKind.ID)}
    if given.get("series") or not may_be_keys:
        return keywords, renamed
    chosen = {key: value for key, value in renamed.items() if value}
    keys = _find_series(source_of(keywords["data"], {**renamed, **keywords, **chosen}), known)
    if may_be_keys & {*keys}:
        return series_keywords(data, codebook, {**given, "series": ",".join(keys)}, modalities, known)
    for entry in codebook.entries:
        if entry.kind is ColumnKind.ID:
            document.get(entry.table, {}).pop(entry.column, None)
    return keywords | {"mapping": data.write_settings(document)}, renamed


def _find_series(source: Source, known: KnownSeries) -> tuple[str, ...]:
    """Return the columns that name a table's series, as `lay_out` finds them."""
    table = source.read()
    time, target = time_column(table, source.time), table.find(source.target or known.target)
    taken = {time, target, *map(table.find, known.names)}
    free = [name for name in table.columns if name not in taken]
    if "unique_id" in free:
        return ("unique_id",)
    return find_keys(table, time, free, valued=target is not None) or ()


def _targets(codebook: Codebook, given: Mapping[str, Any], known: KnownSeries) -> list[Entry]:
    """Return the entry of the target; if none has its name, those of all numbers without another role."""
    entries = codebook.listed()
    if named := named_entries(entries, {"target": given.get("target") or known.target}):
        return named
    taken = named_entries(
        entries, {"time": given.get("time"), "series": given.get("series"), "predictors": known.names}
    )
    numbers = (entry for entry in entries if entry.kind is ColumnKind.NUMBER and entry not in taken)
    return [entry for entry in numbers if role_of(entry.column) is None]
