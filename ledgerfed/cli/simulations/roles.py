"""Settles whether the tables of `ledgerfed simulate` hold series or patients, unless an option says so.

Rules:
- rows are patients or machines if a column with two values is headed as an event, such as `died`, and is the
  target or none is given; or if they are no series;
- rows are series if they have dates at regular steps, or times that the user named. Row numbers count only
  if the rows resemble their neighbours;
- a table that shows neither is read as series, whose reader then says what it lacks.

Nothing is trained to find this out.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.cli.simulations.forecast_roles import has_regular_rows, read_with_times, read_without_times
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.risk_roles import open_likely_roles, settle_risk
from ledgerfed.data.modalities.cases.later_columns import find_later_columns
from ledgerfed.data.modalities.cases.outcome_checks import is_measurement
from ledgerfed.data.modalities.patients.likely_roles import EVENTS, PERSONS, Evidence, LikelyRoles
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_names import Role, role_of
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.layout.likely_series import is_amount, is_in_order, likely_targets
from ledgerfed.data.tables.layout.schema import EACH_COLUMN
from ledgerfed.data.tables.layout.series_keys import holds_several
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.protocol.task import FORECAST, RISK

_ROW_NUMBERS: Final = r"unnamed|index|idx|row|rownames|obs|observation"
_FEW_COLUMNS: Final = 2


def settle_roles(line: Line) -> tuple[Line, list[str]]:
    """Return the line with the task and the roles that are clear, and notes on them.

    Raises:
        UnsettledTableError: the user must confirm a command, or answer a question.
        InvalidValueError: the outcome is continuous.
    """
    telling = line.changed(plot=None, by_modality=False)  # these two do not say which task is meant
    is_risk = line.task == RISK or telling.flags_only_of(RISK) or line.predictors or line.categories
    is_forecast = line.task == FORECAST or telling.flags_only_of(FORECAST)
    if line.jobs and not is_risk:  # released commands rely on `--jobs` alone saying that forecasts are meant
        is_forecast = True
    if is_forecast or line.series == EACH_COLUMN or not line.has_files:
        return line, []
    if is_risk:
        roles = open_likely_roles(line)
        return (line.completed(task=RISK), []) if roles is None else settle_risk(line, roles)

    table = read_with_times(line)
    if table is not None and _has_real_times(line, table) and not _may_hold_cases(line, table):
        return line, []
    roles = open_likely_roles(line)
    if roles is not None and _holds_cases(line, roles, table):
        return settle_risk(line, roles)
    return line, []


def _has_real_times(line: Line, table: Table) -> bool:
    """Return whether the times are dates or periods, or numbers that the user named."""
    if line.time or table.time == "ds":
        return True
    return table.time is not None and table.columns[table.time].spelling is not Spelling.COUNT


def _may_hold_cases(line: Line, table: Table) -> bool:
    """Return whether it is worth reading a table with times again, as one of patients."""
    has_signs = any(has_word(name, f"{EVENTS}|{PERSONS}|usubjid|redcap") for name in table.columns)
    return has_signs or (line.series is None and not has_regular_rows(line, table))


def _holds_cases(line: Line, roles: LikelyRoles, table: Table | None) -> bool:
    target = roles.source.find(line.target or "y")
    if line.target and target is None:
        return roles.has_persons and table is None
    if line.time and not roles.has_persons:
        return False
    if target is not None:
        evidence = LikelyRoles(roles.source).outcomes.get(target, 0)
        if evidence == Evidence.EVENT or roles.is_standard:
            return True
        if not is_measurement(roles.source, target):
            return not _are_series(line, roles, table, has_outcome=True)
        return not _are_series(line, roles, table, has_outcome=False) and not _has_dates(line, table)
    if roles.evidence == Evidence.EVENT or roles.is_standard:
        return True
    has_outcome = roles.evidence >= Evidence.CONDITION
    has_amounts = any(map(is_amount, roles.source.frame.columns))
    if _has_dates(line, table) and not (roles.has_persons and (has_outcome or not has_amounts)):
        return False
    return not _are_series(line, roles, table, has_outcome=has_outcome)


def _has_dates(line: Line, table: Table | None) -> bool:
    """Return whether a column holds dates, by which irregular rows could be aggregated."""
    if table is not None and table.time is not None:
        return table.columns[table.time].spelling is Spelling.DATE
    untimed = read_without_times(line)
    return untimed is not None and bool(untimed.of(Kind.TIME))


def _are_series(line: Line, roles: LikelyRoles, table: Table | None, *, has_outcome: bool) -> bool:
    has_signs = has_outcome or roles.has_persons
    if table is None or table.time is None:
        if has_signs or (untimed := read_without_times(line)) is None:
            return not has_signs
        unread = [name for name in untimed.columns if name not in untimed.of(Kind.NUMBER)]
        names_times = any(role_of(name) not in (None, Role.COUNTER) for name in unread)
        return names_times or is_in_order(untimed) or _has_few_columns(untimed)
    if _has_real_times(line, table):
        return not has_signs or line.series is not None or has_regular_rows(line, table)
    if holds_several(table, table.time):
        return not has_signs or (not roles.has_persons and has_regular_rows(line, table))
    if roles.has_persons or roles.evidence >= Evidence.LABEL:
        return False
    if not has_word(table.time, _ROW_NUMBERS):
        return not has_outcome or is_in_order(table)
    has_flags = roles.evidence >= Evidence.TWO_VALUES
    has_survival_times = has_flags and bool(find_later_columns(roles.source.frame, None).times)
    has_one_column = len(table.columns) <= 2
    return not has_survival_times and (has_one_column or is_in_order(table))


def _has_few_columns(table: Table) -> bool:
    """Return whether there are too few columns of numbers for a table of predictors."""
    return len(likely_targets(table, ())) <= _FEW_COLUMNS
