"""The tables that a member's `Source` stands for, as the readers of modalities take them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from ledgerfed.data.modalities.reading.column_settings import column_settings, with_settings
from ledgerfed.data.modalities.reading.source import Data, Part, with_rows_where, with_time_format
from ledgerfed.data.tables.source import Source
from ledgerfed.files import read_toml


def main_table(source: Source) -> Data:
    """Return a member's main table as it is written, in the rows that it has chosen."""
    data: Data = source.place
    if "://" in source.place:
        data = Part(source.place, source.query or "outcomes")
    elif source.query or source.sheet:
        data = Part(source.place, source.query, source.sheet)
    return with_rows_where(data, source.where)


def further_tables(source: Source, places: Mapping[str, Data]) -> dict[str, Data]:
    """Return the modalities, each to be opened by its settings; a LedgerFedError: these are malformed."""
    if source.mapping:
        path = Path(source.mapping)
        document = read_toml(path, "approve the study again")
        places = {
            name: with_settings(place, column_settings(document.get(name, {}), path.name), path.name)
            for name, place in places.items()
        }
    return {name: with_time_format(place, source.time_format) for name, place in places.items()}
