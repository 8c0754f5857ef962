"""The largest input that forecasts accept, the same in Python and on the command line (docs/tables.md)."""

from __future__ import annotations

from typing import Final

from ledgerfed.errors import InvalidValueError

MOST_HORIZON: Final = 1_000
MOST_SERIES: Final = 100_000
MOST_ROWS: Final = 20_000_000
"""Of a table; one with a series in each column has as many rows as values."""
MOST_COLUMNS: Final = 16_384
"""As many as an Excel sheet has."""
MOST_BYTES: Final = 1 << 30
"""Of a file, unpacked."""


def require_at_most(what: str, count: int, limit: int, remedy: str) -> None:
    """Raise InvalidValueError above a limit; `what` has `{}` for the count, as in `sales.csv has {} rows`."""
    if count > limit:
        before, _, after = what.rpartition("{}")
        raise InvalidValueError(f"{before}{count:,}{after}, and the limit is {limit:,}; {remedy}")
