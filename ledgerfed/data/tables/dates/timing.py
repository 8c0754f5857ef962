"""What a user says about the times of a table, where the table itself does not."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from numbers import Integral
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.countries import require_country
from ledgerfed.data.tables.dates.named_format import checked_format
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

OVER_TIME: Final = ("increase", "time-mean")
"""The aggregates that depend on the time between rows, and not on their values alone."""
AGGREGATES: Final = ("sum", "mean", "median", "min", "max", "first", "last", "count", *OVER_TIME)
_ALIAS: Final = re.compile(r"(\d{0,9}) ?([a-z]+)(-[a-z]{3})?", re.IGNORECASE)
_RENAMED: Final = {
    **{"M": "ME", "Q": "QE", "Y": "YE", "A": "YE", "AS": "YS", "H": "h", "T": "min", "MIN": "min", "S": "s"},
    **{"BM": "BME", "BQ": "BQE", "BY": "BYE", "BA": "BYE", "BAS": "BYS"},
}
"""Today's pandas aliases, by the older ones in capitals."""
_ADVERBS: Final = {
    **{"hourly": "hour", "daily": "day", "weekly": "week", "monthly": "month", "quarterly": "quarter"},
    **{"yearly": "year", "annual": "year", "half year": "6 months", "1mo": "month"},
}
_MONTHS: Final = {"Month": 1, "Quarter": 3, "HalfYear": 6, "Year": 12}
_SECONDS: Final = {"weeks": WEEK, "days": DAY, "hours": HOUR, "minutes": 60, "seconds": 1}


@dataclass(frozen=True, slots=True)
class Timing:
    """The options of the same names, as they were given; None leaves each to the table.

    `freq` is the frequency of the series: a pandas alias such as `MS` or a pandas offset, words such as
    `1 month`, or a whole number for counted rows. `agg` says how several rows of one period become one, such
    as `sum`. `timezone` names the member's local clock, such as `Europe/Berlin`, and `country` whose public
    holidays apply, such as `DE` or `DE-BY`; in a simulation it may give one for each series, by name.
    `season` is the length of a cycle that is not the calendar's: rows, or words such as `47 minutes`.
    `time_format` says how times are written, in the codes of `strptime`. `where` is the condition by which
    the rows were chosen.
    """

    freq: str | int | pd.DateOffset | None = None
    agg: str | None = None
    timezone: str | None = None
    country: str | Mapping[str, str] | None = None
    season: str | float | None = None
    time_format: str | None = None
    where: str | None = None

    def checked(self) -> Timing:
        """Return the options; InvalidValueError: one has no meaning, and the message gives examples."""
        if self.freq is not None:
            read_freq(self.freq)
        if self.agg is not None and self.agg not in AGGREGATES:
            raise InvalidValueError(f"agg is one of {', '.join(AGGREGATES)}; got {self.agg!r}")
        if self.timezone is not None:
            Zone.named(str(self.timezone))
        if self.season is not None:
            _read_season(self.season)
        if self.time_format is not None:
            checked_format(self.time_format)
        countries = self.country.values() if isinstance(self.country, Mapping) else [self.country]
        for country in {str(country) for country in countries if country is not None}:
            require_country(country)
        return self

    def cycle(self, frequency: Frequency) -> float:
        """Return the rows in the `season`, 0 without one; InvalidValueError: it does not suit such rows."""
        if self.season is None:
            return 0.0
        span = _read_season(self.season)
        if isinstance(span, float):
            return span
        if span.rule is not frequency.rule or span.count < 2 * frequency.count:
            raise InvalidValueError(
                f"season is {self.season!r}, and there is a row every {frequency}; give two rows or more, in "
                "such units or as a number of rows"
            )
        return span.count / frequency.count

    @property
    def frequency(self) -> Frequency | None:
        """The calendar rule that `freq` names."""
        return None if self.freq is None else read_freq(self.freq)[0]

    @property
    def zone(self) -> Zone | None:
        """The clock that `timezone` names."""
        return None if self.timezone is None else Zone.named(str(self.timezone))


def _read_season(season: object) -> Frequency | float:
    """Return a season as a span or a number of rows; InvalidValueError: it is neither."""
    text = str(season).strip()
    if re.fullmatch(r"[0-9]{1,7}(\.[0-9]+)?", text) and float(text) >= 2:
        return float(text)
    if span := Frequency.from_words(text):
        return span
    raise InvalidValueError(
        f"season is a number of rows from 2 on, or a time such as '47 minutes'; got {season!r:.80}"
    )


def read_freq(freq: object) -> tuple[Frequency, pd.DateOffset | None]:
    """Return the calendar rule that `freq` names, and its pandas offset, which says where periods are dated.

    Words and numbers have no offset. InvalidValueError: it names no frequency that a series can have.
    """
    text = str(freq).strip()
    if isinstance(freq, Integral | str) and text.isdecimal() and int(text):
        return Frequency(int(text), Rule.STEPS), None
    if in_words := Frequency.from_words(_ADVERBS.get(text.lower(), text)):
        return in_words, None
    offset = _offset(freq)
    count, rule = _length(offset)
    if 0 < count < 1:
        raise InvalidValueError(f"freq is {freq!r}, but the smallest step is a second; months are 'MS'")
    if count < 1 or count != int(count):
        raise InvalidValueError(
            f"freq is {freq!r}, which is no frequency that ledgerfed has; give one such as 15min, h, D, B, "
            "W, MS, ME, QS or YS, words such as '1 month', or a whole number for counted rows"
        )
    return Frequency(int(count), rule), offset


def _offset(freq: object) -> Any:
    """Return the pandas offset of an alias of any pandas version, or of a duration; None if there is none."""
    import pandas as pd

    if isinstance(freq, str) and (alias := _ALIAS.fullmatch(freq.strip())):
        count, unit, anchor = alias.groups("")
        unit = unit if unit in ("ms", "us", "ns") else _RENAMED.get(unit.upper(), unit.upper())
        freq = count + unit + anchor.upper()
    try:
        is_duration = isinstance(freq, timedelta | np.timedelta64)
        return pd.tseries.frequencies.to_offset(pd.Timedelta(freq) if is_duration else freq)
    except ValueError, TypeError, OverflowError:
        return None


def _length(offset: Any) -> tuple[float, Rule]:
    """Return how many units of which rule an offset spans; 0 if it follows none of the rules."""
    import pandas as pd

    kind = type(offset).__name__
    if isinstance(offset, pd.offsets.Tick | pd.offsets.Day):
        return offset.nanos / 10**9, Rule.SECONDS
    if kind in ("Week", "BusinessDay"):
        return (offset.n * WEEK, Rule.SECONDS) if kind == "Week" else (offset.n, Rule.BUSINESS_DAYS)
    if months := _MONTHS.get(re.sub("^B(usiness)?|Begin$|End$", "", kind)):
        return offset.n * months, Rule.MONTHS
    parts = offset.kwds if kind == "DateOffset" else {}
    if parts and parts.keys() <= {"years", "months"}:
        return offset.n * (12 * parts.get("years", 0) + parts.get("months", 0)), Rule.MONTHS
    if parts.keys() <= _SECONDS.keys():
        return sum(offset.n * _SECONDS[unit] * count for unit, count in parts.items()), Rule.SECONDS
    return 0, Rule.SECONDS
