"""Turns a data set with a codebook into the keywords of a study that forecasts.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ledgerfed.data.modalities.column_settings import ColumnSetting
from ledgerfed.membership.studies.genesis import planned_configuration, settings_of
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.task import task_for
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, ColumnKind, require_listed
from ledgerfed.sdk.codebook.series import in_unit, map_series
from ledgerfed.sdk.column_keywords import named_entries, with_names
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.mappings import merge_setting, setting_document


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
    modalities: Iterable[str] | None,
    known: KnownSeries,
) -> tuple[dict[str, Any], Mapping[str, Any]]:
    """Return the data set's keywords, and the `given` ones in the study's names of columns.

    InvalidValueError: a custodian must list the target, the times, or a column that is named.
    """
    entries, mapping = codebook.of_table(OUTCOMES), map_series(codebook, known.names)
    asked = {**given, "target": given.get("target") or known.target}
    require_listed(data.name, named_entries(entries, asked))
    dates = [entry for entry in entries if entry.kind is ColumnKind.DATE]
    if not given.get("time") and not any(entry.is_listed for entry in dates):
        require_listed(data.name, dates[:1])

    for entry in named_entries(entries, {"target": asked["target"]}):
        place = entry.table, entry.column
        mapping[place] = in_unit(mapping[place], entry, given.get("unit") or known.unit)
        if "unit" in given and not known.names:
            given = {**given, "unit": given["unit"] or entry.unit}

    keywords = data.keywords((), modalities)
    document: dict[str, dict[str, Any]] = {name: {} for name in (OUTCOMES, *keywords.get("modalities", ()))}
    for mapped in (mapped for mapped in mapping.values() if mapped.table in document):
        setting = merge_setting(ColumnSetting(listed=True), mapped)
        document[mapped.table][mapped.column] = setting_document(setting)
    listed = [(entry, mapping[OUTCOMES, entry.column].name) for entry in codebook.listed()]
    names = {entry.column: name for entry, name in listed} | {entry.name: name for entry, name in listed}
    return keywords | {"mapping": data.write_settings(document)}, with_names(given, names)
