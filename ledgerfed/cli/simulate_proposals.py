"""The commands that a user of `ledgerfed simulate` may have meant, the likeliest first.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from itertools import product
from typing import Any, Final

from ledgerfed.cli.simulate_line import GROUPS, Line
from ledgerfed.data.modalities.id_columns import usual_id
from ledgerfed.data.modalities.labels import listed
from ledgerfed.data.modalities.likely_roles import Evidence, LikelyRoles
from ledgerfed.data.modalities.standard_headings import MEDS_LABEL
from ledgerfed.data.tables.headings import ROWS
from ledgerfed.data.tables.likely_series import likely_groups, likely_periods, likely_targets, likely_times
from ledgerfed.data.tables.read import read_dated, read_table
from ledgerfed.data.tables.schema import EACH_COLUMN
from ledgerfed.data.tables.series_keys import holds_several
from ledgerfed.data.tables.spellings import Spelling
from ledgerfed.data.tables.table import Table, names_among
from ledgerfed.errors import LedgerFedError
from ledgerfed.limits import MOST_MEMBERS
from ledgerfed.protocol.task import RISK

_MEMBERS: Final = 4
"""The fewest that tolerate a faulty one."""
_EVENTS_OF_A_MEMBER: Final = 7
"""With so many, five are left without a fold."""
Options = dict[str, Any]
_FEW_EVENTS: Final[Options] = {"min_events": 2}


@dataclass(frozen=True, slots=True)
class Proposal:
    """A command, and its `meaning` as the rest of a sentence that begins with "This command"."""

    line: Line
    meaning: str


def named_columns(line: Line, columns: Collection[str]) -> list[str]:
    """Return the columns to which the user has given a role."""
    lists = (line[name] or () for name in ("ignore", "predictors", "categories"))
    named = [*line.given("target time series member_col").values(), *(one for own in lists for one in own)]
    return names_among(columns, filter(None, named))


def outcome_of(line: Line, likely: LikelyRoles) -> str | None:
    """Return the column that a risk model reads as the outcome, if the table has it."""
    return likely.source.find(line["target"] or "y") or likely.source.find(MEDS_LABEL)


def dated(line: Line) -> Table | None:
    """Return the first table with its times; None if they cannot be read, which the task then reports."""
    named = (line["target"], line["series"], line["member_col"], *(line["ignore"] or ()))
    try:
        return read_dated(str(line.files[0]), sheet=line["sheet"], time=line["time"], named=named)
    except LedgerFedError:
        return None


def forecast_proposals(line: Line) -> Iterator[Proposal]:
    """Yield commands that forecast the tables.

    Numbers that repeat are often a part of the time, such as the day of the month, so these are aggregated
    only if no other times will do.
    """
    last = list[Proposal]()
    for timed in _with_times(line):
        if (table := dated(timed)) is None or table.time is None:
            continue
        is_counted = table.columns[table.time].spelling is Spelling.COUNT
        for one in _as_series(timed, table, table.time):
            proposal = Proposal(one, _of_forecast(one, table.time))
            if is_counted and one["agg"] != line["agg"]:
                last.append(proposal)
            else:
                yield proposal
    yield from last


def risk_proposals(line: Line, likely: LikelyRoles) -> Iterator[Proposal]:
    """Yield commands that predict the table's outcome."""
    named = outcome_of(line, likely)
    if not line["target"] and named and not likely.has_grades(named):
        named = None
    outcome = named if line["target"] else named or next(iter(likely.outcomes), None)
    if outcome is None:
        return
    if line["task"] is None:  # a horizon and a plot were meant for forecasts
        line = line.changed(task=RISK, plot=None, horizon=line["horizon"] if line["time"] else None)
    others = [] if line["target"] else likely.rivals(outcome)
    readings = [*_rows(line, likely)]
    fewer = likely.fewer_outcomes(outcome, likely.events(outcome, survival=False))
    for members, rows in product(_members(line, likely, fewer), readings):
        one = line.completed(target=outcome, **rows, **members)
        one = one.completed(event=_joined(likely.events(outcome, survival=bool(one["horizon"]))))
        later = _follow_up(one, likely, outcome)
        one = one.changed(ignore=[*(line["ignore"] or ()), *_joined(later)])
        yield Proposal(one, ", ".join(_of_risk(one, likely, outcome, others, later)))


def _joined(values: list[str]) -> list[str]:
    """Return the values of a repeatable flag as one, unless they have commas themselves."""
    return values if not values or any("," in value for value in values) else [",".join(values)]


def _with_times(line: Line) -> Iterator[Line]:
    yield line
    if line["time"] is not None:
        return
    try:
        table = read_table(str(line.files[0]), sheet=line["sheet"], timed=False)
    except LedgerFedError:
        return
    yield from (line.changed(time=name) for name in likely_times(table))


def _as_series(line: Line, table: Table, time: str) -> Iterator[Line]:
    """Yield the line as it is, then with a target, then with series and periods too."""
    yield line
    taken = [time, *named_columns(line, table.columns)]
    if (target := line["target"] or next(iter(likely_targets(table, taken)), None)) is None:
        return
    yield (line := line if line["series"] == EACH_COLUMN else line.completed(target=target))
    groups = likely_groups(table, [*taken, target])[:1] if len(line.files) == 1 else []
    if len(table) > MOST_MEMBERS and not line["member_col"] and holds_several(table, time):
        yield line.completed(members=GROUPS)
    yield from (line.completed(series=group) for group in groups)
    for period, group in product(likely_periods(table, time, target), [*groups, None]):
        yield line.completed(series=group, **period)


def _rows(line: Line, likely: LikelyRoles) -> Iterator[Options]:
    """Yield what a row may be: a visit, a patient with a survival time, or a patient."""
    source = likely.source
    if line["modality"] or source.find("ds"):
        yield {}
        return
    unit = source.find(line["series"]) or likely.unit
    site = source.find(line["member_col"]) or next(iter(likely.sites), None)
    times = [time] if (time := source.find(line["time"])) else likely.survival_times[:1]
    followed: list[Options] = [*({"time": name, "horizon": likely.horizon(name)} for name in times), {}]
    ids = {} if unit == usual_id(source.frame.columns) else {"series": unit}
    if unit is not None and likely.has_visits(unit, site):
        visits = [time] if time else likely.visits(unit)[:1]
        yield from ({"series": unit, "time": name} for name in visits)
    for way in followed:
        yield way | ids
        if unit is not None:
            yield way | {"series": ROWS}


def _follow_up(line: Line, likely: LikelyRoles, outcome: str) -> list[str]:
    """Return the further outcomes and survival times that would be among the predictors."""
    if line["predictors"] or line["modality"]:
        return []
    outcomes = (name for name, evidence in likely.outcomes.items() if evidence >= Evidence.LABEL)
    return [name for name in (*outcomes, *likely.survival_times) if name not in (outcome, line["time"])]


def _members(line: Line, likely: LikelyRoles, events: int) -> Iterator[Options]:
    """Yield the real sites before random members, and each with the usual `min_events` first."""
    if line["member_col"] or line["members"]:
        yield from ({}, _FEW_EVENTS)
        return
    for site in likely.sites[:1]:
        yield from ({"member_col": site}, {"member_col": site, **_FEW_EVENTS})
    if events >= _MEMBERS * _EVENTS_OF_A_MEMBER:
        yield {"members": _MEMBERS}
    yield from ({"members": 2}, {"members": 2, **_FEW_EVENTS})


def _of_forecast(line: Line, time: str) -> str:
    what = repr(line["target"]) if line["target"] else "the values"
    parts = (
        f"forecasts the {line['agg']} of {what}" if line["agg"] else f"forecasts {what}",
        "in the order of the rows" if time == ROWS else f"by {time!r}",
        "" if line["series"] in (None, EACH_COLUMN) else f"for each {line['series']!r}",
        line["members"] and f"in {line['members']} members",
    )
    return " ".join(filter(None, parts))


def _of_risk(
    line: Line, likely: LikelyRoles, outcome: str, others: list[str], later: list[str]
) -> Iterator[str]:
    yield f"predicts {outcome!r}" + (f" (it could also be {listed(others)})" if others else "")
    if line["event"]:
        values = listed(sorted(likely.values[outcome]))
        yield f"takes {' and '.join(line['event'])} for the event (among {values})"
    elif line["horizon"]:
        yield "takes 1 or yes for the event"
    if line["time"]:
        role = "to the event or to censoring" if line["horizon"] else "of each prediction"
        yield f"reads {line['time']!r} as the time {role}"
    if line["series"] == ROWS:
        yield f"counts each row as a case of its own though {likely.unit!r} repeats"
    if later:
        yield f"leaves out {listed(later)} as likely follow-up"
    if line["min_events"]:
        yield f"lets an update rest on {line['min_events']} events"
    if line["members"]:
        yield f"and splits the table into {line['members']} members at random"
        yield from (f"not by {site!r}" for site in likely.sites[:1])
    else:
        yield f"and makes each {line['member_col']!r} a member"
