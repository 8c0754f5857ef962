"""A site's patients whose outcome a model all but reproduces, however its terms are spelt or derived.

Such a patient has a leverage near 1; with several rows, that is the largest eigenvalue of their part of the
hat matrix. Each term owes a share of its variance to these rows, and *rests on* the patient unless that
is small beside the largest share of any slope.

Internal: it may change in any release.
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


def leverage_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return 1 for each term that rests on such a patient; `numbers` are the first matrix's inverse."""
    del asked
    width, rows = len(model.fit.terms), _rows_of_first_matrix(model)
    inverse, rests = numbers.reshape(width, width), np.zeros(width, np.bool_)
    patients = np.arange(len(rows)) if model.cases.patient is None else model.cases.patient
    moves = rows @ inverse
    traces = np.bincount(patients, np.einsum("ij,ij->i", moves, rows))
    # True traces add up to the number of terms, so only false totals give more suspects than these.
    for patient in np.flatnonzero(traces > _HIGHEST_LEVERAGE)[: 2 * width]:
        own = patients == patient
        if np.abs(np.linalg.eigvals(moves[own].T @ rows[own])).max() > _HIGHEST_LEVERAGE:
            shares = (moves[own] ** 2).sum(axis=0) / np.maximum(np.diag(inverse), 1e-300)
            rests |= shares > _LEAST_SHARE * shares[model.fit.has_intercept :].max()
    return [rests.astype(int).tolist()]


def own_terms_of_one_patient(model: SiteModel) -> list[int]:
    """Return the terms that rest on such a patient in a fit of the site's rows alone."""
    rows = _rows_of_first_matrix(model)
    (rests,) = leverage_sums(
        model, np.linalg.pinv(rows.T @ rows, hermitian=True).astype(np.float64).ravel(), ()
    )
    return [term for term, is_resting in enumerate(rests) if is_resting]


def _rows_of_first_matrix(model: SiteModel) -> Floats:
    """Return the rows [n, d] whose products add up to the site's part of that matrix."""
    z, weights = model.cases.design.z, model.cases.weights
    if not model.fit.has_intercept:
        at_zero = own_intercept(model.fit.family, model.cases, z, np.zeros(z.shape[1]))
        z, weights = z if at_zero.centre is None else z - at_zero.centre, weights * at_zero.variances
    return z * np.sqrt(weights)[:, None]
