"""What the checks of a table of patients found, on its way from the table to the cases.

The checks are the same for the command, for Python and on nodes, whether roles were given or guessed. A new
federation refuses a table with a fault. A member of one that runs gets the fault as an alarm. So it is with
a machine's log (`machine_logs`), on which such a member also measures no model.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.later_columns import LaterColumns
from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.patients.id_columns import usual_id
from ledgerfed.data.modalities.patients.machine_logs import MachineLog
from ledgerfed.data.modalities.patients.patient_table import PatientTable
from ledgerfed.data.tables.layout.headings import ROWS
from ledgerfed.data.tables.values.labels import labels
from ledgerfed.display.notes import alarm, decisive
from ledgerfed.errors import InvalidValueError

REPEATED: Final = "repeated patients"
LOG: Final = "machine's log"


class LogError(InvalidValueError):
    """A table of subjects is a log. `finding` says so; with `time_col` and `horizon` it is read as events."""

    def __init__(self, origin: str, log: MachineLog) -> None:
        self.time_col, self.horizon, self.events = log.time_col, log.horizon, int(log.begins.sum())
        self.finding = (
            f"{origin} is a log in time, not a table of subjects: neighbouring rows are nearly copies, so "
            "even unrelated sensors would seem to predict the outcome. If the rows are subjects, name a "
            "column of their ids with --series (`id_col`)."
        )
        time = f"--time {self.time_col!r} (`time_col`) and " if self.time_col else ""
        super().__init__(
            f"{self.finding} To read it as a machine's events, simulate the task risk with {time}--horizon "
            f"{self.horizon!r} (`horizon`); a node takes an event log, with the sensors as a modality"
        )


@dataclass(frozen=True, slots=True, eq=False)
class RoleChecks:
    """The findings on one table.

    Attributes:
        faults: why its outcome is wrong as it stands.
        later: the columns that seem to be known only after the outcome.
        owners: the subject of each row's id, if some have several rows.
        has_named_owners: whether ids say so, and not only the likeness of rows.
        owner_column: the table's column of those ids, if it has one.
        notes: how such rows were told.
        log: the refusal of a table that is a machine's log.
    """

    faults: tuple[str, ...] = ()
    later: LaterColumns = field(default_factory=LaterColumns)
    owners: Mapping[str, str] = field(default_factory=dict)
    has_named_owners: bool = False
    owner_column: str | None = None
    notes: tuple[str, ...] = ()
    log: LogError | None = None

    @classmethod
    def of(cls, table: PatientTable, recoded: Collection[str]) -> RoleChecks:
        """Return the findings on a table for training, of which the user has `recoded` some columns."""
        checks = cls(faults=table.faults(recoded), later=table.later_columns())
        if not table.has_one_row_each:
            return checks
        if (log := table.machine_log()) is not None:
            checks = replace(checks, log=LogError(table.source.origin, log))
        repeated = table.repeated_patients(checks.later)
        if repeated is None:
            return replace(checks, notes=tuple(_note_dependent_rows(table)))

        # A subject goes by the id of its first row.
        ids = labels(table.source.frame[table.id_col])
        _, first_rows = np.unique(repeated.patient, return_index=True)
        owners = dict(zip(ids, ids[first_rows][repeated.patient], strict=True))
        note = decisive(f"{table.source.origin}: {repeated.in_words}", REPEATED)
        owner_column = repeated.column if repeated.is_id else None
        return replace(
            checks, owners=owners, has_named_owners=repeated.is_id, owner_column=owner_column, notes=(note,)
        )

    def require_no_fault(self) -> None:
        """Raise InvalidValueError with the first fault, if there is one."""
        if self.faults:
            raise InvalidValueError(self.faults[0])
        if self.log is not None:
            raise self.log

    def applied(self, outcomes: Outcomes) -> Outcomes:
        """Return the table's outcomes with the findings."""
        cases = outcomes.cases
        if self.owners:
            cases = replace(cases, owners=np.array([self.owners[unit] for unit in cases.units], dtype=object))
        alarms = [alarm(fault, "outcome") for fault in self.faults]
        if self.log is not None:
            alarms.append(alarm(str(self.log), LOG))
        return replace(outcomes, cases=cases, notes=(*alarms, *outcomes.notes, *self.notes), later=self.later)


def _note_dependent_rows(table: PatientTable) -> Iterator[str]:
    """Yield why rows that cannot be held out together seem to depend on each other."""
    source = table.source
    frame = source.frame.drop(columns=table.id_col)

    # Where each row counts as a subject, a column that looks like ids may show that rows belong together.
    if table.roles.id_col != ROWS:
        return
    ids = usual_id(frame.columns)
    if ids and frame[ids].duplicated().any():
        yield decisive(
            f"{source.origin}: {ids!r} has too few values to hold each out, so the figures are for new rows "
            "of these subjects, and not for others",
            REPEATED,
        )
