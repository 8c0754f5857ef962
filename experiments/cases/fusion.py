"""Adds up members' information in floats, and combines the sum with a member's own.

A sum of information is the information of the pooled rows, so with honest members the fused coefficients
equal the centralised weighted least-squares fit (Zhu, Li, Wang 2019, arXiv 1908.04904).
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from ledgerfed.data.regression.information import Information
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.personalisation import KAPPA


def fuse(informations: Sequence[Information], weights: Sequence[float]) -> tuple[Floats, Floats]:
    """Return θ = Λ⁻¹ Σ w Rᵀz, float64 [d], and Λ = Σ w RᵀR, float64 [d, d].

    Λ itself is never factorised: θ comes from a QR of the stacked √w R, which keeps half the digits more.

    Raises:
        InvalidValueError: nothing to fuse, widths differ, or a weight is negative or all are zero.
    """
    widths = {info.width for info in informations}
    if len(widths) != 1 or len(weights) != len(informations):
        raise InvalidValueError(
            f"fusing needs updates of one width with a weight each, got the widths {sorted(widths)}, "
            f"{len(informations)} updates and {len(weights)} weights"
        )
    if min(weights) < 0 or not sum(weights) > 0:
        raise InvalidValueError(f"weights must not be negative nor all zero, got {list(weights)}")
    roots = [float(np.sqrt(w)) for w in weights]
    R = np.vstack([root * info.R for root, info in zip(roots, informations, strict=True)])
    z = np.concatenate([root * info.z for root, info in zip(roots, informations, strict=True)])
    theta, _, rank, _ = np.linalg.lstsq(R, z)
    if rank < R.shape[1]:
        raise InvalidValueError(f"the fused information has rank {rank} of {R.shape[1]}; give a ridge")
    return theta, R.T @ R


def personal(own: Information, theta: Floats, precision_mean: Floats, kappa: float = KAPPA) -> Floats:
    """Return (P + κP̄)⁻¹ (Rᵀz + κP̄θ), float64 [d]: own coefficients with the global model as prior.

    Args:
        own: the node's information, P = RᵀR.
        theta: coefficients of the global model [d].
        precision_mean: precision of an average contributor P̄ [d, d] (Λ / contributors).
        kappa: weight of the prior; 0 ignores the global model, ∞ gives it unchanged.
    Raises:
        InvalidValueError: kappa is negative.
    """
    if kappa < 0:
        raise InvalidValueError(f"kappa must be at least 0, got {kappa}")
    prior = kappa * precision_mean
    return np.asarray(np.linalg.solve(own.precision() + prior, own.eta() + prior @ theta), dtype=np.float64)
