"""A regression on a site's cases: the derivatives that its family and methods call for."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.consensus.totals.statistics.mixed import is_mixed_by_site
from ledgerfed.consensus.totals.statistics.newton import HELD_AT
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import COX, GAUSSIAN, MILLION, POISSON, Regression
from ledgerfed.protocol.statistics.fit_methods import COMMON, KM, NONROBUST, RANDOM
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.common_baseline import CommonBaseline, Exposures, PooledTimes
from ledgerfed.tasks.statistics.site_sums.conditional_likelihood import given_events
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

_EXACT_FIT: Final = 1e-24
"""A mean squared residual below this is rounding: the model reproduces the site's outcomes."""
_LEAST_ROBUST_SHARE: Final = 1e-6
"""A robust variance below this share of the model's own is taken for 0, and gives no estimate."""


class SiteModel:
    """A regression on a site's n cases.

    Args:
        times: the pooled life table, if the model has one.
        ranges: both ends of each narrowed range, if any.
        is_conditional: whether a logistic model is fitted given the site's number of events.

    Attributes:
        fit: the regression.
        cases: its cases, scaled by the narrowed ranges.
        slopes: their design without the intercept [n, slopes].
        written_slopes: the same, scaled by the ranges that the plan has.
    """

    def __init__(
        self,
        fit: Regression,
        cases: Cases,
        times: PooledTimes | None = None,
        ranges: Sequence[int] = (),
        *,
        is_conditional: bool = False,
    ) -> None:
        self.fit = fit
        self._is_conditional = is_conditional
        self.cases = narrow_cases(fit, cases, ranges)
        self._pooled_times = times
        self._first_slope = 1 if fit.has_intercept else 0
        self.slopes = self.cases.design.z[:, self._first_slope :]
        self.written_slopes = cases.design.z[:, self._first_slope :]

    @property
    def nuisance(self) -> int:
        """How many coefficients of a common baseline come before the terms."""
        if self.fit.methods.baseline != COMMON:
            return 0
        return int(self.exposures.baseline_hazards.shape[1])

    @property
    def size(self) -> int:
        """The number of all coefficients."""
        variances = 0
        if is_mixed_by_site(self.fit):
            # That between sites, and in a linear model also the residual variance.
            variances = 2 if self.fit.family == GAUSSIAN else 1
        return self.nuisance + len(self.fit.terms) + variances

    def derivatives_at(self, theta: Floats) -> Derivatives:
        """Return the derivatives of a model without a random intercept."""
        if self.fit.methods.baseline == COMMON:
            return CommonBaseline(self.exposures, theta)
        if self._is_conditional:
            return given_events(self.cases, self.slopes, theta)
        if not self.fit.has_intercept:
            return self.within(theta)
        limit = np.inf
        if self.fit.family == POISSON:  # its means have no bound of their own, but an answer must have one
            limit = np.log(HELD_AT * self.fit.outcome.ceiling)
        return common_intercept(self.fit.family, self.cases, theta, limit)

    def within(self, slopes: Floats) -> Derivatives:
        """Return the derivatives in the slopes, if the site has its own intercept or baseline."""
        if self.fit.methods.competing is not None:
            return Subdistribution(self.cases, self.slopes, slopes)
        if self.fit.family == COX:
            return PartialLikelihood(self._risk_sets, self.slopes, slopes)
        return own_intercept(self.fit.family, self.cases, self.slopes, slopes)

    def gradient(self, theta: Floats) -> Floats:
        """Return the gradient [size], with or without a random intercept."""
        if self.fit.methods.site_effects != RANDOM:
            return self.derivatives_at(theta).gradient()
        return marginal(self.fit.family, self.cases, theta, np.ones(len(theta))).gradient

    def pearson(self, theta: Floats) -> float:
        """Return Pearson's chi-square of a Poisson model; a random intercept is at its mode."""
        if self.fit.methods.site_effects == RANDOM:
            mean, _ = mean_and_variance(POISSON, own_mode(POISSON, self.cases, theta))
            residuals = self.cases.design.y - mean
            at_mode = LinearPredictor(
                z=self.slopes, weights=self.cases.weights, residuals=residuals, variances=mean
            )
            return at_mode.pearson()
        derivatives = self.derivatives_at(theta)
        assert isinstance(derivatives, LinearPredictor)
        return derivatives.pearson()

    def row_scores(self, derivatives: Derivatives) -> Floats:
        """Return the scores whose products add up to the variance of the gradient, at the user's weights."""
        scores = derivatives.scores()
        if self.fit.methods.by_patient and self.cases.patient is not None:
            # A patient's rows are not independent, so they make one score.
            patients = self.cases.patient.max(initial=-1) + 1
            by_patient = np.zeros((patients, scores.shape[1]))
            np.add.at(by_patient, self.cases.patient, scores)
            return by_patient
        if self.fit.methods.frequencies:
            # A row stands for w independent ones, so its square must count w times, and not w² times.
            return scores / np.sqrt(self.cases.weights * self.cases.largest)[:, None]
        return scores

    def with_time(self, theta: Floats, scales: Floats) -> tuple[Floats, Floats]:
        """Return gradient and information of a Cox model, with those of its terms' products with time.

        If there are `scales`, each term is multiplied by its own.
        """
        if self.fit.methods.baseline == COMMON:
            times = self._transform_times(self._times.middles)
            gradient, information = CommonBaseline(self.exposures, theta).with_time(times)
        else:
            likelihood = PartialLikelihood(self._risk_sets, self.slopes, theta)
            gradient, information = likelihood.with_time(self._transform_times)
        factors = np.ones(len(gradient))
        if len(scales):
            factors[self.nuisance : self.nuisance + len(scales)] = scales
            factors[-len(scales) :] = scales
        return gradient * factors, information * np.outer(factors, factors)

    @cached_property
    def estimates(self) -> dict[int, tuple[float, float]]:
        """The site's own estimate and its variance, by the position of each term that has them."""
        maximum = own_estimates(self.within, self.slopes)
        derivatives = self.within(maximum.theta)
        variances = np.diag(maximum.inverse) / self.cases.largest

        if self.fit.family == GAUSSIAN:  # the site must also estimate its residual variance
            assert isinstance(derivatives, LinearPredictor)
            rows: float = len(self.cases)
            if self.fit.methods.frequencies:
                rows = self.cases.weights.sum() * self.cases.largest
            if rows < maximum.rank + 2:  # slopes and intercept leave no degree of freedom
                return {}
            residual_squares = derivatives.pearson()
            if residual_squares < _EXACT_FIT * self.cases.weights.sum():
                return {}
            variances = np.diag(maximum.inverse) * residual_squares / (rows - 1 - maximum.rank)

        if self.fit.methods.cov_type != NONROBUST:
            robust = ((self.row_scores(derivatives) @ maximum.inverse) ** 2).sum(axis=0)
            variances = np.where(robust > _LEAST_ROBUST_SHARE * variances, robust, 0)

        estimated_slopes = np.flatnonzero(maximum.is_finite & (variances > 0)).tolist()
        return {
            self._first_slope + slope: (float(maximum.theta[slope]), float(variances[slope]))
            for slope in estimated_slopes
        }

    def _transform_times(self, times: Floats) -> Floats:
        """Return the function of time, from 0 to 1, against which proportional hazards are tested."""
        if self.fit.methods.ph_test == KM:
            return self._times.failed_before(times)
        return np.maximum(times, 0) / (self.fit.outcome.high / MILLION)

    @cached_property
    def _risk_sets(self) -> RiskSets:
        return RiskSets(self.cases)

    @property
    def _times(self) -> PooledTimes:
        assert self._pooled_times is not None
        return self._pooled_times

    @cached_property
    def exposures(self) -> Exposures:
        """The cases on the scale of a common baseline."""
        return Exposures(self.cases, self._times, is_weighted=self.fit.is_weighted)
