"""Recognises the patients of a validation who were in the model's training at this site.

Rules:
1. a patient is known by its id, or else by its predictors and outcome (`risk.model.privacy.row_identity`). So
   the file's name, the order of its rows, and further rows or columns do not matter;
2. without a complete journal, whoever the site has ever given to the study may have been in the training;
3. in a table without ids that has lost a few training rows, a row may be the correction of one;
4. a patient with the predictors of an absent training patient may be that one under another name. That is
   assumed if names cannot be compared, if each absent one has a twin of its own, or if there are more twins
   than chance explains;
5. where neither names nor values can be compared, anybody may have been in the training;
6. without ids, a match is only perhaps the same patient. Unless the table has nearly all training rows, its
   matches may be chance. If they are many, all its patients are in doubt: taking the matches out would leave
   only the unusual outcomes as external.
"""

from __future__ import annotations

from collections import Counter
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.patients.withdrawn import short_hash
from ledgerfed.membership.data_use import KnownBy
from ledgerfed.node.runtime.storage.patient_record import PatientRecord
from ledgerfed.node.training.spent import Span
from ledgerfed.protocol.statistics.certified_model import RiskKind
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.privacy.row_identity import carried_uses, is_row_name
from ledgerfed.tasks.risk.scoring.sent_patients import SentPatients, patient_hash

CHANCE_ERRORS: Final = 3.0
"""Twins are taken for chance up to so many standard errors above their share within the training."""
NEGLIGIBLE: Final = 0.05
"""The share of matches, or of absent training rows, up to which rule 6 leaves the other patients external."""


def risk_kinds(
    cohort: Cohort, sent: SentPatients, record: PatientRecord | None, training: Cohort | None
) -> list[RiskKind]:
    """Return how each case stands to the training; `training` is what the risk study's files have now."""
    used = _among(cohort, sent.used)
    has_ids = not is_row_name(cohort.patients[0])
    if not has_ids and _matches_by_chance(cohort, used, sent):  # rule 6
        return [RiskKind.UNCERTAIN] * len(cohort)
    kinds = np.array([RiskKind.NEW] * len(cohort), object)
    if not used.all():
        kinds[_uncertain(cohort, used, sent, record, training)] = RiskKind.UNCERTAIN
    kinds[used] = RiskKind.APPARENT if has_ids else RiskKind.UNCERTAIN
    if sent.weight and has_ids:
        kinds[_among(cohort, sent.fitted)] = RiskKind.HELD_OUT
    return [RiskKind(kind) for kind in kinds]


def _matches_by_chance(cohort: Cohort, used: Flags, sent: SentPatients) -> bool:
    matches = len({*cohort.patients[used]})
    absent = len(sent.used) - matches
    return matches > NEGLIGIBLE * len({*cohort.patients}) and absent > NEGLIGIBLE * len(sent.used)


def _uncertain(
    cohort: Cohort, used: Flags, sent: SentPatients, record: PatientRecord | None, training: Cohort | None
) -> Flags:
    everybody = np.ones(len(cohort), np.bool_)
    has_ids = not is_row_name(cohort.patients[0])
    known_by = KnownBy.IDS if has_ids else KnownBy.ROWS
    is_named_alike = record is not None and record.about.known_by == (known_by,)
    if not sent.is_complete:  # rule 2
        if record is None or not (has_ids and is_named_alike):
            return everybody
        return _named(cohort, record.among({*cohort.patients}))

    recognised = len({*cohort.patients[used]})
    absent = len(sent.used) - recognised
    uncertain = ~everybody
    if absent <= 0:
        return uncertain
    if not has_ids and absent < recognised:  # rule 3
        if not sent.names:
            return everybody
        carried = carried_uses({name: [Span(name)] for name in sent.names}, cohort.patients)
        uncertain = _named(cohort, {name for name, uses in carried.items() if uses})

    if training is None:  # rule 5; a row without one of its predictors has another name
        is_comparable = is_named_alike and (has_ids or used.any() or _filled_columns(cohort).all())
        return uncertain if is_comparable else everybody
    training = training[_among(training, sent.used)]
    if not len(training):  # rule 5: the study's own files have other names by now
        return everybody
    has_same_columns = np.array_equal(_filled_columns(cohort), _filled_columns(training))
    is_comparable = is_named_alike and (has_ids or has_same_columns)
    return uncertain | _twins(cohort, used, training, allows_chance=is_comparable)  # rule 4


def _twins(cohort: Cohort, used: Flags, training: Cohort, *, allows_chance: bool) -> Flags:
    """Return the cases of unrecognised patients who have the predictors of an absent training patient."""
    # The columns of a predictor that a table lacks do not vary.
    columns = (np.ptp(cohort.design.X, axis=0) > 0) & (np.ptp(training.design.X, axis=0) > 0)
    present = frozenset(map(patient_hash, cohort.patients))
    absent = Counter(_first_values(training[~_among(training, present)], columns).values())
    strangers = _first_values(cohort[~used], columns)
    twins = {name for name, values in strangers.items() if values in absent}
    has_all = absent <= Counter(strangers.values())
    if twins and allows_chance and not has_all:
        chance = sum(count for count in absent.values() if count > 1) / absent.total()
        # Twins within the training come in pairs, which doubles the variance of their share.
        error = np.sqrt(chance * (1 - chance) * (1 / len(strangers) + 2 / absent.total()))
        if len(twins) / len(strangers) <= chance + CHANCE_ERRORS * error:
            twins = set()
    return _named(cohort, twins)


def _first_values(cohort: Cohort, columns: Flags) -> dict[str, bytes]:
    """Return each patient's predictors at its first case, rounded so as to survive another file format."""
    values = cohort.design.X[:, columns].round(4) + 0.0
    latest_first = np.argsort(-cohort.cases.times, kind="stable")
    return {cohort.patients[case]: values[case].tobytes() for case in latest_first}


def _filled_columns(cohort: Cohort) -> Flags:
    assert cohort.design.recorded is not None
    return np.asarray(~np.isnan(cohort.design.recorded).all(0))


def _among(cohort: Cohort, hashes: frozenset[bytes]) -> Flags:
    """Return the cases of these patients; earlier releases hashed an id as it was written."""
    names = {*cohort.patients}
    return _named(
        cohort, {name for name in names if {patient_hash(name), short_hash(name.encode())} & hashes}
    )


def _named(cohort: Cohort, names: set[str]) -> Flags:
    return np.array([patient in names for patient in cohort.patients], np.bool_)
