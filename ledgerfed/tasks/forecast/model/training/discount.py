"""Lowers the precision of a forecasting update with observed covariates, so that honest members are admitted.

An update is a member's information, R and z (`data.regression.information`). They are scaled by the noise
variance, such that ‖z − Rθ‖² says by how much the coefficients θ *miss* the member's own fit. Validators
reject an update that is too far from the others for the precision that it claims (gate V7), or so near to
another or to the base model that it looks copied (gate V6).

An observed covariate, such as a sensor, can explain nearly all of a target. Then even the fewest rows that an
update may claim are so precise that members' own units set them apart at V7, and so does lacking the
covariate. Rules:

1. What a model misses in a series' rows counts as noise. That model is the base model, or the fit of another
   member in the last round if half of them miss as much: V7's robust centre may lie with either half.
2. More stated noise also shrinks the sampling error by which V6 tells members from each other and from the
   base model. So a small part of the stated noise is added to z as pseudo-random error.
"""

from __future__ import annotations

import math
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
"""The least variance of an update's error, as a share of the stated one; with less, V6 finds copies."""
FROM_BASE: Final = 1 / 8
"""The least expected distance from the base model, per coefficient; five times what gate V6 asks for."""
_UNINFORMED: Final = 1e-3
"""A direction with so small a share of the largest singular value is that of a lacking covariate."""


def last_fits(history: Sequence[PastUpdate]) -> list[Floats]:
    """Return the coefficients, float64 [d], of members' updates in the newest round of a history."""
    newest_updates = [past.update for past in history if past.round == history[-1].round]
    stride = max(1, math.ceil(len(newest_updates) / MOST_FITS))
    selected = [dequantise(update) for update in newest_updates[::stride] if isinstance(update, Update)]
    return [np.linalg.pinv(info.R, _UNINFORMED) @ info.z for info in selected]  # θ = R⁻¹z


def discounted(
    info: Information, rows: int, theta: Floats, fits: Sequence[Floats], rng: np.random.Generator
) -> Information:
    """Return the information with more noise, by rules 1 and 2; itself if it states enough.

    Args:
        info: what the member would claim: `n` rows with the noise variance `s2`, and the `residual` sum of
            squares about its own fit, in units of that variance.
        rows: how many rows the series really has, of which `info` may claim only a part.
        theta: the base model's coefficients [d].
        fits: the members' coefficients in the last round.
        rng: the source of the added error.
    """
    # Rule 1: keep so small a share of the precision that the larger miss is at most 1 a claimed row.
    misses = sorted(_squared_miss(info, fit) for fit in fits) or [0.0]
    miss_of_zeros = float(info.z @ info.z)  # no other member's fit counts as worse than a model of zeros
    median_miss = min(misses[len(misses) // 2], miss_of_zeros)
    share = info.n / max(info.n, _squared_miss(info, theta), median_miss)
    if share >= 1:
        return info
    # `forget` scales the precision down. The number of rows is put back, and the noise grows instead.
    noisier = with_least_residual(replace(forget(info, share), n=info.n, s2=info.s2 / share))

    # Rule 2: add the variance that is lacking to APART or FROM_BASE, only in directions that rows inform.
    sampling_variance = share * info.residual / rows
    distance_from_base = _squared_miss(noisier, theta) / info.width
    added_variance = max(0.0, APART - sampling_variance, FROM_BASE - distance_from_base)
    error = info.R @ np.linalg.pinv(info.R, _UNINFORMED) @ rng.normal(size=info.width)
    return replace(noisier, z=noisier.z + np.sqrt(added_variance) * error)


def _squared_miss(info: Information, theta: Floats) -> float:
    """Return ‖z − Rθ‖²: how much more `theta` errs on the rows than their own fit, in noise variances."""
    return float(np.sum((info.z - info.R @ theta) ** 2))
