"""The certified model on a member's own cases, without the member's intercept or local model."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.measures.validation import held_out
from ledgerfed.tasks.risk.model.personalisation.own_information import with_estimated_precision
from ledgerfed.tasks.risk.model.predictions.overlap import Overlap
from ledgerfed.tasks.risk.model.shared_model import SharedModel, global_theta, in_floats, with_means


def certified_log_odds(
    cohort: Cohort, basis: RiskBasis, model: GlobalModel, fit: Fit | None, *, weight: float, trained: Flags
) -> Floats:
    """Return the log odds [n, K] of the model as it is exported.

    The cases [n] that it was `trained` on, with the member's `weight`, are held out by folds.
    """
    overlap = Overlap() if fit is None else Overlap.of(fit)

    def make_rows(cases: Cohort, shared: SharedModel) -> RiskRows:
        X = completed(cases.design, basis, shared.cross_products)
        return cases.rows(basis, X * overlap.factors(basis, cases.design))

    certified = in_floats(model) if fit is None else with_means(basis, model, fit)
    theta = certified.theta if fit is None else global_theta(model, fit)
    log_odds = make_rows(cohort, certified).log_odds(theta)
    if weight and trained.any():
        training = cohort[trained]
        shared = certified if fit is None else with_estimated_precision(basis, model, fit, training)
        rows = make_rows(training, shared)
        # A cross-validation takes a fold from every site, so their event rates cancel. One site's fold alone
        # would move the model towards the others' rate, unless it is taken out at the site's own.
        at_own_rate = replace(basis, site_intercepts=True)
        without_fold = held_out(training, rows, at_own_rate, shared, weight)
        log_odds[trained] += without_fold - rows.log_odds(shared.theta)
    return log_odds
