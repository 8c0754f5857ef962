"""The largest tables and simulations, in Python and on the command line (docs/start/limits.md)."""

from __future__ import annotations

from collections.abc import Sequence
from numbers import Integral
from typing import Final

from ledgerfed.errors import InvalidValueError

MOST_HORIZON: Final = 1_000
MOST_SERIES: Final = 100_000
MOST_MEMBERS: Final = 1_024
"""Of a simulation: as many as the contract admits."""
MOST_FOUNDERS: Final = 200
"""Of a simulation on a ledger: with more, the deployment does not fit into one transaction."""
MOST_FORECASTS: Final = 5_000_000
"""Rows of one table of forecasts: series times horizon, in a cross-validation times windows."""
MOST_NAMED: Final = 8
"""How many series or members a message names before it counts the rest."""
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


def checked_count(name: str, value: object) -> int:
    """Return an argument as an int; InvalidValueError: it is no whole number of 1 or more."""
    if isinstance(value, bool) or not isinstance(value, Integral) or int(value) < 1:
        raise InvalidValueError(f"{name} is a whole number, 1 or more, got {value!r}")
    return int(value)


def checked_horizon(steps: object, series: int = 1) -> int:
    """Return how many rows of so many series to forecast; InvalidValueError: no such number, or too many."""
    rows = checked_count("the horizon, the number of rows to forecast,", steps)
    require_at_most("the horizon is {} rows", rows, MOST_HORIZON, "ask for fewer, or sum to longer periods")
    what = f"{series:,} series, up to horizon {rows:,}, make {{}} forecasts"
    require_at_most(what, series * rows, MOST_FORECASTS, "choose a shorter horizon, or fewer series")
    return rows


def require_few_members(members: int, *, grouped: bool, ledger: bool = False) -> None:
    """Raise InvalidValueError if a simulation has too many members; unless `grouped`, each is one series."""
    what, remedy = "there are {} members", "make fewer and larger ones"
    if not grouped:
        what = "the table has {} series, each of which is a member"
        remedy = "group them with member_col (--member-col), or into 20 with n_members=20 (--members 20)"
    require_at_most(what, members, MOST_MEMBERS, remedy)
    require_at_most(f"{what} on a ledger", members * ledger, MOST_FOUNDERS, remedy)


def require_few_sites(member_col: str, sites: int, most: int) -> None:
    """Raise InvalidValueError if only the ledger of a workspace cannot hold so many sites."""
    if most < sites <= MOST_MEMBERS:
        raise InvalidValueError(
            f"{member_col!r} names {sites} members, and the ledger of a workspace is founded with at most "
            f"{most}; leave out the workspace to simulate up to {MOST_MEMBERS:,}, or merge small sites"
        )


def some_of(names: Sequence[str]) -> str:
    """Return the names with commas between; of many, the first and the number of the others."""
    if len(names) <= MOST_NAMED + 1:
        return ", ".join(names)
    return f"{', '.join(names[:MOST_NAMED])} and {len(names) - MOST_NAMED:,} more"
