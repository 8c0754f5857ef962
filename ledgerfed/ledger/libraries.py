"""Imports web3 and eth-account when they are first needed, without their effect on the whole process."""

from __future__ import annotations

import sys
from importlib import import_module
from threading import Lock
from types import ModuleType

_importing = Lock()


def imported(name: str) -> ModuleType:
    """Return the module of a library that imports py_ecc.

    py_ecc raises the recursion limit to 100,000. Python 3.11 then crashes on deeply nested JSON, which any
    peer or endpoint can send, instead of raising RecursionError. So the limit is put back, unless py-evm is
    loaded, which needs a high one.
    """
    with _importing:
        limit = sys.getrecursionlimit()
        module = import_module(name)
        if "eth" not in sys.modules:
            sys.setrecursionlimit(limit)
        return module
