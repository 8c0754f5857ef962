"""Why this site's node last failed to start a study, kept in the study's folder for `status`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole

FILE: Final = "start.failure"


@contextmanager
def noting_start_failure(folder: Path) -> Iterator[None]:
    """Note an error that no waiting mends, such as a chain's refusal of this member's account."""
    try:
        yield
    except ConfigurationError as error:
        write_whole(folder / FILE, str(error).encode(), private=True)
        raise
    (folder / FILE).unlink(missing_ok=True)


def start_failure(folder: Path) -> str:
    """Return that error's message; empty if the last attempt had none."""
    try:
        return (folder / FILE).read_text("utf-8", "replace")
    except FileNotFoundError:
        return ""
