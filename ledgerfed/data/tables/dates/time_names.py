"""Tells from a column's name whether it holds times, a part of a date, or the numbers of the rows."""

from __future__ import annotations

from enum import Enum
from typing import Final

from ledgerfed.data.tables.layout.headings import words_of


class Role(Enum):
    """What a column's name says of it, with the names that say so."""

    YEAR = "year years yr yyyy yy jahr annee an ano anio anno jaar rok ar aar vuosi"
    QUARTER = "quarter qtr q quartal trimestre kwartaal kwartal kvartal"
    MONTH = "month mon mnth mo mm monat mois mes mese maand miesiac manad maned kuukausi"
    WEEK = "week wk ww epiweek isoweek weeknum woche kw kalenderwoche semaine semana settimana vecka uge uke"
    DAY = "day dd dy doy tag jour dia giorno dag dzien"
    HOUR = "hour hr hh stunde heure hora ora uur godzina"
    MINUTE = "minute minuto minuut"
    SECOND = "second sekunde seconde"
    TIME = (
        "date dates time datetime timestamp ts dt epoch unix unixtime utc period yearmonth yearmon yyyymm "
        "yearweek yyyyww yearquarter datum zeit uhrzeit zeitpunkt zeitstempel zeitraum periode temps "
        "horodatage fecha tiempo periodo data tempo tijd czas dato tid"
    )
    COUNTER = "ds t step steps timestep index idx tick cycle obs observation row rownames"


PARTS: Final = (Role.YEAR, Role.QUARTER, Role.MONTH, Role.WEEK, Role.DAY, Role.HOUR, Role.MINUTE, Role.SECOND)
_ROLES: Final = {name: role for role in Role for name in role.value.split()}
_DATES: Final = frozenset({"date", "datum", "fecha", "timestamp", "datetime", "epoch", "unix"})
"""Words that mean a time whatever stands beside them, as in `MESS_DATUM`."""
_FILLERS: Final = frozenset(
    {
        *("of", "the", "no", "nr", "num", "number", "name", "id", "code", "key", "iso", "mmwr", "epi"),
        *("calendar", "fiscal", "ref", "reference", "report", "order", "sale", "local", "start", "ending"),
        *("s", "ms", "ns", "us", "seconds", "millis", "decimal", "serial", "excel", "stamp"),
    }
)
"""Words that leave the meaning of a name as it is, as in `week number` or `time (ms)`."""


def role_of(name: str) -> Role | None:
    """Return what a name says: `Year` and `day_of_month` are parts, `year_month` and `created_at` times.

    A name such as `sales per day`, `lead time` or `T1` says nothing.
    """
    words = words_of(name)
    if _DATES & set(words) or words[1:][-1:] == ["at"]:
        return Role.TIME
    roles = [_ROLES.get(word) for word in words if word not in _FILLERS]
    if not roles or None in roles or any(map(str.isdigit, name)):
        return None
    if len(roles) == 1 or "of" in words:
        return roles[0]
    return Role.COUNTER if Role.COUNTER in roles else Role.WEEK if Role.WEEK in roles else Role.TIME
