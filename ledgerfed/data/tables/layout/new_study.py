"""Tells the readers that the names of columns come from a simulation or a new study, and not a stored one.

Earlier releases took the first line of a file without a header for its names. A stored study may therefore
ask for the column `3`, and mean the one that begins with 3. Whoever writes that today may mean the third.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

_IS_NEW: Final = ContextVar("is_new_study", default=False)


@contextmanager
def new_study(*, is_new: bool = True) -> Iterator[None]:
    """Within this, a file without a header has no other names than column1, column2 and so on."""
    token = _IS_NEW.set(is_new)
    try:
        yield
    finally:
        _IS_NEW.reset(token)


def is_new_study() -> bool:
    """Return whether the caller is within `new_study`."""
    return _IS_NEW.get()
