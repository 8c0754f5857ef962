"""REDCap's exports, with raw or labelled headings: a record has a row for each event and repeated form.

Rules:
- what REDCap adds for itself, such as the event and each form's status, is no variable unless it is named;
- without times, a record's rows become one. Of different values the first counts, which is the least likely
  to follow the outcome, and a note says so. Two values for the same event and instance are an error;
- with times, the record's first row is known from the start if it has none and does not repeat.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.encoder import Clock, Flags, ModalityTable, Texts
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.table import find_name
from ledgerfed.data.tables.values.labels import coded, counted, labels, listed
from ledgerfed.data.tables.values.numbers import DOTS, MISSING
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

EVENT: Final = ("redcap_event_name", "Event Name")
_FORM: Final = ("redcap_repeat_instrument", "Repeat Instrument")
_INSTANCE: Final = ("redcap_repeat_instance", "Repeat Instance")
_OTHERS: Final = ("Data Access Group", "Survey Identifier", "Survey Timestamp")
_STATUS: Final = re.compile(r".+[_ ]complete|complete\?\W*\d*\W*", re.IGNORECASE)
_STATES: Final = frozenset(("", "0", "1", "2", "Incomplete", "Unverified", "Complete"))
_OWN: Final = re.compile(r"redcap[_ ].+|.+_timestamp", re.IGNORECASE)
_SIGNS: Final = re.compile(
    r"redcap[_ ].+|repeat instrument|complete\?|.+\(choice=.*\)|\w+___\w+", re.IGNORECASE
)
_BASELINE: Final = re.compile(
    r"baseline|screen|enrol|consent|randomi|admission|pre.?op|day.?0", re.IGNORECASE
)
_STRAY: Final = 0.05
"""So many of a field's values may be those of records that lack their baseline."""
_TICKS: Final = {"Checked": 1.0, "Unchecked": 0.0, "": np.nan}
_EMPTY: Final = (MISSING | DOTS) - {"none"}
_REMEDY: Final = "give each row its time, or choose rows with `keep` in your column settings"


def is_export(frame: pd.DataFrame) -> bool:
    """Return whether a table has a column that only REDCap writes."""
    if any(_SIGNS.fullmatch(name) for name in frame.columns):
        return True
    return any(_is_status(frame, name) and "2" in coded(frame[name])[1] for name in frame.columns)


def is_own(name: str) -> bool:
    """Return whether a heading is one that REDCap adds for itself, or may be that of a form's status."""
    headings = (*EVENT, *_FORM, *_INSTANCE, *_OTHERS)
    return bool(find_name(headings, name) or _OWN.fullmatch(name) or _STATUS.fullmatch(name))


def is_sign(name: str) -> bool:
    """Return whether `is_export` looks at a column."""
    return is_own(name) or bool(_SIGNS.fullmatch(name))


def row_keys(names: Collection[str]) -> list[str]:
    """Return the columns that tell a record's rows apart: those of the event, the form and the instance."""
    return [*filter(None, (find_name(names, name) for name in (*EVENT, *_FORM, *_INSTANCE)))]


def at_entry(frame: pd.DataFrame, units: Texts) -> Flags:
    """Return which rows are a record's first, and not one of a repeated form or event."""
    import pandas as pd

    first: Flags = ~pd.Series(units, dtype=object).duplicated().to_numpy() & (_key(frame, _INSTANCE) == "")
    return first


def follow_up_fields(frame: pd.DataFrame, id_col: str, outcome: str) -> list[str]:
    """Return the fields that no record has at baseline, if its outcome is of a later event.

    A record's baseline is its first event, and any with a name such as `baseline` or `randomisation`.
    """
    import pandas as pd

    rows = pd.DataFrame({"record": labels(frame[id_col]), "event": _key(frame, EVENT)}, dtype=object)
    if rows["event"].nunique() < 2:
        return []
    is_first = rows["event"] == rows.groupby("record")["event"].transform("first")
    at_baseline = (is_first | rows["event"].str.contains(_BASELINE)).to_numpy(np.bool_)

    def is_follow_up(name: str) -> bool:
        codes, texts = coded(frame[name])
        is_filled = np.array([text.lower() not in _EMPTY for text in texts])[codes]
        return bool(is_filled.any() and is_filled[at_baseline].sum() <= _STRAY * is_filled.sum())

    if not is_follow_up(outcome):
        return []
    return [name for name in frame.columns if name != outcome and not is_own(name) and is_follow_up(name)]


def tidied(table: ModalityTable, pinned: Collection[str], categories: Collection[str]) -> ModalityTable:
    """Return an export with only its fields and the `pinned` columns; without times, a row a record.

    A checkbox is 0 or 1, unless it is one of the pinned `categories`.
    Raises:
        InvalidValueError: a record has two values of a pinned field for the same event and instance.
    """
    frame, notes = table.frame, list[str]()
    named = {find_name(frame.columns, name) for name in pinned}
    own = [name for name in _bookkeeping(frame) if name not in named]
    if own:
        notes.append(
            f"{table.origin} is read as an export of REDCap, without {listed(own)}; the setting 'variables' "
            "can name one that is a field"
        )
    fields = frame.drop(columns=own)
    boxes = [
        n for n in fields if "(choice=" in n and n not in categories and {*coded(fields[n])[1]} <= {*_TICKS}
    ]
    fields = fields.assign(**{name: [*map(_TICKS.get, labels(fields[name]))] for name in boxes})
    tidy = replace(table, frame=fields, notes=(*table.notes, *notes))
    if table.clock is not Clock.NONE or len({*table.units}) == len(table.units):
        return tidy
    return _merged(tidy, frame, named, {find_name(frame.columns, name) for name in categories})


def _is_status(frame: pd.DataFrame, name: str) -> bool:
    return bool(_STATUS.fullmatch(name)) and {*coded(frame[name])[1]} <= _STATES


def _bookkeeping(frame: pd.DataFrame) -> list[str]:
    headed = {find_name(frame.columns, name) for name in (*EVENT, *_FORM, *_INSTANCE, *_OTHERS)}
    return [
        name for name in frame.columns if name in headed or _OWN.fullmatch(name) or _is_status(frame, name)
    ]


def _key(frame: pd.DataFrame, headings: Iterable[str]) -> Texts:
    found = next(filter(None, (find_name(frame.columns, name) for name in headings)), None)
    return np.full(len(frame), "", object) if found is None else labels(frame[found])


def _merged(
    table: ModalityTable,
    export: pd.DataFrame,
    used: Collection[str | None],
    categories: Collection[str | None],
) -> ModalityTable:
    """Return each record's first value of each field: by event in the export's order, then by instance.

    A word for a missing number, such as UNK, counts only in a record that has no number.
    """
    import pandas as pd

    keys = {"event": EVENT, "form": _FORM, "instance": _INSTANCE}
    rows = pd.DataFrame({"unit": table.units, **{k: _key(export, h) for k, h in keys.items()}}, dtype=object)
    rows["place"] = rows.groupby(["unit", "event"], sort=False).ngroup()
    rows["number"] = pd.to_numeric(rows["instance"], errors="coerce").fillna(0)
    rows = rows.sort_values(["place", "number"], kind="stable")
    units, columns, differing = rows["unit"].unique(), {}, {}
    for name, column in table.frame.items():
        codes, texts = coded(column)
        filled = np.array([text.lower() not in _EMPTY for text in texts])[codes]
        values = rows.assign(value=texts[codes][rows.index])[filled[rows.index]]
        is_missing = np.zeros(len(values), np.bool_)
        if name not in categories and (words := read_cells(column).missing_words(is_known=True)).any():
            is_missing = words[codes[values.index]]
        first = values.iloc[np.argsort(is_missing, kind="stable")].drop_duplicates("unit")
        values = values[~is_missing]
        columns[name] = column.iloc[first.index].set_axis(first["unit"]).reindex(units).reset_index(drop=True)
        if name in used:
            _require_one_value(table.origin, name, values)
            values = values.drop_duplicates(["unit", "value"])
            if len(several := values[values.duplicated("unit", keep=False)]):
                differing[name] = several
    notes = (*table.notes, *_on_merging(table, len(units), rows["event"].unique(), differing))
    frame, units = pd.DataFrame(columns), np.asarray(units, dtype=object)
    return replace(table, frame=frame, units=units, times=np.full(len(units), -np.inf), notes=notes)


def _require_one_value(origin: str, name: str, values: pd.DataFrame) -> None:
    keys = ["unit", "event", "form", "instance"]
    values = values.drop_duplicates([*keys, "value"])
    if len(twice := values[values.duplicated(keys, keep=False)].sort_values(keys, kind="stable")):
        one, other = twice["value"].iloc[:2]
        raise InvalidValueError(
            f"{origin}: {twice['unit'].iloc[0]!r} has the {name!r} {one!r} and {other!r} for the same event "
            "and instance; keep one, or export the columns of events and repeated forms too"
        )


def _on_merging(
    table: ModalityTable, records: int, events: Collection[str], differing: dict[str, pd.DataFrame]
) -> Iterator[str]:
    yield f"{table.origin}: {counted(len(table.units), 'row')} are joined into {counted(records, 'record')}"
    if len(events) > 1:
        yield (
            f"{table.origin} has no times, so the fields of all its events are used: {listed(events)}. If "
            f"some follow the prediction, {_REMEDY}"
        )
    for name, rows in differing.items():
        unit = rows["unit"].iloc[0]
        one, other = rows["value"][rows["unit"] == unit].iloc[:2]
        yield (
            f"{table.origin}: {name!r} has different values in {counted(rows['unit'].nunique(), 'record')}, "
            f"and the first is used: for {unit!r} {one}, not {other}. To use others, {_REMEDY}"
        )
