"""From when a row is known that has a date and no hour.

Rules:
- such a row may be of any hour, so cases with hours know it from the next day on. Cases that all have only
  dates know it on its own day;
- a row at midnight has only a date if all rows of its unit have; in a long table, all of that variable. So a
  sensor's reading at midnight stays where it is, whatever other units' rows hold;
- an encoding says whether this applies, so a model is scored as it was trained. Those from before rules 13
  know every row from its time on.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ledgerfed.data.modalities.durations import DAY
from ledgerfed.data.modalities.encoder import Cases, Clock, Flags, ModalityTable
from ledgerfed.data.modalities.table_encoders.columns import OwnColumns
from ledgerfed.data.modalities.table_encoders.event_settings import is_of_life
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.long_headings import name_columns
from ledgerfed.data.tables.values.labels import coded, counted
from ledgerfed.display.notes import Note
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.versions import NEWEST_RULES


def with_date_rule(encoding: Encoding, *clocks: Clock) -> Encoding:
    """Return a new model's encoding, for a table and cases on these clocks."""
    # The columns beside an outcome have the time of their own case.
    applies = Clock.DATES in clocks and encoding.encoder != OwnColumns.name
    return replace(encoding, dates_next_day=applies and NEWEST_RULES.knows_dates_next_day)


def as_known(encoding: Encoding, table: ModalityTable, cases: Cases) -> ModalityTable:
    """Return the table with the times from which these cases know its rows."""
    if not encoding.dates_next_day or table.clock is not Clock.DATES or not _has_hour(cases.times).any():
        return table
    is_dated = find_dated_rows(table)
    if not is_dated.any():
        return table
    note = Note(
        f"{table.origin}: the cases have hours, so a row with only a date is known from the next day on "
        f"({counted(int(is_dated.sum()), 'row')})",
        "dates without hours",
    )
    return replace(table, times=table.times + DAY * is_dated, notes=(*table.notes, note))


def find_dated_rows(table: ModalityTable) -> Flags:
    """Return which rows of a table on the clock of dates have only a date."""
    import pandas as pd

    has_hour = _has_hour(table.times)
    is_dated = np.isfinite(table.times) & ~has_hour
    if not is_dated.any():
        return is_dated
    series = pd.factorize(table.units)[0]
    for column in name_columns(table.frame.columns)[:1]:
        codes, names = coded(table.frame[column])
        series = series * len(names) + codes
        is_dated &= ~np.array([*map(is_of_life, names)])[codes]  # a birth is no reading
    return np.asarray(is_dated & ~np.isin(series, series[has_hour]))


def _has_hour(times: Floats) -> Flags:
    return np.asarray(np.where(np.isfinite(times), times, 0) % DAY > 0)
