"""Says whether all variables of a founder's tables were chosen, as they are by the ticks of a draft."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

_ALL_CHOSEN: Final = ContextVar("all_chosen", default=False)


@contextmanager
def all_variables_chosen() -> Iterator[None]:
    """Take every variable of the tables that are read meanwhile for a chosen one."""
    token = _ALL_CHOSEN.set(True)
    try:
        yield
    finally:
        _ALL_CHOSEN.reset(token)


def are_all_chosen() -> bool:
    """Return whether `all_variables_chosen` is in force."""
    return _ALL_CHOSEN.get()
