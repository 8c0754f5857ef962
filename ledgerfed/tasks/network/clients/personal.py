"""The file in which a node keeps a client's personal arrays, which never travel, over restarts."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from ledgerfed.data.safetensors import read_stored
from ledgerfed.errors import FitError, InvalidValueError, StoreError
from ledgerfed.tasks.network.clients.client_calls import Array
from ledgerfed.tasks.network.clients.export import write_arrays


@dataclass(frozen=True, slots=True)
class PersonalFile:
    """A safetensors file of what `get_personal` gave last; a second worker's `is_read_only`."""

    path: Path
    is_read_only: bool = False

    def read(self) -> dict[str, Array]:
        """Return the arrays by name, or none if there is no file; FitError: it is damaged."""
        if not self.path.exists():
            return {}
        try:
            return {name: np.array(array) for name, array in read_stored(self.path).items()}
        except InvalidValueError as error:
            raise FitError(
                f"the personal layers in {self.path} cannot be read; restore that file, or move it away to "
                "start them afresh"
            ) from error

    def write(self, arrays: Mapping[str, Array]) -> None:
        """Replace the file, whole or not at all; FitError: it cannot be written."""
        if self.is_read_only:
            return
        try:
            write_arrays(self.path, arrays, private=True)
        except (StoreError, InvalidValueError) as error:
            raise FitError(f"the client's personal layers cannot be kept: {error}") from error
