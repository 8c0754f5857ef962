"""Counts the missing values in a site's tables, for a study that has no codebook to hold them against.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from ledgerfed.data.modalities.column_settings import with_settings
from ledgerfed.data.modalities.encoder import Texts
from ledgerfed.data.modalities.labels import coded, labels
from ledgerfed.data.modalities.long_tables import name_columns, value_column
from ledgerfed.data.modalities.source import Source as Opened
from ledgerfed.data.modalities.source import open_source, plain
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.wanted_columns import ColumnCount, WantedColumn
from ledgerfed.sdk.datasets import OUTCOMES, read_settings


def count_missing(
    wanted: Sequence[WantedColumn], source: Source, modalities: Places
) -> tuple[ColumnCount, ...]:
    """Return the counts of those wanted columns that the tables have, after their column settings."""
    counts = []
    for name, place in {OUTCOMES: source.place, **modalities}.items():
        columns = [column for column in wanted if column.table == name]
        if not columns or Path(place).is_dir():
            continue
        data = with_settings(place, read_settings(source, name), "the mapping")
        table = open_source(name, data, [source.series or "unique_id"], source.time or "ds", timed=False)
        for column in columns:
            cells = _cells(table, column.name)
            if cells is not None:
                counts.append(ColumnCount(name, column.name, len(cells), int((cells == "").sum())))
    return tuple(counts)


def _cells(table: Opened, name: str) -> Texts | None:
    """Return the cells of a column, or the values in those rows of a long table that have this name."""
    frame = table.frame
    if (heading := table.find(name)) is not None:
        return labels(frame[heading])
    if not (values := value_column(frame.columns)):
        return None
    for heading in name_columns(frame.columns):
        codes, texts = coded(frame[heading])
        rows = np.array([plain(text) == plain(name) for text in texts])[codes]
        if rows.any():
            return labels(frame[values][rows])
    return None
