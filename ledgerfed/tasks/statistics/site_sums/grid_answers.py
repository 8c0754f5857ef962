"""A site's part in the adjusted means of a model (`consensus.totals.statistics.grid`)."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.fit_methods import CLUSTER, NONROBUST
from ledgerfed.tasks.statistics.site_sums.counts import Sums
from ledgerfed.tasks.statistics.site_sums.likelihoods import LinearPredictor, intercept_of
from ledgerfed.tasks.statistics.site_sums.repeated_measures import RepeatedCases
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel


def grid_sums(model: SiteModel, numbers: Floats) -> Sums:
    """Return the parts that are asked for, at a site with cases.

    `numbers` are the three sizes; a site's full weight, or 0 for its information; the patients that earn it;
    the residual SD; any covariance between visits; and θ.
    """
    has_moments, has_level, _, full_weight, least_patients, residual_sd = numbers[:6]
    sums: Sums = []
    has_frequencies, weights = model.fit.methods.frequencies, model.cases.weights
    if has_moments:
        shares = weights if has_frequencies else np.ones(len(weights))
        z = model.cases.design.z[:, [not term.is_indicator for term in model.fit.terms]]
        sums.append(np.column_stack([shares @ z, shares @ (z * z)]).ravel().tolist())
    if not has_level:
        return sums

    if model.fit.visits is None:
        information, level, centre, spreads = _level_of_rows(model, numbers[6:], residual_sd)
    else:
        repeated = RepeatedCases(model.fit, model.cases, numbers[6:])
        information, (level, centre) = repeated.information, repeated.own_level()
        spreads = np.vstack([np.append(np.reciprocal(information), 0 * centre), repeated.level_derivatives()])
    patients: float = len(model.cases.one_of_each_patient())
    if has_frequencies:
        patients = weights.sum() * model.cases.largest
    weight = full_weight * min(1, patients / least_patients) if full_weight else information
    spreads[:, 0] *= weight
    return [*sums, (weight * np.append([1, level], centre)).tolist(), (weight * spreads).ravel().tolist()]


def _level_of_rows(
    model: SiteModel, theta: Floats, residual_sd: float
) -> tuple[float, float, Floats, Floats]:
    """Return the information on the site's intercept, its linear predictor at its centre, and that centre.

    Last comes one row, with that predictor's variance and its covariance with the site's gradient.
    """
    cases, derivatives = model.cases, model.within(theta)
    assert isinstance(derivatives, LinearPredictor)
    z = cases.design.z
    centre = z.mean(axis=0) if derivatives.centre is None else derivatives.centre
    information = float(cases.weights @ derivatives.variances)
    intercept = intercept_of(model.fit.family, cases.design.y, cases.weights, z @ theta + cases.offset)
    level = intercept + float(centre @ theta)
    if model.fit.methods.cov_type == NONROBUST:
        return information, level, centre, np.append(np.reciprocal(information), 0 * centre)[None]

    with_intercept = np.column_stack([np.ones(len(z)) / information, z - centre])
    scores = model.row_scores(replace(derivatives, z=with_intercept, centre=None)) / residual_sd
    if model.fit.methods.cov_type == CLUSTER:  # the site is one cluster
        scores = scores.sum(axis=0, keepdims=True)
    return information, level, centre, (scores[:, 0] @ scores)[None]
