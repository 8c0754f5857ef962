"""A member's `Context.state`, as the bytes of its records by name; only the worker reads these."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from pathlib import Path

import numpy as np

from ledgerfed.data.safetensors import read_stored
from ledgerfed.errors import FitError, InvalidValueError, StoreError
from ledgerfed.tasks.network.clients.client_calls import Array
from ledgerfed.tasks.network.clients.export import write_arrays

_PREFIX = "state."
"""Before each name in the file, whose format reserves one."""


class AppState:
    """The state in memory, and in the private safetensors `file` if there is one; any thread may use it.

    Raises:
        FitError: the file is damaged.
    """

    def __init__(self, file: Path | None = None) -> None:
        self._file = file
        self._turn = threading.Lock()
        self.records: Mapping[str, Array] = {} if file is None or not file.exists() else _read(file)
        """This mapping is replaced, and never written to."""

    def apply(self, before: Mapping[str, Array], after: Mapping[str, Array]) -> None:
        """Take over what a call changed, and keep other changes since; FitError: the disk fails."""
        changed = {
            name: data
            for name, data in after.items()
            if name not in before or not np.array_equal(before[name], data)
        }
        removed = before.keys() - after.keys()
        if not changed and not removed:
            return
        with self._turn:
            records = {name: data for name, data in self.records.items() if name not in removed} | changed
            if self._file is not None:
                try:
                    write_arrays(
                        self._file, {_PREFIX + name: data for name, data in records.items()}, private=True
                    )
                except StoreError as error:
                    raise FitError(f"the app's state cannot be stored: {error}") from error
            self.records = records


def _read(file: Path) -> dict[str, Array]:
    try:
        return {name.removeprefix(_PREFIX): np.array(data) for name, data in read_stored(file).items()}
    except (InvalidValueError, OSError) as error:
        raise FitError(
            f"{file} holds the app's state, and cannot be read: {error}; restore it from a backup, or move "
            "it away to begin with an empty state"
        ) from error
