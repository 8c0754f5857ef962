"""A plugin of pytest that keeps the garbage collector's ResourceWarnings from whichever test is running.

They tell of files that an earlier test left open, and would by chance fail a test that counts its warnings.
"""

import gc
import warnings

_IGNORED = ("ignore", None, ResourceWarning, None, 0)
_amended = []


def _on_collection(phase, _):
    if phase == "start":
        _amended.append(warnings.filters)  # another thread may replace this list meanwhile
        warnings.filters.insert(0, _IGNORED)
    elif _IGNORED in (filters := _amended.pop()):
        filters.remove(_IGNORED)


def pytest_configure(config):
    gc.callbacks.append(_on_collection)
    config.add_cleanup(lambda: gc.callbacks.remove(_on_collection))
