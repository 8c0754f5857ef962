"""A member's own settings for the columns of its tables: other names, units and levels, codes, rows to keep.

They are applied when a table is opened, stay on the member's machine, and each is named in a note.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields, replace
from functools import partial
from math import isfinite
from typing import TYPE_CHECKING, Any

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.reading.listed_columns import only_listed
from ledgerfed.data.modalities.reading.source import Changed, Data, Source
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.long_headings import name_columns, value_column
from ledgerfed.data.tables.values.labels import coded, counted, label, labels, listed
from ledgerfed.data.tables.values.missing_codes import codes_among, is_code
from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class ColumnSetting:
    """What to do with a column, or with a variable of a long table.

    Values in `missing` are left out, and the others become `factor` × value + `offset`. `name` is the
    federation's. With `keep`, only rows that have one of these values, or none, are read. `values` are pairs
    of a value as it is written and as it is to be read; they come first. With `unit_confirmed`, the member
    has checked that its unit is the federation's. With `outside_missing`, a member of a statistics study
    treats values outside the plan's range as missing.

    A node marks the columns that a codebook has `listed`. A table with any such mark has no other column.
    A listed category has no other values than those that are `known`.
    """

    name: str = ""
    factor: float = 1.0
    offset: float = 0.0
    missing: tuple[float, ...] | None = None
    keep: tuple[str, ...] = ()
    values: tuple[tuple[str, str], ...] = ()
    unit_confirmed: bool = False
    listed: bool = False
    outside_missing: bool = False
    known: tuple[str, ...] = ()

    @property
    def converts(self) -> bool:
        """Whether values are brought to another unit."""
        return (self.factor, self.offset) != (1, 0)


ColumnSettings = Mapping[str, ColumnSetting]
"""The settings of a table, by the member's own names."""
Rows = Callable[[Source], Flags]


def column_settings(given: object, where: str) -> dict[str, ColumnSetting]:
    """Return a table's settings; a text alone is a name. InvalidValueError: one is malformed."""
    if not isinstance(given, Mapping):
        raise InvalidValueError(
            f'{where} has settings by column, such as hgb = {{name = "hb"}}; got {given!r}'
        )
    return {label(name): _setting(one, f"{where}, {name!r}") for name, one in given.items()}


def with_settings(data: Data, settings: ColumnSettings, whose: str, rows: Rows | None = None) -> Data:
    """Return a table that is opened with these settings, in all rows or in some; `whose` names them."""
    if marked := {own: setting for own, setting in settings.items() if setting.listed}:
        # IT may choose the rows by a column, such as a consent, that no study is to read.
        unlisted = {own: setting.keep for own, setting in settings.items() if not setting.listed}
        choosing = {own: ColumnSetting(keep=keep) for own, keep in unlisted.items() if keep}
        known = {own: setting.known for own, setting in marked.items()}
        data = Changed(with_settings(data, choosing, whose), partial(only_listed, known), {})
        settings = without_listing(marked)
    names = {own: one.name for own, one in settings.items() if one.name}
    return Changed(data, partial(_changed, settings, whose, rows), names) if settings else data


def without_listing(settings: ColumnSettings) -> dict[str, ColumnSetting]:
    """Return the settings for a table that may have any columns."""
    unmarked = {own: replace(setting, listed=False, known=()) for own, setting in settings.items()}
    return {own: one for own, one in unmarked.items() if one != ColumnSetting() or not settings[own].listed}


def _setting(given: object, where: str) -> ColumnSetting:
    given, known = (
        {"name": given} if isinstance(given, str) else given,
        [f.name for f in fields(ColumnSetting)],
    )
    if not isinstance(given, Mapping) or given.keys() - {*known}:
        offered = ", ".join(key for key in known if key not in ("listed", "known"))
        raise InvalidValueError(f"{where} takes {offered}; got {given!r}")
    lists = {
        k: [*v] if isinstance(v, list | tuple) else [v]
        for k, v in given.items()
        if k in ("missing", "keep", "known")
    }
    name, factor, offset = given.get("name", ""), given.get("factor", 1), given.get("offset", 0)
    numbers = (factor, offset, *lists.get("missing", ()))
    if (
        not all(isinstance(n, int | float) and not isinstance(n, bool) and isfinite(n) for n in numbers)
        or not factor
    ):
        raise InvalidValueError(
            f"{where}: factor, offset and missing are numbers, the factor not 0; got {given!r}"
        )
    if not isinstance(name, str):
        raise InvalidValueError(f"{where}: name is a text in quotes, got {name!r}")
    if not isinstance(is_confirmed := given.get("unit_confirmed", False), bool):
        raise InvalidValueError(f"{where}: unit_confirmed is true or false, got {is_confirmed!r}")
    if not isinstance(outside_missing := given.get("outside_missing", False), bool):
        raise InvalidValueError(f"{where}: outside_missing is true or false, got {outside_missing!r}")
    missing = tuple(map(float, lists["missing"])) if "missing" in lists else None
    keep, values = tuple(map(label, lists.get("keep", ()))), _pairs(given.get("values", {}), where)
    return ColumnSetting(
        name.strip(),
        factor,
        offset,
        missing,
        keep,
        values,
        is_confirmed,
        bool(given.get("listed")),
        outside_missing,
        tuple(map(label, lists.get("known", ()))),
    )


def _pairs(given: object, where: str) -> tuple[tuple[str, str], ...]:
    if not isinstance(given, Mapping) or not all(isinstance(v, str | int | float) for v in given.values()):
        raise InvalidValueError(
            f"{where}: values says how each is to be read, such as {{dead = 1, alive = 0}}; got {given!r}"
        )
    return tuple((label(written), label(read)) for written, read in given.items())


def _changed(settings: ColumnSettings, whose: str, rows: Rows | None, source: Source) -> Source:
    """Return the table with the settings applied, each to the column as it was read: names may be swapped."""
    chosen = np.ones(len(source.frame), np.bool_) if rows is None else rows(source)
    if not chosen.any():
        return source
    frame, kept, notes = source.frame.copy(), np.ones(len(chosen), np.bool_), []
    moved: list[tuple[str, pd.Series]] = []
    for name, one in settings.items():
        column, said = source.find(name), setting_in_words(one)
        place = f"{source.origin}, {name!r}"
        if column is not None:
            kept &= ~chosen | _kept(source.frame[column], one)
            frame[column] = _converted(frame[column], one, chosen, place, source.doubts.get(column))
            if one.name and one.name != column:
                moved.append((one.name, frame[column]))
                frame = (
                    frame.drop(columns=column)
                    if chosen.all()
                    else frame.assign(**{column: frame[column].mask(chosen)})
                )
        elif not _changed_in_rows(source, frame, name, one, chosen):
            said = "no such column or variable is here, so nothing is changed"
        if said:
            notes.append(Note(f"{place}, by the settings in {whose}: {said}", "column settings", about=name))
    for name, cells in moved:
        _move(replace(source, frame=frame), name, cells, chosen)
    if not kept.any():
        raise InvalidValueError(
            f"{source.origin}: no row has a value that the settings in {whose} keep; correct `keep`"
        )
    if not kept.all():
        notes.append(
            Note(
                f"{source.origin}: left out {counted(int((~kept).sum()), 'row')} by the settings in {whose}",
                "rows left out",
                weight_of_loss(int((~kept).sum()), len(kept)),
            )
        )
    doubts = {
        **source.doubts,
        **{one.name: source.doubts[n] for n, one in settings.items() if n in source.doubts},
    }
    return replace(
        source, frame=frame[kept].reset_index(drop=True), notes=(*source.notes, *notes), doubts=doubts
    )


def _kept(cells: pd.Series, setting: ColumnSetting) -> Flags:
    codes, texts = coded(cells)
    wanted = {"", *map(plain, setting.keep)}
    return np.asarray(np.array([not setting.keep or plain(text) in wanted for text in texts])[codes])


def _recoded(cells: pd.Series, setting: ColumnSetting, chosen: Flags) -> pd.Series:
    """Return the cells as text, the chosen ones recoded; all at once, so that two codes may swap."""
    if not setting.values:
        return cells
    import pandas as pd

    codes, texts = coded(cells)
    others = {plain(written): read for written, read in setting.values}
    read = np.array([others.get(plain(text), others.get(_with_point(text), text)) for text in texts], object)
    found = np.where(chosen, read[codes], texts[codes])
    return pd.Series(found, cells.index, dtype=object).mask(found == "")


def _with_point(text: str) -> str:
    """Return a code such as 1,0 as a column of numbers spells it; 1,000 could be a thousand, and stays."""
    return label(text.replace(",", ".")) if re.fullmatch(r"-?\d+,\d\d?", text) else plain(text)


def _converted(
    cells: pd.Series, setting: ColumnSetting, chosen: Flags, place: str, doubt: str | None
) -> pd.Series:
    """Return the cells with the chosen numbers converted; words stay, for the encoder to judge."""
    cells = _recoded(cells, setting, chosen)
    if not setting.converts and not setting.missing:
        return cells
    read = read_cells(cells, doubt)
    if read.doubt:
        raise InvalidValueError(f"{place}, {read.doubt}")
    if setting.missing is None and (codes := codes_among(read.numbers[chosen])):
        raise InvalidValueError(
            f"{place}: {label(codes[0])} seems to stand for a missing value, and would be converted; add "
            f"missing = [{label(codes[0])}] to the column's settings, or missing = [] if it is measured"
        )
    values = read.numbers * setting.factor + setting.offset
    for code in setting.missing or ():
        values[is_code(read.numbers, code)] = np.nan
    changed = chosen & ~np.isnan(read.numbers)
    if read.texts is None:
        return cells.astype(np.float64).mask(changed, values)
    if not setting.converts:
        return cells.mask(changed & np.isnan(values))
    # all as numbers, so that no decimal comma stands beside a decimal point
    values = np.where(changed, values, read.numbers)
    return cells.astype(object).mask(~np.isnan(read.numbers), values)


def _changed_in_rows(
    source: Source, frame: pd.DataFrame, name: str, setting: ColumnSetting, chosen: Flags
) -> bool:
    """Apply a setting to the rows of a long table or list that have this name; return whether any has."""
    columns = source.frame.columns
    for column in name_columns(columns) or [n for n in columns[1:] if source.frame[n].dtype.kind == "O"]:
        codes, texts = coded(source.frame[column])
        rows = chosen & np.array([plain(text) == plain(name) for text in texts])[codes]
        if not rows.any():
            continue
        if value := value_column(columns):
            place = f"{source.origin}, {name!r}"
            frame[value] = _converted(frame[value], setting, rows, place, source.doubts.get(value))
        if setting.name:
            frame[column] = frame[column].astype(object).mask(rows, setting.name)
        return True
    return False


def _move(target: Source, name: str, cells: pd.Series, chosen: Flags) -> None:
    """Put the chosen cells under a name; InvalidValueError: a row has another value there."""
    frame, column = target.frame, target.find(name)
    if column is None:
        frame[name] = cells.where(chosen)
        return
    own, there = labels(cells), labels(frame[column])
    if (both := chosen & (own != "") & (there != "") & (own != there)).any():
        at = int(both.argmax())
        raise InvalidValueError(
            f"{target.origin}, row {at + 1} has {there[at]} in {column!r}, and {own[at]} in the column "
            "that is to get this name; give one of the two another name in the column settings"
        )
    mixed = frame[column].dtype != cells.dtype and not {frame[column].dtype.kind, cells.dtype.kind} <= {
        *"iuf"
    }
    kind: Any = object if mixed else np.float64 if cells.dtype.kind in "iuf" else cells.dtype
    frame[column] = frame[column].astype(kind).mask(chosen & (own != ""), cells.astype(kind))


def setting_in_words(setting: ColumnSetting) -> str:
    """Return what a setting changes; nothing if it only confirms a unit, as every prediction would warn."""
    said = [
        *(f"{written!r} read as {read!r}" for written, read in setting.values),
        *([f"{', '.join(map(label, setting.missing))} left out as missing"] if setting.missing else []),
        *(["missing outside the range, if a statistics node reads it"] if setting.outside_missing else []),
        *([f"multiplied by {setting.factor:g}"] if setting.factor != 1 else []),
        *([f"{setting.offset:g} added"] if setting.offset else []),
        *([f"read as {setting.name!r}"] if setting.name else []),
        *([f"only rows with {listed(setting.keep)} or none"] if setting.keep else []),
    ]
    return "; ".join(said) or ("" if setting.unit_confirmed else "unchanged")
