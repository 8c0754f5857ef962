"""Chooses the basis of a new federation's global model, from the frequency and the rows.

The model is a linear regression. `shared_columns` takes the first of three forms for which an ordinary member
has enough rows:

1. Hourly rows: *direct* columns, means and recent values from which any row up to a day ahead is forecast.
2. Shorter rows, if asked for: the same idea, with random features.
3. Any frequency: lags of the target and calendar terms, for a model of the next row.

Each form also has the covariates: those that are *known ahead*, such as holidays, and observed ones
(`regression.observed`). The limits below keep an honest member's update within gate V5, the validators' check
for enough rows and plausible values.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.basis import MAX_HARMONIC, PAST, VARIATION, WEEKDAYS, ChannelTerm, fourier
from ledgerfed.data.regression.observed import Observed
from ledgerfed.data.regression.short_term import FEWEST_UNITS, MOST_UNITS
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding

ROWS_PER_COLUMN: Final = 5
"""Rows needed for each column of the shared model. Gate V5 requires three training rows a column, and a
member holds out a fifth of its rows to score others."""
ROWS_PER_LAG: Final = 16
"""A lag of two or more seasons needs so many times as many rows as its distance. Its column lacks the newest
rows: if the level has changed in these, and there are few others, columns contradict each other (gate V5).
"""
FARTHEST: Final = 1_441
"""The longest lag: a day of minutes and one. Every member tests every update for stability (gate V5), in a
time that grows with the square of the longest lag: half a second here, 25 for a week of minutes."""
ROWS_PER_OBSERVED: Final = 12
"""Rows needed for each term of an observed covariate, so that most columns are left to the target's past."""
FEWEST_YEARS: Final = 1.5
"""With fewer years of rows, waves of the year could not be told from a trend."""


def shared_columns(
    target: str,
    unit: str,
    step: int | Frequency,
    rows: int,
    known_ahead: Sequence[ChannelTerm] = (),
    *,
    logarithm: bool = False,
    observed: Sequence[Observed] = (),
    encodings: Sequence[Encoding] = (),
    yearly: bool = False,
    short_term: bool = False,
    last_week: bool = False,
) -> Basis:
    """Return the columns of the global model.

    Args:
        target: the name of what is forecast.
        unit: its unit.
        step: the rows' frequency, or their distance in seconds.
        rows: how many rows an ordinary member can train on.
        known_ahead: the columns of covariates that are known ahead.
        logarithm: whether the target is taken in logarithms.
        observed: the observed covariates, with their lags.
        encodings: how further sources (modalities) become features; only those in `observed` are kept.
        yearly: whether form 3 gets waves of the year, as far as the rows allow.
        short_term: whether form 2 may be chosen. It gets as many random features as the rows allow.
        last_week: whether form 2 gets the columns of the same weekday a week ago.

    Raises:
        InvalidValueError: the rows are too few for `observed`, or a modality in it has no encoding.
    """
    terms = [term for covariate in observed for term in covariate.terms()]
    used = tuple(encoding for encoding in encodings if any(term.modality == encoding.name for term in terms))
    _require_possible(observed, used, rows)
    frequency = Frequency.of(step)
    plain = Basis(target, unit, frequency.period, (), (*known_ahead, *terms), rule=frequency.rule)
    plain = replace(plain, logarithm=logarithm, encodings=used)
    # The first `reach` rows of a series serve only as its past. WEEKDAYS[5:] are Saturday and Sunday.
    if frequency == Frequency(HOUR):  # form 1
        direct = replace(plain, calendar=WEEKDAYS[5:], ahead=DAY // HOUR)
        if rows - direct.reach >= ROWS_PER_COLUMN * direct.width:
            return direct
    if short_term and frequency.within_day and frequency.period < HOUR and not DAY % frequency.period:
        # Form 2, if the rows divide a day evenly.
        covers_two_weeks = rows * frequency.period >= 2 * WEEK
        weekend = WEEKDAYS[5:] if covers_two_weeks else ()
        smallest = replace(plain, calendar=weekend, ahead=DAY // frequency.period, units=FEWEST_UNITS)
        smallest = replace(smallest, last_week=last_week)
        if (room := (rows - smallest.reach) // ROWS_PER_COLUMN - smallest.width) >= 0:
            return replace(smallest, units=min(MOST_UNITS, FEWEST_UNITS + room))
    lagged = lagged_columns(plain, rows)  # form 3
    return _add_yearly_waves(lagged, rows) if yearly else lagged


def suits_short_term(frequency: Frequency, rows: int) -> bool:
    """Return whether a new federation should get `short_term`: an ordinary member has a whole day of rows.

    That model reads the clock. With less, it would forecast times of day on which nobody has trained.
    """
    return rows * frequency.period >= DAY


def _add_yearly_waves(basis: Basis, rows: int) -> Basis:
    """Return the basis with as many harmonics of the year as the rows allow, or unchanged if that is none.

    Where a year has few rows, the harmonics come before all lags but the first.
    """
    year = basis.frequency.year
    if not year or rows < FEWEST_YEARS * year:
        return basis
    weekdays = tuple(term for term in basis.calendar if term in WEEKDAYS)
    plain = replace(basis, calendar=(*weekdays, VARIATION), lags=basis.lags if weekdays else basis.lags[:1])
    room = (rows - basis.reach) // ROWS_PER_COLUMN - plain.width  # for so many further columns
    waves = fourier("year", max(0, min(MAX_HARMONIC, int(year) // 2, (room + 1) // 2)))
    waves = tuple(wave for wave in waves if wave != f"sin:year:{year / 2:g}")  # it is 0 in every row
    waves = waves if len(waves) <= room else waves[:-2]
    if len(waves) < 2:
        return basis
    lags = basis.lags[: len(plain.lags) + room - len(waves)]
    return replace(plain, calendar=(*weekdays, *waves, VARIATION), lags=lags)


def most_observed(rows: int) -> int:
    """Return how many terms of observed covariates a basis may have, when so many rows are trained on."""
    return max(1, rows // ROWS_PER_OBSERVED)


def _require_possible(observed: Sequence[Observed], encodings: Sequence[Encoding], rows: int) -> None:
    terms = sum(len(covariate.lags) for covariate in observed)
    if terms > most_observed(rows):
        raise InvalidValueError(
            f"the observed covariates have {terms} lags in all, and {rows} rows are enough for "
            f"{most_observed(rows)}; name fewer"
        )
    for covariate in observed:
        if covariate.modality not in (PAST, *(encoding.name for encoding in encodings)):
            raise InvalidValueError(
                f"{covariate.column!r} is a feature of {covariate.modality!r}, and there is no such "
                "modality; add it, or leave the feature out"
            )
        if max(covariate.lags) * ROWS_PER_COLUMN > max(rows, ROWS_PER_COLUMN):
            raise InvalidValueError(f"{covariate} looks too far back for {rows} rows; give shorter lags")


def lagged_columns(basis: Basis, rows: int) -> Basis:
    """Return the columns that predict the next value of a basis's target, when so many rows are trained on.

    They are its last values, those a day, a week or more ago, the weekday or the time of day, and what is
    known ahead. With few rows, the oldest lags are left out.
    """
    step = basis.frequency
    calendar, hold = _calendar_terms(step, rows), _rows_to_hold(step)
    lags: list[int] = []
    for lag in _candidate_lags(step):
        spans_two_seasons = lag > 7 if step == Frequency(DAY) else step.within_day and lag == 2 * step.season
        if spans_two_seasons and lag * ROWS_PER_LAG > rows:
            continue
        columns = len(lags) + 1 + len(calendar) + len(basis.channels)
        complete = rows - max(*lags, lag, 1) - hold  # rows that have all their lags
        if not lags or complete >= ROWS_PER_COLUMN * columns:
            lags.append(lag)
    lagged = replace(basis, lags=tuple(sorted(lags)), hold=hold, ahead=0, units=0, last_week=False)
    has_every_weekday = WEEKDAYS[0] in calendar  # their columns then add up to an intercept
    return replace(lagged, calendar=calendar, intercept=not has_every_weekday)


def _candidate_lags(frequency: Frequency) -> list[int]:
    """Return the target's lags, the most useful first."""
    near, cycle, step = [1, 2, 3], frequency.season, frequency.period
    if frequency == Frequency(DAY):
        return [1, 7, 2, 3, 4, 5, 6, 14, 21, 28]
    if frequency == Frequency(1, Rule.BUSINESS_DAYS):
        return [1, 5, 2, 3, 4, 10]
    if cycle == 1 or frequency.rule is not Rule.SECONDS:
        return [*near, 4]
    week = WEEK // step if WEEK % step == 0 else 2 * cycle
    return [
        lag
        for lag in dict.fromkeys([1, cycle, 2, week, 3, cycle + 1, 2 * cycle, week + 1])
        if lag <= FARTHEST
    ]


def _calendar_terms(frequency: Frequency, rows: int) -> tuple[str, ...]:
    """Return the columns of the calendar; a cycle that so many rows do not cover twice has none."""
    step = frequency.period
    if frequency.rule is not Rule.SECONDS:
        return WEEKDAYS[:5] if frequency == Frequency(1, Rule.BUSINESS_DAYS) else ()
    if step == DAY:
        return WEEKDAYS
    if step < DAY:
        daily_waves = fourier("day", 2) if rows * step >= 2 * DAY else ()
        weekend = WEEKDAYS[5:] if rows * step >= 2 * WEEK else ()
        return (*daily_waves, *weekend)
    return fourier("year", 1) if step <= 5 * WEEK else ()


def _rows_to_hold(frequency: Frequency) -> int:
    """Return for how many missing rows the last value before them may stand in."""
    return min(frequency.season, 6) if frequency.within_day else 3
