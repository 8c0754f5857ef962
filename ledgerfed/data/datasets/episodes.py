"""Puts separate episodes, such as patients' stays or batches of a process, one after another into one panel.

Rules:
- between two episodes are as many empty rows as the longest hold of a reading plus LONGEST_LAG, so that no
  row of an episode uses a reading of the one before, by lag, hold, or both;
- the modality `episode` holds the time since the episode began; it is known ahead and may be used at lag 0.
  It is empty between two episodes, which is how `episodes` finds them;
- nothing is imputed: a channel without a reading stays NaN, even for a whole episode.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.panel import Modality, Panel, align
from ledgerfed.data.series.split import Window

EPISODE: Final = "episode"
ELAPSED: Final = "elapsed"
LONGEST_LAG: Final = 24
"""The longest lag, in grid steps, that does not reach the episode before."""
NOMINAL_START: Final = np.datetime64("1970-01-05", "s")
"""A Monday. The sources have no dates: only differences between times are meaningful."""


@dataclass(frozen=True, slots=True)
class Recording:
    """What was recorded in each episode: `columns` in their order, and which of them make each modality.

    `period` is the step of the grid in seconds, `unit` that of the target. `hold` says for how many grid
    steps a reading of a modality is valid; by default for its own row only.
    """

    columns: tuple[str, ...]
    modalities: Mapping[str, tuple[str, ...]]
    period: int
    unit: str
    hold: Mapping[str, int] = field(default_factory=dict)

    @property
    def gap(self) -> int:
        """The number of empty rows between two episodes."""
        return LONGEST_LAG + max(self.hold.values(), default=0)


def join_episodes(recording: Recording, name: str, target: str, readings: Sequence[Floats]) -> Panel:
    """Return one panel from the readings of each episode, float64 [rows, columns], in their order.

    The target is removed from the channels, and so is a modality with no other channel.
    """
    values = _apart(readings, recording.gap)
    elapsed = _apart([np.arange(len(r), dtype=np.float64)[:, None] for r in readings], recording.gap)
    times = NOMINAL_START + np.arange(len(values)) * np.timedelta64(recording.period, "s")
    modalities = []
    for kind, recorded in recording.modalities.items():
        channels = tuple(channel for channel in recorded if channel != target)
        if channels:
            own = values[:, [recording.columns.index(channel) for channel in channels]]
            hold = recording.period * recording.hold.get(kind, 0)
            modalities.append(Modality(kind, channels, times, own, valid_for=hold))
    modalities.append(Modality(EPISODE, (ELAPSED,), times, elapsed, known_ahead=True, valid_for=0))
    own = values[:, recording.columns.index(target)]
    return Panel(name, recording.period, times, own, target, recording.unit, tuple(modalities))


def episodes(panel: Panel) -> tuple[Window, ...]:
    """Return the grid rows of each episode, in order; they do not touch.

    Raises:
        NotFoundError: the panel has no modality `episode`.
    """
    clock = align(replace(panel, modalities=(panel.modality(EPISODE),))).modality(EPISODE)
    running = np.concatenate([[False], ~np.isnan(clock.column(ELAPSED)), [False]])
    edges = np.flatnonzero(running[1:] != running[:-1])
    return tuple(Window(int(a), int(b)) for a, b in zip(edges[::2], edges[1::2], strict=True))


def _apart(parts: Sequence[Floats], gap: int) -> Floats:
    empty = np.full((gap, parts[0].shape[1]), np.nan)
    return np.concatenate([array for part in parts for array in (part, empty)][:-1])
