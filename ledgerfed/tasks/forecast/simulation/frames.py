"""Takes a user's frames in any of their shapes, and returns tables of the same kind and column types.

Rules:
- a frame is of pandas, polars or pyarrow. In pandas the times may be the index, and a Series is the target;
- a frame without the column `unique_id` is one series, named as its target;
- several key columns name a series together (`tables.layout.keys`), and come back as they were;
- a key keeps its value and its type, be it a category of numbers or a UUID;
- rows without values, such as those of `X_df`, apply to all series that agree in the key columns they have;
- `tasks.forecast.simulation.time_style` has the rules for times.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

import narwhals as nw
import numpy as np

from ledgerfed.data.tables.dataframe import require_size
from ledgerfed.data.tables.dates.frame_times import with_named_times
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.frame_columns import Columns, holds_numbers, names_in, opened, require_columns
from ledgerfed.data.tables.joining import joined
from ledgerfed.data.tables.layout.keys import distinct, key_parts, named_like
from ledgerfed.data.tables.table import JOIN
from ledgerfed.limits import MOST_ROWS, require_at_most
from ledgerfed.tasks.forecast.simulation.time_style import TimeStyle

if TYPE_CHECKING:
    import pandas as pd

_USUAL: Final = Columns()
_NO_TIMING: Final = Timing()
_SEVERAL: Final = 1.5
"""With so many rows for each time, a frame is likely to hold several series."""


@dataclass(frozen=True, slots=True, eq=False)
class Frames:
    """Reads frames like the user's, and makes frames with the same types, so that their rows can be joined.

    `series_type` and `time_type` are the types of these columns, `key_types` those of several key columns.
    `known` are the names of the first frame's series, and `key_cells` has their keys as they were given.
    """

    names: Columns
    backend: Any
    series_type: Any
    time_type: Any
    key_types: tuple[Any, ...] = ()
    known: tuple[str, ...] = ()
    timing: Timing = _NO_TIMING
    style: TimeStyle | None = None
    key_cells: nw.DataFrame[Any] | None = None

    @staticmethod
    def of(
        frame: Any,
        id_col: str | Sequence[str] = _USUAL.series,
        time_col: str = _USUAL.time,
        target_col: str = _USUAL.target,
        timing: Timing = _NO_TIMING,
    ) -> Frames:
        """Return the `Frames` for a user's frame and the names of its columns.

        InvalidValueError: it is no frame, is empty or too large, lacks a column, or has no readable times.
        """
        keys = tuple(dict.fromkeys(map(str, id_col if isinstance(id_col, list | tuple) else [id_col])))
        series = JOIN.join(keys) or _USUAL.series
        names = Columns(series, str(time_col), str(target_col), keys if len(keys) > 1 else ())
        table = with_named_times(_with_columns(frame, names), names.time, timing.time_format)
        require_size(table)
        if keys not in ((), (_USUAL.series,)) or _holds_several(table, names, timing):
            for key in keys:
                require_columns(table, id_col=key)
        require_columns(table, time_col=names.time)
        types = tuple(table[key].dtype for key in names.keys)
        bare = Frames(names, nw.get_native_namespace(table), None, table[names.time].dtype, types)
        table = replace(bare, known=() if names.series in table.columns or types else (names.target,))._keyed(
            table
        )
        ids = names_in(table, names.series)
        style = TimeStyle.of(table, names.time, ids, timing.checked().zone)
        codes, known = distinct(ids.tolist())
        cells = table[np.unique(codes, return_index=True)[1]].select(*names.keys or [series])
        bare = replace(bare, series_type=table[series].dtype, known=tuple(known), key_cells=cells)
        return replace(bare, timing=timing, style=style)

    @property
    def zone(self) -> str | None:
        """The name of the local clock, if the user has named one or the times have one."""
        return self.timing.timezone or (self.style.zone if self.style else None)

    def long(self, frame: Any) -> Any:
        """Return a frame of the user's with the columns of `names`; None for None.

        InvalidValueError: it is no frame, or has values but lacks a key column.
        """
        if frame is None:
            return None
        table = self._keyed(_with_columns(frame, self.names))
        table = with_named_times(table, self.names.time, self.timing.time_format)
        target = self.names.target
        if self.timing.agg == "count" and target in table.columns and not holds_numbers(table, target):
            table = table.with_columns(nw.when(~nw.col(target).is_null()).then(1.0).alias(target))
        return table.to_native()

    def joined(self, *frames: Any) -> pd.DataFrame:
        """Return the rows of several frames of the user's in one (`tables.joining`); None is ignored."""
        return joined(self.names, *map(self.long, frames), zone=self.timing.zone)

    def series(self, frame: Any) -> list[Any]:
        """Return the names of the series in a frame."""
        return list(opened(self.long(frame))[self.names.series].unique().to_list())

    def others(self, frame: Any) -> set[str]:
        """Return the names of the columns besides series, time and target."""
        return set(_with_columns(frame, self.names).columns) - set(self.names.roles)

    def parts(self, name: str) -> tuple[str, ...]:
        """Return the values of the key columns for a series."""
        return key_parts(name) if self.names.keys else (name,)

    def made(self, columns: Mapping[str, Sequence[Any]]) -> Any:
        """Return a frame of these columns, with series by name and times as `Forecast.dated` gives them."""
        series = columns.get(self.names.series, ())
        made: dict[str, Any] = {}
        for name, cells in columns.items():
            if name == self.names.series:
                made |= self._key_columns(cells)
            elif name in (self.names.time, "cutoff") and self.style is not None and len(cells):
                made[name] = self.style.column(name, cells, series, self.backend).to_native()
            else:
                made[name] = cells
        return nw.from_dict(made, backend=self.backend).to_native()

    def _key_columns(self, names: Sequence[str]) -> dict[str, Any]:
        parts = {name: self.parts(name) for name in set(names)}
        keys = zip(self.names.keys or [self.names.series], self.key_types or [self.series_type], strict=True)
        return {
            key: self._key_column(key, [parts[name][place] for name in names], kind).to_native()
            for place, (key, kind) in enumerate(keys)
        }

    def _key_column(self, key: str, texts: Sequence[str], kind: Any) -> nw.Series[Any]:
        """Return the user's own cells for these keys; if some are new, whole numbers still stay numbers."""
        values: list[Any] = list(texts)
        if texts and self.key_cells is not None and key in self.key_cells.columns:
            cells = self.key_cells[key]
            rows = {text: row for row, text in enumerate(names_in(self.key_cells, key).tolist())}
            if rows.keys() >= set(texts):
                chosen: nw.Series[Any] = cells[[rows[text] for text in texts]]
                return nw.maybe_reset_index(chosen)
            numbered = not kind.is_numeric() and all(type(cell) is int for cell in cells.to_list())
            if numbered and all(text.removeprefix("-").isdecimal() for text in texts):
                values = list(map(int, texts))
        column = nw.new_series(key, values, backend=self.backend)
        return column.cast(kind) if texts and (kind.is_numeric() or kind == nw.Categorical) else column

    def _keyed(self, table: nw.DataFrame[Any]) -> nw.DataFrame[Any]:
        """Return a frame with the column of the series' names."""
        series = self.names.series
        keys = self.names.keys or (self.names.series,)
        if series in table.columns:
            return table
        lacking = [key for key in keys if key not in table.columns]
        names: Any = names_in(table, *keys) if len(lacking) < len(keys) else None
        if lacking:
            rows, names = self._shared_rows(len(table), names)
            target = self.names.target
            if len(rows) != len(table) and target in table.columns and not table[target].is_null().all():
                require_columns(table, id_col=lacking[0])
            table = table[rows]
        return table.with_columns(nw.new_series(series, list(names), nw.String, backend=table.implementation))

    def _shared_rows(self, count: int, partial: Any) -> tuple[Any, Any]:
        """Return the rows that apply to each known series, one after the other, and its name for each."""
        import pandas as pd

        if partial is None or not count:
            rows = [np.arange(count)] * len(self.known)
        else:
            places = pd.Series(partial).groupby(partial).indices
            rows = [places.get(named_like(name, partial[0]), np.arange(0)) for name in self.known]
        require_at_most("the rows for all series are {}", sum(map(len, rows)), MOST_ROWS, "give fewer")
        return np.concatenate(rows), np.repeat(np.array(self.known, dtype=object), [len(own) for own in rows])


def _with_columns(frame: Any, names: Columns) -> nw.DataFrame[Any]:
    """Return a frame in which what pandas holds in its index, or in a Series, is a column."""
    import pandas as pd

    if isinstance(frame, pd.Series):
        frame = frame.to_frame(names.target)
        frame = frame if frame.index.nlevels > 1 else frame.rename_axis(names.time)
    if isinstance(frame, pd.DataFrame):
        columns = set(map(str, frame.columns))
        if names.time not in columns and isinstance(frame.index, pd.DatetimeIndex | pd.PeriodIndex):
            frame = frame.rename_axis(names.time)
        levels = [level for level in frame.index.names if str(level) in set(names.roles) - columns]
        frame = frame.reset_index(levels).reset_index(drop=True) if levels else frame
    return opened(frame)


def _holds_several(table: nw.DataFrame[Any], names: Columns, timing: Timing) -> bool:
    """Return whether a frame without the usual key column is likely to have another one."""
    if names.time not in table.columns:
        return False
    others = set(table.columns) - set(names.roles)
    return bool(others) and timing.agg is None and len(table) >= _SEVERAL * table[names.time].n_unique()
