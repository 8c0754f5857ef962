"""The one way from a package up to `compat`, which keeps the names that the package had in a release."""

from __future__ import annotations

from importlib import import_module


def keep_released(package: str) -> None:
    """Give a package the names and calls that it had in a release; the last line of its `__init__`."""
    import_module("ledgerfed.compat.python").keep(package)
