"""Released methods that no forecast uses: the average over priors' strengths, and the unit-root form.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.regression.information import Information
from ledgerfed.data.series.arrays import Floats, read_only_floats
from ledgerfed.tasks.forecast.model.personalisation import KAPPA, inverse_root

KAPPAS: Final = read_only_floats("kappas", np.concatenate([[1e-6], np.logspace(-2, 2, 13), [1e4]]), (15,))
"""The prior strengths: almost none, 0.01 to 100 contributors, and almost only the global model."""
TEMPER: Final = 0.25
"""The weight of the evidence from fitted rows, against 1 for rows that were not fitted on."""


@dataclass(frozen=True, slots=True, eq=False)
class Shrinkage:
    """A node's information in coordinates in which P̄ is the identity and P is diagonal.

    `axes` float64 [d, d] has the directions as columns, `strength` float64 [d] the node's precision along
    them in units of P̄, `pull` float64 [d] the distance of the node's data from the prior's mean `theta`, in
    standard deviations of their noise.
    """

    theta: Floats
    axes: Floats
    strength: Floats
    pull: Floats

    def log_evidence(self) -> Floats:
        """Return the log marginal likelihood of the rows at each of `KAPPAS`, up to a constant; [15].

        0.5 (log|κP̄| − log|P + κP̄| − rᵀ(I + R(κP̄)⁻¹Rᵀ)⁻¹r) with r = z − Rθ.
        """
        kept = KAPPAS[:, None] / (KAPPAS[:, None] + self.strength)
        return np.asarray(0.5 * (np.log(kept) - kept * self.pull**2).sum(axis=1))

    def thetas(self) -> Floats:
        """Return θ(κ) at each of `KAPPAS`, float64 [15, d]."""
        step = np.sqrt(self.strength) * self.pull / (self.strength + KAPPAS[:, None])
        return np.asarray(self.theta + step @ self.axes.T)

    def predictive(self, X: Floats, y: Floats) -> Floats:
        """Return how well θ(κ) forecast rows X [m, d], y [m] that were not fitted on, at each κ; [15].

        It is the log likelihood −m/2 log Σe² of normal errors with estimated variance, up to a constant.
        Values of several rounds may be added.
        """
        errors = y[:, None] - X @ self.thetas().T
        squares = np.maximum((errors * errors).sum(axis=0), np.finfo(float).tiny)
        return np.asarray(-len(y) / 2 * np.log(squares))

    def weights(self, proven: Floats | float = 0.0) -> Floats:
        """Return how much each of `KAPPAS` counts, float64 [15], which sums to 1.

        `proven` is the result of `predictive` for rows such as a holdout.
        """
        prior = -np.log1p(np.log(KAPPAS / KAPPA) ** 2)
        logs = prior + TEMPER * self.log_evidence() + proven
        raised = np.exp(logs - logs.max())
        return np.asarray(raised / raised.sum())

    def personal(self, proven: Floats | float = 0.0) -> Floats:
        """Return the node's own coefficients, float64 [d]: the average of θ(κ) under `weights`."""
        return np.asarray(self.weights(proven) @ self.thetas())


def shrinkage(own: Information, theta: Floats, precision_mean: Floats) -> Shrinkage:
    """Return a node's information relative to the global model as prior.

    Nothing is inverted: one eigen-decomposition of P̄ and one singular-value decomposition of R in its metric
    serve all κ, so that nearly deterministic columns lose as few digits as possible (the generalised singular
    values of Tikhonov's problem: Hansen, Rank-Deficient and Discrete Ill-Posed Problems, 2.1).
    Args:
        own: the node's information; its noise is that about the global model where it sends exact statistics,
            and its native model's where it sends a projection.
        theta: coefficients of the global model [d].
        precision_mean: precision P̄ of an average contributor [d, d] (Λ / contributors).
    Raises:
        InvalidValueError: P̄ is no precision.
    """
    unwhiten = inverse_root(precision_mean)
    U, strength, Vt = np.linalg.svd(own.R @ unwhiten)
    return Shrinkage(theta, unwhiten @ Vt.T, strength**2, U.T @ (own.z - own.R @ theta))


@dataclass(frozen=True, slots=True, eq=False)
class Staying:
    """Coefficients of an autoregression that stays where the series is: `theta` float64 [d].

    Another one expects a series to return to its mean, and the temperature of a machine may stay where it has
    risen to. With lags that sum to 1 and no constant, no level is more usual than another (a unit root). Both
    forecast together: the `share` of this one, between 0 and 1, follows from how well each fits the rows
    (Hansen 2010, Journal of Econometrics 158).
    """

    theta: Floats
    share: float


def stay(rows: Design, theta: Floats, trained: int) -> Staying:
    """Return an autoregression fitted again with a unit root.

    Args:
        rows: the rows that it forecasts; their columns begin with lags of the target.
        theta: its coefficients without that, float64 [d].
        trained: how many rows, from the first, may be fitted to.
    """
    lags, used = len(rows.basis.lags), rows.rows[:trained]
    X, y = rows.X[:trained][used], rows.y[:trained][used]
    others = [column for column in range(lags, X.shape[1]) if theta[column] and np.ptp(X[:, column]) > 0]
    newest = X[:, 0]
    changes = np.column_stack([X[:, 1:lags] - newest[:, None], X[:, others]])
    found = np.zeros_like(theta)
    found[[*range(1, lags), *others]] = np.linalg.lstsq(changes, y - newest, rcond=None)[0]
    found[0] = 1 - found[1:lags].sum()
    return Staying(found, _share(y - X @ theta, y - X @ found, int((theta != 0).sum()), changes.shape[1]))


def _share(free: Floats, staying: Floats, numbers: int, fewer: int) -> float:
    """Return how much the second fit counts, from both fits' errors and how many numbers each has.

    Mallows' criterion of each, C, gives the weights exp(-C / 2).
    """
    noise = float(free @ free) / max(1, len(free) - numbers)
    if not noise:
        return 0.0
    worse = float(staying @ staying - free @ free) / noise + 2 * (fewer - numbers)
    return float(1 / (1 + np.exp(np.clip(worse / 2, -50, 50))))
