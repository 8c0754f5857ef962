"""Standardises each column by its own mean and spread in the training window.

Mean and scale never leave the node; the federation gets standardised columns only, so that members of
different size are comparable.

Where the federation takes the target in logarithms, for series whose changes grow with their level, mean and
spread are those of asinh(x / u). That is about log(2x / u) for values far above u, and linear around 0, so
one formula works for series without zeros, with zeros, and with both signs.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, quantiles, usual_size
from ledgerfed.data.series.bounds import bounds
from ledgerfed.data.series.panel import Panel
from ledgerfed.data.series.split import Window
from ledgerfed.errors import InvalidValueError

BEND: Final = 0.3
"""The share of the median value below which the scale is linear rather than logarithmic."""
FARTHEST: Final = 4.0
"""The limit of forecasts made in logarithms, as a multiple of the largest value so far: a small error in
logarithms is a large one in the target's own unit."""
FEWEST_CHANGES: Final = 10
TARGET: Final = "target"
"""The name of the target's column."""


@dataclass(frozen=True, slots=True)
class Standardisation:
    """`moments` are mean and standard deviation by column, in the training window.

    The deviation is 0 where the column was constant or missing. `bend` is the u of a target in logarithms,
    None for others. `limits` are the smallest and largest possible forecasts of the target: 0 if the series
    never had that sign, a bound at which it stands (`series.bounds`), and `FARTHEST` times its largest size
    for logarithms.
    """

    moments: Mapping[str, tuple[float, float]]
    bend: float | None = None
    limits: tuple[float, float] = (-np.inf, np.inf)


def channel_column(modality: str, channel: str) -> str:
    """Return the name of a channel's column."""
    return f"{modality}/{channel}"


def standardisation(panel: Panel, window: Window, *, logarithm: bool = False) -> Standardisation:
    """Return mean and standard deviation (population, NaN left out) of an aligned panel in `window`.

    With `logarithm`, those of the target's logarithms. The limits follow from all rows up to the window's
    end.
    Raises:
        InvalidValueError: the window holds no value of the target.
    """
    target = panel.target[window.rows]
    if np.isnan(target).all():
        raise InvalidValueError(f"{panel.name!r} has no target in rows {window.start}..{window.stop - 1}")
    u = bend(target) if logarithm else None
    moments = {TARGET: _moments(target if u is None else np.arcsinh(target / u))}
    for modality in panel.modalities:
        for channel, values in zip(modality.channels, modality.values[window.rows].T, strict=True):
            moments[channel_column(modality.name, channel)] = _moments(values)
    return Standardisation(moments, u, _limits(panel.target[: window.stop], logarithm))


def bend(values: Floats) -> float:
    """Return u for a series: `BEND` times its median absolute value without zeros; 1 if all are zero."""
    return BEND * usual_size(values) or 1.0


def log_gain(panel: Panel) -> float:
    """Return the gain in log likelihood per value when seasonal changes are taken in logarithms.

    After Box and Cox 1964, Journal of the Royal Statistical Society B 26. 0 if there are too few.
    """
    values, lag, u = panel.target, panel.frequency.season, bend(panel.target)
    logarithms = np.arcsinh(values / u)
    changes = [v[lag:] - v[:-lag] for v in (values, logarithms)]
    there = ~np.isnan(changes[0])
    own, other = (_usual_spread(change[there]) if there.any() else 0.0 for change in changes)
    if there.sum() < FEWEST_CHANGES:
        return 0.0
    if not own or not other:
        return -np.inf if not own else np.inf
    return float(np.log(own / other)) - float(np.log(np.hypot(values[lag:][there], u)).mean())


def _usual_spread(values: Floats) -> float:
    """Return the standard deviation winsorised at 95 %, since rare jumps say little."""
    apart = np.abs(values - values.mean())
    return float(np.sqrt(np.mean(np.minimum(apart, quantiles(apart, 0.95)) ** 2)))


def _limits(values: Floats, logarithm: bool) -> tuple[float, float]:
    most = FARTHEST * float(np.nanmax(np.abs(values))) if logarithm else np.inf
    low, high = bounds(values)
    return max(low, 0.0 if np.nanmin(values) >= 0 else -most), min(
        high, 0.0 if np.nanmax(values) <= 0 else most
    )


def _moments(values: Floats) -> tuple[float, float]:
    known = values[~np.isnan(values)]
    # ptp, not std: the deviation of a constant column is rounding noise, not zero
    spread = float(known.std()) if known.size and np.ptp(known) else 0.0
    return float(known.mean()) if known.size else 0.0, spread
