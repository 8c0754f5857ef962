"""A site's estimates from its own rows alone, whose moments over the members give their heterogeneity."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.statistics.site_sums.likelihoods import Derivatives

_MOST_STEPS: Final = 80
_LONGEST_STEP: Final = 2
"""Steps are measured by their largest move of a slope, times the SD of its term."""
_LAST_STEP: Final = 1e-7
_SETTLED_STEP: Final = 1e-5
"""A slope whose last move is longer than this is taken to grow without end."""
_FLAT: Final = 1e-9
"""A direction is flat if it has less than this share of the largest information at 0."""
_LEAST_INFORMATION: Final = 1e-13
"""A direction with less is flat too, so that rows without any information have no steep one."""
_LARGEST_FLAT_SHARE: Final = 1e-6
"""The rows determine a slope only if less of its axis, in squares, lies in flat directions."""


@dataclass(frozen=True, slots=True, eq=False)
class OwnEstimates:
    """The maximum of a site's likelihood in d slopes.

    Attributes:
        theta: the slopes [d].
        inverse: the inverse information [d, d], on the directions that are not flat.
        rank: the number of those directions.
        is_finite: false for each slope [d] that is constant here, follows from others, or grows without end.
    """

    theta: Floats
    inverse: Floats
    rank: int
    is_finite: np.typing.NDArray[np.bool_]


def own_estimates(derivatives: Callable[[Floats], Derivatives], z: Floats) -> OwnEstimates:
    """Return the maximum of a site's likelihood in the slopes `z` [n, d], by Newton's method."""
    spread = _measure_spread(z)
    theta = np.zeros(z.shape[1])
    flat_limit = None
    for _ in range(_MOST_STEPS):
        at_theta = derivatives(theta)
        inverse, steep_directions, flat_limit = _invert(at_theta.information(), spread, flat_limit)
        step = inverse @ (at_theta.gradient() / spread)
        length = np.abs(step).max()
        theta = theta + step / spread / max(1, length / _LONGEST_STEP)
        if length < _LAST_STEP:
            break
    has_settled = np.abs(step) < _SETTLED_STEP
    return OwnEstimates(
        theta=theta,
        inverse=inverse / np.outer(spread, spread),
        rank=steep_directions.shape[1],
        is_finite=_are_determined(steep_directions) & has_settled,
    )


def first_step(gradient: Floats, information: Floats, z: Floats) -> OwnEstimates:
    """Return one Newton step in the slopes `z`; it is finite even if the maximum is not."""
    spread = _measure_spread(z)
    inverse, steep_directions, _ = _invert(information, spread, None)
    inverse = inverse / np.outer(spread, spread)
    return OwnEstimates(
        theta=inverse @ gradient,
        inverse=inverse,
        rank=steep_directions.shape[1],
        is_finite=_are_determined(steep_directions),
    )


def _measure_spread(z: Floats) -> Floats:
    """Return each term's SD. A constant one gets an infinite SD, so that its slope stays 0."""
    return np.where(np.ptp(z, axis=0) > 0, z.std(axis=0), np.inf)


def _invert(information: Floats, spread: Floats, flat_limit: float | None) -> tuple[Floats, Floats, float]:
    """Return the standardised inverse on the steep directions, those [d, rank], and the flat ones' limit."""
    eigenvalues, eigenvectors = np.linalg.eigh(information / np.outer(spread, spread))
    if flat_limit is None:
        flat_limit = max(_FLAT * float(eigenvalues[-1]), _LEAST_INFORMATION)
    is_steep = eigenvalues > flat_limit
    steep_directions = eigenvectors[:, is_steep]
    return (steep_directions / eigenvalues[is_steep]) @ steep_directions.T, steep_directions, flat_limit


def _are_determined(steep_directions: Floats) -> np.typing.NDArray[np.bool_]:
    return np.asarray((steep_directions**2).sum(axis=1) > 1 - _LARGEST_FLAT_SHARE)
