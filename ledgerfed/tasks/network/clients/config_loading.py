"""Finds and calls the function that a member names as its `config_function`.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import json
import sys
from functools import cache
from pathlib import Path
from types import ModuleType

import numpy as np

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.client_calls import Config
from ledgerfed.tasks.network.clients.client_loading import import_source, split_spec
from ledgerfed.tasks.network.clients.round_config import ConfigFunction, called


def configured(spec: str, number: int) -> Config:
    """Return what the function `file.py:name` gives for a round, as JSON holds it; FitError: why not."""
    keys = called(_function(spec), number)
    try:
        return dict(json.loads(json.dumps(keys, default=_plain)))
    except (TypeError, ValueError) as error:
        raise FitError(
            f"the config function returned what no message can hold ({error}); return texts, numbers and "
            "lists of them"
        ) from None


@cache
def _function(spec: str) -> ConfigFunction:
    source, name = split_spec(spec)
    module = _imported(source) or import_source(source)
    function: ConfigFunction | None = getattr(module, name, None)
    if not callable(function):
        raise FitError(f"{source} has no function {name!r}; name one that takes the round and returns a dict")
    return function


def _imported(source: str) -> ModuleType | None:
    """Return the module of a file that is loaded already: the client's must not read its data twice."""
    path = str(Path(source).resolve())
    modules = (module for module in [*sys.modules.values()] if isinstance(module, ModuleType))
    return next((module for module in modules if vars(module).get("__file__") == path), None)


def _plain(value: object) -> object:
    if isinstance(value, np.generic | np.ndarray):
        return value.tolist()
    raise TypeError(f"a {type(value).__name__}")
