"""Pins where a usual code such as 999 or -9 stands for a missing value, though the founder never wrote it.

The bounds follow from the shared units, so they disclose nothing more, and a cell is read by itself.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.protocol.encoding import BOUNDS, Encoding
from ledgerfed.protocol.risk.basis import Column
from ledgerfed.tasks.risk.model.data_checks.checks import CLEARLY_POSITIVE, leading

_ENCODERS: Final = ("static", "columns", "window", "events")
_REACH: Final = 4.0
"""Real values lie up to so many scales from the centre."""
_CODE_FACTOR: Final = 2.5
"""A code is at least so many times as large as the farthest real value."""
_SCALES_BELOW: Final = 3.0
"""Beside a clearly positive centre, a negative number is a code if it lies so many scales below it."""
_LARGEST_EXPONENT: Final = 100
"""It keeps a bound finite, whatever the units are."""


def with_bounds(encoding: Encoding, encoded: Encoded, columns: Sequence[Column]) -> Encoding:
    """Return the encoding with bounds for each measured variable that is not declared free of codes."""
    if encoding.encoder not in _ENCODERS:
        return encoding
    units = {column.feature: column for column in columns if column.modality == encoding.name}
    settings = encoding.settings
    free_of_codes = {name for name, codes in settings.get("missing", {}).items() if not codes}
    measured = {*settings["variables"], *settings.get("attributes", ())} - free_of_codes

    bounds = {}
    for _, feature in leading(encoded):
        if feature.name in units and feature.variable in measured:
            rounded = [float(f"{bound:.2g}") for bound in _compute_bounds(units[feature.name])]
            bounds[feature.variable] = [f"{bound:g}" for bound in rounded]
    if not bounds:
        return encoding
    return replace(encoding, settings={**settings, BOUNDS: bounds})


def _compute_bounds(column: Column) -> tuple[float, float]:
    """Return the recorded values below and above which a usual code stands for a missing value."""
    centre, scale = float(column.centre), float(column.scale)
    reach = _REACH * scale
    if column.coarse:  # the true scale may be twice that of a range
        reach *= 2
    if column.log_shift is not None:  # only a variable without negative values enters by its logarithm
        return 0.0, _CODE_FACTOR * float(np.exp(min(centre + reach, _LARGEST_EXPONENT)))
    upper = _CODE_FACTOR * (abs(centre) + reach)
    if centre > CLEARLY_POSITIVE * scale:
        return min(0.0, centre - _SCALES_BELOW * scale), upper
    return -upper, upper
