"""A member's cases with their outcomes, in shared units: all that it trains and validates on."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Cases, Encoded, Flags, Texts, Work
from ledgerfed.data.modalities.patients.patient_counts import count_patients, number_patients
from ledgerfed.data.modalities.patients.same_ids import merged_note, spellings
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.display.notes import kind_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import NEWEST_RULES, CohortRules
from ledgerfed.tasks.risk.model.baseline import intercept_terms
from ledgerfed.tasks.risk.model.cases.data import (
    RiskData,
    Tables,
    encode_all,
    labelled,
    notes_of,
    read_tables,
    settings_of,
)
from ledgerfed.tasks.risk.model.cases.one_table import split_off_attributes_by_basis
from ledgerfed.tasks.risk.model.cases.units import Design, design_of
from ledgerfed.tasks.risk.model.cases.withdrawn_cases import for_training
from ledgerfed.tasks.risk.model.data_checks.checks import Variable, without
from ledgerfed.tasks.risk.model.data_checks.confirmed_units import Confirmed, confirmed_ranges
from ledgerfed.tasks.risk.model.data_checks.faults import unanswered
from ledgerfed.tasks.risk.model.data_checks.follow_up_leakage import leak_notes
from ledgerfed.tasks.risk.model.data_checks.other_units import (
    AS_MISSING,
    counted_as_missing,
    is_suspected,
    measured_variables,
    unit_fault,
    unit_notes,
)
from ledgerfed.tasks.risk.model.data_checks.role_checks import LOG
from ledgerfed.tasks.risk.model.data_checks.site_differences import misread_flags
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.privacy.row_identity import name_rows_by_content

FOLDS: Final = 5
_NO_WORK: Final = Work()


@dataclass(frozen=True, eq=False)
class Cohort:
    """A member's n cases, with their features and outcomes.

    Attributes:
        cases: each case's id and time.
        design: the features in shared units.
        y: the outcomes [n], 1 for an event.
        followed: the share of the horizon [n] for which each case was followed.
        left_out: the variables that this member seems to record in other units. They count as missing.
        notes: what the member should know about its data.
        recorded: the design with the variables that are left out; None if there are none. In it, no case
            depends on another subject's values.
        confirmed: the values whose units the member vouches for.
        rules: the rules of its federation.
        suspected: the variables that may be in other units too, but are used as they are.
        copies: in a simulation, the earliest id of each subject that is listed again, by any member.
    """

    cases: Cases
    design: Design
    y: Floats
    followed: Floats
    left_out: frozenset[Variable] = frozenset()
    notes: tuple[str, ...] = ()
    recorded: Design | None = None
    confirmed: tuple[Confirmed, ...] = ()
    rules: CohortRules = NEWEST_RULES
    suspected: frozenset[Variable] = frozenset()
    copies: Mapping[str, str] = field(default_factory=dict)
    _rows: dict[object, RiskRows] = field(default_factory=dict, init=False, repr=False)

    def __len__(self) -> int:
        return len(self.y)

    def __getitem__(self, chosen: Flags) -> Cohort:
        return replace(
            self,
            cases=self.cases[chosen],
            design=self.design[chosen],
            y=self.y[chosen],
            followed=self.followed[chosen],
            recorded=None if self.recorded is None else self.recorded[chosen],
        )

    @property
    def events(self) -> int:
        """The number of cases with an event."""
        return int(self.y.sum())

    @property
    def known(self) -> Flags:
        """Which cases had an event, or were followed to the end of the horizon without one."""
        return np.asarray((self.y == 1) | (self.followed >= 1))

    @property
    def log_alarm(self) -> str | None:
        """The note that the cases are the rows of a machine's log, on which no measure holds."""
        return next((note for note in self.notes if kind_of(note) == LOG), None)

    def require_subjects(self) -> None:
        """Raise InvalidValueError if the cases are the rows of a machine's log."""
        if self.log_alarm is not None:
            raise InvalidValueError(self.log_alarm)

    @cached_property
    def unit(self) -> npt.NDArray[np.intp]:
        """The number of each case's id as it is written, from 0; the privacy rules count `patients`."""
        return np.unique(self.cases.units.astype(str), return_inverse=True)[1]

    @property
    def units(self) -> int:
        """The number of subjects."""
        return int(self.unit.max(initial=-1)) + 1

    @cached_property
    def patients(self) -> Texts:
        """Each case's subject for the privacy rules: the first spelling of its id, ascending."""
        first_spelling = {unit: group[0] for group in spellings(self.cases.units).values() for unit in group}
        return np.array([first_spelling[unit] for unit in self.cases.units], dtype=object)

    @cached_property
    def distinct_patients(self) -> tuple[str, ...]:
        """Each of the `patients` once."""
        return tuple(dict.fromkeys(self.patients))

    @cached_property
    def subject(self) -> npt.NDArray[np.int64]:
        """The number of each case's subject for a least number, also where each row has an id of its own."""
        return number_patients(self.cases.clusters)

    @cached_property
    def cluster(self) -> npt.NDArray[np.intp]:
        """The number of each case's unit from 0, which units share if they are the rows of one patient."""
        return np.unique(self.cases.clusters.astype(str), return_inverse=True)[1]

    @property
    def clusters(self) -> int:
        """The number of different values of `cluster`."""
        return int(self.cluster.max(initial=-1)) + 1

    @property
    def error_group(self) -> npt.NDArray[np.intp]:
        """The number of each case's group from 0, within which errors are not taken to be independent."""
        return self.cluster if self.rules.groups_errors_by_patient else self.unit

    @property
    def error_groups(self) -> int:
        """The number of different values of `error_group`."""
        return int(self.error_group.max(initial=-1)) + 1

    @cached_property
    def originals(self) -> Texts:
        """Each case's patient or machine, under one id for all its `copies`."""
        return np.array([self.copies.get(name, name) for name in self.cases.clusters], dtype=object)

    @cached_property
    def fold(self) -> npt.NDArray[np.intp]:
        """Each case's fold: a cluster's cases stay together, and those with events are spread evenly."""
        return self.folds_by(np.arange(self.clusters))

    def folds_by(self, turns: npt.NDArray[np.intp]) -> npt.NDArray[np.intp]:
        """Return such folds, which the clusters take in the order of their `turns` [clusters]."""
        # The clusters with events are dealt out first, so that they go round the folds evenly.
        has_no_event = np.bincount(self.cluster, self.y) == 0
        order = np.lexsort((turns, has_no_event))
        rank_of_cluster = np.argsort(order)
        return rank_of_cluster[self.cluster] % FOLDS

    def rows(self, basis: RiskBasis, X: Floats | None = None) -> RiskRows:
        """Return the cases as read-only rows of the likelihood, with other features `X` if they are given."""
        key = basis.knots, basis.parts, basis.intervals
        if key not in self._rows:
            terms = intercept_terms(basis, self.cases.since_entry, len(self))
            rows = RiskRows.of(self.design.X.view(), self.y, self.followed, basis.parts, terms)
            for shared in (rows.X, rows.events, rows.at_risk, rows.terms):
                if shared is not None:
                    shared.flags.writeable = False
            self._rows[key] = rows
        return self._rows[key] if X is None else replace(self._rows[key], X=X)

    @cached_property
    def counts(self) -> dict[int, tuple[int, int]]:
        """The numbers of cases and of subjects, by outcome; a subject's rows for one time are one case."""
        counts = {}
        for outcome in (1, 0):
            has_outcome = self.y == outcome
            times = self.cases.times[has_outcome].tolist()
            cases = set(zip(self.patients[has_outcome].tolist(), times, strict=True))
            counts[outcome] = len(cases), count_patients(self.subject, has_outcome)
        return counts

    def as_seen_by(self, member: Cohort, basis: RiskBasis) -> Cohort:
        """Return these cases without the modalities that a member has for none of its own."""
        member_has = np.asarray(member.design.present.any(0))
        if member_has.all():
            return self
        modalities = {name for name, is_there in zip(basis.modalities, member_has, strict=True) if is_there}
        is_seen = np.array([column.modalities <= modalities for column in basis.columns])
        recorded = self.design.recorded
        if recorded is not None:
            recorded = np.where(is_seen, recorded, np.nan)
        design = replace(
            self.design,
            X=self.design.X * is_seen,
            present=self.design.present & member_has,
            recorded=recorded,
        )
        return replace(self, design=design)

    def flipped(self) -> Cohort:
        """Return the cohort with every outcome reversed, as a Byzantine member would train on it."""
        return replace(self, y=1 - self.y)


@dataclass(frozen=True, slots=True, eq=False)
class EncodedCases:
    """What a cohort is made from, before its features are in shared units.

    Attributes:
        data: the member's sources.
        tables: the table of each modality, without withdrawn subjects.
        outcomes: the cases with their outcomes.
        encoded: the cases' features, by modality.
    """

    data: RiskData
    tables: Tables
    outcomes: Outcomes
    encoded: Mapping[str, Encoded]

    def cohort(self, basis: RiskBasis, rules: CohortRules = NEWEST_RULES) -> Cohort:
        """Return the cases in shared units, in the same order."""
        encoded = self.encoded
        origins = {name: table.origin for name, table in self.tables.items()}
        outcomes = self.outcomes
        # The privacy rules must know a subject again, and a row's number changes with the table's order.
        if not self.data.has_ids:
            outcomes = name_rows_by_content(outcomes, *encoded.values())
        cohort = cohort_of(basis, outcomes, encoded, origins, confirmed=self.data.confirmed, rules=rules)
        findings = (*notes_of(encoded), *leak_notes(basis, outcomes, encoded, origins), *cohort.notes)
        notes = unanswered((*findings, *misread_flags(encoded, origins)), self.data.confirmed)
        return replace(cohort, notes=(*outcomes.notes, *notes))


def read_cohort(
    data: RiskData, basis: RiskBasis, work: Work = _NO_WORK, rules: CohortRules = NEWEST_RULES
) -> Cohort:
    """Read and encode a member's sources; InvalidValueError: one cannot be used."""
    return encode_cases(data, basis, work).cohort(basis, rules)


def encode_cases(data: RiskData, basis: RiskBasis, work: Work = _NO_WORK) -> EncodedCases:
    """Return what a cohort is made from; raises as `read_cohort`."""
    data = split_off_attributes_by_basis(basis, data)
    tables = read_tables(data.modalities, data.id_col, data.time_col, settings=settings_of(basis.encodings))
    outcomes = labelled(
        data,
        tables,
        basis.outcome,
        basis.horizon,
        basis.every,
        from_entry=bool(basis.knots),
        encodings=basis.encodings,
    )
    tables, outcomes = for_training(tables, outcomes, work.withdrawn())
    encoded = encode_all(basis.encodings, tables, outcomes.cases, work)
    return EncodedCases(data, tables, outcomes, encoded)


def cohort_of(
    basis: RiskBasis,
    outcomes: Outcomes,
    encoded: Mapping[str, Encoded],
    origins: Mapping[str, str],
    confirmed: Collection[str] = (),
    rules: CohortRules = NEWEST_RULES,
) -> Cohort:
    """Return the cohort of one member's encoded cases; `origins` name its tables in notes.

    No unit is doubted of the variables that the member has `confirmed`.
    """
    variables = {
        (modality, feature.variable) for modality in encoded for feature in encoded[modality].features
    }
    vouched = {(modality, name) for modality, name in variables if plain(name) in confirmed}

    # Of the other variables, some count as missing, and some only get a question.
    checked = measured_variables(basis, without(encoded, vouched), outcomes.cases.units)
    in_other_units = counted_as_missing(checked, rules)
    left_out = frozenset(level.variable for level in in_other_units)
    suspected = [level for level in checked if level.variable not in left_out and is_suspected(level)]

    faults = {level: unit_fault(level, origins[level.modality]) for level in suspected}
    unexplained = [level for level in suspected if faults[level] is None]
    notes = [
        *unit_notes(in_other_units, origins, AS_MISSING),
        *filter(None, faults.values()),
        *unit_notes(unexplained, origins, "Until then it is used as it is"),
    ]
    if merged := merged_note(outcomes.cases.units, "subject"):
        notes.append(f"{outcomes.origin}: {merged}")
    return Cohort(
        cases=outcomes.cases,
        design=design_of(basis, without(encoded, left_out), len(outcomes.y)),
        y=outcomes.y,
        followed=outcomes.followed,
        left_out=left_out,
        notes=tuple(notes),
        recorded=design_of(basis, encoded, len(outcomes.y)) if left_out else None,
        confirmed=confirmed_ranges(encoded, vouched),
        rules=rules,
        suspected=frozenset(level.variable for level in suspected),
    )
