"""Recognises rows that sum up those above them."""

from __future__ import annotations

import re
from typing import Final

from ledgerfed.data.tables.dates.times import is_time
from ledgerfed.data.tables.formats.sheets import Sheet
from ledgerfed.data.tables.layout.headers import Body
from ledgerfed.data.tables.values.numbers import is_sum

TOTAL: Final = re.compile(
    r"(sums?|totals?|subtotal|average|mean|summen?|gesamt|gesamtsumme|insgesamt|mittel|mittelwert|durchschnitt|"
    r"somme|totaux|moyenne|suma|promedio|media|totale|somma|totaal|som|gemiddelde|razem)\b",
    re.IGNORECASE,
)
"""How a row begins that sums up those above it."""


def without_totals(body: Body) -> Body:
    """Return the body without its last rows, if they hold sums or averages of those above."""
    while len(body.rows) > 1 and _is_total(body.rows, body.time):
        body = body.without([len(body.rows) - 1])
    return body


def _is_total(rows: Sheet, time: int | None) -> bool:
    """Return whether the last row has no time, but such a word or a sum; in a table without times, both."""
    last = rows.row(-1)
    if time is None:
        return TOTAL.fullmatch(last[0]) is not None and _has_sum(rows, time)
    if is_time("".join(last[time : time + 1])):
        return False
    return TOTAL.match(next(filter(None, last))) is not None or _has_sum(rows, time)


def _has_sum(rows: Sheet, time: int | None) -> bool:
    return any(is_sum(cell, rows.column(at)[:-1]) for at, cell in enumerate(rows.row(-1)) if at != time)
