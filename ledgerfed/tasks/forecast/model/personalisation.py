"""Adapts the global model to a member's own rows, as strongly as the data suggest.

Rules:
- θ(κ) = (P + κP̄)⁻¹(Rᵀz + κP̄θ): the prior has the mean θ of the global model and κ times the precision P̄ of
  an average contributor;
- the strength κ is not chosen but averaged over (Bayesian model averaging: Hoeting et al. 1999, Statistical
  Science 14), with a Cauchy prior on log κ around `KAPPA`;
- each κ is weighted first by the evidence of the rows that the node fits on. It counts a quarter: successive
  rows, and shocks that reach all nodes at once, make nodes look more alike than they are (a tempered
  posterior: Grünwald and van Ommen 2017, Bayesian Analysis 12);
- then, in full, by how well θ(κ) forecast rows that it was not fitted on: prequential likelihood (Dawid 1984,
  Journal of the Royal Statistical Society A 147).

The constants are those of `python -m experiments.personal.study`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.regression import model_to_precision, model_to_theta
from ledgerfed.data.regression.information import Information
from ledgerfed.data.series.arrays import Floats, read_only_floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries
from ledgerfed.tasks.forecast.model.training.update import inform

KAPPAS: Final = read_only_floats("kappas", np.concatenate([[1e-6], np.logspace(-2, 2, 13), [1e4]]), (15,))
"""The prior strengths: almost none, 0.01 to 100 contributors, and almost only the global model."""
KAPPA: Final = 2.0
"""The prior weight of the global model, in average members; 0.3 to 10 were good on other data."""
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


def personalise(prepared: PreparedSeries, local: LocalModel, model: GlobalModel) -> Floats:
    """Return the node's own coefficients, float64 [d]: its rows with the global model as prior.

    The hold-out rows decide how strong the prior is, since no model was fitted on them.
    """
    if not model.contributors:
        raise InvalidValueError("the genesis model was not trained; certify a round first")
    theta, mean_precision = model_to_theta(model), model_to_precision(model) / model.contributors
    view = shrinkage(inform(prepared, local, model), theta, mean_precision)
    return view.personal(view.predictive(*prepared.holdout.sample()))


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
    unwhiten = _inverse_root(precision_mean)
    U, strength, Vt = np.linalg.svd(own.R @ unwhiten)
    return Shrinkage(theta, unwhiten @ Vt.T, strength**2, U.T @ (own.z - own.R @ theta))


def _inverse_root(precision: Floats) -> Floats:
    """Return A with Aᵀ P̄ A = I; directions below the rounding of P̄ count as that rounding."""
    scale = np.sqrt(np.diag(precision))
    if not (np.isfinite(precision).all() and (scale > 0).all()):
        raise InvalidValueError("the mean precision must be finite with a positive diagonal; give a ridge")
    values, vectors = np.linalg.eigh(precision / np.outer(scale, scale))
    floor = len(values) * np.finfo(float).eps * values[-1]
    return np.asarray(vectors / np.sqrt(np.maximum(values, floor)) / scale[:, None])
