"""Says which of a model's predictors a site lacks, and in which cases one is missing or doubtful."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Flags
from ledgerfed.data.modalities.table_encoders.static import Indicator, recoded_flags
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.scored_cases import CHECK_INPUTS
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.statistics.certified_model import PredictorsRead
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.data_checks.checks import without
from ledgerfed.tasks.risk.model.predictions.doubtful_values import checked_values, unread_predictors

_ORDINARY_GAPS: Final = 0.2
"""A predictor may be unknown in this share of a site's cases, beyond the share that the model expects."""
_FEWEST_GAPS: Final = 10
"""Fewer can exceed that share by chance."""


def check_predictors(
    basis: RiskBasis, encoded: Mapping[str, Encoded], cohort: Cohort, chosen: Flags
) -> tuple[list[PredictorsRead], list[str]]:
    """Return how each of the `chosen` cases was read, and notes that name the predictors.

    Raises:
        InvalidValueError: no case has any predictor.
    """
    if not cohort.design.present[chosen].any():
        raise InvalidValueError(
            "no case has any of the model's predictors; name the columns and ids as the risk study does"
        )
    unread = unread_predictors(basis, without(encoded, cohort.left_out), len(cohort))
    for case, modality in np.argwhere(~cohort.design.present):
        unread[case].append(f"the modality {basis.modalities[modality]!r}")
    doubts = checked_values(basis, encoded, len(cohort), cohort.left_out, cohort.confirmed)["doubts"]
    cases = np.flatnonzero(chosen)
    counts = Counter(name for case in cases for name in dict.fromkeys(unread[case]))
    lacking = [name for name, count in counts.items() if count == len(cases)]
    partly = [f"{name} in {count:,}" for name, count in counts.most_common() if count < len(cases)]
    doubtful = [case for case in cases if doubts[case] and not unread[case]]

    suspected = {name for _, name in cohort.suspected | cohort.left_out}
    suspected.update(
        name for modality in encoded.values() for name in recoded_flags(modality) if counts[name]
    )
    sparse = [
        name
        for name, share in _expected_gaps(basis, encoded).items()
        if max(_FEWEST_GAPS, (share + _ORDINARY_GAPS) * len(cases)) < counts[name] < len(cases)
    ]
    faults = {
        "another unit or coding is suspected of": suspected,
        "no row has a usable value of": {*lacking} - suspected,
        f"over {100 * _ORDINARY_GAPS:.0f} % of the rows have no usable value of": {*sparse} - suspected,
    }
    notes: list[str] = [
        decisive(f"check the inputs: {fault} {', '.join(sorted(names))}", CHECK_INPUTS)
        for fault, names in faults.items()
        if names
    ]
    if lacking:
        notes.append(
            f"no case has a usable value of {', '.join(lacking)}, so the model is validated without that. If "
            "you have it, give it with --modality, or rename or convert it in your column settings"
        )
    if partly:
        notes.append(
            f"missing or unreadable among {counted(len(cases), 'case')}, and taken as unknown: "
            f"{', '.join(partly)}"
        )
    if doubtful:
        notes.append(f"doubtful values in {counted(len(doubtful), 'case')}, such as {doubts[doubtful[0]]}")

    def level_of(case: int) -> PredictorsRead:
        if lacking:
            return PredictorsRead.LACKING
        if suspected:
            return PredictorsRead.SUSPECTED
        if sparse:
            return PredictorsRead.SPARSE
        if unread[case]:
            return PredictorsRead.MISSING
        return PredictorsRead.DOUBTFUL if doubts[case] else PredictorsRead.ALL

    return [level_of(case) for case in cases.tolist()], notes


def _expected_gaps(basis: RiskBasis, encoded: Mapping[str, Encoded]) -> dict[str, float]:
    """Return each variable's missing share in the training; only an indicator tells of any."""
    linear = (column for column in basis.columns if column.shape is Shape.LINEAR)
    centres = {(column.modality, column.feature): float(column.centre) for column in linear}
    shares: dict[str, float] = {}
    for name, modality in encoded.items():
        for feature in modality.features:
            shares.setdefault(feature.variable, 0.0)
            if isinstance(feature, Indicator):
                shares[feature.variable] = centres.get((name, feature.name), 0.0)
    return shares
