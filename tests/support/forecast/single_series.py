"""Designs of one series without modalities, in the units they come in."""

from __future__ import annotations

import numpy as np

from ledgerfed.data.regression import Basis, Design, design
from ledgerfed.data.regression.basis import ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Panel, Standardisation, align
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.series.panel import Modality

DAY, HOUR = 86_400, 3_600
HOURS = 32
"""The training hours of a patient: the shortest series there are."""


def series_design(
    y: np.ndarray,
    basis: Basis,
    channels: np.ndarray | None = None,
) -> Design:
    """The design of y [T] on a basis; `channels` [T, c] are those of the modality m, by number."""
    times = basis.frequency.grid(np.array(["2024-01-01"], "datetime64[s]"), np.arange(len(y)))
    readings = np.empty((len(y), 0)) if channels is None else channels
    names = tuple(str(i) for i in range(readings.shape[1]))
    modality = Modality("m", names, times, readings) if names else None
    panel = Panel("p", basis.period, times, y, "y", "1", (modality,) if modality else (), rule=basis.rule)
    columns = ("target", *(f"m/{name}" for name in names))
    scale = Standardisation(dict.fromkeys(columns, (0.0, 1.0)))
    return design(align(panel), basis, scale)


def daily(y: np.ndarray, lags: tuple[int, ...], calendar: tuple[str, ...] = ()) -> Design:
    """Days, from a Monday on."""
    return series_design(y, Basis("y", "1", DAY, lags, (), calendar))


def hourly(y: np.ndarray, lags: tuple[int, ...] = (1, 2), hold: int = 0) -> Design:
    """Hours."""
    return series_design(y, Basis("y", "1", HOUR, lags, hold=hold))


def explained(y: np.ndarray, x: np.ndarray, lags: tuple[int, ...] = (1,)) -> Design:
    """Days with channels x [T, c], each a lag-1 column."""
    terms = tuple(ChannelTerm("m", (str(i),), 1) for i in range(x.shape[1]))
    return series_design(y, Basis("y", "1", DAY, lags, terms), x)


def shared(y: np.ndarray, frequency: Frequency, rows: int = 0) -> Design:
    """The columns that a federation gets for so many rows of a frequency, by default all of y."""
    return series_design(y, shared_columns("y", "1", frequency, rows or len(y)))
