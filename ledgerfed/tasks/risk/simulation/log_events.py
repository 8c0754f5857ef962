"""Reads a machine's log, in one table, as an event log and a modality of sensors.

An event is the start of a run of the outcome. Members and folds need units, so each machine's log is cut into
consecutive periods of equally many rows. A period's cases are censored at its end, so no two share an event.
While an alarm lasts no other can begin, and a model that saw those rows would score by recognising it. So the
units are a period's stretches between alarms, and the period owns them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

import numpy as np
import pandas as pd

from ledgerfed.data.modalities.cases.later_columns import events_in
from ledgerfed.data.modalities.named import names_of
from ledgerfed.data.modalities.patients.patient_table import Roles, open_patients
from ledgerfed.data.tables.table import names_among
from ledgerfed.data.tables.values.labels import counted, label
from ledgerfed.display.notes import decisive
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.data_checks.role_checks import RoleChecks

SENSORS: Final = "sensors"
AS_EVENTS: Final = "log as events"
_PERIODS: Final = 20
"""Of each machine: one for each fold of four members."""


def as_events(data: RiskData, roles: Roles, settings: Mapping[str, Any]) -> RiskData | None:
    """Return the data of a log whose times the `roles` name; else None. `settings` choose its columns."""
    table = open_patients("outcomes", data.outcomes, roles)
    source, log = table.source, table.machine_log()
    if log is None or not log.begins.any() or log.time_col != source.find(roles.time_col):
        return None
    outcome, member = source.require(roles.outcome, "the outcome"), source.find(roles.member_col)
    rows = source.frame.iloc[log.order].reset_index(drop=True)
    by_machine = rows.groupby(log.machine)
    period = by_machine.cumcount() * _PERIODS // by_machine[outcome].transform("size")
    period += 1 + _PERIODS * by_machine.ngroup()
    in_alarm = events_in(rows[outcome]) == 1
    stretch = ((period.diff() != 0) | np.r_[False, log.begins]).cumsum()
    times = log.times.values if log.time_col is None else rows[log.time_col]
    keys = pd.DataFrame({table.id_col: "stretch " + stretch.astype(str), roles.time_col: times})

    # What happens between two rows belongs to the stretch of the first.
    is_at_risk = np.r_[np.diff(log.machine) == 0, False] & ~in_alarm
    ends = is_at_risk[:-1] & ((np.diff(stretch) != 0) | ~is_at_risk[1:])
    events = keys[:-1].assign(
        **{roles.time_col: keys[roles.time_col][1:].to_numpy(), outcome: 1 * log.begins}
    )
    if member is not None:
        events[member] = rows[member]
    note = decisive(
        f"{source.origin}: {len(rows):,} of its {len(source.frame):,} rows are read as the log of "
        f"{counted(by_machine.ngroups, 'machine')}, in which {outcome!r} begins "
        f"{counted(int(log.begins.sum()), 'time')}. The {in_alarm.sum():,} rows in which it lasts are no "
        f"cases. Each machine's log is cut into {_PERIODS} periods, which are "
        "held out in place of subjects; the figures say nothing of other machines",
        AS_EVENTS,
    )

    def named(key: str) -> list[str]:
        names = names_among(rows.columns, names_of(settings.get(key)) or ())
        return [source.require(name, "that predictor") for name in names]

    left_out = {table.id_col, outcome, member, log.time_col, log.machine_col, *named("ignore")}
    chosen = [name for name in named("variables") or rows.columns if name not in left_out]
    # As a modality's numbers are measurements, each level gets the heading before it: mode 3.
    levels = {name: f"{name} " + rows[name].dropna().map(label) for name in named("categories")}
    columns = rows[chosen].assign(**levels)
    sensors = replace(source, frame=pd.concat([keys, columns], axis=1)[is_at_risk], notes=())
    outcomes = replace(source, frame=events[ends].reset_index(drop=True), notes=(note, *source.notes))
    owners = dict(zip(keys[table.id_col], "period " + period.astype(str), strict=True))
    checks = RoleChecks(owners=owners, has_named_owners=True)
    return replace(data, outcomes=outcomes, modalities={SENSORS: sensors}, id_col=table.id_col, checks=checks)
