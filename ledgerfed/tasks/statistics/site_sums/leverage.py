"""A site's patients whose outcome a model all but reproduces, however its terms are spelt or derived.

Such a patient has a leverage near 1; with several rows, that is the largest eigenvalue of their part of the
hat matrix. Each term owes a share of its variance to these rows, and *rests on* the patient unless that
is small beside the largest share of any slope.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.totals import Quantity
from ledgerfed.tasks.statistics.site_sums.counts import Sums
from ledgerfed.tasks.statistics.site_sums.likelihoods import own_intercept
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel

_HIGHEST_LEVERAGE: Final = 0.95
"""Above it, a fitted value is nearer to the patient's outcome than a quarter of the residual SD."""
_LEAST_SHARE: Final = 0.05
"""A term rests on a patient if its share exceeds this part of the largest share of a slope."""
_LEAST_VARIANCE: Final = 1e-300
"""A dropped term has zeros in the inverse, and must not be divided by them."""


def leverage_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return 1 for each term that rests on such a patient; `numbers` are the first matrix's inverse."""
    del asked
    terms = len(model.fit.terms)
    first_slope = 1 if model.fit.has_intercept else 0
    rows = _weigh_design(model)
    inverse = numbers.reshape(terms, terms)
    patient_of_row = np.arange(len(rows)) if model.cases.patient is None else model.cases.patient
    moves = rows @ inverse

    # A patient's leverage is at most the trace of its part of the hat matrix, which is cheap to compute.
    traces = np.bincount(patient_of_row, np.einsum("ij,ij->i", moves, rows))
    # True traces add up to the number of terms, so only false totals give more suspects than these.
    suspects = np.flatnonzero(traces > _HIGHEST_LEVERAGE)[: 2 * terms]

    rests_on_patient = np.zeros(terms, np.bool_)
    for patient in suspects:
        is_of_patient = patient_of_row == patient
        leverage = np.abs(np.linalg.eigvals(moves[is_of_patient].T @ rows[is_of_patient])).max()
        if leverage > _HIGHEST_LEVERAGE:
            variances = np.maximum(np.diag(inverse), _LEAST_VARIANCE)
            shares = (moves[is_of_patient] ** 2).sum(axis=0) / variances
            rests_on_patient |= shares > _LEAST_SHARE * shares[first_slope:].max()
    return [rests_on_patient.astype(int).tolist()]


def own_terms_of_one_patient(model: SiteModel) -> list[int]:
    """Return the terms that rest on such a patient in a fit of the site's rows alone."""
    rows = _weigh_design(model)
    inverse = np.linalg.pinv(rows.T @ rows, hermitian=True).astype(np.float64)
    (rests_on_patient,) = leverage_sums(model, inverse.ravel(), ())
    return [term for term, is_resting in enumerate(rests_on_patient) if is_resting]


def _weigh_design(model: SiteModel) -> Floats:
    """Return the rows [n, d] whose products add up to the site's part of the first matrix."""
    z = model.cases.design.z
    weights = model.cases.weights
    if not model.fit.has_intercept:  # that matrix is the information at θ = 0, with the site's own intercept
        at_zero = own_intercept(model.fit.family, model.cases, z, np.zeros(z.shape[1]))
        if at_zero.centre is not None:
            z = z - at_zero.centre
        weights = weights * at_zero.variances
    return z * np.sqrt(weights)[:, None]
