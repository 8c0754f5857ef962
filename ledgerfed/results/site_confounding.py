"""Decides whether an effect differs within sites, for regressions, log-rank tests and risk models alike.

A model with one intercept for all sites credits their different event rates to any predictor that differs
between them. So its coefficient is compared with that of a model with an intercept for each site. They differ
in either of two cases:
1. the shift is above the pooled standard error, above a tenth of the coefficient, and above what chance
   explains (Hausman's test);
2. only the pooled 95 % interval excludes no effect, and that is not by a hair.
"""

from __future__ import annotations

from math import copysign, sqrt
from statistics import NormalDist
from typing import Final

CONFOUNDED: Final = "confounding by site"
"""The kind of a note that says so."""
Z_95: Final = NormalDist().inv_cdf(0.975)
_MATERIAL: Final = 0.1
"""A change of a coefficient by this share is the usual sign of confounding."""
_HAIR: Final = 0.25
"""In standard errors. Alike sites seldom differ by more, and less keeps a test's level below 6 %."""


def differs_within_sites(pooled: float, pooled_error: float, within: float, within_error: float) -> bool:
    """Return whether a coefficient differs within sites, given both estimates with their standard errors."""
    by_chance = Z_95 * sqrt(max(0.0, within_error**2 - pooled_error**2))
    if abs(within - pooled) > max(pooled_error, by_chance, _MATERIAL * abs(pooled)):
        return True
    if not (pooled_error > 0 and within_error > 0):
        return False
    return holds_only_across_sites(abs(pooled) / pooled_error, copysign(1.0, pooled) * within / within_error)


def holds_only_across_sites(pooled_z: float, within_z: float) -> bool:
    """Return whether case 2 applies to a test, given its z statistics in the pooled effect's direction."""
    return pooled_z > Z_95 and within_z < min(Z_95, pooled_z - _HAIR)
