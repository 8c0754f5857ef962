"""The default configuration of a risk federation with differential privacy."""

from __future__ import annotations

from dataclasses import replace
from math import sqrt
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.secure_defaults import fewest_summands, with_privacy
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.noise import CLIP, Noise
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.basis import AUTO

ROWS: Final = 256
"""A member's sum is at most as long as that of so many equal patients. No count of the founder's sets it."""
LITTLE_NOISE: Final = 1.4
"""A third sum pays where the norm of the noise is less than that of so many patients for each member."""


def fewest_noisy(members: int, committee: int) -> int:
    """Return how many members a sum needs: three quarters, since each adds more noise if fewer suffice."""
    return max(fewest_summands(committee), 3 * members // 4)


def with_noise(
    config: FederationConfig, noise: Noise, members: int, min_members: int | None = None
) -> FederationConfig:
    """Return a risk federation's configuration with secure sums of `min_members` under this noise.

    Raises:
        InvalidValueError: the task or the model does not go with noise.
    """
    if (basis := config.risk) is None:
        raise InvalidValueError("epsilon is for risk models; leave it out for forecasts")
    if basis.ridge != AUTO:
        raise InvalidValueError(
            f"ridge is {basis.ridge}, but with epsilon the noise sets the shrinkage; leave out one of the two"
        )
    if basis.site_intercepts:
        raise InvalidValueError(
            "with site_intercepts one patient would change what all others add; leave out that or epsilon"
        )
    batches = 3 if noise.scale / CLIP * sqrt(len(basis.columns)) < LITTLE_NOISE * members else 2
    least = min_members or fewest_noisy(members, len(config.committee))
    return with_privacy(replace(config, min_updates=least), SecureSum(batches, ROWS, 1, noise=noise))
