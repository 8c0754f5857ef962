"""Asks a directory's task for its files, also if the directory is damaged or its plug-in is not installed.

Rules:
- the task is that of the federation file. Before the founding, it is that of the member's settings;
- if no file names a task, the directory may be any built-in task's, and all of them are asked;
- if the task cannot be loaded, its files are not known: then no command overwrites any file in the directory.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.files import read_toml
from ledgerfed.membership.endpoint_note import FILE as ENDPOINT_NOTE
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.task import Task, task_named
from ledgerfed.protocol.task import BUILT_IN, FORECAST, task_in_settings

_WITH_INPUTS: Final = (FORECAST,)
"""Built-in tasks whose `inputs` include those of all others; to load every task would take seconds."""


@dataclass(frozen=True, slots=True)
class DirectoryTasks:
    """The `tasks` that may have files in the directory `home`; `failure` says why one cannot be loaded."""

    home: Path
    tasks: tuple[Task, ...]
    failure: LedgerFedError | None = None

    def files(self) -> list[Path]:
        """Return the files and folders that the tasks name as theirs."""
        return [path for task in self.tasks for path in task.files(self.home)]

    def spared(self) -> list[Path]:
        """Return what no command may overwrite for the tasks' sake."""
        readers = (*self.tasks, *map(task_named, _WITH_INPUTS))  # another node of this machine may run these
        inputs = [path for task in readers for path in task.inputs()]
        if self.failure is not None:
            return [*(path for path in self.home.glob("*") if path.name != "bundles"), *inputs]
        return [*self.files(), *inputs]


def tasks_of(home: Path, founders_files: Sequence[Path] = ()) -> DirectoryTasks:
    """Load the task of a directory; `founders_files` are where its `federation.toml` may be."""
    name = task_name_in(home, founders_files)
    try:
        return DirectoryTasks(home, tuple(map(task_named, BUILT_IN if name is None else [name])))
    except LedgerFedError as error:
        return DirectoryTasks(home, (), failure=error)


def task_name_in(home: Path, founders_files: Sequence[Path] = ()) -> object:
    """Return what the first readable file names as a directory's task; None if no file does."""
    unreadable = LedgerFedError, OSError, ValueError, TypeError, KeyError
    with suppress(*unreadable):
        return read_federation_file(home / FOUNDED).config.task_name
    with suppress(*unreadable):
        return task_in_settings({**json.loads((home / ENDPOINT_NOTE).read_bytes())["decisions"]})
    if not (home / FOUNDED).exists():  # else the settings nearby may be another federation's
        for file in founders_files:
            with suppress(*unreadable):
                return task_in_settings(read_toml(file, ""))
    return None
