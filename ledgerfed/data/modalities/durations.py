"""Durations as people write them: "30 days", "48h", a timedelta, or a number for a clock that counts."""

from __future__ import annotations

import re
from datetime import timedelta
from math import isfinite
from numbers import Real
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.errors import InvalidValueError

DAY: Final = 86_400.0
_UNITS: Final = {
    name: seconds
    for names, seconds in (
        ("ms millisecond milliseconds", 0.001),
        ("s sec secs second seconds", 1.0),
        ("min mins minute minutes", 60.0),
        ("h hr hrs hour hours", 3600.0),
        ("d day days", DAY),
        ("w week weeks", 7 * DAY),
        ("month months", 365.25 * DAY / 12),
        ("y yr year years", 365.25 * DAY),
    )
    for name in names.split()
}
_NUMBER: Final = r"(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?"
_PART: Final = re.compile(rf"({_NUMBER}) *({'|'.join(_UNITS)})(?![a-z]) *")
_COUNT: Final = re.compile(rf"({_NUMBER}) *(?:cycles?|steps?)?")


def duration_text(value: object) -> str:
    """Return a duration as the text that a configuration holds; InvalidValueError: it is of no such type."""
    if isinstance(value, str):
        return value.strip()
    if isinstance(value, np.timedelta64):
        return length_text(float(value / np.timedelta64(1, "s")), Clock.DATES)
    if isinstance(value, timedelta):
        return length_text(value.total_seconds(), Clock.DATES)
    if isinstance(value, Real) and not isinstance(value, bool):
        return length_text(float(value), Clock.NUMBERS)
    raise InvalidValueError(f'a duration is a text such as "30 days", a timedelta or a number, got {value!r}')


def length_text(length: float, clock: Clock) -> str:
    """Return the text of a length on a clock, for dates in the largest unit that divides the seconds."""
    if clock is not Clock.DATES:
        return f"{length:.15g}"
    unit = next((unit for unit in ("day", "hour", "minute") if length % _UNITS[unit] == 0), "second")
    count = length / _UNITS[unit]
    return f"{count:.15g} {unit}{'' if count == 1 else 's'}"


def parse_duration(value: object, clock: Clock, what: str = "a duration", *, zero: bool = False) -> float:
    """Return a duration's length on a clock: in seconds for dates. Without a clock, either kind is taken.

    A month is a twelfth of a year of 365.25 days. `what` names the setting in messages.
    Raises:
        InvalidValueError: it is no duration, does not suit the clock, or is 0 although `zero` is not allowed.
    """
    text = duration_text(value)
    length, fits = _length(text.lower())
    if length is None or not isfinite(length) or not (length or zero):
        example = "a number, such as 30" if clock is Clock.NUMBERS else 'such as "30 days", "48h" or "15 min"'
        raise InvalidValueError(f"{what} is a duration above zero, {example}; got {text!r}")
    if not length or clock in (fits, Clock.NONE):
        return length
    if clock is Clock.DATES:
        raise InvalidValueError(f'{what} is {text!r}, but the times are dates; add a unit: "{length:g} days"')
    raise InvalidValueError(
        f"{what} is {text!r}, but the times are plain numbers; give a number in their unit"
    )


def clock_of(value: object) -> Clock:
    """Return the clock that a duration is written for; NONE if it is no duration."""
    return _length(duration_text(value).lower())[1]


def _length(text: str) -> tuple[float | None, Clock]:
    if count := _COUNT.fullmatch(text):
        return float(count[1]), Clock.NUMBERS
    if not text or _PART.sub("", text):
        return None, Clock.NONE
    return sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(text)), Clock.DATES
