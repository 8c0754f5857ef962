"""Prints as JSON, by import path, what `help()` shows of each function whose keywords are declared elsewhere.

The site's environment cannot import ledgerfed, so `make docs` runs this in the project's own.
"""

from __future__ import annotations

import inspect
import json
import sys

import ledgerfed as lf


def declared_help() -> dict[str, str | None]:
    """Return the docstrings of the exported functions and methods to which a decorator gave keywords."""
    exported = [getattr(lf, name) for name in dir(lf)]
    methods = [method for cls in filter(inspect.isclass, exported) for method in vars(cls).values()]
    return {
        f"{function.__module__}.{function.__qualname__}": inspect.getdoc(function)
        for function in filter(inspect.isfunction, (*exported, *methods))
        if hasattr(function, "__signature__") and function.__doc__
    }


if __name__ == "__main__":
    json.dump(declared_help(), sys.stdout)
