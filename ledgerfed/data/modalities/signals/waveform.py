"""The features of a stretch of one channel: its energy in bands of frequency, and the shape of its values.

Energies are integrals of Welch's (1967) power spectral density, so they depend neither on the sample rate nor
on the length of the stretch. Kurtosis and crest factor rise with impulses, such as those of a worn bearing.

Where samples are known to be lost, trend, energies and shapes are those of the valid samples. The gaps are
filled only so that the filters can run across them.
"""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.signals.gap_filling import filled
from ledgerfed.data.modalities.signals.mfcc import mfcc_names, mfcc_summary
from ledgerfed.data.series.arrays import Floats

SHAPES: Final = ("rms", "kurtosis", "crest", "skewness")
MOST_GAPS: Final = 0.1
"""Without the setting `dropouts`, up to this share of missing samples is bridged by straight lines."""
MOST_LOST: Final = 0.8
"""With it, a stretch is used up to this share of lost samples."""
USABLE: Final = 0.45
"""Up to this share of its sample rate, a recording is not weakened by the filter against aliasing."""
_PERIODS: Final = 4
"""A segment of Welch's method holds so many periods of the lowest frequency."""
_FLOOR: Final = 1e-12
_FEWEST_VALID: Final = 8


def waveform_features(
    stretches: Floats,
    recorded: float,
    rate: float,
    edges: Sequence[float],
    lost: Flags | None = None,
    mfcc: int = 0,
) -> Floats:
    """Return [n, bands + 4] for stretches [n, samples]: the bands between `edges` in Hz, then `SHAPES`.

    All but the skewness are natural logarithms. The stretches were `recorded` at that many Hz, and are
    brought to `rate`; their `lost` samples do not count. NaN: a band is beyond what was recorded, or a
    stretch is flat or has too many gaps. The summaries of so many `mfcc` follow as further columns.
    """
    x, is_flat = prepared(stretches, recorded, rate, lost, drawn=True)
    valid, hertz = valid_samples(lost, x), np.array(edges)
    found = np.full((len(x), len(edges) - 1 + len(SHAPES)), np.nan)
    is_whole = ~is_flat & valid.all(axis=1)
    if is_whole.any():
        found[is_whole] = np.hstack([_energies(x[is_whole], rate, hertz), _shapes(x[is_whole])])
    for row in np.flatnonzero(~is_flat & ~is_whole & valid.any(axis=1)):
        own = valid[row]
        found[row] = np.append(_valid_energies(x[row], own, rate, hertz), _shapes(x[row, own][None]))
    if recorded < rate:
        found[:, np.flatnonzero(hertz[1:] > USABLE * recorded)] = np.nan
    cepstral = np.full((len(x), len(mfcc_names(mfcc))), np.nan)
    has_all_bands = recorded >= rate or edges[-1] <= USABLE * recorded
    for row in np.flatnonzero(~is_flat) if mfcc and has_all_bands else ():
        cepstral[row] = mfcc_summary(x[row], valid[row], rate, edges[-1], mfcc)
    return np.hstack([found, cepstral])


def prepared(
    stretches: Floats, recorded: float, rate: float, lost: Flags | None = None, *, drawn: bool = False
) -> tuple[Floats, Flags]:
    """Return stretches [n, samples] without gaps and trend at `rate` Hz, and which of them are flat.

    `lost` samples get their expected or `drawn` values (`gap_filling`). Without `lost`, gaps are bridged.
    """
    from scipy.signal import resample_poly

    whole = _bridged(stretches) if lost is None else np.where(lost, 0.0, stretches)
    x = _detrended(whole)
    least = _FLOOR * np.abs(whole).max(axis=1)
    if lost is not None:
        for row in np.flatnonzero(lost.any(axis=1)):
            x[row] = _mended(whole[row], lost[row], least[row], drawn=drawn)
    is_flat = x.std(axis=1) <= least
    if recorded != rate:
        ratio = Fraction(rate / recorded).limit_denominator(max(1000, int(recorded / rate) * 100))
        x = resample_poly(x, ratio.numerator, ratio.denominator, axis=1)
    return x, is_flat


def valid_samples(lost: Flags | None, x: Floats) -> Flags:
    """Return which samples of the `prepared` stretches `x` lie at a time that was not `lost`."""
    if lost is None or not lost.any():
        return np.ones(x.shape, np.bool_)
    return ~lost[:, np.arange(x.shape[1]) * lost.shape[1] // x.shape[1]]


def _mended(x: Floats, lost: Flags, least: float, *, drawn: bool) -> Floats:
    """Return a stretch less the trend of its valid samples, and filled; with too few it becomes flat."""
    times = np.linspace(-1, 1, len(x))
    if lost.mean() > MOST_LOST or np.count_nonzero(~lost) < _FEWEST_VALID:
        return np.zeros_like(x)
    x = x - np.polyval(np.polyfit(times[~lost], x[~lost], 1), times)
    return filled(x, lost, drawn=drawn) if x[~lost].std() > least else np.zeros_like(x)


def _bridged(stretches: Floats) -> Floats:
    """Return the stretches with their gaps filled; one with too many becomes flat."""
    gaps = ~np.isfinite(stretches)
    bridged = np.where(gaps, 0.0, stretches)
    for row in np.flatnonzero(gaps.any(axis=1)):
        if gaps[row].mean() > MOST_GAPS:
            bridged[row] = 0.0
        else:
            there = np.flatnonzero(~gaps[row])
            bridged[row] = np.interp(np.arange(bridged.shape[1]), there, bridged[row, there])
    return bridged


def _detrended(x: Floats) -> Floats:
    ramp = np.arange(x.shape[1]) - (x.shape[1] - 1) / 2
    centred = x - x.mean(axis=1, keepdims=True)
    return np.asarray(centred - np.outer(centred @ ramp / max(ramp @ ramp, 1), ramp))


def _energies(x: Floats, rate: float, edges: Floats) -> Floats:
    from scipy.signal import welch

    segment = _segment(x.shape[1], rate, edges)
    # Segments are counted from the end, so that what is left over is the oldest samples.
    density = welch(x[:, ::-1], rate, "hann", segment, detrend=False)[1]
    return np.asarray(np.log(density @ _widths(segment, rate, edges) + _FLOOR * x.var(axis=1, keepdims=True)))


def _valid_energies(x: Floats, valid: Flags, rate: float, edges: Floats) -> Floats:
    """Return `_energies` of one stretch, with each band's power averaged over the `valid` samples only."""
    from scipy.fft import ifft, irfft, rfft
    from scipy.signal import get_window

    segment = _segment(len(x), rate, edges)
    taper, hop = get_window("hann", segment), segment - segment // 2
    parts, counted = (sliding_window_view(one[::-1], segment)[::hop] for one in (x, valid))
    if not counted.any():
        return np.full(len(edges) - 1, np.nan)
    spectra, shares = rfft(parts * taper), _widths(segment, rate, edges) * segment / rate
    shares[1 : (segment + 1) // 2] *= 2  # for the negative frequencies
    tapered, times_counted, powers = rfft(taper**2), counted.sum(axis=0), []
    for gain in np.sqrt(shares.T):
        envelope = np.abs(ifft(spectra * gain, segment)) ** 2
        # A narrow band smears the taper over time, so each band has its own weights.
        smear = np.abs(ifft(gain, segment)) ** 2
        weights = irfft(tapered * rfft(smear), segment) / max(smear.sum(), _FLOOR**2)
        powers.append(envelope[counted].sum() / max(weights @ times_counted, _FLOOR))
    return np.asarray(np.log(np.array(powers) + _FLOOR * x[valid].var()))


def _segment(samples: int, rate: float, edges: Floats) -> int:
    return min(samples, round(float(_PERIODS * rate / edges[0])))


def _widths(segment: int, rate: float, edges: Floats) -> Floats:
    """Return how many Hz of each frequency of a segment lie in each band, [frequencies, bands]."""
    hertz, half = np.fft.rfftfreq(segment, 1 / rate)[:, None], rate / segment / 2
    return np.asarray(
        np.maximum(np.minimum(hertz + half, edges[1:]) - np.maximum(hertz - half, edges[:-1]), 0)
    )


def _shapes(x: Floats) -> Floats:
    rms = np.sqrt(np.mean(x * x, axis=1))
    z = x / rms[:, None]
    squares = z * z
    sizes = rms, np.mean(squares * squares, axis=1), np.abs(z).max(axis=1)
    return np.column_stack([*map(np.log, sizes), np.mean(squares * z, axis=1)])
