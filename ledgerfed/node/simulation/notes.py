"""Turns a simulation's notes into warnings that point at the user's own line."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterable
from itertools import takewhile
from traceback import walk_stack
from typing import Final

_NOT_THE_USERS: Final = ("ledgerfed", "contextlib")


def warn(notes: Iterable[str], category: type[Warning] = UserWarning) -> None:
    """Warn the caller of the public function of each note."""
    packages = (
        str(frame.f_globals.get("__name__")).split(".")[0] for frame, _ in walk_stack(sys._getframe())
    )
    own_frames = len([*takewhile(_NOT_THE_USERS.__contains__, packages)])
    for note in notes:
        warnings.warn(note, category, stacklevel=own_frames + 1)
