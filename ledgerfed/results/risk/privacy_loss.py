"""Checks the epsilon of differential privacy that a federation states, for readers without OpenDP.

The configuration's `Noise` states `epsilon` and `delta`, as decimal texts, and the `scale` of the discrete
Gaussian noise in each sum. One patient moves a sum by at most SENSITIVITY, in the same integers. That gives
zero-concentrated differential privacy with rho = (SENSITIVITY / scale)^2 / 2, and rho gives (epsilon, delta)
by the conversion of Canonne, Kamath and Steinke (2020).

Before they send, members compute the same with OpenDP and a margin (`tasks.risk.model.secure.noise`). So any
noise that they accept also passes here.
"""

from __future__ import annotations

from math import log, log1p, sqrt

from ledgerfed.protocol.noise import SENSITIVITY, Noise


def given_epsilon(noise: Noise) -> float:
    """Return the least epsilon that the conversion proves for the noise's `scale` and `delta`."""
    rho = (SENSITIVITY / noise.scale) ** 2 / 2
    log_inverse_delta = -log(float(noise.delta))
    if log_inverse_delta <= 0:  # with a delta of 1 or more, any epsilon holds
        return 0.0
    # Each Renyi order 1 + x proves the epsilon of the last line. That is least where its derivative is zero:
    # rho x^2 + log(1 + x) = log(1 / delta). Bisection finds this x, to more digits than a float has.
    low, high = 0.0, sqrt(log_inverse_delta / rho)
    for _ in range(64):
        middle = (low + high) / 2
        if rho * middle**2 + log1p(middle) < log_inverse_delta:
            low = middle
        else:
            high = middle
    return max(0.0, (1 + high) * rho + (log_inverse_delta - log1p(high)) / high - log1p(1 / high))


def false_epsilon(noise: Noise) -> str | None:
    """Return a sentence if the federation states a smaller epsilon than its noise gives, else None."""
    if (epsilon := given_epsilon(noise)) <= float(noise.epsilon):
        return None
    return (
        f"the federation states epsilon {noise.epsilon}, but its noise of scale {noise.scale} only gives "
        f"epsilon {epsilon:.6g} at delta {noise.delta}"
    )
