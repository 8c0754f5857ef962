"""Fits the terms of a new risk federation's secure sums to the size of its members, so that every sum opens.

Rules, for what the founder has not set:
- a member gives FEWEST_UNITS patients or machines to a sum. Where most members have fewer, `min_cases` is
  lower, and a sum needs more members in return: as many units of honest members stand behind it as before;
- the totals of shared units are summed only if enough members can spare the units for them. Otherwise the
  founder's ranges stay the units;
- there are no more batches than the smallest member that a sum needs can fill. Else the later sums would
  never open, and the large members' other cases would stay out;
- the model is fitted by descent, unless the founder asks for `batches`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from statistics import median_high
from typing import Final

from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.quorum import Threshold
from ledgerfed.protocol.versions import rules_of

STEPS: Final = 16
SPARE: Final = 4
"""A member can spare `min_cases` units for the totals if it has so many times as many."""


def with_risk_sums(
    config: FederationConfig,
    wanted: SecureSettings,
    usual: SecureSum,
    units: Sequence[int],
    *,
    by_descent: bool = True,
) -> FederationConfig:
    """Return a new federation's open configuration with secure sums, for members with so many `units` each.

    `usual` are the terms for an ordinary member, from `risk_defaults.risk_privacy`. Unless it is fitted
    `by_descent`, the model takes one pass over as many batches as suit the members.
    """
    config, min_cases = wanted.applied(config, usual), wanted.min_cases or usual.min_cases
    if wanted.min_cases is None and wanted.min_members is None:
        min_cases, members = _smallest_sum(config, min_cases, units)
        config = replace(config, min_updates=members)
    smallest = min(sorted(units)[-config.min_updates :])
    has_totals = usual.shared_units and smallest >= SPARE * min_cases
    if wanted.batches is None and by_descent:
        rows = usual.rows * usual.batches if rules_of(config).fits_unlike_members else 1
        privacy = SecureSum(batches=1, rows=rows, min_cases=min_cases, shared_units=has_totals, steps=STEPS)
        return replace(config, privacy=privacy)
    batches = wanted.batches or max(1, min(usual.batches, smallest // min_cases - has_totals))
    rows = usual.rows * usual.batches // batches
    privacy = replace(usual, batches=batches, rows=rows, min_cases=min_cases, shared_units=has_totals)
    return replace(config, privacy=privacy)


def _smallest_sum(config: FederationConfig, usual: int, units: Sequence[int]) -> tuple[int, int]:
    """Return the least units of each member in a sum, and its least members; the usual ones if none do."""
    behind, possible = usual * (config.min_updates - config.faults), []
    for each in range(usual, 0, -1):
        needed = config.faults + (behind + each - 1) // each
        if Threshold(frozenset(range(len(units))), needed).is_met(
            k for k, n in enumerate(units) if n >= each
        ):
            possible.append((median_high(units) >= each, each, needed))
    return max(possible)[1:] if possible else (usual, config.min_updates)
