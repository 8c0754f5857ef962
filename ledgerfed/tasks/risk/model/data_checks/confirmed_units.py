"""The values that a member vouches for when it confirms a variable's unit: those like its training cases'.

They raise no doubt in a prediction. Any other value of that variable is checked as usual.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import Column
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES, TAIL
from ledgerfed.tasks.risk.model.data_checks.checks import Variable

_LEAST_WIDTH_DIVISOR: Final = 10
"""A range counts as at least as wide as the sum of its ends over this: a fifth of its middle."""


@dataclass(frozen=True, slots=True)
class Confirmed:
    """The range in which a member has confirmed the values of a feature."""

    modality: str
    feature: str
    low: float
    high: float

    def has(self, column: Column, value: float) -> bool:
        """Return whether a column's value is confirmed by this range."""
        is_same = (column.modality, column.feature) == (self.modality, self.feature)
        return is_same and self.low <= value <= self.high


def confirmed_ranges(
    encoded: Mapping[str, Encoded], variables: Collection[Variable]
) -> tuple[Confirmed, ...]:
    """Return the range of each feature of these variables."""
    ranges = []
    for name, modality in encoded.items():
        for feature, values in zip(modality.features, modality.values.T, strict=True):
            if (name, feature.variable) in variables:
                low, high = _widen_range(values[~np.isnan(values)])
                ranges.append(Confirmed(name, feature.name, low, high))
    return tuple(ranges)


def unconfirmed(encoded: Mapping[str, Encoded], ranges: Iterable[Confirmed]) -> Mapping[str, Encoded]:
    """Return the encodings with the values in these ranges unknown."""
    blanked = dict(encoded)
    for confirmed in ranges:
        name = confirmed.modality
        if name not in blanked:
            continue
        # The caller's values must stay, so a modality is copied before its first change.
        if blanked[name] is encoded[name]:
            blanked[name] = replace(encoded[name], values=encoded[name].values.copy())
        modality = blanked[name]
        for feature, values in zip(modality.features, modality.values.T, strict=True):
            if feature.name == confirmed.feature:
                values[(confirmed.low <= values) & (values <= confirmed.high)] = np.nan
    return blanked


def _widen_range(values: Floats) -> tuple[float, float]:
    """Return the values' range, widened by its width to both sides; with too few values, all are in it."""
    if len(values) < FEWEST_VALUES:
        return -np.inf, np.inf
    low, high = np.quantile(values, [TAIL, 1 - TAIL]).tolist()
    # A few machines may all run at one setting, and their range would then have no width.
    width = max(high - low, abs(low + high) / _LEAST_WIDTH_DIVISOR)
    return low - width, high + width
