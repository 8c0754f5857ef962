"""Refuses rows that a model for repeated measures would get wrong. A site checks its own rows alone.

Rules:
1. a patient has one row for each visit;
2. the baseline is no visit. Its outcome is constant, as a change of 0, or is one of the model's covariates,
   so it has no variance. Under an exchangeable covariance, that would make all errors too small.
"""

from __future__ import annotations

import json
from typing import Final

import numpy as np

from ledgerfed.data.modalities.patients.id_columns import combined
from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.data.tables.conditions.where import name_in_condition
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Regression
from ledgerfed.tasks.statistics.plans.formula import parse
from ledgerfed.tasks.statistics.rows import Rows

_FEWEST_ROWS: Final = 10
"""With fewer at a visit, a score may be the same in all by chance."""
_USUAL_SHARE: Final = 0.5
"""If the outcome has that value in more of the other visits' rows, it is just a common one."""


def require_visits(plan: AnalysisPlan, fit: Regression, cases: Rows, patients: Codes, place: str) -> None:
    """Raise InvalidValueError by either rule; `patients` has the patient of each of the `cases`."""
    assert fit.visits is not None
    column = fit.visits.column
    visits = cases.values[column].astype(np.intp)
    repeats = len(visits) - len(np.unique(combined([patients, visits])))
    if repeats:
        problem = (
            f"{fit.name!r} takes one row for each patient and visit, and {repeats:,} of its rows have the "
            f"same {plan.cluster_col!r} and {column!r} as another; keep one"
        )
        raise InvalidValueError(f"{place}: {problem}", plain=problem)

    # Nobody has left by the baseline, so only the fullest visits can be it.
    names = [name for name in parse(fit.formula).columns if plan.variable(name).is_numeric and name != column]
    numbers = [numbers_of(cases.values[name], plan.variable(name)) for name in names]
    sizes = np.bincount(visits, minlength=1)
    has_numeric_outcome = names[:1] == [parse(fit.formula).outcome.column]
    if not has_numeric_outcome or not _FEWEST_ROWS <= sizes.max() < len(visits):
        return
    outcome, *covariates = numbers
    for visit in np.flatnonzero(sizes == sizes.max()):
        is_there = visits == visit
        for given in (outcome[is_there][0], *covariates):
            is_given = outcome == given
            if is_given[is_there].all() and is_given[~is_there].mean() < _USUAL_SHARE:
                level = plan.variable(column).levels[visit]
                finding = (
                    f"at {column} = {level}, the outcome of {fit.name!r} is constant or is a covariate, as "
                    "at baseline"
                )
                condition = json.dumps(f"{name_in_condition(column)} != {level!r}", ensure_ascii=False)
                raise InvalidValueError(
                    f"{place}: {finding}; leave that visit out with subset = {condition}",
                    plain=f"{finding}; the plan needs a condition that leaves that visit out",
                )
