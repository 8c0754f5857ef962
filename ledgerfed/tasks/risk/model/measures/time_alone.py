"""The baseline of a model whose cases recur: a hazard of the time since entry, without any predictor.

Where the hazard changes with that time, it ranks such cases even if every predictor is noise. Without a
horizon, the log odds are linear, with a bend at the median, in the time since a subject's first case, and in
the time itself if that is a number, such as a machine's cycles.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows, risk_of

TIME_ALONE: Final = "time alone"
_SITE_RIDGE: Final = 1.0
"""The penalty on a member's intercept, which keeps one with few events near the common hazard."""
_TIME_RIDGE: Final = 1 / 16


def has_recurring_cases(basis: RiskBasis, cohorts: Iterable[Cohort]) -> bool:
    """Return whether a hazard is measured after entry too; without a horizon, whether outcomes change."""
    if basis.horizon:
        return bool(basis.knots) and not is_validated_at_entry(basis)
    timed = (cohort for cohort in cohorts if cohort.cases.clock is not Clock.NONE)
    return any({*cohort.cluster[cohort.y == 1]} & {*cohort.cluster[cohort.y == 0]} for cohort in timed)


def time_alone_risks(basis: RiskBasis, training: Sequence[Cohort], tests: Sequence[Cohort]) -> list[Floats]:
    """Return the risks [n] of each member's test cases, from a common hazard with an intercept for each."""
    null_rows = _make_null_rows(basis, [*training, *tests])
    own_rows, test_rows = null_rows[: len(training)], null_rows[len(training) :]
    pooled = RiskRows(
        X=np.vstack([rows.X for rows in own_rows]),
        events=np.vstack([rows.events for rows in own_rows]),
        at_risk=np.vstack([rows.at_risk for rows in own_rows]),
        terms=np.vstack([rows.terms for rows in own_rows if rows.terms is not None]) if basis.knots else None,
    )
    theta = pooled.fit(_TIME_RIDGE)

    if not basis.horizon:
        # Drifting sensors are a clock, to which a personal model fits its own slope. So the members' own fits
        # count here too, as far as they gain more than by chance, which grows with a subject's events.
        moves = [rows.fit(_TIME_RIDGE) - theta for rows in own_rows]
        losses = (r.losses(r.log_odds(theta + move)).sum() for r, move in zip(own_rows, moves, strict=True))
        gain = pooled.losses(pooled.log_odds(theta)).sum() - sum(losses)
        chance = sum(own.events / len({*own.cluster[own.y == 1]}) for own in training if own.events)
        share = 1 - chance / gain if gain > chance else 0.0
        return [risk_of(r.log_odds(theta + share * move)) for r, move in zip(test_rows, moves, strict=True)]

    risks = []
    for rows, test in zip(own_rows, test_rows, strict=True):
        intercept, _ = rows.offset(rows.log_odds(theta), _SITE_RIDGE)
        risks.append(risk_of(test.log_odds(theta) + intercept))
    return risks


def own_time_alone(basis: RiskBasis, cohort: Cohort) -> Floats:
    """Return these risks [n] from one member's cases alone, cross-validated by subject."""
    risks = np.zeros(len(cohort))
    for fold in np.unique(cohort.fold):
        is_held = cohort.fold == fold
        (risks[is_held],) = time_alone_risks(basis, [cohort[~is_held]], [cohort[is_held]])
    return risks


def _make_null_rows(basis: RiskBasis, cohorts: Sequence[Cohort]) -> list[RiskRows]:
    if basis.horizon:  # the time is among the intercepts
        return [cohort.rows(basis, X=np.zeros((len(cohort), 0))) for cohort in cohorts]
    times = np.vstack([_list_times(cohort) for cohort in cohorts])
    scaled = (times - np.median(times, axis=0)) / np.where(times.std(0) > 0, times.std(0), 1)
    parts = np.split(np.c_[scaled, np.abs(scaled)], np.cumsum([*map(len, cohorts)])[:-1])
    return [cohort.rows(basis, X) for cohort, X in zip(cohorts, parts, strict=True)]


def _list_times(cohort: Cohort) -> Floats:
    times = np.nan_to_num(cohort.cases.times, posinf=0)  # test cases may have none
    first = np.full(cohort.clusters, np.inf)
    np.minimum.at(first, cohort.cluster, times)
    return np.column_stack([times - first[cohort.cluster], times * (cohort.cases.clock is Clock.NUMBERS)])
