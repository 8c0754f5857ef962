"""Reads stretches of sound files (soundfile) and of WFDB records (wfdb), without loading a whole file."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np

from ledgerfed.data.modalities.file_table import optional, require_file, unreadable
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError, LedgerFedError

SUFFIXES: Final = (".wav", ".flac", ".ogg", ".mp3", ".aif", ".aiff", ".hea", ".dat")
_MILLIVOLTS: Final = {"v": 1e3, "uv": 1e-3, "µv": 1e-3, "μv": 1e-3}
_CUT_SHORT: Final = re.compile(r"^ *(?:data|SSND) *: (\d+) \(should be (\d+)\)", re.MULTILINE)
"""libsndfile reads a truncated file as a shorter one, and says so only in its log."""
_STREAMED: Final = 0x7FFF0000
"""A program that writes to a pipe cannot know the length, and declares at least this one."""


@dataclass(frozen=True, slots=True, eq=False)
class Recording:
    """`samples` of each channel at `rate` Hz. The channels of a sound file are named 1, 2 and so on.

    `read(start, stop)` returns [stop - start, channels], voltages in millivolts and NaN in gaps.
    """

    files: tuple[Path, ...]
    rate: float
    samples: int
    channels: tuple[str, ...]
    read: Callable[[int, int], Floats]

    @property
    def seconds(self) -> float:
        """How long the recording is."""
        return self.samples / self.rate


def open_recording(path: Path) -> Recording:
    """Return a sound file, or the WFDB record that is named by its header, its signal file or its stem.

    Raises:
        InvalidValueError: here and in `read`; the message goes on after the file's name.
    """
    is_wfdb = path.suffix in (".hea", ".dat", ".mat")
    header = path.with_suffix(".hea") if is_wfdb else Path(f"{path}.hea")
    if is_wfdb and os.path.isfile(path) and not os.path.isfile(header):
        raise InvalidValueError(f"has no WFDB header; put {header.name} beside it")
    recording = _record(header) if os.path.isfile(header) else _sound(path)
    if not recording.samples or not recording.channels or recording.rate <= 0:
        raise InvalidValueError("has no samples; copy the file again, or remove its row")
    recording.read(max(recording.samples - 2, 0), recording.samples)  # fails if the file is truncated
    return recording


def _sound(path: Path) -> Recording:
    require_file(path)
    soundfile = optional("soundfile", f"the recording {path}")
    with _reading("a recording"):
        info = soundfile.info(path)
    for declared, there in _CUT_SHORT.findall(info.extra_info):
        if int(there) < int(declared) < _STREAMED:
            raise unreadable("a recording", f"it is truncated to {there} of {declared} bytes of samples")

    def read(start: int, stop: int) -> Floats:
        with _reading("a recording, and may be truncated"):
            values = soundfile.read(path, start=start, stop=stop, always_2d=True)[0]
            return np.asarray(values).reshape(stop - start, info.channels)

    channels = tuple(str(number + 1) for number in range(info.channels))
    return Recording((path,), float(info.samplerate), info.frames, channels, read)


def _record(header: Path) -> Recording:
    require_file(header)
    wfdb = optional("wfdb", f"the WFDB record {header}")
    name = str(header.absolute().with_suffix(""))
    with _reading("a WFDB record"):
        info = wfdb.rdheader(name, rd_segments=True)
        segments = [segment for segment in getattr(info, "segments", [info]) if segment is not None]
        signals = sorted({file for segment in segments for file in segment.file_name or ()} - {"~"})
    if missing := [file for file in signals if not os.path.isfile(header.parent / file)]:
        raise InvalidValueError(f"lacks its signal file; put {missing[0]} beside {header.name}")

    def read(start: int, stop: int | None) -> Floats:
        with _reading("a WFDB record, and may be truncated"):
            # wfdb reads a record that declares no length only to its end
            record = wfdb.read_record(
                name, layout="uniform", start=start, stop=stop if info.sig_len else None
            )
            gains = [_MILLIVOLTS.get(str(signal.units).lower(), 1.0) for signal in record.metadata.signals]
            return np.asarray(record.signals.values[: None if stop is None else stop - start] * gains)

    names = [channel or str(number) for number, channel in enumerate(info.sig_name or (), 1)]
    channels = tuple(
        f"{channel} {names[: at + 1].count(channel)}" if channel in names[:at] else channel
        for at, channel in enumerate(names)
    )
    samples = info.sig_len or (len(read(0, None)) if channels else 0)
    files = (header, *(header.parent / file for file in signals))
    return Recording(files, float(info.fs), samples, channels, read)


@contextmanager
def _reading(what: str) -> Iterator[None]:
    try:
        yield
    except LedgerFedError:
        raise
    except Exception as error:  # the libraries raise errors of all kinds on damaged files
        raise unreadable(what, str(getattr(error, "error_string", error)).rstrip(".")) from error
