"""Days and hours at which a series never has a value, such as a shop's Mondays, its nights, or holidays.

Rules:
- a weekday is closed if no week of the newest eight has a value on it, and chance hardly explains that: it
  takes four weeks if the other days have values, and eight if some of those lack them, too. Two weeks are
  enough for a whole weekend, and where a day has several rows. Only rows that are a day or less apart have
  closed weekdays;
- hours are closed as `series.closed_hours` says;
- so are the days that a column known ahead marks, such as holidays, if none of them had a value, and chance
  hardly explains that. One such day is enough where other values are seldom missing;
- there is nothing to forecast at such a time, and nothing is missing;
- a zero on such a day counts as no value: many tables have one there. It takes four weeks, and in closed
  hours also a series that jumps to and from 0, and is hardly 0 at other times, unlike solar power;
- a model sees the same time of the last open day in its place, and at night the last value. One that is
  trained does so without the marked days;
- what a member sends has rows for closed times, too, with that value. Without them a strong weekly pattern
  makes its lags disagree about each other, and gate V5 would take an honest shop for a liar.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, Booleans, Floats, Integers, Times
from ledgerfed.data.series.closed_hours import FEWEST_WEEKDAYS, Hours, closed_hours, weekdays, within
from ledgerfed.data.series.frequency import DAY, WEEK, Frequency, Rule
from ledgerfed.data.series.panel import Panel, align

WEEKS: Final = 8
FEWEST_WEEKS: Final = 4
CHANCE: Final = 1e-4
"""How likely it may be at most that a weekday lacks its values by chance, as often as the other days do."""
CHANCE_MARKED: Final = 0.05
"""The same for marked days: whoever marks a day expects it to be unlike others."""
NAMES: Final = ("Mondays", "Tuesdays", "Wednesdays", "Thursdays", "Fridays", "Saturdays", "Sundays")
_WEEKENDS: Final = (frozenset({5, 6}), frozenset({4, 5}))
_CHANCE_WEEKEND: Final = 0.02
_TWO_WORKING_WEEKS: Final = 12
_JUMP: Final = 0.5
"""Zeros are closed hours if the values next to them are this share of the usual value, or more."""
_STRAY_ZEROS: Final = 0.05


@dataclass(frozen=True, slots=True)
class ClosedDays:
    """The closed weekdays, Monday is 0; the columns whose marks are closed days; and the closed `hours`.

    A column is given by modality and channel.
    """

    weekdays: frozenset[int] = frozenset()
    marks: tuple[tuple[str, str], ...] = ()
    hours: tuple[Hours, ...] = ()

    def rows(self, panel: Panel) -> Booleans:
        """Return which rows of a panel lie on closed days or in closed hours, bool [T]."""
        found = within(panel.times, self.hours)
        if self.weekdays:
            found |= on_weekdays(panel.times, self.weekdays)
        if self.marks:
            aligned = align(panel)
            for modality, channel in self.marks:
                found |= aligned.modality(modality).column(channel) == 1
        return found

    def __str__(self) -> str:
        """Return them for people, such as `Mondays, Tuesdays and days marked in 'holiday'`."""
        names = [NAMES[day] for day in sorted(self.weekdays)]
        names += [f"days marked in {channel!r}" for _, channel in self.marks]
        days: dict[str, list[str]] = {}
        for span in self.hours:
            days.setdefault(str(span), []).append("any day" if span.weekday is None else NAMES[span.weekday])
        names += [f"{'/'.join(on)} {span}" for span, on in days.items()]
        return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))


def closed_days(panel: Panel) -> ClosedDays:
    """Return the days and hours at which a series never has a value."""
    known = np.flatnonzero(~np.isnan(panel.target))
    if not known.size or known.size == known[-1] + 1 or not _has_days(panel.frequency):
        return ClosedDays()
    weekly = _every_week(panel, int(known[-1]) + 1) if panel.rule is Rule.SECONDS else ClosedDays()
    return replace(weekly, marks=tuple(_closing_marks(panel, weekly, int(known[-1]) + 1)))


def _has_days(frequency: Frequency) -> bool:
    """Return whether each row lies within one day, and the next on that or the next (business) day."""
    return frequency.count <= {Rule.SECONDS: DAY, Rule.BUSINESS_DAYS: 1}.get(frequency.rule, 0)


def _every_week(panel: Panel, stop: int) -> ClosedDays:
    newest = slice(max(0, stop - WEEKS * WEEK // panel.period), stop)
    hours = closed_hours(panel.times[newest], ~np.isnan(panel.target[newest]), panel.period)
    fewest = FEWEST_WEEKDAYS if panel.frequency.within_day else FEWEST_WEEKS
    return ClosedDays(closed_weekdays(panel.times, panel.target, fewest), hours=hours)


def _closing_marks(panel: Panel, weekly: ClosedDays, stop: int) -> Iterator[tuple[str, str]]:
    """Yield the columns known ahead that mark only days without a value, among the first `stop` rows."""
    ahead = tuple(modality for modality in panel.modalities if modality.known_ahead)
    if not ahead:
        return
    lived, past = ~np.isnan(panel.target), ~weekly.rows(panel)
    past[stop:] = False
    for modality in align(replace(panel, modalities=ahead)).modalities:
        for channel, values in zip(modality.channels, modality.values.T, strict=True):
            marked = past & (values == 1)
            if marked.any() and not (marked & lived).any() and np.isin(values[past], (0, 1)).all():
                days = len(np.unique(panel.times[marked].astype("datetime64[D]")))
                if lived[past & ~marked].mean() > 1 - CHANCE_MARKED ** (1 / days):
                    yield modality.name, channel


def closing_zeros(panel: Panel) -> tuple[Times, ClosedDays]:
    """Return the times of a panel's zeros on closed days and in closed hours, and these; none if none is."""
    zeros = panel.target == 0
    if zeros.any() and _has_days(panel.frequency):
        others = replace(panel, target=np.where(zeros, np.nan, panel.target))
        closed, known = closed_days(others), panel.times[~np.isnan(panel.target)]
        if known[-1] - known[0] < np.timedelta64(FEWEST_WEEKS * WEEK - DAY, "s"):
            closed = ClosedDays(marks=closed.marks)
        if closed.hours and not _switched_off(panel.target, closed.rows(panel)):
            closed = replace(closed, hours=())
        shut = zeros & closed.rows(panel)
        if shut.any():
            return panel.times[shut], closed
    return panel.times[:0], ClosedDays()


def _switched_off(values: Floats, closed: Booleans) -> bool:
    """Return whether a series jumps to and from 0 around its `closed` rows, and is hardly 0 in others."""
    own = ~closed & ~np.isnan(values)
    edges = [own & np.roll(closed, side) for side in (1, -1)]
    if not all(edge.any() for edge in edges) or np.mean(values[own] == 0) > _STRAY_ZEROS:
        return False
    sizes = np.abs(values)
    return all(np.median(sizes[edge]) >= _JUMP * np.median(sizes[own]) for edge in edges)


def closed_weekdays(times: Times, values: Floats, fewest: int = FEWEST_WEEKS) -> frozenset[int]:
    """Return the closed weekdays of a series, Monday is 0; in under `fewest` weeks, only a weekend."""
    days = times.astype("datetime64[D]")
    lived = np.unique(days[~np.isnan(values)])
    span = int((lived[-1] - days[0]).astype(int)) + 1 if lived.size else 0
    if span < _TWO_WORKING_WEEKS:
        return frozenset()
    weeks = min(WEEKS, span // 7)
    since = lived[-1] - (7 * weeks if weeks >= FEWEST_WEEKS else span) * ONE_DAY
    lived, looked_at = lived[lived > since], np.unique(days[(days > since) & (days <= lived[-1])])
    closed = frozenset(set(weekdays(looked_at).tolist()) - set(weekdays(lived).tolist()))

    def lacking(but: frozenset[int]) -> float:
        return 1 - len(lived) / int((~on_weekdays(looked_at, but)).sum())

    if weeks >= fewest and lacking(closed) ** weeks <= CHANCE:
        return closed
    for weekend in _WEEKENDS:
        if weekend <= closed and lacking(weekend) ** on_weekdays(looked_at, weekend).sum() <= _chance(weeks):
            return weekend
    return frozenset()


def _chance(weeks: int) -> float:
    """Return how likely a weekend without values may be; few weeks cannot give much certainty."""
    return _CHANCE_WEEKEND if weeks < FEWEST_WEEKS else CHANCE


def still_closed(panel: Panel) -> Booleans | None:
    """Return the closed rows of a panel that have no value, bool [T]; None if nothing is closed."""
    closed = closed_days(panel)
    return closed.rows(panel) & np.isnan(panel.target) if closed != ClosedDays() else None


def without_breaks(panel: Panel, stop: int) -> Panel:
    """Return a panel in which closed weekdays and hours before row `stop` have their stand-ins."""
    if not np.isnan(panel.target[:stop]).any():
        return panel
    seen = replace(panel, times=panel.times[:stop], target=panel.target[:stop], modalities=())
    closed = still_closed(seen)
    if closed is None:
        return panel
    target = np.concatenate([seen.target[last_open(closed, panel.frequency)], panel.target[stop:]])
    return replace(panel, target=target)


def last_open(closed: Booleans, frequency: Frequency) -> Integers:
    """Return for each row the one whose value stands in for it, int64 [T]: itself, unless it is `closed`."""
    lags = np.where(like_yesterday(closed, frequency), frequency.season, closed)
    rows = np.maximum(np.arange(len(closed)) - lags, 0)
    while ((earlier := rows[rows]) != rows).any():
        rows = earlier
    return np.asarray(rows)


def like_yesterday(closed: Booleans, frequency: Frequency) -> Booleans:
    """Return the `closed` rows that repeat the day before, bool [T]; the others repeat the row before.

    They are those at a time of day that was open within the last week.
    """
    was_open = np.zeros(len(closed), bool)
    if frequency.within_day and not DAY % frequency.count:
        for lag in range(frequency.season, 7 * frequency.season, frequency.season):
            was_open[lag:] |= ~closed[:-lag]
    return closed & was_open


def on_weekdays(times: Times, days: frozenset[int]) -> Booleans:
    """Return which times lie on one of these weekdays, bool [T]."""
    return np.array([day in days for day in range(7)])[weekdays(times)]
