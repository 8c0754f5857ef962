"""The labels and units that a site's codebook has for the columns of a study.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from ledgerfed.data.modalities.source import plain
from ledgerfed.sdk.codebook.entries import Entry, own_table
from ledgerfed.sdk.datasets import SiteData, settings_of_signature
from ledgerfed.store import site_record


def study_entries(home: Path, study: str) -> dict[str, Entry]:
    """Return the listed entries of the data set that a study was last signed with, by the study's names.

    An entry whose numbers were converted has no unit, and one whose values were recoded has the study's
    levels. Without a confirmed codebook there is none. A LedgerFedError: a file of the site's is damaged.
    """
    signatures = [line for line in site_record.entries(home) if line.get("study") == study and "rows" in line]
    data = SiteData.all(home).get(signatures[-1].get("data", "")) if signatures else None
    if data is None or (codebook := data.codebook()) is None:
        return {}
    signed = {
        (own_table(table), plain(column)): setting
        for table, settings in settings_of_signature(signatures[-1]).items()
        for column, setting in settings.items()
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
    return entries
