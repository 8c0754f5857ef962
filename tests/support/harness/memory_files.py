"""A plugin of pytest that keeps the tests' files in memory, where the machine has room for them.

Nodes flush every journal entry and blob, and a disk makes the tests wait for each flush. No test cuts the
power; a killed process leaves the same files in memory as on a disk.

Rules:
- `--basetemp` and TMPDIR are obeyed, so either brings the files to a disk;
- a run that passes leaves nothing. The files of one that fails stay until the next run.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import psutil
import pytest
from _pytest.pathlib import rm_rf  # it also removes what a test has made read-only

MEMORY = Path("/dev/shm")
ROOM = 8 << 30
"""Bytes that must be free: the suite's files take under 2 GB, and its processes need the rest."""
_ROOT = "PYTEST_DEBUG_TEMPROOT"
_IS_USED = pytest.StashKey[bool]()


def has_room(place: Path) -> bool:
    """Return whether tests can write their files there, and run the scripts among them."""
    if not os.access(place, os.W_OK) or os.statvfs(place).f_flag & os.ST_NOEXEC:
        return False
    return min(shutil.disk_usage(place).free, psutil.virtual_memory().available) >= ROOM


def pytest_configure(config: pytest.Config) -> None:
    is_chosen = config.option.basetemp or {"TMPDIR", _ROOT} & os.environ.keys()
    config.stash[_IS_USED] = not is_chosen and has_room(MEMORY)
    if config.stash[_IS_USED]:
        os.environ[_ROOT] = str(MEMORY)


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session, exitstatus: int) -> None:
    if session.config.stash[_IS_USED] and exitstatus == pytest.ExitCode.OK:
        rm_rf(session.config._tmp_path_factory.getbasetemp())
