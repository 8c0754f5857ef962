"""Discounts an update with observed covariates, so that gates V6 and V7 admit honest members.

An observed covariate can explain nearly all of a target. Then even the fewest rows that gate V5 admits are so
precise that members' own units set them apart at gate V7, and so does lacking the covariate. Rules:
- what a model misses in a series' rows counts as noise. That model is the base model, or the fit of another
  member in the last round if half of them miss as much: the robust centre may lie with either half;
- a discount also shrinks the sampling error by which gate V6 tells members from each other and from the base
  model. So a small part of the stated noise is added as pseudo-random error.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.consensus import PastUpdate
from ledgerfed.data.regression import Information, dequantise
from ledgerfed.data.regression.random_effects import forget, with_least_residual
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.payload import Update

MOST_FITS: Final = 13
"""The most members whose fits are compared with; of more, an evenly spaced selection."""
APART: Final = 1 / 16
"""The least variance of an update's error, as a share of the stated one; with less, gate V6 finds twins."""
FROM_BASE: Final = 1 / 8
"""The least expected distance from the base model, per coefficient; five times what gate V6 asks for."""
_UNINFORMED: Final = 1e-3
"""A direction with so small a share of the largest singular value is that of a lacking covariate."""


def last_fits(history: Sequence[PastUpdate]) -> list[Floats]:
    """Return the coefficients, float64 [d], of members' updates in the newest round of a history."""
    sent = [past.update for past in history if past.round == history[-1].round]
    asked = [dequantise(u) for u in sent[:: max(1, -(-len(sent) // MOST_FITS))] if isinstance(u, Update)]
    return [np.linalg.pinv(one.R, _UNINFORMED) @ one.z for one in asked]


def discounted(
    info: Information, rows: int, theta: Floats, fits: Sequence[Floats], rng: np.random.Generator
) -> Information:
    """Return the claimed information of so many `rows` with more noise; `theta` is the base model."""
    misses = sorted(_miss(info, fit) for fit in fits) or [0.0]
    of_half = min(misses[len(misses) // 2], float(info.z @ info.z))
    share = info.n / max(info.n, _miss(info, theta), of_half)
    if share >= 1:
        return info
    noisier = with_least_residual(replace(forget(info, share), n=info.n, s2=info.s2 / share))
    sampling = share * info.residual / rows
    variance = max(0.0, APART - sampling, FROM_BASE - _miss(noisier, theta) / info.width)
    error = info.R @ np.linalg.pinv(info.R, _UNINFORMED) @ rng.normal(size=info.width)
    return replace(noisier, z=noisier.z + np.sqrt(variance) * error)


def _miss(info: Information, theta: Floats) -> float:
    return float(np.sum((info.z - info.R @ theta) ** 2))
