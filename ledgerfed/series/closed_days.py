"""Days on which a series never has a value, such as a shop's Mondays, or holidays.

Rules:
- a weekday is closed if no week of the newest eight has a value on it, and chance hardly explains that: it
  takes four weeks if the other days have values, and eight if some of those lack them, too;
- so are the days that a column known ahead marks, such as holidays, if none of them had a value, and chance
  hardly explains that. One such day is enough where other values are seldom missing;
- there is nothing to forecast on such a day, and nothing is missing;
- a zero on such a day counts as no value: many tables have one there;
- a model of days sees the last open day in its place; one that is trained does on weekdays alone;
- what a member sends has rows for closed weekdays, too, with that value. Without them a strong weekly pattern
  makes its lags disagree about each other, and gate V5 would take an honest shop for a liar.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.series.arrays import Booleans, Floats, Integers, Times
from ledgerfed.series.frequency import DAY
from ledgerfed.series.panel import Panel, align

WEEKS: Final = 8
FEWEST_WEEKS: Final = 4
CHANCE: Final = 1e-4
"""How likely it may be at most that a weekday lacks its values by chance, as often as the other days do."""
CHANCE_MARKED: Final = 0.05
"""The same for marked days: whoever marks a day expects it to be unlike others."""
NAMES: Final = ("Mondays", "Tuesdays", "Wednesdays", "Thursdays", "Fridays", "Saturdays", "Sundays")


@dataclass(frozen=True, slots=True)
class ClosedDays:
    """The closed weekdays, Monday is 0, and the columns whose marks are closed days: modality and channel."""

    weekdays: frozenset[int] = frozenset()
    marks: tuple[tuple[str, str], ...] = ()

    def rows(self, panel: Panel) -> Booleans:
        """Return which rows of a panel lie on closed days, bool [T]."""
        found = on_weekdays(panel.times, self.weekdays)
        if self.marks:
            aligned = align(panel)
            for modality, channel in self.marks:
                found |= aligned.modality(modality).column(channel) == 1
        return found

    def __str__(self) -> str:
        """Return them for people, such as `Mondays, Tuesdays and days marked in 'holiday'`."""
        names = [NAMES[day] for day in sorted(self.weekdays)]
        names += [f"days marked in {channel!r}" for _, channel in self.marks]
        return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))


def closed_days(panel: Panel) -> ClosedDays:
    """Return the days on which a series never has a value."""
    weekdays = closed_weekdays(panel.times, panel.target)
    lived = ~np.isnan(panel.target)
    if panel.period != DAY or not lived.any():
        return ClosedDays(weekdays)
    past = ~on_weekdays(panel.times, weekdays)
    past[1 + int(np.flatnonzero(lived)[-1]) :] = False
    marks = []
    for modality in align(panel).modalities if any(m.known_ahead for m in panel.modalities) else ():
        for channel in modality.channels if modality.known_ahead else ():
            values = modality.column(channel)
            marked = past & (values == 1)
            if (
                marked.any()
                and not (marked & lived).any()
                and np.isin(values[past], (0, 1)).all()
                and lived[past & ~marked].mean() > 1 - CHANCE_MARKED ** (1 / marked.sum())
            ):
                marks.append((modality.name, channel))
    return ClosedDays(weekdays, tuple(marks))


def closing_zeros(panel: Panel) -> tuple[Times, ClosedDays]:
    """Return the times of a daily panel's zeros on closed days, and these days; none if there are none."""
    zeros = panel.target == 0
    if panel.period == DAY and zeros.any():
        closed = closed_days(replace(panel, target=np.where(zeros, np.nan, panel.target)))
        shut = zeros & closed.rows(panel)
        if shut.any():
            return panel.times[shut], closed
    return panel.times[:0], ClosedDays()


def closed_weekdays(times: Times, values: Floats) -> frozenset[int]:
    """Return the closed weekdays of a series, Monday is 0; none if it is shorter than four weeks."""
    days, lived = times.astype("datetime64[D]"), np.unique(times[~np.isnan(values)].astype("datetime64[D]"))
    weeks = min(WEEKS, int((lived[-1] - days[0]).astype(int) + 1) // 7) if lived.size else 0
    if weeks < FEWEST_WEEKS:
        return frozenset()
    lived = lived[lived > lived[-1] - 7 * weeks]
    looked_at = np.unique(days[(days > lived[-1] - 7 * weeks) & (days <= lived[-1])])
    closed = frozenset(set(weekdays(looked_at).tolist()) - set(weekdays(lived).tolist()))
    others = int((~on_weekdays(looked_at, closed)).sum())
    return closed if (1 - len(lived) / others) ** weeks <= CHANCE else frozenset()


def still_closed(panel: Panel) -> Booleans | None:
    """Return the rows of a daily panel on closed days without a value, bool [T]; None if there are none.

    With shorter steps closed days are forecast like others, because a row's newest lag is of the same day.
    """
    closed = closed_days(panel) if panel.period == DAY else ClosedDays()
    return closed.rows(panel) & np.isnan(panel.target) if closed != ClosedDays() else None


def without_breaks(panel: Panel, stop: int) -> Panel:
    """Return a daily panel in which closed days before row `stop` have the last open day's value."""
    seen = replace(panel, times=panel.times[:stop], target=panel.target[:stop], modalities=())
    closed = still_closed(seen)
    if closed is None:
        return panel
    target, first = panel.target.copy(), int(np.argmax(~np.isnan(panel.target)))
    for row in np.flatnonzero(closed):
        if row > first:
            target[row] = target[row - 1]
    return replace(panel, target=target)


def on_weekdays(times: Times, days: frozenset[int]) -> Booleans:
    """Return which times lie on one of these weekdays, bool [T]."""
    return np.isin(weekdays(times), list(days))


def weekdays(times: Times) -> Integers:
    """Return the day of the week of each time, int64 [T]; Monday is 0."""
    return np.asarray((times.astype("datetime64[D]").astype(np.int64) + 3) % 7)  # 1970 began on a Thursday
