"""Keeps the released paths of modules that have moved: each imports as a view of today's modules.

A view has no code of its own, and warns when it is imported. `ledgerfed.released` installs the finder.
"""

from __future__ import annotations

import warnings
from functools import partial
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any, Final

from ledgerfed.compat.moved_modules import MOVED

__all__ = ["MOVED", "spec_of"]
_ROOT: Final = "ledgerfed."


def spec_of(name: str) -> ModuleSpec | None:
    """Return how to import the module with this full name; None if no release had it."""
    short = name.removeprefix(_ROOT)
    if short not in MOVED:
        return None
    return ModuleSpec(name, _View(), is_package=any(other.startswith(f"{short}.") for other in MOVED))


class _View(Loader):
    def exec_module(self, module: ModuleType) -> None:
        """Let the module look each name up in today's modules."""
        homes = [_ROOT + home for home in MOVED[module.__name__.removeprefix(_ROOT)].split()]
        vars(module)["__getattr__"] = partial(_find, module.__name__, homes)
        if homes:
            instead = ", ".join(home for home in homes if not home.startswith(f"{_ROOT}compat"))
            said = f"{module.__name__} is deprecated and keeps working; use {instead}"
            warnings.warn(said, FutureWarning, stacklevel=2)


def _find(module: str, homes: list[str], name: str) -> Any:
    if name == "__all__":
        return sorted({found for home in homes for found in vars(import_module(home)) if found[0] != "_"})
    if not name.startswith("__"):
        for home in map(import_module, homes):
            if hasattr(home, name):
                return getattr(home, name)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")
