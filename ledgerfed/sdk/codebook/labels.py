"""The labels and units that a site's codebook has for the columns of a study."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.data.modalities.reading.column_settings import ColumnSetting
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import OUTCOMES, Entry, own_table
from ledgerfed.sdk.datasets import SiteData, settings_of_signature
from ledgerfed.store import site_record


def study_entries(home: Path, study: str) -> dict[str, Entry]:
    """Return the listed entries of the data set that a study was last signed with, by the study's names.

    An entry has the study's unit, or none if it was converted to one that the study does not name. Recoded
    values have the study's levels. A recoded outcome is labelled by the study's event, since this site's
    label may say the opposite. Without a confirmed codebook there is no entry. A LedgerFedError: a file of
    the site's is damaged.
    """
    signatures = [line for line in site_record.entries(home) if line.get("study") == study and "rows" in line]
    data = SiteData.all(home).get(signatures[-1].get("data", "")) if signatures else None
    if data is None or (codebook := data.codebook()) is None:
        return {}
    records = [record for record in StudyBook(home).read().values() if record.name == study]
    columns = wanted_by(records[0]) if records else ()
    section = STATISTICS if any(column.table == STATISTICS for column in columns) else OUTCOMES
    signed = {
        (own_table(table), plain(column)): setting
        for table, settings in settings_of_signature(signatures[-1]).items()
        for column, setting in settings.items()
        if table == section or table not in (OUTCOMES, STATISTICS)
    }
    entries: dict[str, Entry] = {}
    for entry in codebook.listed(None):
        setting = signed.get((entry.table, plain(entry.column)))
        if setting is None:
            entries.setdefault(entry.column, replace(entry, name=entry.column))
            continue
        name, recoded = setting.name or entry.column, {plain(code): level for code, level in setting.values}
        codes = {code: recoded.get(plain(code), level) for code, level in entry.codes.items()}
        entries[name] = replace(
            entry,
            name=name,
            unit="" if setting.converts else entry.unit,
            codes={code: level for code, level in codes.items() if level},
        )
    for wanted in columns:
        if (named := entries.get(wanted.name)) is None or named.table != own_table(wanted.table):
            continue
        if wanted.unit:
            entries[wanted.name] = replace(named, unit=wanted.unit)
        elif wanted.event:
            entries[wanted.name] = replace(named, label=f"{wanted.label}: {wanted.event}")
        elif wanted.is_event and signed.get((named.table, plain(named.column)), ColumnSetting()).values:
            entries[wanted.name] = replace(named, label="")
    return entries
