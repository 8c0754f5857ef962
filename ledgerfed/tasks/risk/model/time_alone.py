"""The baseline of a model whose cases recur: a hazard of the time since entry, without any predictor.

Where the hazard changes with that time, it ranks such cases even if every predictor is noise.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows, risk_of

TIME_ALONE: Final = "time alone"
_SITE_RIDGE: Final = 1.0
"""The penalty on a member's intercept, which keeps one with few events near the common hazard."""


def has_recurring_cases(basis: RiskBasis) -> bool:
    """Return whether the model knows the time since entry, and is measured on cases after entry too."""
    return bool(basis.knots) and not is_validated_at_entry(basis)


def time_alone_risks(basis: RiskBasis, training: Sequence[Cohort], tests: Sequence[Cohort]) -> list[Floats]:
    """Return the risks [n] of each member's test cases, from a common hazard with an intercept for each."""
    own_rows = [_make_null_rows(basis, cohort) for cohort in training]
    pooled = RiskRows(
        X=np.vstack([rows.X for rows in own_rows]),
        events=np.vstack([rows.events for rows in own_rows]),
        at_risk=np.vstack([rows.at_risk for rows in own_rows]),
        terms=np.vstack([rows.terms for rows in own_rows if rows.terms is not None]),
    )
    theta = pooled.fit(0.0)

    risks = []
    for rows, test in zip(own_rows, tests, strict=True):
        intercept, _ = rows.offset(rows.log_odds(theta), _SITE_RIDGE)
        risks.append(risk_of(_make_null_rows(basis, test).log_odds(theta) + intercept))
    return risks


def own_time_alone(basis: RiskBasis, cohort: Cohort) -> Floats:
    """Return these risks [n] from one member's cases alone, cross-validated by subject."""
    risks = np.zeros(len(cohort))
    for fold in np.unique(cohort.fold):
        is_held = cohort.fold == fold
        (risks[is_held],) = time_alone_risks(basis, [cohort[~is_held]], [cohort[is_held]])
    return risks


def _make_null_rows(basis: RiskBasis, cohort: Cohort) -> RiskRows:
    return cohort.rows(basis, X=np.zeros((len(cohort), 0)))
