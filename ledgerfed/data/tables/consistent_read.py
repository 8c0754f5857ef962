"""Gives all steps of a check, or of a signature, the same data, as a database's transaction would.

Rules, within `consistent_read`:
- what is `read_once`, such as a query's answer, is kept for all later steps;
- files are `watch`ed from before their first use. `require_unchanged` after their last use shows that every
  step has read what was hashed.

Outside it, nothing is kept or watched.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, cast

from ledgerfed.errors import ConflictError


@dataclass(frozen=True, slots=True)
class _Reading:
    values: dict[Hashable, Any] = field(default_factory=dict)
    watched: dict[Path, tuple[Callable[[Path], Any], Any]] = field(default_factory=dict)


_READING: Final[ContextVar[_Reading | None]] = ContextVar("reading", default=None)


@contextmanager
def consistent_read() -> Iterator[None]:
    """Begin a reading in this thread, or go on with the one that has begun."""
    token = _READING.set(_READING.get() or _Reading())
    try:
        yield
    finally:
        _READING.reset(token)


def read_once[Value](key: Hashable, read: Callable[[], Value]) -> Value:
    """Return what `read` first gave for this key; ConflictError: a watched file had changed by then."""
    if (reading := _READING.get()) is None:
        return read()
    if key not in reading.values:
        value = read()
        require_unchanged()
        reading.values[key] = value
    return cast("Value", reading.values[key])


def watch[Value](path: Path, state_of: Callable[[Path], Value]) -> Value:
    """Return the state that a file or folder had when it was first watched."""
    if (reading := _READING.get()) is None:
        return state_of(path)
    if path not in reading.watched:
        reading.watched[path] = state_of, state_of(path)
    return cast("Value", reading.watched[path][1])


def require_unchanged() -> None:
    """Raise ConflictError if a watched file has another state by now."""
    if (reading := _READING.get()) is None:
        return
    for path, (state_of, first_state) in reading.watched.items():
        if state_of(path) != first_state:
            raise ConflictError(f"{path.name} has changed while it was read; check the data again")
