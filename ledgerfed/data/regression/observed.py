"""*Observed covariates*, such as a sensor, are known only up to the present, so forecasts use their lags.

They are part of a series' panel (`data.series.panel`), and become columns of the basis (`regression.basis`).

Rules:
- a covariate is a column of the target's table, or a feature of a modality;
- at each of its lags it is a `held` column of the basis: standardised, and 0 where there is no reading. So a
  member or a stretch of rows may lack it;
- a reading stands for its own row, and until the next one is due: over a weekend without readings, or for the
  usual gap if readings are rarer than rows.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.basis import HELD, PAST, Basis, ChannelTerm
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.series.closed_days import FEWEST_WEEKS
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.series.panel import Modality, Panel
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record

_DUE: Final = 0.9
"""A rare reading stands as long as this share of the gaps between readings."""


@dataclass(frozen=True, slots=True)
class Observed(Record):
    """An observed covariate of a basis.

    Attributes:
        column: the name of a column of the target's table, or of a modality's feature.
        lags: how many rows back it is used; each lag is one column of the basis.
        modality: the feature's source, or PAST for the target's own table.
    """

    column: str
    lags: tuple[int, ...] = (1,)
    modality: str = PAST

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not self.column:
            raise InvalidValueError("an observed covariate needs the name of a column")
        if not self.lags or 0 in self.lags or len(set(self.lags)) < len(self.lags):
            raise InvalidValueError(
                f"the lags of {self.name!r} are different numbers from 1 on, got {list(self.lags)}"
            )

    def __str__(self) -> str:
        """Return it for people, such as `sensor (1, 3 rows before)`."""
        rows = "row" if self.lags == (1,) else "rows"
        return f"{self.name} ({', '.join(map(str, self.lags))} {rows} before)"

    @property
    def name(self) -> str:
        """The column's name, after that of its modality if it has one."""
        return self.column if self.modality == PAST else f"{self.modality}/{self.column}"

    def terms(self) -> tuple[ChannelTerm, ...]:
        """Return its columns of a basis."""
        return tuple(ChannelTerm(self.modality, (self.column,), lag, HELD) for lag in self.lags)

    @classmethod
    def from_document(cls, document: object) -> Observed:
        """Read a column's name, or an object with `column` and, if need be, `lags` and `modality`."""
        fields = {"column": document} if isinstance(document, str) else document
        return cls.completed({"lags": [1], "modality": PAST} | fields if isinstance(fields, dict) else fields)


def covariates_of(terms: Sequence[ChannelTerm]) -> tuple[Observed, ...]:
    """Return the covariates that have these terms, in the order of their first."""
    lags: dict[tuple[str, str], list[int]] = {}
    for term in terms:
        lags.setdefault((term.modality, term.channels[0]), []).append(term.lag)
    return tuple(Observed(column, tuple(sorted(at)), modality) for (modality, column), at in lags.items())


def observed_in(basis: Basis) -> tuple[Observed, ...]:
    """Return the observed covariates of a basis."""
    return covariates_of(list(basis.observed.values()))


def without(basis: Basis, columns: Sequence[int]) -> Basis:
    """Return the basis without the channel terms at these positions among all columns."""
    remaining = (term for column, term in enumerate(basis.channels, basis.past) if column not in columns)
    return replace(basis, channels=tuple(remaining))


def with_readings(panel: Panel, modality: str, channels: Sequence[str], values: Floats) -> Panel:
    """Return the panel with one more modality, of readings [T, channels] in its rows; NaN where none is."""
    held = np.column_stack([_hold_readings(column, panel.frequency) for column in values.T])
    added = Modality(modality, tuple(channels), panel.times, held, valid_for=0)
    return replace(panel, modalities=(*panel.modalities, added))


def never(happens: Booleans, frequency: Frequency) -> Booleans:
    """Return the rows at those times of the day or week at which something never happens, bool [T]."""
    rows, occurrences = np.arange(len(happens)), np.flatnonzero(happens)
    is_never = np.zeros(len(happens), bool)
    for cycle in frequency.cycles:  # the rows in a day, or in a week; it takes several to know a pattern
        if occurrences.size and occurrences[-1] - occurrences[0] >= FEWEST_WEEKS * cycle:
            is_never |= ~np.isin(rows % cycle, occurrences % cycle)
    return is_never


def _hold_readings(values: Floats, frequency: Frequency) -> Floats:
    """Return a channel's values [T] with each reading repeated until the next one is due."""
    rows, has_reading = np.arange(len(values)), ~np.isnan(values)
    chances = np.cumsum(~never(has_reading, frequency))  # counts only the rows in which a reading may come
    gaps = np.diff(chances[has_reading])
    rows_until_due = np.quantile(gaps, _DUE) if gaps.size and np.median(gaps) > 1 else 1
    latest = np.maximum.accumulate(np.where(has_reading, rows, -1))
    return np.where((latest >= 0) & (chances - chances[latest] < rows_until_due), values[latest], np.nan)
