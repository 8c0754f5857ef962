"""The settings of the encoder "bands", and their defaults from the founder's recordings."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from statistics import median_low
from typing import Final

import numpy as np

from ledgerfed.data.modalities.durations import parse_duration
from ledgerfed.data.modalities.encoder import Clock, Feature, Scale
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.signals.mfcc import FILTERS, LEAST_RATE, mfcc_names
from ledgerfed.data.modalities.signals.recording_files import Recording
from ledgerfed.data.modalities.signals.waveform import SHAPES
from ledgerfed.protocol.encoding import Settings

SETTINGS: Final = (
    "column",
    "dated",
    "seconds",
    "history",
    "channels",
    "rate",
    "bands",
    "edges",
    "dropouts",
    "mfcc",
)
CLIP: Final = 60.0
"""A recording of up to so many seconds is a clip."""
_DATED: Final = ("auto", "start", "end")
_LEAST_SAMPLES, _USUAL_SAMPLES, _MOST_SAMPLES = 16, 100, 1 << 24
_PAST, _MOST_PAST = 300, 10_000
"""Windows behind the running median."""
_MOST_BANDS: Final = 128
_SPAN: Final = 512
"""The highest frequency over the lowest, by default at most: nine octaves."""
_USUAL_MFCC: Final = 13
_SOUND_RATE, _SOUND_SECONDS = 8000, 0.2
"""Mono and stereo clips get MFCCs from a telephone's rate and a syllable's length on."""


@dataclass(frozen=True, slots=True)
class BandSettings:
    """Windows of `seconds`, each compared with the `past` windows before it; `rate` and `edges` in Hz.

    With `dropouts`, lost samples are looked for and left out. Federations of earlier releases lack that
    setting, and take every number in a file for a sample. They lack `mfcc` too, the number of cepstral
    coefficients, which is pinned only if there are any.
    """

    column: str
    dated: str
    seconds: float
    past: int
    channels: tuple[str, ...]
    rate: float
    edges: tuple[float, ...]
    dropouts: bool = False
    mfcc: int = 0

    @property
    def shortest(self) -> float:
        """The seconds that a case needs of a recording: one period of the lowest frequency."""
        return min(1 / self.edges[0], self.seconds)

    @property
    def measured(self) -> int:
        """The number of features of one window."""
        return len(self.channels) * (len(self.edges) - 1 + len(SHAPES) + len(mfcc_names(self.mfcc)))

    @property
    def features(self) -> tuple[Feature, ...]:
        """Those of the case's window by channel, and then their changes against the past."""
        statistics = [*(f"{low:.9g}-{high:.9g} Hz" for low, high in pairwise(self.edges)), *SHAPES]
        return tuple(
            Feature(f"channel {channel}" if channel.isdecimal() else channel, name + suffix, Scale.SCORE)
            for suffix in (("", " change") if self.past else ("",))
            for channel in self.channels
            for name in (*statistics, *mfcc_names(self.mfcc))
        )

    def pinned(self) -> Settings:
        """Return the settings as a configuration holds them."""
        return {
            "column": self.column,
            "dated": self.dated,
            "seconds": f"{self.seconds:.9g}",
            "history": f"{self.past * self.seconds:.9g}",
            "channels": list(self.channels),
            "rate": f"{self.rate:.9g}",
            "edges": [f"{edge:.9g}" for edge in self.edges],
            "dropouts": self.dropouts,
            **({"mfcc": self.mfcc} if self.mfcc else {}),
        }


def band_settings(options: Options, recordings: Sequence[Recording] = ()) -> BandSettings:
    """Return the given settings, and for the others what suits the `recordings`.

    Raises:
        InvalidValueError: a setting is malformed, or does not go with the others.
    """
    given = options.given
    dated = given.get("dated", "auto")
    if dated not in _DATED:
        options.refuse("dated", '"start", "end" or "auto"', dated)
    rate = _hertz(
        options, "rate", given["rate"] if "rate" in given else median_low(r.rate for r in recordings)
    )
    lengths = [recording.seconds for recording in recordings] or [0.0]
    is_running = options.table.clock is not Clock.NONE and dated != "end" and median_low(lengths) > CLIP
    whole = min(max(CLIP, math.ceil(max(lengths))), _MOST_SAMPLES // rate)
    seconds = _seconds(
        options, "seconds", max(1.0 if is_running else whole, math.ceil(_USUAL_SAMPLES / rate))
    )
    if not _LEAST_SAMPLES <= seconds * rate <= _MOST_SAMPLES:
        expected = f"{_LEAST_SAMPLES / rate:.3g} to {_MOST_SAMPLES / rate:.0f} seconds at {rate:g} Hz"
        options.refuse("seconds", expected, given.get("seconds", seconds))
    is_windowed = (
        options.table.clock is not Clock.NONE and dated != "end" and median_low(lengths) >= 10 * seconds
    )
    past = round(_seconds(options, "history", _PAST * seconds if is_windowed else 0.0) / seconds, 6)
    if past and not 3 <= past <= _MOST_PAST:
        options.refuse(
            "history", f"0, or {3 * seconds:g} to {_MOST_PAST * seconds:g} seconds", given["history"]
        )
    channels = _channels(options, recordings)
    edges = _edges(options, rate, min(seconds, median_low(lengths) or seconds), len(channels))
    if not isinstance(dropouts := given.get("dropouts", False), bool):
        options.refuse("dropouts", "true or false", dropouts)
    column = str(given.get("column", ""))
    is_clip = not past and min(seconds, median_low(lengths)) >= _SOUND_SECONDS
    mfcc = _mfcc(options, rate, is_sound=is_clip and rate >= _SOUND_RATE and len(channels) <= 2)
    return BandSettings(column, dated, seconds, int(past), channels, rate, edges, dropouts, mfcc)


def _mfcc(options: Options, rate: float, *, is_sound: bool) -> int:
    """Return the number of MFCCs. Settings that name their bands, as all pinned ones do, get none unasked."""
    is_usual = is_sound and options.given.keys().isdisjoint(("edges", "bands"))
    count = options.given.get("mfcc", _USUAL_MFCC if is_usual else 0)
    if not str(count).isdecimal() or int(count) > FILTERS:
        options.refuse("mfcc", f"a whole number from 0 to {FILTERS}", count)
    if int(count) and rate < LEAST_RATE:
        options.refuse("mfcc", f"0 at a rate below {LEAST_RATE} Hz", count)
    return int(count)


def _seconds(options: Options, key: str, default: float) -> float:
    what = f"{options.table.origin}: {key}"
    return parse_duration(options.given.get(key, default), Clock.NONE, what, zero=key == "history")


def _hertz(options: Options, key: str, value: object) -> float:
    try:
        hertz = float(f"{float(str(value)):.9g}")
    except ValueError:
        hertz = math.nan
    if not 0 < hertz < math.inf:
        options.refuse(key, "frequencies in Hz, above zero", value)
    return hertz


def _channels(options: Options, recordings: Sequence[Recording]) -> tuple[str, ...]:
    """Return the chosen channels, or those that at least half as many recordings have as the commonest."""
    counts = Counter(name.casefold() for recording in recordings for name in recording.channels)
    spelled = {name.casefold(): name for recording in recordings for name in recording.channels}
    common = [spelled[name] for name, count in counts.items() if 2 * count >= max(counts.values())]
    channels = options.names("channels", common)
    if not channels or (recordings and not all(name.casefold() in spelled for name in channels)):
        options.refuse("channels", f"some of {', '.join(spelled.values()) or 'the channels'}", channels)
    return tuple(channels)


def _edges(options: Options, rate: float, seconds: float, channels: int) -> tuple[float, ...]:
    """Return the chosen edges, or those of bands with equal ratios up to 0.4 of the sample rate."""
    if "edges" not in options.given:
        high = 0.4 * rate
        low = min(max(2 / seconds, high / _SPAN), high / 2)
        usual = min(round(2 * math.log2(high / low)), max(4, 64 // channels))
        spaced = np.geomspace(low, high, 1 + options.whole("bands", usual, _MOST_BANDS))
        return tuple(sorted({float(f"{edge:.3g}") for edge in spaced}))
    given = options.given["edges"]
    if "bands" in options.given:
        options.refuse("bands", "no value beside edges", options.given["bands"])
    edges = tuple(_hertz(options, "edges", edge) for edge in given) if isinstance(given, list | tuple) else ()
    if not 1 < len(edges) <= _MOST_BANDS + 1 or edges != tuple(sorted(set(edges))) or edges[-1] > rate / 2:
        options.refuse(
            "edges", f"a list of 2 to {_MOST_BANDS + 1} rising frequencies up to {rate / 2:g} Hz", given
        )
    return edges
