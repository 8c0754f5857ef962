"""The encoder "bands": band energies, shape statistics and MFCCs of sound, vibration and biosignals.

Rules:
- `ds` is a recording's start, and a case uses the last `seconds` of the samples before its own time;
- with dated = "end", `ds` is when the whole recording was known;
- with dated = "auto", a clip that is dated at exactly a case's time is known as a whole, unless a later case
  lies within it: then it is a recording that is still running. A longer recording is never taken for one that
  has ended.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cache import Cache, Numbers
from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, ModalityTable, Work
from ledgerfed.data.modalities.file_table import (
    FileTable,
    Positions,
    by_unit,
    file_table,
    mean_by_case,
    newest,
    unused,
)
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.signals.band_settings import CLIP, SETTINGS, BandSettings, band_settings
from ledgerfed.data.modalities.signals.band_windows import LEAST_PAST, columns_of, features_at
from ledgerfed.data.modalities.signals.mfcc import is_steady
from ledgerfed.data.modalities.signals.recording_files import SUFFIXES, Recording, open_recording
from ledgerfed.data.modalities.signals.waveform import MOST_GAPS, MOST_LOST, USABLE
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Settings

_RECIPE: Final = "bands 2"
"""Changes whenever a window's features do, so that no cache holds old ones."""
_SAMPLE: Final = 200
"""So many of the founder's recordings decide the defaults."""
_HEARD: Final = 10
"""So many seconds of each are read for that."""


class BandEnergies:
    """Log energies in bands of frequency, RMS, kurtosis, crest factor, skewness and MFCCs of each channel."""

    name = "bands"

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings; InvalidValueError: one is malformed, or a recording cannot be read."""
        options = Options(self.name, SETTINGS, {"dropouts": True, **chosen}, table)
        files = file_table(table, str(chosen.get("column", "")), SUFFIXES, "recordings")
        rows = range(0, len(files), -(-len(files) // _SAMPLE))
        plan = band_settings(options, [_opened(files, row) for row in rows])
        has_default_mfcc = plan.mfcc and "mfcc" not in chosen
        if has_default_mfcc and 2 * sum(_is_steady(files, row) for row in rows) > len(rows):
            plan = replace(plan, mfcc=0)
        return plan.pinned()

    def weights(self, settings: Settings) -> str:  # noqa: ARG002
        """Return "": there are no weights."""
        return ""

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the features; InvalidValueError: a recording cannot be read, or none has the channels."""
        plan = band_settings(Options(self.name, SETTINGS, settings, table))
        files = file_table(table, plan.column, SUFFIXES, "recordings")
        recipe = _RECIPE, plan.seconds, plan.channels, plan.rate, plan.edges, plan.dropouts
        cache = Cache(
            work.cache, (*recipe, plan.mfcc) if plan.mfcc else recipe, plan.measured + len(plan.channels)
        )
        remarks, losses = defaultdict[str, list[int]](list), dict[int, Floats]()
        used, parts, strangers = set[int](), [], []
        for row, recording, at, elapsed in recordings_in_use(files, cases, plan, remarks, work):
            used.add(row)
            if set(columns_of(recording, plan)) == {None}:
                strangers.append(row)
            with files.blaming(row):
                values, lost, said = _encoded(recording, elapsed, plan, cache)
            if lost.any():
                losses[row] = lost
            parts.append((at, values))
            if table.clock is Clock.NONE and len(np.unique(cases.times[at])) > 1:
                said.append("cases at different times get the same features; give the file's start as ds")
            for remark in said:
                remarks[remark].append(row)
        if strangers and len(strangers) == len(used):
            raise _without_channels(files, strangers[0], plan)
        values = mean_by_case(parts, len(cases), len(plan.features))
        notes = [note for remark, rows in remarks.items() for note in files.note(rows, remark)]
        notes = [
            *files.notes,
            *_on_losses(files, losses, plan),
            *notes,
            *unused(files, used, cases),
            *cache.notes,
        ]
        return Encoded(plan.features, values, np.asarray(~np.isnan(values).all(axis=1)), tuple(notes))


def recordings_in_use(
    files: FileTable, cases: Cases, plan: BandSettings, remarks: dict[str, list[int]], work: Work
) -> Iterator[tuple[int, Recording, Positions, Floats]]:
    """Yield each row that cases use: its recording, their positions, and the seconds of it that each may see.

    The rows of which there is something to say are added to `remarks`.
    """
    known = _known(files, cases, plan, remarks)
    used = newest(files, known, cases)
    for done, (row, at) in enumerate(used.items()):
        work.on_progress(f"recordings of {files.origin}", done, len(used))
        is_whole = known[row] == files.times[row]
        elapsed = np.full(len(at), np.inf) if is_whole else cases.times[at] - files.times[row]
        yield row, _opened(files, row), at, elapsed
    work.on_progress(f"recordings of {files.origin}", len(used), len(used))


def ends_of(recording: Recording, elapsed: Floats) -> Numbers:
    """Return the number of samples before each case that comes so many seconds after the start."""
    return np.asarray(np.clip(np.rint(elapsed * recording.rate), 1, recording.samples), np.int64)


def _opened(files: FileTable, row: int) -> Recording:
    with files.blaming(row):
        return open_recording(files.path(row))


def _is_steady(files: FileTable, row: int) -> bool:
    recording = _opened(files, row)
    with files.blaming(row):
        samples = recording.read(0, min(recording.samples, round(_HEARD * recording.rate)))
    return is_steady(samples, recording.rate)


def _without_channels(files: FileTable, row: int, plan: BandSettings) -> InvalidValueError:
    return files.refusal(
        row,
        f"has the channels {', '.join(_opened(files, row).channels)}, and no file has any of the "
        f"federation's: {', '.join(plan.channels)}; name the channels alike, or leave out this modality",
    )


def _known(files: FileTable, cases: Cases, plan: BandSettings, remarks: dict[str, list[int]]) -> Floats:
    """Return from when on each recording can be used; that is its own time if it is then known as a whole."""
    if plan.dated == "end":
        return files.times
    known, long = files.times + plan.shortest * (1 - 1e-3), []
    for row, gap in _dated_at_a_case(files, cases) if plan.dated == "auto" else ():
        seconds = _opened(files, row).seconds
        if gap < seconds:
            continue
        if seconds > CLIP:
            long.append(row)
        else:
            known[row] = files.times[row]
            remarks[
                "dated at the time of a case, and so taken to be complete by then; if ds is the start of the "
                'recording, set dated = "start", else dated = "end"'
            ].append(row)
    remedy = 'set dated = "end" if it was complete by then, or else dated = "start"'
    problem = f"longer than {CLIP:g} seconds and dated at the time of a case, which would see none of it"
    blind, recorded = {(files.units[row], files.times[row]) for row in long}, set(files.units)
    if 2 * len(blind) > sum(unit in recorded for unit in cases.units):
        raise files.refusal(long[0], f"is {problem}; {remedy}")
    remarks[f"{problem}; {remedy}"].extend(long)
    return known


def _dated_at_a_case(files: FileTable, cases: Cases) -> Iterator[tuple[int, float]]:
    """Yield the rows with the time of a case, each with the seconds to the next case that would use it."""
    cases_of = by_unit(cases.units)
    for unit, rows in by_unit(files.units).items():
        if unit not in cases_of:
            continue
        times = np.append(np.unique(cases.times[cases_of[unit]]), np.inf)
        starts = np.append(np.unique(files.times[rows]), np.inf)
        for row in rows[np.isin(files.times[rows], times)].tolist():
            case, start = (
                later[np.searchsorted(later, files.times[row], "right")] for later in (times, starts)
            )
            yield row, case - files.times[row] if case < start else np.inf


def _encoded(
    recording: Recording, elapsed: Floats, plan: BandSettings, cache: Cache
) -> tuple[Floats, Floats, list[str]]:
    """Return the features of cases so many seconds after a recording's start, and remarks on it.

    Between them stands the share of the cases' windows that each channel has lost.
    """
    if recording.seconds < plan.shortest or recording.samples < 4:
        remark = f"not used, since they are shorter than the {plan.shortest:.3g} seconds of the lowest band"
        return np.full((len(elapsed), len(plan.features)), np.nan), np.zeros(len(plan.channels)), [remark]
    ends = ends_of(recording, elapsed)
    values, lost = features_at(recording, ends, plan, cache)
    there = np.array([column is not None for column in columns_of(recording, plan)])
    is_unknown = np.isnan(values[:, : plan.measured]).reshape(len(ends), len(there), -1)[:, there].all(axis=2)
    lacking = [name for name, has in zip(plan.channels, there, strict=True) if not has]
    others = [name for name in recording.channels if name.casefold() not in map(str.casefold, plan.channels)]
    window, most = plan.seconds * recording.rate, MOST_LOST if plan.dropouts else MOST_GAPS
    highest = "the highest and the MFCCs" if plan.mfcc else "the highest"
    remarks = {
        f"without the channels {', '.join(lacking)}, whose features are unknown": lacking,
        f"the channels {', '.join(others)} are not used, only {', '.join(plan.channels)}": others,
        f"sampled too slowly for the bands up to {plan.edges[-1]:g} Hz, so {highest} are unknown": (
            recording.rate < plan.rate and USABLE * recording.rate < plan.edges[-1]
        ),
        f"a channel is flat in a case's window, or lacks over {most:.0%} of it, and so is unknown": (
            is_unknown.any()
        ),
        f"a case comes less than {plan.seconds:g} seconds after the start, and uses only that part; "
        'set seconds to a shorter window, or dated = "end" if ds is the end of the recording': (
            (ends < min(window - 1, recording.samples)).any()
        ),
        f"a case comes after the end, and uses only the last {plan.seconds:g} seconds; raise seconds": (
            recording.samples > window + 1 and (elapsed > recording.seconds + plan.seconds).any()
        ),
        f"a case has fewer than {LEAST_PAST} windows before its own, so its changes are unknown": (
            plan.past and (ends < (LEAST_PAST + 1) * round(window)).any()
        ),
    }
    return values, lost.mean(axis=0), [remark for remark, holds in remarks.items() if holds]


def _on_losses(files: FileTable, losses: Mapping[int, Floats], plan: BandSettings) -> tuple[str, ...]:
    """Return a note on how much the rows with `losses` [channels] have lost, and what was done about it."""
    if not losses:
        return ()
    shares = np.array([*losses.values()])
    worst = files.names[[*losses][shares.max(axis=1).argmax()]]
    channels = [name for name, own in zip(plan.channels, shares.T, strict=True) if own.any()]
    done = "short gaps are bridged by straight lines"
    if plan.dropouts:
        done = (
            "dropouts (gaps, zeros, a held or a rail value) are left out, and the features are those of the "
            "valid samples; if such values are measurements, the founder sets dropouts = false"
        )
    return files.note(
        losses,
        f"samples are missing in a case's window, in the channels {', '.join(channels)}: "
        f"{100 * shares[shares > 0].mean():.3g}% on average, and {100 * shares.max():.3g}% in {worst}; "
        f"{done}",
    )
