"""71 batches of an industrial dryer, ten tags each (`data/dryer.md`).

9,220 samples; a batch lasts 89 to 201 of them. Twelve groups of about six consecutive batches are the nodes.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import numpy as np

from ledgerfed.data.datasets.episodes import Recording, join_episodes
from ledgerfed.data.series.panel import Panel

FILE: Final = Path(__file__).parent / "data/dryer.npz"
"""What `python -m experiments.sources.dryer` makes."""
SCALE: Final = 100_000
"""Readings are stored as integers; the source has at most five decimals."""
BATCHES: Final = 71
NODES: Final = 12
NOMINAL_PERIOD: Final = 60
"""Seconds. The source says only that samples are assumed to be evenly spaced."""
UNSTATED: Final = "unstated"
"""The source names no units."""

TAGS: Final = (
    "CollectorTankLevel",
    "DifferentialPressure",
    "DryerPressure",
    "AgitatorPower",
    "AgitatorTorque",
    "AgitatorSpeed",
    "JacketTemperatureSP",
    "JacketTemperature",
    "DryerTemperatureSP",
    "DryerTemp",
)
"""The order of the shipped array, as in the source."""


BATCH: Final = Recording(
    TAGS,
    {
        "agitator": ("AgitatorPower", "AgitatorTorque", "AgitatorSpeed"),
        "pressures": ("DifferentialPressure", "DryerPressure"),
        "temperatures": ("JacketTemperature", "DryerTemp"),
        "level": ("CollectorTankLevel",),
        "setpoints": ("JacketTemperatureSP", "DryerTemperatureSP"),
    },
    NOMINAL_PERIOD,
    UNSTATED,
)
"""Nothing is known ahead. The set points least of all: their tags end in `.OP`, the output of a controller,
which answers to what was just measured and is no schedule. No reading is missing, so none is held."""


def load_industry(target: str = "AgitatorPower") -> tuple[Panel, ...]:
    """Return twelve panels, `dryer-0` to `dryer-11`, of six consecutive batches each (the last has five).

    Any tag can be the target; the others stay channels. The grid step is nominal. Between two batches lie
    `BATCH.gap` = 24 empty rows, which no lag up to 24 crosses; `datasets.episodes` returns the
    rows of each batch.
    """
    with np.load(FILE) as arrays:
        batches = np.split(arrays["tags"].T / SCALE, np.cumsum(arrays["lengths"])[:-1])
    groups = np.array_split(np.arange(BATCHES), NODES)
    return tuple(
        join_episodes(BATCH, f"dryer-{i}", target, [batches[b] for b in group])
        for i, group in enumerate(groups)
    )
