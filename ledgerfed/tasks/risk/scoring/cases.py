"""Puts a model's risks together with all else that a validation needs of the cases."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import compress

import numpy as np

from ledgerfed.data.modalities.durations import parse_duration
from ledgerfed.data.series.arrays import Floats
from ledgerfed.membership.scored_cases import ScoredCases
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.certified_model import RiskKind
from ledgerfed.tasks.risk.model.cases.cohort import Cohort, EncodedCases
from ledgerfed.tasks.risk.model.likelihood import risk_of
from ledgerfed.tasks.risk.model.measures.measuring import measured_cases, time_since_first_case
from ledgerfed.tasks.risk.scoring.further_columns import further_columns
from ledgerfed.tasks.risk.scoring.predictors import check_predictors


def scored_cases(
    basis: RiskBasis,
    read: EncodedCases,
    cohort: Cohort,
    *,
    log_odds: Floats,
    kinds: Sequence[RiskKind],
    columns: Sequence[str],
) -> ScoredCases:
    """Return the cases that count, with the risks of their `log_odds` [n, K] and the further `columns`."""
    cohort.require_subjects()
    since_first = _horizons_since_first_case(basis, cohort)
    since_entry = since_first if cohort.cases.since_entry is None else cohort.cases.since_entry
    chosen = measured_cases(basis, cohort)
    predictors, on_predictors = check_predictors(basis, read.encoded, cohort, chosen)
    further, doubts = further_columns(read, columns, is_log=bool(basis.horizon))
    return ScoredCases(
        origin=read.outcomes.origin,
        patients=cohort.patients[chosen].tolist(),
        outcome=cohort.y[chosen],
        risk=risk_of(log_odds)[chosen],
        followed=cohort.followed[chosen],
        since_entry=since_entry[chosen],
        kinds=[*compress(kinds, chosen)],
        predictors=predictors,
        further={name: cells[chosen].reset_index(drop=True) for name, cells in further.items()},
        doubts=doubts,
        notes=(*cohort.notes, *on_predictors),
    )


def _horizons_since_first_case(basis: RiskBasis, cohort: Cohort) -> Floats:
    if not basis.horizon:
        return np.zeros(len(cohort))
    horizon = parse_duration(basis.horizon, cohort.cases.clock, "the horizon")
    horizons: Floats = time_since_first_case(cohort) / horizon
    return horizons.round(6)
