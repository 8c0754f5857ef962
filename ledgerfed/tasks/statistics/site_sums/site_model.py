"""A regression on a site's cases: the derivatives that its family and methods call for."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property

import numpy as np

from ledgerfed.consensus.totals.statistics.newton import HELD_AT
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import COX, GAUSSIAN, MILLION, POISSON, Regression
from ledgerfed.protocol.statistics.fit_methods import COMMON, KM, NONROBUST, RANDOM
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.common_baseline import CommonBaseline, Exposures, PooledTimes
from ledgerfed.tasks.statistics.site_sums.likelihoods import (
    Derivatives,
    LinearPredictor,
    common_intercept,
    mean_and_variance,
    own_intercept,
)
from ledgerfed.tasks.statistics.site_sums.narrowed_design import narrow_cases
from ledgerfed.tasks.statistics.site_sums.own_estimates import own_estimates
from ledgerfed.tasks.statistics.site_sums.partial_likelihood import PartialLikelihood, RiskSets
from ledgerfed.tasks.statistics.site_sums.random_intercepts import marginal, own_mode
from ledgerfed.tasks.statistics.site_sums.subdistribution import Subdistribution


class SiteModel:
    """The model `fit` of the `cases`; `times` are the pooled life table, if it has one.

    Its `slopes` are scaled by any narrowed `ranges`, and `written_slopes` by those of the plan.
    """

    def __init__(
        self, fit: Regression, cases: Cases, times: PooledTimes | None = None, ranges: Sequence[int] = ()
    ) -> None:
        self.fit, self.cases, self._pooled = fit, narrow_cases(fit, cases, ranges), times
        self.slopes = self.cases.design.z[:, fit.has_intercept :]
        self.written_slopes = cases.design.z[:, fit.has_intercept :]

    @property
    def nuisance(self) -> int:
        """How many coefficients of a common baseline come before the terms."""
        return int(self.exposures.plain.shape[1]) if self.fit.methods.baseline == COMMON else 0

    @property
    def size(self) -> int:
        """The number of all coefficients."""
        variances = (self.fit.methods.site_effects == RANDOM) * (1 + (self.fit.family == GAUSSIAN))
        return self.nuisance + len(self.fit.terms) + variances

    def at(self, theta: Floats) -> Derivatives:
        """Return the derivatives of a model without a random intercept."""
        if self.fit.methods.baseline == COMMON:
            return CommonBaseline(self.exposures, theta)
        if not self.fit.has_intercept:
            return self.within(theta)
        limit = np.log(HELD_AT * self.fit.outcome.ceiling) if self.fit.family == POISSON else np.inf
        return common_intercept(self.fit.family, self.cases, theta, limit)

    def within(self, slopes: Floats) -> Derivatives:
        """Return the derivatives in the slopes, if the site has its own intercept or baseline."""
        if self.fit.methods.competing is not None:
            return Subdistribution(self.cases, self.slopes, slopes)
        if self.fit.family == COX:
            return PartialLikelihood(self._risk_sets, self.slopes, slopes)
        return own_intercept(self.fit.family, self.cases, self.slopes, slopes)

    def gradient(self, theta: Floats) -> Floats:
        """Return that of any model."""
        if self.fit.methods.site_effects != RANDOM:
            return self.at(theta).gradient()
        return marginal(self.fit.family, self.cases, theta, np.ones(len(theta))).gradient

    def pearson(self, theta: Floats) -> float:
        """Return Pearson's chi-square of a Poisson model; a random intercept is at its mode."""
        if self.fit.methods.site_effects == RANDOM:
            mean, _ = mean_and_variance(POISSON, own_mode(POISSON, self.cases, theta))
            return LinearPredictor(
                self.slopes, self.cases.weights, self.cases.design.y - mean, mean
            ).pearson()
        found = self.at(theta)
        assert isinstance(found, LinearPredictor)
        return found.pearson()

    def row_scores(self, found: Derivatives) -> Floats:
        """Return the scores whose products add up to the variance of the gradient, at the user's weights."""
        if self.fit.methods.by_patient and self.cases.patient is not None:
            by_patient = np.zeros(
                (self.cases.patient.max(initial=-1) + 1, (scores := found.scores()).shape[1])
            )
            np.add.at(by_patient, self.cases.patient, scores)
            return by_patient
        if not self.fit.methods.frequencies:
            return found.scores()
        return found.scores() / np.sqrt(self.cases.weights * self.cases.largest)[:, None]

    def with_time(self, theta: Floats, scales: Floats) -> tuple[Floats, Floats]:
        """Return gradient and information of a Cox model, with those of its terms' products with time.

        If there are `scales`, each term is multiplied by its own.
        """
        if self.fit.methods.baseline == COMMON:
            times = self._transformed(self._times.middles)
            gradient, information = CommonBaseline(self.exposures, theta).with_time(times)
        else:
            likelihood = PartialLikelihood(self._risk_sets, self.slopes, theta)
            gradient, information = likelihood.with_time(self._transformed)
        factors = np.ones(len(gradient))
        if len(scales):
            factors[self.nuisance : self.nuisance + len(scales)] = scales
            factors[-len(scales) :] = scales
        return gradient * factors, information * np.outer(factors, factors)

    @cached_property
    def estimates(self) -> dict[int, tuple[float, float]]:
        """The site's own estimate and its variance, by the position of each term that has them."""
        own = own_estimates(self.within, self.slopes)
        found, variances = self.within(own.theta), np.diag(own.inverse) / self.cases.largest
        if self.fit.family == GAUSSIAN:
            assert isinstance(found, LinearPredictor)
            rows = (
                self.cases.weights.sum() * self.cases.largest
                if self.fit.methods.frequencies
                else len(self.cases)
            )
            if rows < own.rank + 2 or found.pearson() < 1e-24 * self.cases.weights.sum():
                return {}
            variances = np.diag(own.inverse) * found.pearson() / (rows - 1 - own.rank)
        if self.fit.methods.cov_type != NONROBUST:
            robust = ((self.row_scores(found) @ own.inverse) ** 2).sum(axis=0)
            variances = np.where(robust > 1e-6 * variances, robust, 0)
        terms = np.flatnonzero(own.is_finite & (variances > 0)).tolist()
        return {j + self.fit.has_intercept: (float(own.theta[j]), float(variances[j])) for j in terms}

    def _transformed(self, times: Floats) -> Floats:
        if self.fit.methods.ph_test == KM:
            return self._times.failed_before(times)
        return np.maximum(times, 0) / (self.fit.outcome.high / MILLION)

    @cached_property
    def _risk_sets(self) -> RiskSets:
        return RiskSets(self.cases)

    @property
    def _times(self) -> PooledTimes:
        assert self._pooled is not None
        return self._pooled

    @cached_property
    def exposures(self) -> Exposures:
        """The cases on the scale of a common baseline."""
        return Exposures(self.cases, self._times, is_weighted=self.fit.is_weighted)
