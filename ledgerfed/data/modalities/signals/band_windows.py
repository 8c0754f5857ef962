"""The features of one recording at the times of its cases, and their changes against its own past.

Rules:
- a window is named by its end, the number of samples before the case; nothing from there on is read into it;
- the past is a grid of whole windows from the recording's start, so a case's features do not depend on which
  other cases there are.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cache import Cache, Numbers
from ledgerfed.data.modalities.signals.band_settings import BandSettings
from ledgerfed.data.modalities.signals.dropouts import lost_samples
from ledgerfed.data.modalities.signals.recording_files import Recording
from ledgerfed.data.modalities.signals.waveform import waveform_features
from ledgerfed.data.series.arrays import Floats

LEAST_PAST: Final = 3
_AT_ONCE: Final = 1 << 20
"""So many samples of a channel are read at a time, unless a window has more."""


def columns_of(recording: Recording, settings: BandSettings) -> list[int | None]:
    """Return where a recording has each of the settings' channels; capitals make no difference."""
    names = [name.casefold() for name in recording.channels]
    return [names.index(name) if name in names else None for name in map(str.casefold, settings.channels)]


def features_at(
    recording: Recording, ends: Numbers, settings: BandSettings, cache: Cache
) -> tuple[Floats, Floats]:
    """Return the features [n, features] of the windows with these `ends`, and shares lost [n, channels]."""
    import pandas as pd

    length = _length(recording, settings)
    before = np.maximum(ends // length - 1, 0)
    spans = (np.arange(max(count - settings.past, 0), count) for count in np.unique(before).tolist())
    grid = np.unique(np.concatenate(list(spans)))
    wanted = np.concatenate([ends, (grid + 1) * length])
    rows = cache.rows(recording.files, wanted, partial(_measured, recording, settings))
    now, lost = np.hsplit(rows[: len(ends)], [settings.measured])
    if not settings.past:
        return now, lost
    earlier = pd.DataFrame(rows[len(ends) :, : settings.measured])
    running = earlier.rolling(settings.past, min_periods=LEAST_PAST).median()
    usual = np.vstack([np.full(now.shape[1], np.nan), running.to_numpy()])[np.searchsorted(grid, before)]
    return np.hstack([now, now - usual]), lost


def stretches(recording: Recording, ends: Numbers, length: int) -> Iterator[Floats]:
    """Yield the `length` samples before ascending ends, or all that there are: [some ends, channels, n]."""
    for batch in _batches(ends, length):
        size = min(length, int(batch[0]))
        samples = recording.read(int(batch[0]) - size, int(batch[-1]))
        yield np.lib.stride_tricks.sliding_window_view(samples, size, axis=0)[batch - batch[0]]


def _length(recording: Recording, settings: BandSettings) -> int:
    return max(round(settings.seconds * recording.rate), 1)


def _measured(recording: Recording, settings: BandSettings, ends: Numbers) -> Floats:
    """Return for ascending ends [n] the features of each channel, and then the share that each has lost."""
    length, columns = _length(recording, settings), columns_of(recording, settings)
    rows = []
    for windows in stretches(recording, ends, length):
        features, shares = [], []
        for column in columns:
            x = np.zeros_like(windows[:, 0]) if column is None else windows[:, column]
            lost = lost_samples(x, recording.rate) if settings.dropouts else None
            features.append(
                waveform_features(x, recording.rate, settings.rate, settings.edges, lost, settings.mfcc)
            )
            shares.append(np.mean(~np.isfinite(x) if lost is None else lost, axis=1))
        rows.append(np.column_stack([*features, *shares]))
    return np.concatenate(rows)


def _batches(ends: Numbers, length: int) -> Iterator[Numbers]:
    """Yield ends that lie close together; a window that the recording's start cuts short comes alone."""
    at = 0
    while at < len(ends):
        near = int(np.searchsorted(ends, ends[at] + _AT_ONCE - length, "right")) - at
        count = 1 if ends[at] < length else max(min(near, _AT_ONCE // length), 1)
        yield ends[at : at + count]
        at += count
