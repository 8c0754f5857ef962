"""Fills the gaps of a signal from an autoregressive model of its other samples.

A straight line has no fast components, and a zero makes two edges; either would move power between bands. The
least-squares interpolation of Janssen, Veldhuis and Vries (1986) continues the signal's own oscillations, and
a draw around it has the signal's spectrum. Where gaps are too close for a direct fit, fits and draws
alternate (stochastic EM). A model reaches only a few samples back, so the slow part of longer gaps is filled
again at a lower sample rate.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.data.modalities.cache import Numbers
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats

_ORDER: Final = 16
_ROWS: Final = 8
"""A fit needs so many samples for each coefficient."""
_EXCERPT: Final = 1 << 14
"""So many samples are enough to fit a model."""
_ROUNDS: Final = 20
_COARSER, _FEWEST_BLOCKS = 6, 12
_RIDGE: Final = 1e-10


@dataclass(frozen=True, slots=True, eq=False)
class _Model:
    """Filtered by the `taps`, which begin with 1, a signal is white noise of this `variance`."""

    taps: Floats
    variance: float


def filled(x: Floats, lost: Flags, *, drawn: bool) -> Floats:
    """Return a centred signal [n] with the expected values of its `lost` samples, or with `drawn` ones.

    The draws are the same in every call, so that equal recordings get equal features.
    """
    size = np.sqrt(np.mean(x[~lost] ** 2))
    x = np.where(lost, 0, x / size)
    noise = np.random.RandomState(len(x))  # unlike a Generator's, its numbers are the same in all releases
    valid = np.cumsum(np.append(0, ~lost))
    length = min(_EXCERPT, len(x))
    start = int(np.argmax(valid[length:] - valid[:-length]))
    model = _model(x[start : start + length], lost[start : start + length], noise)
    x = _completed(x, lost, model, noise if drawn else None)
    return np.asarray(size * (x + lost * _slow_correction(x, lost, drawn=drawn)))


def _slow_correction(x: Floats, lost: Flags, *, drawn: bool) -> Floats:
    """Return how a completed signal changes if its gaps are `filled` at a lower sample rate."""
    from scipy.signal import resample_poly

    half = _COARSER // 2
    is_gap = sliding_window_view(np.pad(lost, half, "edge"), 2 * half + 1)[::_COARSER].all(axis=1)
    if not is_gap.any() or np.count_nonzero(~is_gap) < _FEWEST_BLOCKS:
        return np.zeros_like(x)
    slow = resample_poly(x, 1, _COARSER, padtype="reflect")
    change = filled(slow, np.asarray(is_gap), drawn=drawn) - slow
    return np.asarray(resample_poly(change, _COARSER, 1, padtype="edge")[: len(x)])


def _model(x: Floats, lost: Flags, noise: np.random.RandomState) -> _Model:
    order = int(np.clip(np.count_nonzero(~lost) // _ROWS, 1, _ORDER))
    gaps = sliding_window_view(lost, order + 1).sum(axis=1)
    if np.count_nonzero(gaps == 0) >= _ROWS * order:
        return _fitted(x, gaps == 0, order)
    x = np.interp(np.arange(len(x)), np.flatnonzero(~lost), x[~lost])
    for done in range(_ROUNDS):
        # A low order first: a high one would take the pattern of the gaps for the signal's.
        model = _fitted(x, gaps <= order, min(order, 2 + done))
        x = _completed(x, lost, model, noise)
    return model


def _fitted(x: Floats, used: Flags, order: int) -> _Model:
    """Return the least-squares fit, forwards and backwards, to the runs of samples that begin at `used`."""
    rows = sliding_window_view(x, order + 1)[np.flatnonzero(used)]
    moments = rows.T @ rows / len(rows)
    moments = (moments + moments[::-1, ::-1]) / 2 + _RIDGE * np.eye(order + 1)
    taps = np.append(1, -np.linalg.solve(moments[1:, 1:], moments[1:, 0]))
    return _Model(taps, float(taps @ moments @ taps))


def _completed(x: Floats, lost: Flags, model: _Model, noise: np.random.RandomState | None) -> Floats:
    """Return the signal with the smallest errors of prediction in both directions, or a draw around it."""
    from scipy.linalg import cho_solve_banded, cholesky_banded, solve_banded

    known, at, taps = np.where(lost, 0, x), np.flatnonzero(lost), model.taps
    pull = sum(np.convolve(np.convolve(known, way, "valid"), way[::-1]) for way in (taps, taps[::-1])) / 2
    precision = _precision(at, len(x), taps)
    precision[-1] += model.variance / len(x) + _RIDGE * (taps @ taps) / 100  # keeps a long gap bounded
    factor = cholesky_banded(precision, overwrite_ab=True)
    known[at] = cho_solve_banded((factor, False), -np.asarray(pull)[at])
    if noise is not None:
        shocks = np.sqrt(model.variance) * noise.standard_normal(len(at))
        known[at] += solve_banded((0, len(factor) - 1), factor, shocks)
    return known


def _precision(at: Numbers, samples: int, taps: Floats) -> Floats:
    """Return the upper bands [order + 1, n] of the squared errors' quadratic form in the samples `at`."""
    order = len(taps) - 1
    sums = np.zeros((order + 2, order + 2))
    for lag in range(order + 1):
        sums[lag, 1:] = np.cumsum(taps * np.append(taps[lag:], np.zeros(lag)))
    bands = np.zeros((min(order + 1, len(at)), len(at)), order="F")
    for band in range(len(bands)):
        earlier, later = at[: len(at) - band], at[band:]
        lags = np.minimum(later - earlier, order + 1)
        for place in (later, samples - 1 - earlier):
            first, last = np.maximum(order - place, 0), np.minimum(order + 1, samples - place)
            bands[-1 - band, band:] += (sums[lags, last] - sums[lags, first]) / 2
    return bands
