"""A certified risk model, and members' Newton steps, in floats."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.regression import model_to_precision, model_to_theta
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Step
from ledgerfed.tasks.risk.model.imputation import constant_cross_products, stand_ins


@dataclass(frozen=True, eq=False)
class SharedModel:
    """Coefficients [d] with their precision [d, d], which includes the ridge."""

    theta: Floats
    precision: Floats

    @cached_property
    def covariance(self) -> Floats:
        """The inverse of the precision, [d, d]."""
        return np.asarray(np.linalg.inv(self.precision))

    @property
    def cross_products(self) -> Floats:
        """What a missing modality is filled in from (`risk.model.imputation`), [d, d]."""
        return self.precision

    def covariance_with(self, _chosen: Flags, _weight: float, /) -> Floats:
        """Return the covariance [d, d] for taking some of a member's cases out; a certified one has them."""
        return self.covariance


def solved(matrix: Floats, right: Floats) -> Floats:
    """Return the solution of a linear system."""
    return np.asarray(np.linalg.solve(matrix, right), np.float64)


def total(steps: Sequence[Step]) -> Step:
    """Return the sum of at least one step."""
    return Step(
        information=np.sum([step.information for step in steps], 0),
        moment=np.sum([step.moment for step in steps], 0),
    )


@lru_cache(maxsize=2)
def in_floats(model: GlobalModel) -> SharedModel:
    """Return a certified model in floats; cached, since every member of a simulation asks."""
    return SharedModel(model_to_theta(model), model_to_precision(model))


def with_means(basis: RiskBasis, model: GlobalModel, fit: Fit) -> SharedModel:
    """Return a certified model in floats; a descent's "precision" fills in its modalities' means."""
    shared = in_floats(model)
    if fit.means is None:
        return shared
    return SharedModel(shared.theta, constant_cross_products(basis, stand_ins(basis, shared.theta, fit)))


def calibrated(model: GlobalModel, fit: Fit) -> SharedModel:
    """Return a model with site intercepts whose common intercept is as certain as the overall event rate.

    In the certified precision only the site intercepts' wide prior tells of it. But predictions use an
    intercept that was fitted to the cases afterwards. The slopes' covariance stays as it is.
    """
    shared = in_floats(model)
    intercept_row = shared.precision[-1]
    means = intercept_row / intercept_row[-1]
    of_event_rate = fit.events * (1 - fit.events / max(1, fit.cases))
    further = max(0.0, of_event_rate - intercept_row[-1])
    return SharedModel(shared.theta, shared.precision + further * np.outer(means, means))


def global_theta(model: GlobalModel, fit: Fit) -> Floats:
    """Return the coefficients [d] for a case of no particular member: the intercept has the fit's offset."""
    theta = in_floats(model).theta.copy()
    theta[-1] += (fit.offset or 0) / ONE
    return theta
