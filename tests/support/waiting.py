"""Waiting for what must come to pass: as long as a busy machine needs, and no longer than that."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

PATIENCE = 60.0
"""Seconds after which something is taken never to happen."""


def until(holds: Callable[[], Any]) -> Any:
    """Return what `holds()` gives as soon as it is true; fail when that never happens."""
    deadline = time.monotonic() + PATIENCE
    while not (found := holds()):
        assert time.monotonic() < deadline, f"it did not come to pass within {PATIENCE:g} s"
        time.sleep(0.01)
    return found
