"""A site's part in the test of heterogeneity where some sites are too small for a fit of their own.

Such a site's estimate may be infinite, and its variance is as uncertain as the estimate. So each site gives
one Newton step from the common estimate, as in Peto's method. Its variance is:
- in a linear model, and with robust errors, the model's times one factor, which the totals give;
- in a Poisson model the site's robust one, but no less than the model's;
- in a logistic or Cox model that of an information which is in part the sum of squared residuals. Otherwise a
  rare event in a rare group, or a group whose patients all leave first, would decide the test alone.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, GAUSSIAN, POISSON
from ledgerfed.protocol.statistics.fit_methods import NONROBUST
from ledgerfed.tasks.statistics.site_sums.conditional_likelihood import given_events
from ledgerfed.tasks.statistics.site_sums.likelihoods import Derivatives, LinearPredictor
from ledgerfed.tasks.statistics.site_sums.own_estimates import first_step
from ledgerfed.tasks.statistics.site_sums.partial_likelihood import PartialLikelihood
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel
from ledgerfed.tasks.statistics.site_sums.subdistribution import Subdistribution

_FEW_PATIENTS: Final = 200
_FEW_EVENTS: Final = 30
"""A site with no more patients, or with fewer rows of either outcome, is small."""
_RESIDUAL_SHARE_OF_LOGISTIC: Final = 1 / 20
_RESIDUAL_SHARE_OF_COX: Final = 1 / 2
"""With about these shares, the test no longer rejects too often at generated sites of ten patients."""


@dataclass(frozen=True, slots=True)
class Step:
    """A Newton step in one slope, with the site's other slopes free too.

    Attributes:
        length: how far it moves the slope.
        information: the inverse of its variance under the model, at a dispersion of 1 and the site's weights.
        variance: its variance by the site's own residuals, where the model does not fix that.
    """

    length: float
    information: float
    variance: float


NO_STEP: Final = Step(0.0, 0.0, 0.0)


def count_estimable(model: SiteModel) -> list[int]:
    """Return 1 for each compared term of which the rows tell, and then 1 if the test needs steps."""
    steps = steps_from(model, np.zeros(model.size))
    compared = model.fit.methods.heterogeneity
    estimable = [term for term in compared if term in steps]
    needs_steps = bool(estimable) and (
        _is_own_fit_unsure(model) or not model.estimates.keys() >= {*estimable}
    )
    return [*(int(term in steps) for term in compared), int(needs_steps)]


def steps_from(model: SiteModel, theta: Floats) -> dict[int, Step]:
    """Return the site's step from the common coefficients, by the position of each term that has one."""
    fit, cases = model.fit, model.cases
    patients = _count_patients(model)
    if len(cases) <= 1:
        return {}
    first_slope = int(fit.has_intercept)
    slopes = theta[model.nuisance + first_slope : model.nuisance + len(fit.terms)]
    if fit.family == BINOMIAL and not fit.is_weighted:
        derivatives = given_events(cases, model.slopes, slopes)
    else:
        derivatives = model.within(slopes)
    step = first_step(derivatives.gradient(), _blend_information(model, derivatives), model.slopes)
    inverse = np.diag(step.inverse)

    # The residuals are those of the common slopes, so only the site's intercept has used up a patient.
    freedom = max(1.0, patients - 1)
    if fit.methods.cov_type != NONROBUST or fit.family == POISSON:
        variances = ((model.row_scores(derivatives) @ step.inverse) ** 2).sum(axis=0) * patients / freedom
    elif fit.family == GAUSSIAN:
        assert isinstance(derivatives, LinearPredictor)
        variances = inverse * derivatives.pearson() / freedom
    else:
        variances = inverse / cases.largest
    if fit.family == POISSON:  # dispersion grows with the mean, so no factor suits all sites
        variances = np.maximum(variances, inverse / cases.largest)
        inverse = variances * cases.largest
    return {
        first_slope + slope: Step(
            float(step.theta[slope]), 1 / float(inverse[slope]), float(variances[slope])
        )
        for slope in np.flatnonzero(step.is_finite).tolist()
    }


def _blend_information(model: SiteModel, derivatives: Derivatives) -> Floats:
    if isinstance(derivatives, PartialLikelihood | Subdistribution):
        share, residuals = _RESIDUAL_SHARE_OF_COX, derivatives.event_residuals()
    elif model.fit.family == BINOMIAL:
        share, residuals = (
            _RESIDUAL_SHARE_OF_LOGISTIC,
            derivatives.scores() / np.sqrt(model.cases.weights)[:, None],
        )
    else:
        return derivatives.information()
    return np.asarray((1 - share) * derivatives.information() + share * residuals.T @ residuals)


def _count_patients(model: SiteModel) -> float:
    """Return how many independent cases the errors count."""
    methods, cases = model.fit.methods, model.cases
    if methods.frequencies:
        return float(cases.weights.sum() * cases.largest)
    if methods.cov_type == NONROBUST:
        return len(cases)
    return len(cases.one_of_each_patient())


def _is_own_fit_unsure(model: SiteModel) -> bool:
    fit, cases = model.fit, model.cases
    # A robust variance is unsure even at a large site, if one group has few rows or events there.
    if fit.methods.cov_type != NONROBUST or fit.family == POISSON:
        return True
    if _count_patients(model) <= _FEW_PATIENTS:
        return True
    if fit.family == GAUSSIAN:
        return False
    copies = cases.weights * cases.largest if fit.methods.frequencies else np.ones(len(cases))
    events = float(copies @ (cases.design.y > 0))
    if fit.family == BINOMIAL:
        events = min(events, float(copies.sum()) - events)
    return events < _FEW_EVENTS
