"""Keeps the released paths of modules that have moved. `ledgerfed.released` installs the finder.

Rules:
- a module that has moved whole (`PREFIXES`) is today's own module under its old path too;
- such a package is a view of today's, so that nothing below it is loaded twice;
- a module that was divided (`MOVED`) is a view of several;
- a view has no code of its own. Each of these warns that its path is deprecated.
"""

from __future__ import annotations

import sys
import warnings
from functools import partial
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType
from typing import Any, Final

from ledgerfed.compat.evaluate_studies import ReleasedStudies
from ledgerfed.compat.moved_modules import MOVED, PREFIXES

__all__ = ["MOVED", "spec_of", "today"]
_ROOT: Final = "ledgerfed."


def today(name: str) -> str:
    """Return the full name that the `PREFIXES` give a module."""
    short = name.removeprefix(_ROOT)
    old = max((one for one in PREFIXES if f"{short}.".startswith(f"{one}.")), key=len, default=None)
    return name if old is None else _ROOT + PREFIXES[old] + short.removeprefix(old)


def spec_of(name: str) -> ModuleSpec | None:
    """Return how to import the module with this full name; None if no release had it."""
    short = name.removeprefix(_ROOT)
    if short in MOVED:
        return ModuleSpec(name, _View(), is_package=any(other.startswith(f"{short}.") for other in MOVED))
    if (experiment := ReleasedStudies.find_spec(name)) is not None:
        return experiment
    if (found := _spec_today(name)) is None:
        return None
    if found.submodule_search_locations is None:
        return ModuleSpec(name, _Alias(), origin=found.origin)
    return ModuleSpec(name, _PackageView(), is_package=True)


def _spec_today(name: str) -> ModuleSpec | None:
    """Return the spec of a module that has moved whole; a package's own subpackages have not."""
    moved = today(name)
    parent = name.rpartition(".")[0]
    is_of_today = parent.count(".") > 1 and sys.modules[parent].__path__
    return None if moved == name or is_of_today else find_spec(moved)


class _View(Loader):
    def exec_module(self, module: ModuleType) -> None:
        """Let the module look each name up in today's modules."""
        homes = [_ROOT + home for home in MOVED[module.__name__.removeprefix(_ROOT)].split()]
        vars(module)["__getattr__"] = partial(_find, module.__name__, homes)
        if homes:
            _warn(module.__name__, ", ".join(home for home in homes if not home.startswith(f"{_ROOT}compat")))


class _Alias(Loader):
    def exec_module(self, module: ModuleType) -> None:
        """Put today's module in its place; the import gives what stands there."""
        _warn(module.__name__, today(module.__name__))
        sys.modules[module.__name__] = import_module(today(module.__name__))


class _PackageView(Loader):
    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return _Package(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        import_module(today(module.__name__))


class _Package(ModuleType):
    """Has the names of today's package. It warns of those only, since the modules below it warn too."""

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") and name not in ("__all__", "__file__"):
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        found = getattr(import_module(today(self.__name__)), name)
        if not name.startswith("__"):
            _warn(self.__name__, today(self.__name__))
        return found

    def __setattr__(self, name: str, value: Any) -> None:
        """Let no import of a module hide the function of its name, such as `series.split`."""
        exported = getattr(sys.modules.get(today(self.__name__)), "__all__", ())
        if not (isinstance(value, ModuleType) and name in exported):
            super().__setattr__(name, value)


def _warn(old: str, instead: str) -> None:
    warnings.warn(f"{old} is deprecated and keeps working; use {instead}", FutureWarning, stacklevel=3)


def _find(module: str, homes: list[str], name: str) -> Any:
    if name == "__all__":
        return sorted({found for home in homes for found in vars(import_module(home)) if found[0] != "_"})
    if not name.startswith("__"):
        for home in map(import_module, homes):
            if hasattr(home, name):
                return getattr(home, name)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")
