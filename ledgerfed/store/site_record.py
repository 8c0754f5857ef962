"""The site's record of who signed, released, viewed or downloaded what, and when. It never leaves the site.

Rules:
- a directory with a `site.toml` keeps one; entries are appended, one JSON object a line;
- who acts is said by `acting`. Otherwise it is the account that runs the command or the node.

Internal: it may change in any release.
"""

from __future__ import annotations

import getpass
import json
import os
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import StoreError
from ledgerfed.files import sync_file
from ledgerfed.store.site_setup import has_setup
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "record.jsonl"
DOWNLOAD, VIEW, RELEASE, HOLD = "download", "view", "release", "hold"
UNSIGNED: Final = (DOWNLOAD, VIEW, RELEASE, HOLD)
"""The actions that change nothing of what the site has signed."""
_ACTOR: Final[ContextVar[Mapping[str, str] | None]] = ContextVar("actor", default=None)


@contextmanager
def acting(**about: str | None) -> Iterator[None]:
    """Add to the entries of this context who acts: a `person`, an `ethics` reference, a `request`'s hash."""
    token = _ACTOR.set({**(_ACTOR.get() or {}), **{key: text for key, text in about.items() if text}})
    try:
        yield
    finally:
        _ACTOR.reset(token)


def acting_person() -> str:
    """Return whom an entry of this context names."""
    return (_ACTOR.get() or {}).get("person") or _account()


def note(directory: Path, action: str, study: str, **more: Any) -> None:
    """Append an entry, if the directory keeps a record; StoreError: it cannot be written."""
    if not has_setup(directory):
        return
    path, actor = consortium_home(directory) / FILE, {"person": _account(), **(_ACTOR.get() or {})}
    entry = {"time": int(time.time()), "action": action, "study": study, **actor, **more}
    try:
        with open(path, "a+b", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            is_whole = not file.tell() or (file.seek(-1, os.SEEK_END), file.read(1))[1] == b"\n"
            file.write(b"\n" * (not is_whole) + json.dumps(entry).encode() + b"\n")
            sync_file(file)
    except OSError as error:
        raise StoreError(f"{FILE} cannot be written: {error.strerror}; make it accessible") from error


def entries(directory: Path) -> list[dict[str, Any]]:
    """Return the entries, oldest first; a line that a crash has cut short has the action `damaged`."""
    path = consortium_home(directory) / FILE
    try:
        lines = path.read_bytes().splitlines() if path.exists() else []
    except OSError as error:
        raise StoreError(f"{FILE} cannot be read: {error.strerror}; make it accessible") from error
    return [*map(_entry, lines)]


def _entry(line: bytes) -> dict[str, Any]:
    try:
        return {**json.loads(line)}
    except (ValueError, TypeError):
        return {"time": 0, "action": "damaged", "study": "", "person": ""}


def _account() -> str:
    try:
        return f"the account {getpass.getuser()}"
    except (KeyError, OSError):  # a container's user may have no name
        return "the node's account"
