"""The features of a stretch of one channel: its energy in bands of frequency, and the shape of its values.

Energies are integrals of Welch's (1967) power spectral density, so they depend neither on the sample rate nor
on the length of the stretch. Kurtosis and crest factor rise with impulses, such as those of a worn bearing.
"""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats

SHAPES: Final = ("rms", "kurtosis", "crest", "skewness")
MOST_GAPS: Final = 0.1
"""Up to this share of missing samples, gaps are bridged by straight lines."""
USABLE: Final = 0.45
"""Up to this share of its sample rate, a recording is not weakened by the filter against aliasing."""
_PERIODS: Final = 4
"""A segment of Welch's method holds so many periods of the lowest frequency."""
_FLOOR: Final = 1e-12


def waveform_features(stretches: Floats, recorded: float, rate: float, edges: Sequence[float]) -> Floats:
    """Return [n, bands + 4] for stretches [n, samples]: the bands between `edges` in Hz, then `SHAPES`.

    All but the skewness are natural logarithms. The stretches were `recorded` at that many Hz, and are
    brought to `rate`. NaN: a band is beyond what was recorded, or a stretch is flat or has too many gaps.
    """
    x, is_flat = prepared(stretches, recorded, rate)
    found = np.full((len(x), len(edges) - 1 + len(SHAPES)), np.nan)
    if not is_flat.all():
        found[~is_flat] = np.hstack([_energies(x[~is_flat], rate, np.array(edges)), _shapes(x[~is_flat])])
    if recorded < rate:
        found[:, np.flatnonzero(np.array(edges[1:]) > USABLE * recorded)] = np.nan
    return found


def prepared(stretches: Floats, recorded: float, rate: float) -> tuple[Floats, Flags]:
    """Return stretches [n, samples] without gaps and trend at `rate` Hz, and which of them are flat."""
    from scipy.signal import resample_poly

    filled = _bridged(stretches)
    x = _detrended(filled)
    is_flat = x.std(axis=1) <= _FLOOR * np.abs(filled).max(axis=1)
    if recorded != rate:
        ratio = Fraction(rate / recorded).limit_denominator(max(1000, int(recorded / rate) * 100))
        x = resample_poly(x, ratio.numerator, ratio.denominator, axis=1)
    return x, is_flat


def _bridged(stretches: Floats) -> Floats:
    """Return the stretches with their gaps filled; one with too many becomes flat."""
    gaps = ~np.isfinite(stretches)
    filled = np.where(gaps, 0.0, stretches)
    for row in np.flatnonzero(gaps.any(axis=1)):
        if gaps[row].mean() > MOST_GAPS:
            filled[row] = 0.0
        else:
            there = np.flatnonzero(~gaps[row])
            filled[row] = np.interp(np.arange(filled.shape[1]), there, filled[row, there])
    return filled


def _detrended(x: Floats) -> Floats:
    ramp = np.arange(x.shape[1]) - (x.shape[1] - 1) / 2
    centred = x - x.mean(axis=1, keepdims=True)
    return np.asarray(centred - np.outer(centred @ ramp / max(ramp @ ramp, 1), ramp))


def _energies(x: Floats, rate: float, edges: Floats) -> Floats:
    from scipy.signal import welch

    segment = min(x.shape[1], round(_PERIODS * rate / edges[0]))
    # Segments are counted from the end, so that what is left over is the oldest samples.
    hertz, density = welch(x[:, ::-1], rate, "hann", segment, detrend=False)
    half = rate / segment / 2
    overlap = np.minimum(hertz[:, None] + half, edges[1:]) - np.maximum(hertz[:, None] - half, edges[:-1])
    return np.asarray(np.log(density @ np.maximum(overlap, 0) + _FLOOR * x.var(axis=1, keepdims=True)))


def _shapes(x: Floats) -> Floats:
    rms = np.sqrt(np.mean(x * x, axis=1))
    z = x / rms[:, None]
    squares = z * z
    sizes = rms, np.mean(squares * squares, axis=1), np.abs(z).max(axis=1)
    return np.column_stack([*map(np.log, sizes), np.mean(squares * z, axis=1)])
