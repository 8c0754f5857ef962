"""The two forms of an ARMA: polynomials in the lag operator B, and a state space driven by innovations.

A search moves the polynomials, so they come with their derivatives. A factor 1 − Σ φᵢ Bⁱ has all roots
outside the unit circle exactly when its partial autocorrelations lie in (−1, 1), so searching in them keeps
an autoregression stationary and a moving average invertible (Barndorff-Nielsen & Schou 1973, J. Multivariate
Analysis 3, 408-419).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.orders import Order

_DOUBLINGS: Final = 24
_FEW_STATES: Final = 4
_FADED: Final = 1e-13


@dataclass(frozen=True, slots=True, eq=False)
class Polynomials:
    """φ(B) = 1 − Σ aₖ Bᵏ, and θ(B) Θ(B^s) = 1 + Σ bₖ Bᵏ, of which `theta` and `seasonal` are the factors.

    `ar` and `ma` hold aₖ and bₖ by lag, in increasing order; `jacobian` is ∂(a, b) / ∂(partials), float64
    [ar lags + ma lags, partials].
    """

    theta: list[float]
    seasonal: list[float]
    ar: dict[int, float]
    ma: dict[int, float]
    jacobian: Floats

    @property
    def ar_polynomial(self) -> Floats:
        """The coefficients of φ, the first is 1."""
        return dense(self.ar, -1.0)

    @property
    def ma_polynomial(self) -> Floats:
        """The coefficients of θΘ, the first is 1."""
        return dense(self.ma, 1.0)


def polynomials(order: Order, partials: Sequence[float]) -> Polynomials:
    """Return the polynomials with these partial autocorrelations of φ, −θ and −Θ, one after another."""
    phi, phi_x = step_up(partials[: order.p])
    minus, minus_x = step_up(partials[order.p : order.p + order.q])
    seasonal = [-value for value in partials[order.p + order.q :]]
    theta = [-value for value in minus]
    ma, native = with_season(theta, seasonal, order.season)
    jacobian = np.zeros((order.p + len(ma), len(partials)))
    jacobian[order.p :, order.p :] = -native
    if order.p:
        jacobian[: order.p, : order.p] = phi_x
    if order.q > 1:
        jacobian[order.p :, order.p : order.p + order.q] = -native[:, : order.q].dot(minus_x)
    return Polynomials(theta, seasonal, {i + 1: value for i, value in enumerate(phi)}, ma, jacobian)


def step_up(partials: Sequence[float]) -> tuple[list[float], list[list[float]]]:
    """Return φ₁..φₚ from partial autocorrelations, and the Jacobian ∂φᵢ/∂kⱼ as rows i."""
    phi: list[float] = []
    jacobian: list[list[float]] = []
    for k in partials:
        turned = phi[::-1]
        jacobian = [
            [own - k * other for own, other in zip(row, back, strict=True)] + [-value]
            for row, back, value in zip(jacobian, jacobian[::-1], turned, strict=True)
        ]
        jacobian.append([0.0] * len(phi) + [1.0])
        phi = [own - k * other for own, other in zip(phi, turned, strict=True)] + [k]
    return phi, jacobian


def with_season(
    theta: Sequence[float], seasonal: Sequence[float], season: int
) -> tuple[dict[int, float], Floats]:
    """Return the product (1 + Σ θᵢ Bⁱ)(1 + Θ B^season) = 1 + Σ bₖ Bᵏ; `seasonal` holds Θ or nothing.

    Returns:
        the coefficients bₖ by lag, in increasing order, and ∂b/∂(θ, Θ) float64 [lags, coefficients].
    """
    coefficients = {i + 1: value for i, value in enumerate(theta)}
    native = np.eye(len(theta) + len(seasonal))
    for big in seasonal:
        coefficients |= {season: big} | {season + i + 1: value * big for i, value in enumerate(theta)}
        native = np.vstack([native, np.column_stack([big * np.eye(len(theta)), theta])])
    return coefficients, native


def dense(coefficients: dict[int, float], sign: float) -> Floats:
    """Return 1 + sign · Σ cₖ Bᵏ as an array, float64 [largest lag + 1]."""
    polynomial = np.zeros(1 + max((0, *coefficients)))
    polynomial[0] = 1.0
    for lag, value in coefficients.items():
        polynomial[lag] = sign * value
    return polynomial


@dataclass(frozen=True, slots=True, eq=False)
class InnovationsForm:
    """s' = F s + K e and w = s[0] + e, with e of variance 1.

    F float64 [m, m] companion, K [m], and the covariance P = F P Fᵀ + K Kᵀ of the state before any value.
    `ar` [m] are the coefficients of φ(B) Φ(B^s) behind the 1.
    """

    ar: Floats
    F: Floats
    K: Floats
    P: Floats

    def advance(self, states: Floats) -> Floats:
        """Return F times states [m] or [m, n], by shifting, which gives the same bits on every machine."""
        moved = np.zeros_like(states)
        moved[:-1] = states[1:]
        moved -= self.ar * states[0] if states.ndim == 1 else self.ar[:, None] * states[0]
        return moved


def innovations_form(ar_polynomial: Floats, ma_polynomial: Floats) -> InnovationsForm:
    """Return the form of a stationary ARMA from its polynomials in B, which begin with 1."""
    m = max(len(ar_polynomial), len(ma_polynomial), 2) - 1
    ar, ma = np.zeros(m), np.zeros(m)
    ar[: len(ar_polynomial) - 1], ma[: len(ma_polynomial) - 1] = ar_polynomial[1:], ma_polynomial[1:]
    F = np.eye(m, k=1)
    F[:, 0] -= ar
    K = ma - ar
    return InnovationsForm(ar, F, K, stationary(F, K[:, None] * K))


def stationary(F: Floats, Q: Floats) -> Floats:
    """Return the solution of X = F X Fᵀ + Q for a stable F, by doubling (Anderson & Moore 1979, 6.7).

    For a few states, one linear system in the entries of X takes less time.
    """
    if len(F) <= _FEW_STATES:
        system = -(F[:, None, :, None] * F[None, :, None, :]).reshape(F.size, F.size)
        system.flat[:: F.size + 1] += 1.0
        return np.asarray(np.linalg.solve(system, Q.ravel()).reshape(F.shape), np.float64)
    X = Q
    for _ in range(_DOUBLINGS):
        change = F.dot(X).dot(F.T)
        X = X + change
        if np.vdot(change, change) <= _FADED**2 * np.vdot(X, X):
            break
        F = F.dot(F)
    return X
