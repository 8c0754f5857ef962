"""Counts the values in a site's tables, for a study that has no ranges to hold them against."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.folder import has_files
from ledgerfed.data.modalities.reading.column_settings import with_settings
from ledgerfed.data.modalities.reading.source import Source as Opened
from ledgerfed.data.modalities.reading.source import open_source, source_of
from ledgerfed.data.modalities.reading.source_tables import main_table
from ledgerfed.data.modalities.table_encoders.cells import quartiles_of, read_cells
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.long_headings import name_columns, value_column
from ledgerfed.data.tables.layout.schema import lay_out
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.labels import coded, labels
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.wanted_columns import ColumnCount, WantedColumn
from ledgerfed.sdk.codebook.entries import OUTCOMES
from ledgerfed.sdk.datasets import read_settings

if TYPE_CHECKING:
    import pandas as pd

_MOST_LEVELS: Final = 20
_FEW_VALUES: Final = 5
"""So few different values are counted one by one, as a codebook takes them for codes."""


def count_missing(
    wanted: Sequence[WantedColumn], source: Source, modalities: Places
) -> tuple[ColumnCount, ...]:
    """Return the counts of those wanted columns that the tables have, after their column settings."""
    counts = []
    for name, place in {OUTCOMES: source.place, **modalities}.items():
        columns = [column for column in wanted if column.table == name]
        if not columns or (Path(place).is_dir() and has_files(Path(place))):
            continue
        data = with_settings(
            main_table(source) if name == OUTCOMES else place, read_settings(source, name), "the mapping"
        )
        table = open_source(name, data, [source.series or "unique_id"], source.time or "ds", timed=False)
        for column in columns:
            cells = _cells(table, column.name)
            if cells is not None:
                counts.append(_count(column, cells))
    return tuple(counts)


def count_series(wanted: Sequence[WantedColumn], source: Source) -> tuple[ColumnCount, ...]:
    """Return the counts of those wanted columns that a table of series has; the first is its target."""
    read, (target, *covariates) = source.read(), [column.name for column in wanted]
    taken = [*filter(None, map(read.find, covariates))]
    layout = lay_out(
        read, source.target, source.time, source.series, target, taken, summed=source.agg is not None
    )
    table, own_names = source_of(read, Path(), (), ""), [layout.targets[0], *covariates]
    cells = (_cells(table, name) for name in own_names)
    return tuple(_count(column, own) for column, own in zip(wanted, cells, strict=True) if own is not None)


def _count(wanted: WantedColumn, cells: pd.Series) -> ColumnCount:
    texts, read = labels(cells), read_cells(cells)
    counts = Counter(texts[texts != ""].tolist())
    has_few_values = len(counts) <= _FEW_VALUES < counts.total() and not wanted.unit
    is_category = bool(wanted.choices) or has_few_values or np.isnan(read.numbers).all()
    return ColumnCount(
        wanted.table,
        wanted.name,
        rows=len(cells),
        missing=len(cells) - counts.total(),
        quartiles=() if is_category else quartiles_of(read.numbers),
        levels=tuple(counts.most_common(_MOST_LEVELS)) if is_category else (),
    )


def _cells(table: Opened, name: str) -> pd.Series | None:
    """Return the cells of a column, or the values in those rows of a long table that have this name."""
    frame = table.frame
    if (heading := table.find(name)) is not None:
        return frame[heading]
    if not (values := value_column(frame.columns)):
        return None
    for heading in name_columns(frame.columns):
        codes, texts = coded(frame[heading])
        rows = np.array([plain(text) == plain(name) for text in texts])[codes]
        if rows.any():
            return frame[values][rows]
    return None
