"""Released functions on tables: on the step of series, which `tables.regular` has replaced, and on rows."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from datetime import datetime

import numpy as np

from ledgerfed.data.tables.delimited import Dialect, TextTable, text_table
from ledgerfed.data.tables.series_rows import SeriesRows, step_in_words
from ledgerfed.data.tables.sheets import Row, blocks_of, sheet_of
from ledgerfed.errors import InvalidValueError

TimeText = Callable[[datetime], str]


def read_rows(
    place: str, rows: Sequence[Row], separator: str = "", encoding: str = "", notes: Sequence[str] = ()
) -> TextTable:
    """Return the table in rows, none of which is empty; it raises what `read_text` raises about them."""
    return text_table(
        sheet_of(place, blocks_of(iter(rows)), series=False), Dialect(separator, encoding, tuple(notes))
    )


def common_step(series: Sequence[SeriesRows]) -> int:
    """Return the commonest gap between rows, in seconds.

    Raises:
        InvalidValueError: there is no gap, or another one is no multiple of it.
    """
    steps = Counter(int(gap) for rows in series for gap in np.diff(rows.times).astype(np.int64))
    if not steps:
        raise InvalidValueError("every series has a single row; a forecast needs a history")
    step = steps.most_common(1)[0][0]
    odd = next((gap for gap in sorted(steps) if gap % step), None)
    if odd is not None:
        raise InvalidValueError(
            f"most rows are {step_in_words(step)} apart, some {step_in_words(odd)}; they have no common step"
        )
    return step


def require_one_step(series: Sequence[SeriesRows], step: int) -> None:
    """Raise InvalidValueError if a series never has two rows `step` seconds apart, as the others do."""
    for rows in series:
        gaps = np.diff(rows.times).astype(np.int64)
        if gaps.size and gaps.min() > step:
            raise InvalidValueError(
                f"{rows.name!r} has a row every {step_in_words(int(gaps.min()))}, others every "
                f"{step_in_words(step)}; sum or average them to the same step"
            )


def newest_time(series: Sequence[SeriesRows]) -> np.datetime64:
    """Return the time of the newest value of all series, each of which has one."""
    return np.datetime64(max(rows.times[rows.last] for rows in series), "s")
