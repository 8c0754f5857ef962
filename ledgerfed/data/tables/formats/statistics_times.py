"""Dates and times as Stata, SPSS and SAS store them: numbers, whose display format says what they count.

pyreadstat converts only some formats. It leaves Stata's months as numbers, and cuts a duration at 24 hours.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import date, datetime, timedelta
from functools import partial
from typing import Final

STATA, SPSS, SAS = "Stata", "SPSS", "SAS"
Reading = Callable[[float], object]
_1960, _GREGORIAN = datetime(1960, 1, 1), datetime(1582, 10, 14)
_DAY: Final = 86_400
_LANGUAGE: Final = r"(?:[A-Z]{3}DF)"


def _instant(origin: datetime, seconds: float, value: float) -> datetime:
    return origin + timedelta(milliseconds=round(1000 * seconds * value))


def _day(origin: datetime, seconds: float, value: float) -> date:
    return _instant(origin, seconds, value).date()


def _period(months: int, value: float) -> date:
    years, month = divmod(int(value) * months, 12)
    return date(1960 + years, month + 1, 1)


def _week(value: float) -> date:
    """Return the Monday nearest to the start of a week of Stata, whose years all have 52."""
    years, week = divmod(int(value), 52)
    start = date(1960 + years, 1, 1) + timedelta(weeks=week)
    return start - timedelta((start.weekday() + 3) % 7 - 3)


def _clock(seconds: float, value: float) -> str:
    minutes, second = divmod(round(seconds * value), 60)
    return f"{minutes // 60:02}:{minutes % 60:02}:{second:02}"


def _of_the_day(value: float) -> object:
    """Return Stata's instant, or its time of day if it has no date: that is stored as on 1 January 1960."""
    return _clock(0.001, value) if 0 <= value < 1000 * _DAY else _instant(_1960, 0.001, value)


_FORMATS: Final[dict[str, dict[str, Reading]]] = {
    STATA: {
        r"%-?t[cC][Hh].*": _of_the_day,
        r"%-?t[cC].*": partial(_instant, _1960, 0.001),
        r"%-?t?d.*": partial(_day, _1960, _DAY),
        r"%-?tw.*": _week,
        r"%-?tm.*": partial(_period, 1),
        r"%-?tq.*": partial(_period, 3),
        r"%-?th.*": partial(_period, 6),
    },
    SPSS: {
        r"DATETIME|YMDHMS": partial(_instant, _GREGORIAN, 1),
        r"[AEJS]?DATE|MOYR|QYR|WKYR": partial(_day, _GREGORIAN, 1),
        r"TIME": partial(_clock, 1),
    },
    SAS: {
        rf"DATETIME|DATEAMPM|MDYAMPM|(?:E|B|IS)8601D[TNZX]|DT(?:DATE|MONYY|WKDATX|YEAR|YYQC)|NLDATM[A-Z]*"
        rf"|{_LANGUAGE}DT": partial(_instant, _1960, 1),
        rf"DATE|(?:DDMMYY|MMDDYY|YYMMDD|MMYY|YYMM|YYQR?)[BCDNPS]?|MONYY|YYMON|WEEKDAT[EX]|WORDDAT[EX]|JULIAN"
        rf"|(?:E|B|IS)8601DA|NLDATE[A-Z]*|{_LANGUAGE}(?:DD|DE|MY|WDX|WKX)": partial(_day, _1960, _DAY),
        r"TIME|TIMEAMPM|HHMM|(?:E|B|IS)8601TM": partial(_clock, 1),
        r"TOD": lambda value: _clock(1, value % _DAY),
    },
}


def time_reading(program: str, display: str) -> Reading | None:
    """Return what turns a number with this display format into a date or a time; None if it is neither.

    The reading raises OverflowError or ValueError for a number beyond the calendar.
    """
    name = display if program == STATA else re.sub(r"[\d.]*$", "", display.upper())
    return next((read for form, read in _FORMATS[program].items() if re.fullmatch(form, name)), None)
