"""Finds the samples of a channel that its sensor did not measure.

Lost are:
- samples that are not finite;
- a fill value, such as 0 or a rail: the lowest or highest value, if the signal jumps to it and back;
- a held value: a run of equal samples that is far longer than the signal on both sides of it explains.

Not lost are zeros that the signal passes through (silence), the level at which a vibration rests, clipped
peaks, a single impulse, and any sample of a channel that is flat or has two values.

Only the stretch itself is read, so nothing after a case's time decides. Federations pin these rules by the
setting `dropouts`: other rules need another value of it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cache import Numbers
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats

_RUN: Final = 4
"""Fewer equal samples in a row are never a held value, nor a rail of a signal around zero."""
_JUMP: Final = 4
"""A fill value is at least so many usual steps away."""
_FILL_VALUES: Final = 3
_LEVELS: Final = 4096
"""Steps below this part of a signal's range are no movement, however finely they were recorded."""
_NEAR, _AROUND = 8, 32
"""So many runs on each side tell the size of a signal's steps, and the length of its natural runs."""
_BRISK: Final = 3
"""A signal whose steps are so many times its resolution rarely repeats a value."""
_SURPRISE: Final = 20
"""A held value would occur in a brisk signal with a probability below e to the minus this."""
_LONGER: Final = 12
"""Among natural repeats, a held value lasts so many times as long as nine in ten of them."""
_BASELINE: Final = 3
"""A value with so many runs may be a baseline, such as that of an ECG without noise."""
_VIBRATION: Final = 10
"""A vibration crosses its mean at least so many times a second."""


@dataclass(frozen=True, slots=True, eq=False)
class _Runs:
    """Samples as runs of equal `values`, with their `lengths`."""

    values: Floats
    lengths: Numbers

    @classmethod
    def of(cls, x: Floats) -> _Runs:
        starts = np.flatnonzero(np.diff(x, prepend=np.nan, append=np.nan))
        return cls(x[starts[:-1]], np.diff(starts))


def lost_samples(stretches: Floats, rate: float) -> Flags:
    """Return which samples of stretches [n, samples] at `rate` Hz are lost."""
    lost = ~np.isfinite(stretches)
    for row in np.flatnonzero(lost.any(axis=1) | _are_suspect(stretches)):
        x, own = stretches[row], lost[row]
        for _ in range(_FILL_VALUES):
            if (value := _fill_value(x[~own])) is None:
                break
            own |= x == value
        own[~own] = _held(x[~own], rate)
    return lost


def _are_suspect(x: Floats) -> Flags:
    """Return which stretches have a run, or an extreme that is zero or recurs; others need no closer look."""
    same = x[:, 1:] == x[:, :-1]
    suspect = (same[:, 2:] & same[:, 1:-1] & same[:, :-2]).any(axis=1)
    for extreme in (x.min(axis=1), x.max(axis=1)):
        suspect |= (extreme == 0) | ((x == extreme[:, None]).sum(axis=1) > 1)
    return np.asarray(suspect)


def _fill_value(x: Floats) -> float | None:
    """Return the lowest or highest of finite samples, if it stands for no measurement."""
    if not len(x):
        return None
    runs = _Runs.of(x)
    return next((float(value) for value in (x.min(), x.max()) if _is_fill(runs, value)), None)


def _is_fill(runs: _Runs, value: float) -> bool:
    own = runs.values == value
    lengths, others = runs.lengths[own], runs.values[~own]
    if value != 0 and lengths.sum() < 2:
        return False
    steps = np.abs(np.diff(others))
    if np.count_nonzero(steps) < (1 if value == 0 else _NEAR):
        return False
    away = np.abs(np.concatenate([[np.inf], runs.values, [np.inf]]) - value)
    jump = np.median(np.minimum(away[:-2], away[2:])[own])
    distances = np.abs(others - value)
    step, distance = np.median(steps[steps > 0]), np.median(distances)
    if jump < _JUMP * step or jump < distance / 2:
        return False
    if lengths.max() >= _RUN and np.median(runs.lengths[~own]) < _RUN:
        return True
    # Around zero, short runs at an extreme are clipped impulses.
    is_level = others.min() >= 0 or others.max() <= 0
    return bool(is_level and (value == 0 or distances.min() >= max(distance / 2, _JUMP * step)))


def _held(x: Floats, rate: float) -> Flags:
    """Return which of finite samples repeat a value that the sensor has stopped updating."""
    runs = _Runs.of(x)
    values, held = runs.values, np.zeros(len(runs.values), np.bool_)
    if len(values) <= _NEAR:
        return np.zeros(len(x), np.bool_)
    steps = np.abs(np.diff(values))
    resolution = max(steps.min(), np.ptp(values) / _LEVELS)
    is_abrupt = np.maximum(np.append(0, steps), np.append(steps, 0)) > (_BRISK - 0.5) * resolution
    is_inner = (values > values.min()) & (values < values.max()) & (np.abs(values) > 1.5 * resolution)
    long = np.flatnonzero(is_inner & (runs.lengths >= np.where(is_abrupt, _RUN, _LONGER)))
    if len(long):
        held[long] = _are_too_long(runs, long, resolution, is_abrupt[long])
    if held.any() and _is_at_rest(values[held], values[~held], len(x) / rate):
        held[:] = False
    return np.repeat(held, runs.lengths)


def _are_too_long(runs: _Runs, long: Numbers, resolution: float, is_abrupt: Flags) -> Flags:
    """Return which of the `long` runs are too long for their value, and for the quieter of their two sides.

    A run `is_abrupt` unless the signal glides into it and out of it.
    """
    sides = _sides(long, len(runs.values))
    around = np.sort(np.where(sides == long[:, None, None], 1, runs.lengths[sides]), axis=2)
    own = _usual_lengths(runs, runs.values[long])
    usual, longest = (np.maximum(around[:, :, round(q * _AROUND) - 1].max(axis=1), own) for q in (0.75, 0.9))
    near = runs.values[sides[:, :, :_NEAR]] / resolution
    steps, lengths = np.diff(near, axis=2), runs.lengths[long]
    pace = np.median(np.abs(steps), axis=2).min(axis=1)
    is_brisk = is_abrupt & (pace > _BRISK - 0.5)
    surprise = (lengths - 1) * np.log(np.maximum(2 * pace, 1))
    # A slow signal that settles or peaks hardly turns, and one that flickers between two levels hardly moves.
    turns = (steps[:, :, 1:] * steps[:, :, :-1] < 0).sum(axis=(1, 2))
    is_noisy = (turns > 2) & (np.ptp(near, axis=2).min(axis=1) > 1.5)
    is_improbable = is_brisk & (usual == 1) & (surprise >= _SURPRISE)
    return np.asarray(is_improbable | ((is_brisk | is_noisy) & (lengths >= _LONGER * longest)))


def _usual_lengths(runs: _Runs, values: Floats) -> Numbers:
    """Return the upper quartile of the lengths of each value's runs; 1 if it has too few for a baseline."""
    order = np.lexsort((runs.lengths, runs.values))
    first, end = (np.searchsorted(runs.values[order], at) for at in (values, np.nextafter(values, np.inf)))
    return np.where(end - first < _BASELINE, 1, runs.lengths[order][first + 3 * (end - first - 1) // 4])


def _sides(at: Numbers, count: int) -> Numbers:
    """Return the runs before and after some, [n, 2, _AROUND]; near an end, the other side stands in."""
    sides = at[:, None, None] + np.outer([-1, 1], np.arange(1, _AROUND + 1))
    has_room = (sides[:, :, _NEAR - 1] >= 0) & (sides[:, :, _NEAR - 1] < count)
    sides = np.where(has_room[:, :, None], sides, sides[:, ::-1])
    return np.asarray(np.pad(np.arange(count), _AROUND, "reflect")[sides + _AROUND])


def _is_at_rest(still: Floats, moving: Floats, seconds: float) -> bool:
    """Return whether all `still` values are the offset about which the others vibrate, as gravity is."""
    swings = moving - still[0]
    crossings = np.count_nonzero(np.diff(swings > 0))
    is_offset = abs(swings.mean()) <= 4 * swings.std() / np.sqrt(len(swings)) < abs(moving.mean())
    return bool(np.ptp(still) == 0 and is_offset and crossings >= _VIBRATION * seconds)
