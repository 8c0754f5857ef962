"""Small tables as files, and the basis of the federation that they belong to."""

from __future__ import annotations

from datetime import date, timedelta

from ledgerfed.data.regression.basis import ANY, Basis, ChannelTerm

BASIS = Basis("riders", "", 86_400, (1, 2))
HOLIDAYS = Basis("riders", "", 86_400, (1,), (ChannelTerm("known", ("holiday",), 0, ANY),))
DAYS = [date(2026, 1, 1) + timedelta(days) for days in range(40)]
VALUES = [1000.5 + place for place in range(40)]


def written(path, rows, encoding="utf-8"):
    """Write lines as a file and return its path."""
    path.write_text("".join(f"{row}\n" for row in rows), encoding, newline="")
    return path


def daily_rows(separator=",", day=date.isoformat, number=str):
    """Return a header and 40 rows of riders."""
    return [f"day{separator}riders"] + [
        f"{day(d)}{separator}{number(v)}" for d, v in zip(DAYS, VALUES, strict=True)
    ]
