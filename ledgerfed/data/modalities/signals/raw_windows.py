"""The samples of a recording before each case, for a network that learns its own features.

Rules:
- a case uses the files and the times that the encoder "bands" allows it, and no sample from its own time on;
- a window is resampled after it is cut, so no filter reads past its end;
- each channel of a window has no trend and a root mean square of 1, so gains and units make no difference;
- a channel that is missing or flat is 0, and so is the time before a recording's start;
- lost samples get their expected values, which fade to 0 in a long gap, and do not count for trend and size.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from functools import partial
from typing import Annotated, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.cache import Cache, Numbers
from ledgerfed.data.modalities.dated_rows import as_known
from ledgerfed.data.modalities.encoder import Cases, ModalityTable, Work
from ledgerfed.data.modalities.file_table import file_table
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.signals.band_settings import SETTINGS, BandSettings, band_settings
from ledgerfed.data.modalities.signals.band_windows import columns_of, stretches
from ledgerfed.data.modalities.signals.bands import ends_of, recordings_in_use
from ledgerfed.data.modalities.signals.dropouts import lost_samples
from ledgerfed.data.modalities.signals.recording_files import SUFFIXES, Recording
from ledgerfed.data.modalities.signals.waveform import prepared, valid_samples
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.encoding import Encoding

Samples = npt.NDArray[np.float32]
PATCHES: Final = 16
MOST_SAMPLES: Final = 1024
_RECIPE: Final = "raw windows 1"
_SLOWEST, _MOST_DECIMATION = 120, 4
"""A window keeps so many Hz, and at least one sample of so many."""


@dataclass(frozen=True, slots=True)
class Window(Record):
    """So many `samples` of each channel of a `modality`, at its pinned rate divided by `decimation`."""

    modality: str
    channels: Annotated[int, 1, 1024]
    samples: Annotated[int, PATCHES, MOST_SAMPLES]
    decimation: Annotated[int, 1, _MOST_DECIMATION]


def window_of(encoding: Encoding) -> Window:
    """Return the window that suits the settings of "bands": its `seconds`, twice that with a `history`.

    The longer window lets a network compare the newest second with the one before it.
    """
    settings = encoding.settings
    rate, seconds = float(settings["rate"]), float(settings["seconds"])
    decimation = int(np.clip(rate // _SLOWEST, 1, _MOST_DECIMATION))
    wanted = (2 if float(settings["history"]) else 1) * seconds * rate / decimation
    samples = int(np.clip(PATCHES * (round(wanted) // PATCHES), PATCHES, MOST_SAMPLES))
    return Window(encoding.name, len(settings["channels"]), samples, decimation)


def raw_windows(
    encoding: Encoding, window: Window, table: ModalityTable, cases: Cases, work: Work
) -> Samples:
    """Return [cases, channels, samples]; of equally new files, the first that has a channel gives it.

    Raises:
        InvalidValueError: a recording cannot be read.
    """
    plan = band_settings(Options(encoding.encoder, SETTINGS, encoding.settings, table))
    files = file_table(as_known(encoding, table, cases), plan.column, SUFFIXES, "recordings")
    recipe = _RECIPE, plan.channels, plan.rate, window.samples, window.decimation, plan.dropouts
    cache = Cache(work.cache, recipe, window.channels * window.samples)
    found = np.zeros((len(cases), window.channels, window.samples), np.float32)
    for row, recording, at, elapsed in recordings_in_use(files, cases, plan, defaultdict(list), work):
        with files.blaming(row):
            cut = partial(_cut, recording, plan, window)
            rows = cache.rows(recording.files, ends_of(recording, elapsed), cut)
        is_filled = found[at].any(axis=2, keepdims=True)
        found[at] = np.where(is_filled, found[at], rows.reshape(len(at), *found.shape[1:]))
    return found


def _cut(recording: Recording, plan: BandSettings, window: Window, ends: Numbers) -> Floats:
    """Return for ascending ends [n] the windows of all channels, [n, channels * samples]."""
    rate, columns = plan.rate / window.decimation, columns_of(recording, plan)
    parts = []
    for batch in stretches(recording, ends, max(round(window.samples * recording.rate / rate), 1)):
        part = np.zeros((len(batch), window.channels, window.samples))
        for channel, column in enumerate(columns):
            if column is not None:
                # reversed, so that the last sample stays in its place at any rate
                recorded = batch[:, column, ::-1]
                lost = lost_samples(recorded, recording.rate) if plan.dropouts else None
                x, is_flat = prepared(recorded, recording.rate, rate, lost)
                valid = valid_samples(lost, x)[:, : window.samples]
                is_used = ~is_flat & valid.any(axis=1)
                x, valid = x[is_used, : window.samples], valid[is_used]
                size = np.sqrt(np.sum(x * x * valid, axis=1) / valid.sum(axis=1))[:, None]
                part[is_used, channel, : x.shape[1]] = x / np.maximum(size, np.finfo(float).tiny)
        parts.append(part[:, :, ::-1].reshape(len(batch), -1))
    return np.concatenate(parts)
