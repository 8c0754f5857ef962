"""Reads times by the format that a member names, in the codes of `datetime.strptime`.

Rules:
- a cell has the time that `strptime` gives it, and is passed on as ISO 8601 text (`IsoTime`);
- a cell that says UTC, GMT or Z is in UTC, and hours from 24 on are in the next day;
- years of two digits that lead up to 69 are in its century;
- a cell that was stored as a time, as in a workbook, stays as it is;
- under a format of digits alone, such as `%d%m%Y`, a number gets back the leading zeros that it has lost.

The format holds within `times_in`, since finding a table's header already asks what is a time.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import Final

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import InvalidValueError

_NAMED: Final[ContextVar[str | None]] = ContextVar("time_format", default=None)
_EXAMPLE: Final = "%d.%m.%Y %H:%M"
_PROBE: Final = datetime(2026, 11, 22, 13, 44, 55, tzinfo=UTC)
_DIGITS_ALONE: Final = re.compile(r"(?:%[dmyYjHMS])+")
_DAY_THEN_CLOCK: Final = re.compile(r"((?:%[aAbBdjmyY]|[^%])+?)([^%\d]?)(%[HI](?:%[MSfpz]|[^%])*)")
_CODE: Final = re.compile(r"%[-_^#\d]*[EO]?(.)")
_WITH_YEAR: Final = frozenset("YyGcxDF")
_AFTER_MIDNIGHT: Final = re.compile(r"(?<=[ T])(?:2[4-9]|[34]\d)(?=:[0-5]\d)")
_PIVOT: Final = 69
"""From this year on, `strptime` reads two digits as 19xx."""
_IN_UTC: Final = re.compile(r"\b(?:UTC|GMT)\b(?! ?[+-])|\dZ$", re.IGNORECASE)
_FIELD: Final = re.compile(r"\d+|[^\W\d_]{3,}|(?<=\d )[AP]M")


class IsoTime(str):
    """The ISO 8601 text of a time that was stored as one or is read already, so that no format applies."""

    __slots__ = ()


def checked_format(time_format: object) -> str:
    """Return a format that gives dates; InvalidValueError: it has a bad code, or loses a part of them."""
    said, remedy = f"time_format is {time_format!r:.80}", f"give codes of strptime, such as {_EXAMPLE!r}"
    if not isinstance(time_format, str):
        raise InvalidValueError(f"{said}, which is no text; {remedy}")
    has_year = not _WITH_YEAR.isdisjoint(_CODE.findall(time_format))
    probed = time_format if has_year else f"%Y {time_format}"  # strptime deprecates a day without a year
    try:
        probe = datetime.strptime(_PROBE.strftime(probed), probed)
    except re.error:
        raise InvalidValueError(f"{said}, which has a code twice; {remedy}") from None
    except ValueError as error:
        raise InvalidValueError(f"{said}: {str(error).partition(' in format')[0]:.80}; {remedy}") from None
    if not has_year or probe.year != _PROBE.year:
        raise InvalidValueError(f"{said}, which has no year (%Y or %y); {remedy}")
    if probe.day == _PROBE.day and probe.month != _PROBE.month:
        raise InvalidValueError(f"{said}, which has no month (%m; %M is the minute); {remedy}")
    codes = {*_CODE.findall(time_format)}
    if "p" in codes and "I" not in codes:
        raise InvalidValueError(f"{said}, in which AM and PM would be ignored; write %I for the hour")
    if "I" in codes and "p" not in codes:
        raise InvalidValueError(f"{said}, whose %I ends at noon; write %H for the hour, or add %p for PM")
    if codes & {*"UW"} and not codes & {*"aAuwdj"}:
        raise InvalidValueError(
            f"{said}, whose week counts only beside a weekday; leave the format out, and write weeks as "
            "2026-W05 or by their first day"
        )
    return time_format


@contextmanager
def times_in(time_format: str | None) -> Iterator[None]:
    """Within this, times are read by a format; None changes nothing. Raises as `checked_format`."""
    token = _NAMED.set(named_format() if time_format is None else checked_format(time_format))
    try:
        yield
    finally:
        _NAMED.reset(token)


def named_format() -> str | None:
    """Return the format of `times_in`, None outside it."""
    return _NAMED.get()


def iso_cells(cells: Sequence[str]) -> list[str]:
    """Return an `IsoTime` for each cell that has the named format, and the others as they are."""
    time_format = named_format()
    assert time_format is not None
    parse = _make_parser(time_format)
    has_clock = re.search("%[HIMSzcX]", time_format) is not None
    times: dict[str, datetime] = {}
    for cell in {cell for cell in cells if not isinstance(cell, IsoTime)}:
        with suppress(ValueError):
            times[cell] = _parse_past_midnight(parse, cell) if "%H" in time_format else parse(cell)
    if "%y" in time_format and times:  # strptime would put 1960 to 1968 after 1969
        import numpy as np  # not before a table is read

        from ledgerfed.data.tables.dates.centuries import four_digits

        years = four_digits(np.array([time.year % 100 for time in times.values()]), _PIVOT).tolist()
        times = {
            cell: time.replace(year=year) for (cell, time), year in zip(times.items(), years, strict=True)
        }
    read: dict[str, str] = {}
    for cell, time in times.items():
        if time.tzinfo is None and has_clock and _IN_UTC.search(cell):  # strptime drops a zone's name
            time = time.replace(tzinfo=UTC)
        read[cell] = IsoTime(time.isoformat(" ") if has_clock else time.date().isoformat())
    return [cell if isinstance(cell, IsoTime) else read.get(cell, cell) for cell in cells]


def _parse_past_midnight(parse: Callable[[str], datetime], cell: str) -> datetime:
    """Return a cell's time; an hour from 24 on is in the next day."""
    late = _AFTER_MIDNIGHT.search(cell)
    if late is None:
        return parse(cell)
    return parse(f"{cell[: late.start()]}{int(late[0]) - 24:02}{cell[late.end() :]}") + timedelta(days=1)


def format_like(cell: str) -> str | None:
    """Return a format that reads a cell, with the day before the month if that can be; else None."""
    fields, between = _FIELD.findall(cell), _FIELD.split(cell.replace("%", "%%"))
    has_half_day = cell.endswith(("AM", "PM"))
    if len(fields) - has_half_day < len("dmY"):
        return None
    for date in ("dmY", "mdY", "Ymd", "dbY", "bdY", "dBY", "BdY", "dmy", "mdy", "dby"):
        codes = [*date, *"HMSf"][: len(fields)]
        if has_half_day:
            codes = [*[*date, *"IMS"][: len(fields) - 1], "p"]
        written = "".join(f"{text}%{code}" for text, code in zip(between, codes, strict=False)) + between[-1]
        with suppress(ValueError):
            datetime.strptime(cell, written)
            return written
    return None


def format_advice(cell: str) -> str:
    """Return the remedy for a time that is not read, with a format that suits the cell if there is one."""
    example = shell_words(format_like(cell[:60]) or _EXAMPLE)
    return f"name its format, such as --time-format {example} (%d is the day; in Python, time_format=)"


def _make_parser(time_format: str) -> Callable[[str], datetime]:
    """Return `strptime` for a format. Days and times of day recur, so each is read once where they part."""
    is_digits = _DIGITS_ALONE.fullmatch(time_format) is not None
    width = len(_PROBE.strftime(time_format))
    halves = _DAY_THEN_CLOCK.fullmatch(time_format)
    day_codes, sign, clock_codes = halves.groups() if halves else ("", "", "")
    signs, day_width = day_codes.count(sign) + 1, len(_PROBE.strftime(day_codes))
    read_half = cache(datetime.strptime)

    def parse(cell: str) -> datetime:
        if is_digits:
            cell = cell.removesuffix(".0").zfill(0 if time_format.startswith("%Y") else width)
        if sign:
            clock = cell.split(sign, signs)[-1]
            day = cell[: -len(clock) - 1]
        elif halves and is_digits and len(cell) == width:
            day, clock = cell[:day_width], cell[day_width:]
        else:
            return datetime.strptime(cell, time_format)
        try:
            return datetime.combine(read_half(day, day_codes), read_half(clock, clock_codes).timetz())
        except ValueError:  # such as a cell with two spaces for one
            return datetime.strptime(cell, time_format)

    return parse
