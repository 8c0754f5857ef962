"""What takes long to make is made once in a run, by the worker that needs it first."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path

import pytest
from filelock import FileLock

from support.harness.integration_guard import count_starts, note_start

_HAS_STARTED = "started"


def made_once(factory: pytest.TempPathFactory, name: str, make: Callable[[Path], None]) -> Path:
    """Return the directory that `make` has filled, in this worker or in another; nobody changes it."""
    own = factory.getbasetemp()
    directory = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / name
    made = directory.with_suffix(".made")
    with FileLock(directory.with_suffix(".lock")):
        if not made.exists():
            directory.mkdir()
            before = count_starts()
            make(directory)
            made.write_text(_HAS_STARTED if count_starts() > before else "")
    if made.read_text() == _HAS_STARTED:
        note_start(f"making {name} starts a process or a server")
    return directory
