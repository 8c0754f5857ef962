"""Mel-frequency cepstral coefficients (Davis and Mermelstein 1980), summarised over a clip.

Band energies average a clip's power, so its loudest moment decides them. MFCCs describe each short frame, and
their spreads and deltas say how the sound changes. Only coefficient 0 depends on the gain.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats

FILTERS: Final = 26
FRAME, HOP = 0.025, 0.01
"""The seconds of a frame, and from one frame to the next."""
LEAST_RATE: Final = 2000
"""Below so many Hz, a frame has fewer frequencies than there are filters."""
_SUMMARIES: Final = ("mean", "std", "delta mean", "delta std")
_FLOOR: Final = 1e-8
"""Silence counts as 80 dB below the clip's peak."""
_AT_ONCE: Final = 1024
_STEADY: Final = 3.0
"""Decibels: a factor of two in power."""


def mfcc_names(count: int) -> list[str]:
    """Return the names of the values of `mfcc_summary`."""
    return [f"mfcc {k} {summary}" for summary in _SUMMARIES for k in range(count)]


def is_steady(samples: Floats, rate: float) -> bool:
    """Return whether the level of [samples, channels] hardly varies from frame to frame; gaps do not count.

    The spectrum describes such a signal, as that of a running machine, and MFCCs only add noise to a fit.
    """
    frame = max(round(FRAME * rate), 2)
    frames = samples[: len(samples) // frame * frame].reshape(-1, frame, samples.shape[1])
    power = frames[np.isfinite(frames).all(axis=(1, 2))].var(axis=1).sum(axis=1)
    return not power.any() or bool(np.std(10 * np.log10(power[power > 0])) < _STEADY)


def mfcc_summary(x: Floats, valid: Flags, rate: float, highest: float, count: int) -> Floats:
    """Return means and standard deviations [4 * count] of the first MFCCs, and of their deltas.

    The filters reach up to `highest` Hz. A frame of `x` [samples] counts if most of its samples are `valid`.
    All are NaN without two pairs of such frames, or if these are silent.
    """
    from scipy.fft import dct, rfft

    frame, hop, unknown = round(FRAME * rate), round(HOP * rate), np.full(len(_SUMMARIES) * count, np.nan)
    if len(x) < frame:
        return unknown
    counted = sliding_window_view(valid, frame)[::hop].mean(axis=1) > 1 / 2
    pairs = counted[1:] & counted[:-1]
    frames, size = sliding_window_view(x, frame)[::hop], 1 << (frame - 1).bit_length()
    taper, filters = np.hamming(frame) / frame, _mel_filters(size, rate, highest)
    parts = (frames[at : at + _AT_ONCE] for at in range(0, len(frames), _AT_ONCE))
    power = np.vstack([np.abs(rfft(part * taper, size)) ** 2 @ filters for part in parts])
    if pairs.sum() < 2 or not power[counted].any():
        return unknown
    cepstra = dct(np.log(power + _FLOOR * power[counted].max()), norm="ortho")[:, :count]
    levels, deltas = cepstra[counted], np.diff(cepstra, axis=0)[pairs]
    return np.concatenate([levels.mean(axis=0), levels.std(axis=0), deltas.mean(axis=0), deltas.std(axis=0)])


def _mel_filters(size: int, rate: float, highest: float) -> Floats:
    """Return triangles [frequencies, FILTERS] that are evenly spaced on the mel scale."""
    mels = np.log1p(np.fft.rfftfreq(size, 1 / rate) / 700)
    places = (FILTERS + 1) * mels / np.log1p(highest / 700)
    return np.asarray(np.maximum(1 - np.abs(places[:, None] - np.arange(1, FILTERS + 1)), 0))
