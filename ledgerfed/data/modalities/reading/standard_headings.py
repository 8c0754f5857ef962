"""The headings that MEDS and REDCap give to ids, times and outcomes.

They count only where a table has no column of the name that the user gave, or of the default one.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from ledgerfed.data.modalities.reading.redcap import EVENT, is_export
from ledgerfed.data.tables.table import find_name

if TYPE_CHECKING:
    import pandas as pd

IDS: Final = ("subject_id", "record_id")
MEDS_LABEL: Final = "boolean_value"


def is_meds(columns: Collection[str]) -> bool:
    """Return whether a table has the columns of MEDS's data, whatever its ids and times are called."""
    has = {
        name
        for name in ("code", "numeric_value", "text_value", "subject_id", "time")
        if find_name(columns, name)
    }
    return "code" in has and (bool(has & {"numeric_value", "text_value"}) or has >= {"subject_id", "time"})


def usual_headings(frame: pd.DataFrame, id_col: str, time_col: str) -> dict[str, str]:
    """Return the name under which each column of a standard is looked for."""
    columns, found = frame.columns, dict[str | None, str]()
    subject, record = (find_name(columns, name) for name in IDS)
    if (predicted := find_name(columns, "prediction_time")) and subject:
        found = {subject: id_col, predicted: time_col}
    elif is_meds(columns):
        found = {subject: id_col, find_name(columns, "time"): time_col}
    elif not find_name(columns, id_col) and (record or is_export(frame)):
        found = {record or _first_field(frame): id_col, find_name(columns, EVENT[1]): EVENT[0]}
    return {own: name for own, name in found.items() if own and not find_name(columns, name)}


def _first_field(frame: pd.DataFrame) -> str | None:
    """Return the column of REDCap's ids under any name: it comes first, and is never empty."""
    first = frame.columns[0]
    has_ids = frame[first].notna().all() and not first.lower().startswith(("redcap_", "unnamed"))
    return first if has_ids and "id" in first.lower() else None
