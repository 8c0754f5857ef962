"""Where a member caches the features of its modalities, and how it reports the progress of encoding them."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import ENCODINGS
from ledgerfed.node.runtime.storage.withdrawal_record import read_record

QUIET_SECONDS: Final = 2.0
"""Between two reports of progress, and before the first."""


def work_in(home: Path | None, tell: Reporter | None, clock: Callable[[], float] = time.monotonic) -> Work:
    """Return what caches encodings in a node's directory, knows its withdrawals, and reports progress."""
    told = clock()

    def on_progress(what: str, done: int, total: int) -> None:
        nonlocal told
        if tell is not None and done < total and clock() >= told + QUIET_SECONDS:
            told = clock()
            tell("progress", f"{what}: {done} of {total}", done=done, total=total)

    if home is None:
        return Work(None, on_progress)
    return Work(home / ENCODINGS, on_progress, lambda: read_record(home).withdrawn)
