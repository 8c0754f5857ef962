"""Lets functions take a parameter under the name that it had in a release.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from types import ModuleType
from typing import Any

from ledgerfed.compat.moved_names import RENAMED
from ledgerfed.compat.notes import warn


def keep_keywords(module: ModuleType) -> None:
    """Replace a module's functions in `RENAMED` by ones that take both names."""
    for path, names in RENAMED.get(module.__name__.removeprefix("ledgerfed."), {}).items():
        kind, _, function = path.rpartition(".")
        owner = getattr(module, kind) if kind else module
        old, new = names.split("=")
        setattr(owner, function, _taking(getattr(owner, function), old, new))


def _taking(today: Callable[..., Any], old: str, new: str) -> Callable[..., Any]:
    @wraps(today)
    def call(*args: Any, **kwargs: Any) -> Any:
        if old in kwargs and new not in kwargs:
            warn(f"{today.__qualname__}({old}=...)", f"{new}=")
            kwargs[new] = kwargs.pop(old)
        return today(*args, **kwargs)

    return call
