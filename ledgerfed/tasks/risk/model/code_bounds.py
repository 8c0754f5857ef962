"""Pins where a usual code such as 999 or -9 stands for a missing value, though the founder never wrote it.

The bounds follow from the shared units, so they disclose nothing more, and a cell is read by itself.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.protocol.encoding import BOUNDS, Encoding
from ledgerfed.protocol.risk.basis import Column
from ledgerfed.tasks.risk.model.checks import leading

_ENCODERS: Final = ("static", "columns", "window", "events")
_REACH, _ABOVE = 4.0, 2.5
"""A code is so many times as large as a value that lies so many scales from the centre."""
_POSITIVE, _BELOW = 2.0, 3.0
"""With a centre so many scales above 0, a negative number is a code if it lies so many scales below."""


def with_bounds(encoding: Encoding, encoded: Encoded, columns: Sequence[Column]) -> Encoding:
    """Return the encoding with bounds for each measured variable that is not declared free of codes."""
    if encoding.encoder not in _ENCODERS:
        return encoding
    units = {column.feature: column for column in columns if column.modality == encoding.name}
    settings = encoding.settings
    free = {name for name, codes in settings.get("missing", {}).items() if not codes}
    measured = {*settings["variables"], *settings.get("attributes", ())} - free
    bounds = {
        feature.variable: [f"{float(f'{bound:.2g}'):g}" for bound in _bounds(units[feature.name])]
        for _, feature in leading(encoded)
        if feature.name in units and feature.variable in measured
    }
    return replace(encoding, settings={**settings, BOUNDS: bounds}) if bounds else encoding


def _bounds(column: Column) -> tuple[float, float]:
    centre, scale = float(column.centre), float(column.scale)
    reach = _REACH * scale * (2 if column.coarse else 1)  # the true scale may be twice that of a range
    if column.log_shift is not None:
        return 0.0, _ABOVE * float(np.exp(min(centre + reach, 100)))
    far = _ABOVE * (abs(centre) + reach)
    return min(0.0, centre - _BELOW * scale) if centre > _POSITIVE * scale else -far, far
