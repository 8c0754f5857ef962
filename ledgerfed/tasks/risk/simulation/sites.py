"""One table of everybody's outcomes as the members of a simulated risk federation, linear or not."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np
import pandas as pd
from threadpoolctl import threadpool_limits

from ledgerfed.data.modalities.cases.outcomes import Outcomes, latest_cases, read_cases
from ledgerfed.data.modalities.encoder import Cases, Encoded, Flags, Texts, Work
from ledgerfed.data.modalities.reading.source import Data, open_source
from ledgerfed.data.modalities.table_encoders.events import is_list
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import require_few_sites
from ledgerfed.membership.settings import FEWEST_MEMBERS, MOST_FOUNDERS, MOST_MEMBERS
from ledgerfed.node.simulation.notes import warn
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import NEWEST_RULES, CohortRules
from ledgerfed.tasks.risk.model.cases.cohort import Cohort, cohort_of
from ledgerfed.tasks.risk.model.cases.data import (
    RiskData,
    Tables,
    encode_asked,
    labelled,
    read_tables,
    settings_of,
    with_rows,
)
from ledgerfed.tasks.risk.model.cases.event_tables import blank_lacking_lists
from ledgerfed.tasks.risk.model.cases.one_table import for_test, prediction_tables, roles_of
from ledgerfed.tasks.risk.model.cases.own_settings import OUTCOMES, OwnSettings
from ledgerfed.tasks.risk.model.data_checks.confirmed_units import Confirmed
from ledgerfed.tasks.risk.model.features.founding import Survey
from ledgerfed.tasks.risk.model.predictions.predict import doubts
from ledgerfed.tasks.risk.model.predictions.short_history import with_short_histories
from ledgerfed.tasks.risk.model.predictions.since_entry import TrainingEntries, with_entry
from ledgerfed.tasks.risk.model.predictions.withholding import withhold
from ledgerfed.tasks.risk.simulation.kept_tables import KeptTables


@contextmanager
def one_thread() -> Iterator[None]:
    """Keep BLAS to one thread: on matrices of this size, further ones spend their time waiting."""
    with threadpool_limits(1, "blas"):
        yield


@dataclass(frozen=True, slots=True)
class Progress:
    """Tells the caller's function each step of long work, or else a progress bar."""

    tell: Callable[[str], None] | None
    cache: str | Path | None

    def steps(self) -> AbstractContextManager[Callable[[str], None]]:
        return progress_bar(None, self.tell)

    @contextmanager
    def work(self) -> Iterator[Work]:
        with self.steps() as tell:
            folder = None if self.cache is None else Path(self.cache)
            yield Work(folder, lambda what, done, total: tell(f"{what}: {done} of {total}"))


@dataclass(frozen=True, slots=True, eq=False)
class Sites:
    """The members' `cohorts`, and how further tables are read like the `data` that they were made of."""

    basis: RiskBasis
    cohorts: Mapping[str, Cohort]
    data: RiskData
    member_col: str
    progress: Progress
    settings: OwnSettings = field(default_factory=OwnSettings)
    kept: KeptTables = field(default_factory=KeptTables)

    @property
    def confirmed(self) -> list[Confirmed]:
        """The values whose units any member has confirmed."""
        return [one for cohort in self.cohorts.values() for one in cohort.confirmed]

    def tested(
        self, outcomes: Data, modalities: Mapping[str, Data] | None
    ) -> tuple[Tables, Outcomes, dict[str, Encoded]]:
        """Return the tables, outcomes and features of test cases; warns if they were trained on."""
        basis = self.basis
        settings = self.settings.with_members_of(outcomes)
        data = replace(
            self.data,
            outcomes=settings.table(OUTCOMES, outcomes),
            modalities=self._given(modalities, settings),
        )
        data = for_test(basis, data, self.member_col)
        tables = self._tables(data.modalities)
        has_members = open_source(
            "outcomes", data.outcomes, (data.id_col, self.member_col), data.time_col
        ).find(self.member_col)
        member_col = self.member_col if has_members else None
        found = labelled(
            data,
            tables,
            outcome=basis.outcome,
            horizon=basis.horizon,
            every=basis.every,
            member_col=member_col,
            from_entry=bool(basis.knots),
            encodings=basis.encodings,
        )
        encoded = self._features(tables, found.cases, found.members, modalities or ())
        if empty := int(np.sum(~np.any([modality.present for modality in encoded.values()], 0))):
            warn(
                [f"{found.origin}: the measures include {counted(empty, 'case')} without data by their time"]
            )
        seen = self._seen(found) if data.has_ids else ()
        warn((*found.notes, *doubts(basis, tables, found.cases, encoded, self.confirmed), *seen))
        return tables, found, encoded

    @property
    def _columns(self) -> dict[str, str]:
        return {"id_col": self.data.id_col, "time_col": self.data.time_col}

    def _given(self, modalities: Mapping[str, Data] | None, settings: OwnSettings) -> Mapping[str, Data]:
        return self.data.modalities if modalities is None else settings.each(with_rows(modalities))

    def _features(
        self, tables: Tables, cases: Cases, members: Texts | None, named: Collection[str]
    ) -> dict[str, Encoded]:
        """Return the features; a list is missing at the members that had none in training, and have none."""
        encodings = self.basis.encodings
        with self.progress.work() as work:
            encoded = encode_asked(encodings, tables, cases, work, named)
        if not any(map(is_list, encodings)):
            return encoded
        if members is None:
            trained = {unit: name for name, cohort in self.cohorts.items() for unit in cohort.cases.units}
            members = np.array([trained.get(unit, "") for unit in cases.units], dtype=object)
        lacking = {
            modality: {name for name, cohort in self.cohorts.items() if not cohort.design.present[:, m].any()}
            for m, modality in enumerate(self.basis.modalities)
        }
        have = {modality: {*members} - names for modality, names in lacking.items()}
        return blank_lacking_lists(
            encodings, tables, encoded=encoded, units=cases.units, members=members, have=have
        )

    def _tables(self, modalities: Mapping[str, Data]) -> Tables:
        data, settings = self.data, settings_of(self.basis.encodings)
        kept = self.kept.unchanged(modalities)
        return read_tables(modalities, data.id_col, data.time_col, self.member_col, settings, kept)

    def encoded(
        self, cases: Data | None, modalities: Mapping[str, Data] | None
    ) -> tuple[Tables, Cases, dict[str, Encoded], Texts | None, pd.DataFrame]:
        """Return the tables, the cases, their features and members, and their ids and times as given."""
        roles = roles_of(self.data, self.basis.outcome, self.basis.horizon, self.member_col)
        settings = self.settings.with_members_of(cases)
        cases, given = prediction_tables(
            self.basis, settings.cases(self.basis, cases), self._given(modalities, settings), roles
        )
        tables = self._tables(given)
        members = None
        if cases is None:
            found, frame = latest_cases(tables.values(), **self._columns)
        else:
            found, members, frame = read_cases(cases, member_col=self.member_col, **self._columns)
        log = TrainingEntries.of(self.basis, self.data, has_same_ids=modalities is None)
        columns = (self.data.id_col, self.data.time_col)
        found = with_entry(self.basis, found, given=cases, tables=tables, log=log, columns=columns)
        return tables, found, self._features(tables, found, members, modalities or ()), members, frame

    def served(
        self,
        predictions: pd.DataFrame,
        tables: Tables,
        cases: Cases,
        encoded: Mapping[str, Encoded],
        unlearned: Sequence[int] = (),
    ) -> pd.DataFrame:
        """Return the predictions with the doubts on short logs, and without the risks that would be wrong."""
        left_out = {variable for cohort in self.cohorts.values() for variable in cohort.left_out}
        frame = with_short_histories(predictions, self.basis, tables, cases)
        frame, notes = withhold(
            frame,
            self.basis,
            tables,
            cases,
            encoded,
            confirmed=self.confirmed,
            left_out=left_out,
            unlearned=unlearned,
        )
        warn(notes)
        return frame

    def by_member(self, members: Texts | None, cases: int) -> Iterator[tuple[str | None, Flags]]:
        """Yield each member with its cases; None has those of nobody, or of a site that is no member."""
        if members is None:
            yield None, np.ones(cases, np.bool_)
            return
        yield from ((name, members == name) for name in self.cohorts if (members == name).any())
        if (others := ~np.isin(members, [*self.cohorts])).any():
            if named := [name for name in members[others] if name]:
                warn([f"{self.member_col} {named[0]!r} is no member, so its cases get the global model"])
            yield None, others

    def _seen(self, tested: Outcomes) -> Iterator[str]:
        trained = {unit for cohort in self.cohorts.values() for unit in cohort.cases.units}
        if both := trained & {*tested.cases.units}:
            yield (
                f"{tested.origin}: {len(both)} units, such as {min(both)!r}, were trained on, which flatters "
                "every model; compare on other subjects"
            )


def members_of(outcomes: Outcomes, member_col: str, *, on_ledger: bool = True) -> dict[str, Flags]:
    """Return each member's cases, in the order of the table; fewer can found a ledger than join it."""
    events = int(outcomes.y.sum())
    if not 0 < events < len(outcomes.y):
        raise InvalidValueError(
            f"{outcomes.origin}: all {len(outcomes.y)} outcomes are {int(events > 0)}; a risk model needs "
            "cases with the event (1) and cases without it (0)"
        )
    names = [] if outcomes.members is None else [*dict.fromkeys(outcomes.members)]
    most = MOST_FOUNDERS if on_ledger else MOST_MEMBERS
    require_few_sites(member_col, len(names), most)
    if not FEWEST_MEMBERS <= len(names) <= most:
        raise InvalidValueError(
            f"{outcomes.origin}: {member_col!r} names {counted(len(names), 'member')}, and a federation is "
            f"founded with {FEWEST_MEMBERS} to {most}; name the column of the sites with member_col"
        )
    return {name: outcomes.members == name for name in names}


def encoded_of(encoded: Mapping[str, Encoded], cases: Flags) -> dict[str, Encoded]:
    """Return the features of some cases."""
    return {name: replace(e, values=e.values[cases], present=e.present[cases]) for name, e in encoded.items()}


def member_cohort(
    basis: RiskBasis,
    found: Survey,
    member: str,
    cases: Flags,
    confirmed: frozenset[str] = frozenset(),
    rules: CohortRules = NEWEST_RULES,
) -> Cohort:
    """Return the cohort of a member with these cases, which has `confirmed` some variables' units."""
    origins = {name: f"{table.origin} of {member!r}" for name, table in found.tables.items()}
    return cohort_of(
        basis, found.outcomes[cases], encoded_of(found.encoded, cases), origins, confirmed, rules
    )
