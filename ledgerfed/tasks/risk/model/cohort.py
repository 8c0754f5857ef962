"""A member's cases with their outcomes, in shared units: all that it trains and validates on."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.encoder import Cases, Encoded, Flags, Texts, Work
from ledgerfed.data.modalities.outcomes import Outcomes
from ledgerfed.data.modalities.same_ids import merged_note, spellings
from ledgerfed.data.modalities.source import plain
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import RULES_10, Rules
from ledgerfed.tasks.risk.model.baseline import intercept_terms
from ledgerfed.tasks.risk.model.checks import Variable, leaks, without
from ledgerfed.tasks.risk.model.confirmed_units import Confirmed, confirmed_ranges
from ledgerfed.tasks.risk.model.data import (
    RiskData,
    Tables,
    encode_all,
    labelled,
    notes_of,
    read_tables,
    settings_of,
)
from ledgerfed.tasks.risk.model.follow_up import follow_up_notes
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.one_table import joined_by
from ledgerfed.tasks.risk.model.other_units import (
    AS_MISSING,
    counted_as_missing,
    is_suspected,
    levels,
    questions,
)
from ledgerfed.tasks.risk.model.row_identity import by_content
from ledgerfed.tasks.risk.model.units import Design, design_of
from ledgerfed.tasks.risk.model.withdrawn_cases import for_training

FOLDS: Final = 5
_NO_WORK: Final = Work()


@dataclass(frozen=True, eq=False)
class Cohort:
    """Cases with their `design`, outcome `y` [n], and the share of the horizon that each was `followed`.

    `left_out` are the variables that this member seems to record in other units; they count as missing.
    `recorded` is then the design with them, in which no case depends on another patient's values.
    `confirmed` are the values whose units the member vouches for, and `rules` those of its federation.
    The `suspected` variables may be in other units too, but are used as they are.
    """

    cases: Cases
    design: Design
    y: Floats
    followed: Floats
    left_out: frozenset[Variable] = frozenset()
    notes: tuple[str, ...] = ()
    recorded: Design | None = None
    confirmed: tuple[Confirmed, ...] = ()
    rules: Rules = RULES_10
    suspected: frozenset[Variable] = frozenset()

    def __len__(self) -> int:
        return len(self.y)

    def __getitem__(self, chosen: Flags) -> Cohort:
        return replace(
            self,
            cases=self.cases[chosen],
            design=self.design[chosen],
            y=self.y[chosen],
            followed=self.followed[chosen],
            recorded=self.recorded and self.recorded[chosen],
        )

    @property
    def events(self) -> int:
        """The number of cases with an event."""
        return int(self.y.sum())

    @property
    def known(self) -> Flags:
        """Which cases had an event, or were followed to the end of the horizon without one."""
        return np.asarray((self.y == 1) | (self.followed >= 1))

    @cached_property
    def unit(self) -> npt.NDArray[np.intp]:
        """The number of each case's patient or machine, from 0."""
        return np.unique(self.cases.units.astype(str), return_inverse=True)[1]

    @property
    def units(self) -> int:
        """The number of patients or machines."""
        return int(self.unit.max(initial=-1)) + 1

    @cached_property
    def patients(self) -> Texts:
        """Each case's patient or machine for the privacy rules: the first spelling of its id, ascending."""
        first = {unit: group[0] for group in spellings(self.cases.units).values() for unit in group}
        return np.array([first[unit] for unit in self.cases.units], dtype=object)

    @cached_property
    def cluster(self) -> npt.NDArray[np.intp]:
        """The number of each case's unit from 0, which units share if they are the rows of one patient."""
        return np.unique(self.cases.clusters.astype(str), return_inverse=True)[1]

    @property
    def clusters(self) -> int:
        """The number of these."""
        return int(self.cluster.max(initial=-1)) + 1

    @cached_property
    def fold(self) -> npt.NDArray[np.intp]:
        """Each case's fold: a cluster's cases stay together, and those with events are spread evenly."""
        return self.folds_by(np.arange(self.clusters))

    def folds_by(self, turns: npt.NDArray[np.intp]) -> npt.NDArray[np.intp]:
        """Return such folds, which the clusters take in the order of their `turns` [clusters]."""
        order = np.lexsort((turns, np.bincount(self.cluster, self.y) == 0))
        return np.argsort(order)[self.cluster] % FOLDS

    def rows(self, basis: RiskBasis, X: Floats | None = None) -> RiskRows:
        """Return the cases as rows of the likelihood, with other features `X` if they are given."""
        terms = intercept_terms(basis, self.cases.since_entry, len(self))
        return RiskRows.of(self.design.X if X is None else X, self.y, self.followed, basis.parts, terms)

    def as_seen_by(self, member: Cohort, basis: RiskBasis) -> Cohort:
        """Return these cases without the modalities that a member has for none of its own."""
        has = np.asarray(member.design.present.any(0))
        if has.all():
            return self
        names = {name for name, is_there in zip(basis.modalities, has, strict=True) if is_there}
        design, seen = self.design, np.array([column.modalities <= names for column in basis.columns])
        recorded = None if design.recorded is None else np.where(seen, design.recorded, np.nan)
        return replace(
            self, design=replace(design, X=design.X * seen, present=design.present & has, recorded=recorded)
        )

    def flipped(self) -> Cohort:
        """Return the cohort with every outcome reversed, as a Byzantine member would train on it."""
        return replace(self, y=1 - self.y)


@dataclass(frozen=True, slots=True, eq=False)
class EncodedCases:
    """A member's `data` and `tables` as they were read, with the `outcomes` and features of its cases."""

    data: RiskData
    tables: Tables
    outcomes: Outcomes
    encoded: Mapping[str, Encoded]

    def cohort(self, basis: RiskBasis, rules: Rules = RULES_10) -> Cohort:
        """Return the cases in shared units, in the same order."""
        data, tables, outcomes, encoded = self.data, self.tables, self.outcomes, self.encoded
        origins = {name: table.origin for name, table in tables.items()}
        if not data.has_ids:
            outcomes = by_content(outcomes, *encoded.values())
        cohort = cohort_of(basis, outcomes, encoded, origins, data.confirmed, rules)
        leaking = (*follow_up_notes(basis, outcomes, encoded, origins), *leaks(outcomes, encoded, origins))
        notes = (*outcomes.notes, *notes_of(encoded), *leaking, *cohort.notes)
        return replace(cohort, notes=notes)


def read_cohort(data: RiskData, basis: RiskBasis, work: Work = _NO_WORK, rules: Rules = RULES_10) -> Cohort:
    """Read and encode a member's sources; InvalidValueError: one cannot be used."""
    return encode_cases(data, basis, work).cohort(basis, rules)


def encode_cases(data: RiskData, basis: RiskBasis, work: Work = _NO_WORK) -> EncodedCases:
    """Return what a cohort is made from; raises as `read_cohort`."""
    data = joined_by(basis, data)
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
    rules: Rules = RULES_10,
) -> Cohort:
    """Return the cohort of one member's encoded cases; `origins` name its tables in notes.

    No unit is doubted of the variables that the member has `confirmed`.
    """
    known = {(name, one.variable) for name in encoded for one in encoded[name].features}
    vouched = {variable for variable in known if plain(variable[1]) in confirmed}
    asked = levels(basis, without(encoded, vouched), outcomes.cases.units)
    wrong = counted_as_missing(asked, rules)
    left_out = frozenset(one.variable for one in wrong)
    used = [one for one in asked if one.variable not in left_out and is_suspected(one)]
    notes = [
        *questions(wrong, origins, AS_MISSING),
        *questions(used, origins, "Until then it is used as it is"),
    ]
    if merged := merged_note(outcomes.cases.units, "patient or machine"):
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
        suspected=frozenset(level.variable for level in used),
    )
