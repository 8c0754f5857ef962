"""A site's estimates from its own rows alone, whose moments over the members give their heterogeneity."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.statistics.site_sums.likelihoods import Derivatives

_STEPS: Final = 80
_FLAT: Final = 1e-9
"""A direction is flat if it has less than this share of the largest information at 0."""


@dataclass(frozen=True, slots=True, eq=False)
class OwnEstimates:
    """The slopes `theta`, and the `inverse` information on the `rank` directions that are not flat.

    A slope `is_finite` unless it is constant here, follows from others, or grows without end.
    """

    theta: Floats
    inverse: Floats
    rank: int
    is_finite: np.typing.NDArray[np.bool_]


def own_estimates(derivatives: Callable[[Floats], Derivatives], z: Floats) -> OwnEstimates:
    """Return the maximum of a site's likelihood in the slopes `z`; a step moves a term by 2 SDs at most."""
    spread = np.where(np.ptp(z, axis=0) > 0, z.std(axis=0), np.inf)
    theta, least = np.zeros(z.shape[1]), None
    for _ in range(_STEPS):
        found = derivatives(theta)
        values, vectors = np.linalg.eigh(found.information() / np.outer(spread, spread))
        least = max(_FLAT * values[-1], 1e-13) if least is None else least
        steep = vectors[:, values > least]
        inverse = (steep / values[values > least]) @ steep.T
        step = inverse @ (found.gradient() / spread)
        theta = theta + step / spread / max(1, np.abs(step).max() / 2)
        if np.abs(step).max() < 1e-7:
            break
    is_finite = ((steep**2).sum(axis=1) > 1 - 1e-6) & (np.abs(step) < 1e-5)
    return OwnEstimates(theta, inverse / np.outer(spread, spread), steep.shape[1], is_finite)
