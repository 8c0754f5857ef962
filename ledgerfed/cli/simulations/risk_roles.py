"""Settles the roles of the columns in a table of patients or machines, or asks for them.

Rules:
- what the user gave stays. Once the outcome is given, the members and repeated ids are settled with a note;
- a guessed outcome, its event and a follow-up time are only ever proposed, as a command to run;
- with `--task risk`, so are random members;
- what is not clear is asked for at once, by a command with words in capitals and the likely columns.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.cli.simulations.line import COLUMN, Line, some_columns
from ledgerfed.cli.simulations.risk import kept_values
from ledgerfed.cli.simulations.risk_questions import LISTED_OUTCOMES, notes_on_roles, question_on_roles
from ledgerfed.data.modalities.cases.later_columns import (
    DEATH,
    LaterColumns,
    end_of_intervals,
    events_in,
    find_later_columns,
)
from ledgerfed.data.modalities.cases.named_events import NamedEvents
from ledgerfed.data.modalities.cases.outcome_checks import (
    UnlikeOutcomesError,
    continuous_outcome_error,
    is_measurement,
    is_reversed,
    stacked_endpoints,
)
from ledgerfed.data.modalities.patients.id_columns import find_ids, patient_codes
from ledgerfed.data.modalities.patients.likely_roles import LikelyRoles
from ledgerfed.data.modalities.reading.redcap import row_keys
from ledgerfed.data.modalities.reading.source import Source, open_source
from ledgerfed.data.modalities.reading.standard_headings import MEDS_LABEL
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.layout.headings import ROWS, has_word, words_of
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.labels import counted, labels
from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.node.simulation.mode import choose_mode
from ledgerfed.protocol.task import RISK

_VALUE: Final = "VALUE"
_MEMBERS: Final = 4
"""The fewest that tolerate a faulty one."""
_EVENTS_OF_A_MEMBER: Final = 7
"""With so many, five are left without a fold."""
_ROWS_FOR_MEMBERS: Final = 300
"""So many rows have the events for that many members if a tenth has the event."""
_USUAL_EVENTS, _FEW_EVENTS = 5, 2
_OF_DEATH: Final = rf"{DEATH}|os|surv\w*|[ds]time|futime"


def open_likely_roles(line: Line) -> LikelyRoles | None:
    """Return the tables as a risk model reads them; None if it cannot, which the task then reports."""
    from ledgerfed.tasks.risk.model.cases.data import RiskData
    from ledgerfed.tasks.risk.simulation.given_tables import read_as_given

    outcomes: Any = line.files[0] if len(line.files) == 1 else [*line.files]
    modalities = dict.fromkeys((text.partition("=")[0] for text in line.modality or ()), "")
    data = RiskData(outcomes, modalities, line.series or "unique_id", line.time or "ds")
    member = None if line.members else line.member_col or "member"
    try:
        data, _ = read_as_given(
            data,
            outcome=line.target or "y",
            member_col=member,
            keep=kept_values(line.keep or ()),
            where=line.condition,
        )
        source = open_source("outcomes", data.outcomes, (data.id_col, member), data.time_col, timed=False)
    except UnlikeOutcomesError:
        raise
    except LedgerFedError:
        return None
    return LikelyRoles(source, line.named_columns(source.frame.columns))


def settle_risk(asked: Line, roles: LikelyRoles) -> tuple[Line, list[str]]:
    """Return the line to run, and notes on what was added to it; raises as `settle_roles`."""
    source, line = roles.source, asked
    if line.task is None:  # a horizon and a plot may have been meant for forecasts
        line = line.changed(task=RISK, plot=None, horizon=line.horizon if line.time else None)
    given = source.find(line.target or "y") or source.find(MEDS_LABEL)
    is_event_log = bool(line.horizon and line.modality)  # all its rows may be events
    if given is None and (line.target or is_event_log):
        return (_with_members(line, roles, None) if roles.sites else line), []
    if given is not None and not line.event and is_measurement(source, given):
        member = line.member_col or next(iter(roles.sites), None)
        raise continuous_outcome_error(source, given, member, [str(file) for file in line.files])

    stacked = stacked_endpoints(source)
    if stacked is not None:
        roles = replace(roles, taken=[*roles.taken, stacked[0]])
    outcome, hints = given or roles.clear_outcome, list[str]()
    line = line if given else line.changed(target=outcome or COLUMN)
    if stacked is not None:
        line = line.changed(keep=[*(line.keep or ()), f"{stacked[0]}={_VALUE}"])
        hints.append(f"--keep takes the endpoint, one of {some_columns(stacked[1])}.")
    ids = _find_repeated_id_column(line, roles, outcome, stacked and stacked[0])
    end = end_of_intervals(source.frame) if ids and not line.time else None
    if ids and end:
        line, ids = _by_intervals(line, roles, outcome, ids, end), None
    elif ids:
        line = line.changed(series=ROWS)
    is_complete = asked.task == RISK and given is not None and not _needs_event(line, roles, given)
    if not is_complete:  # otherwise its result names such columns above the verdict
        line = _with_event(_with_follow_up(line, roles, outcome, ids, hints), roles, outcome, hints)
    line = _with_members(line, roles, outcome, hints)

    proposed = line.changes_from(asked) - {"task", "target", "series", "member_col"}
    if asked.task is None:  # with --task risk, scripts rely on the refusal
        proposed.discard("members")
    if dropped := [name for name in ("plot", "horizon") if asked.given.get(name) and name not in line.given]:
        hints.append(f"--{dropped[0]} is left out, as it seems to be meant for forecasts.")
    if not proposed and not dropped and not line.has_placeholders and (asked.target or asked.task == RISK):
        return line, notes_on_roles(asked, line, source, ids)
    if is_complete:
        line = _with_follow_up(line, roles, outcome, ids, hints)
    raise question_on_roles(asked, line, roles, outcome, ids, hints)


def _find_repeated_id_column(
    line: Line, roles: LikelyRoles, outcome: str | None, endpoint: str | None
) -> str | None:
    """Return the id column if a patient has rows with different predictors, in no known order."""
    source = roles.source
    frame = source.frame
    time_column = source.find(line.time or "ds")

    # 1. An option, a time column or REDCap's events may already say how the rows belong together.
    is_ordered_by_time = time_column and not line.horizon
    if line.series or line.modality or is_ordered_by_time or row_keys(frame.columns):
        return None

    # 2. Group the rows by patient. The same id at two sites, or for two endpoints, is no repeat.
    site_column = source.find(line.member_col or "member") or next(iter(roles.sites), None)
    id_column = find_ids(frame, [outcome], member=site_column)
    if id_column is None:
        return None
    key_columns = [name for name in (site_column, endpoint) if name]
    rows_by_patient = frame.groupby([patient_codes(frame, id_column), *key_columns], dropna=False)
    if rows_by_patient.ngroups == len(frame):
        return None

    # 3. Choose the columns that a model would take as predictors.
    candidates = list(frame.columns)
    if line.predictors:
        named = line.changed(ignore=None).named_columns(frame.columns)
        candidates = [name for name in named if name in frame]  # the task reports a mistyped name
    excluded = {*key_columns, *Line(line.files, ignore=line.ignore).named_columns(frame.columns)}
    if line.horizon:  # in an event log, time and outcome differ between rows anyway
        excluded |= {name for name in (time_column, outcome) if name}
    kept = [name for name in candidates if name not in excluded]
    predictors = [name for name in kept if frame[name].dtype.kind != "M"]  # "M": dates

    # 4. Rows that only repeat each other need no decision by the user.
    has_differing_rows = (rows_by_patient[predictors].nunique() > 1).any(axis=None)
    return id_column if has_differing_rows else None


def _by_intervals(line: Line, roles: LikelyRoles, outcome: str | None, ids: str, end: str) -> Line:
    """Return the line that follows each patient to its last interval's end, with what is known at entry."""
    frame = roles.source.frame
    patients = frame.groupby(patient_codes(frame, ids, roles.source.find(line.member_col or "member")))
    changes = (patients.nunique() > 1).any()
    later = [name for name in frame if changes[name] and name not in (outcome, end)]
    kept = roles.outcomes if outcome is None else ()
    later = [name for name in later if not name.lower().startswith(UNNAMED) and name not in kept]
    ends = Source("", patients[[end]].max())
    ignored = line.ignore if line.predictors else [*(line.ignore or ()), *_joined(later)]
    return line.completed(time=end, horizon=_median_time(ends, end)).changed(ignore=ignored)


def _with_follow_up(
    line: Line, roles: LikelyRoles, outcome: str | None, ids: str | None, hints: list[str]
) -> Line:
    """Return the line with the follow-up time, and without the columns that are known after the outcome."""
    if line.predictors or line.modality:
        return line
    later = _later_columns(line, roles, outcome)
    times = [*later.times]
    if outcome is not None and len(times) > 1:
        times = [name for name in times if _is_time_of(name, outcome)] or times
    has_time = line.time or roles.source.find("ds")
    if len(times) == 1 and not has_time and ids is None:
        line = line.completed(time=times[0], horizon=_median_time(roles.source, times[0]))
    elif times and not has_time and ids is None:
        hints.append(f"To allow for censoring, move one of {some_columns(times)} to --time, with --horizon.")
    others = [name for name in later.others if outcome is not None or name not in roles.outcomes]
    named = line.named_columns(roles.source.frame.columns)
    if ignored := [name for name in (*later.times, *others) if name not in named]:
        line = line.changed(ignore=[*(line.ignore or ()), *_joined(ignored)])
    return line


def _is_time_of(time: str, outcome: str) -> bool:
    """Return whether two headings name one endpoint, as OS_MONTHS and OS_STATUS do, or OS and death."""
    is_of_death = has_word(outcome, DEATH) and has_word(time, _OF_DEATH) and not has_word(time, "free")
    return is_of_death or words_of(time)[:1] == words_of(outcome)[:1]


def _later_columns(line: Line, roles: LikelyRoles, outcome: str | None) -> LaterColumns:
    source = roles.source
    if outcome is not None:
        source = _with_events(source, outcome, line.event or roles.events(outcome, survival=True))
    ids = find_ids(source.frame, [outcome])
    return find_later_columns(source.frame, outcome, ids, [*roles.taken, *roles.sites])


def _with_events(source: Source, outcome: str, values: list[str] | None) -> Source:
    """Return the table with 1 for these values of the outcome; NotFoundError: it lacks one."""
    events = NamedEvents.of(outcome, values)
    return source if events is None else replace(events, must_occur=True).applied(source)


def _needs_event(line: Line, roles: LikelyRoles, outcome: str) -> bool:
    """Return whether the model would refuse the outcome unless its event is named."""
    if line.event or not roles.is_yes_or_no(outcome):
        return not line.event
    time = roles.source.find(line.time or "ds") if line.horizon else None
    return time is not None and is_reversed(roles.source, outcome, time)


def _with_event(line: Line, roles: LikelyRoles, outcome: str | None, hints: list[str]) -> Line:
    if outcome is None or line.event:
        return line
    if (events := roles.events(outcome, survival=bool(line.horizon))) is not None:
        return line.changed(event=_joined(events))
    if len(roles.values(outcome)) > LISTED_OUTCOMES and roles.source.frame[outcome].dtype.kind == "M":
        raise InvalidValueError(
            f"{roles.source.origin}: {outcome!r} holds dates. Add a column with 1 for an event and 0 for "
            "none, and name it with --target; name the days to the event or to censoring with --time"
        )
    counts = [f"{value!r} ({counted(rows, 'row')})" for value, rows in sorted(roles.values(outcome).items())]
    hints.append(f"--event is one or more values of {outcome!r}: {', '.join(counts[:LISTED_OUTCOMES])}.")
    return line.changed(event=[_VALUE])


def _with_members(
    line: Line, roles: LikelyRoles, outcome: str | None, hints: list[str] | None = None
) -> Line:
    """Return the line with the column of sites, or with random members if it has none that would do."""
    source = roles.source
    if line.member_col or line.members or source.find("member"):
        return line
    if len(roles.sites) > 1 and hints is not None:
        hints.append(f"--member-col is one of {some_columns(roles.sites)}; --members 4 splits at random.")
        return line.changed(member_col=COLUMN)
    if outcome is None or line.has_placeholders or line.modality:
        if roles.sites:
            return line.changed(member_col=roles.sites[0])
        return line.changed(members=_MEMBERS if len(source.frame) >= _ROWS_FOR_MEMBERS else 2)
    y = events_in(_with_events(source, outcome, line.event).frame[outcome])
    for site in roles.sites:
        sites = len({*labels(source.frame[site])} - {""})
        if choose_mode(line.privacy, sites).is_hidden or line.epsilon or line.min_events:
            return line.changed(member_col=site)
        for least in (_USUAL_EVENTS, _FEW_EVENTS):
            if _have_enough_events(labels(source.frame[site]), y, least):
                return line.changed(member_col=site, min_events=None if least == _USUAL_EVENTS else least)
        if hints is not None:
            hints.append(f"Too few sites have events; --member-col {site} needs --privacy secure-sum.")
    fewer = min(np.sum(y == 1), np.sum(y == 0))
    if fewer >= _MEMBERS * _EVENTS_OF_A_MEMBER:
        return line.changed(members=_MEMBERS)
    line = line.changed(members=2)
    return line.completed(min_events=_FEW_EVENTS) if fewer < 2 * _USUAL_EVENTS else line


def _have_enough_events(sites: np.ndarray[Any, Any], y: np.ndarray[Any, Any], least: int) -> bool:
    from ledgerfed.tasks.risk.simulation.shortage import senders_needed

    names, site = np.unique(sites[sites != ""].astype(str), return_inverse=True)
    fewer = np.minimum(*(np.bincount(site, y[sites != ""] == value) for value in (0, 1)))
    return int(np.sum(fewer >= least)) >= senders_needed(len(names))


def _median_time(source: Source, time: str) -> str:
    """Return the median of a column's positive times, to two digits."""
    times = read_cells(source.frame[time]).numbers
    return np.format_float_positional(np.median(times[times > 0]), 2, fractional=False, trim="-")


def _joined(values: list[str]) -> list[str]:
    """Return the values of a repeatable flag as one, unless they have commas themselves."""
    return values if not values or any("," in value for value in values) else [",".join(values)]
