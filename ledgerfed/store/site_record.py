"""The site's record of who signed, released, viewed or exported what, and when. It never leaves the site.

Rules:
- a directory with a `site.toml` keeps one. Any other node records only exact figures, bundles and releases;
- entries are appended, one JSON object a line;
- lines are chained by hashes (`record_chain`). Writers take turns, and store the head after the line. Readers
  and backups take no lock, and read the head before the lines;
- who acts is said by `acting`. Otherwise it is the account that runs the command or the node.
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
from typing import IO, Any, Final

from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.files import sync_file, write_whole
from ledgerfed.store.record_chain import Head, Integrity, check_chain, link_entry, read_link
from ledgerfed.store.site_setup import has_setup
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "record.jsonl"
HEAD: Final = "record.head"
"""It sorts before FILE, so a backup copies it first."""
LOCK: Final = "record.lock"
DOWNLOAD, VIEW, RELEASE, HOLD = "download", "view", "release", "hold"
EXPORT, EXPORT_FAILED, RESTORE = "export", "export failed", "restore"
GIVE_UP: Final = "give up rounds"
WITHDRAW: Final = "withdraw a patient"
_TAIL_BYTES: Final = 1 << 13
"""Holds the last line unless that has a long mapping, so a new entry seldom reads the whole file."""
_LATEST_TIME: Final = 1 << 34
"""Every platform can show the times before this one as dates."""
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


def note(directory: Path, action: str, study: str, *, always: bool = False, **more: Any) -> None:
    """Append an entry, at a site with a `site.toml` or `always`; StoreError: it cannot be written."""
    if not (always or has_setup(directory)):
        return
    from ledgerfed.store.lock import locked

    home, actor = consortium_home(directory), {"person": _account(), **(_ACTOR.get() or {})}
    try:
        with (
            locked(home / LOCK),
            open(home / FILE, "a+b", opener=lambda name, flags: os.open(name, flags, 0o600)) as file,
        ):
            entry = {"time": int(time.time()), "action": action, "study": study, **actor, **more}
            _append(home, file, entry)
    except OSError as error:
        raise StoreError(f"{FILE} cannot be written: {error.strerror}; make it accessible") from error


def entries(directory: Path) -> list[dict[str, Any]]:
    """Return the entries, oldest first; a line that is none, as after a crash, has the action `damaged`."""
    return [*map(_entry, _read(consortium_home(directory) / FILE).splitlines())]


def check_record(directory: Path, head: str | None = None) -> Integrity:
    """Return whether the record is intact, and still has a `head` of an earlier check.

    Raises:
        InvalidValueError: `head` is none. NotFoundError: no record is kept. StoreError: it cannot be read.
    """
    home, kept = consortium_home(directory), None if head is None else Head.parse(head)
    if not (has_setup(home) or (home / FILE).exists() or (home / HEAD).exists()):
        raise NotFoundError(f"{home} has recorded nothing, and has no site.toml; name the node's directory")
    stored, content = _stored_head(home), _read(home / FILE)
    if stored is None and (home / HEAD).exists():  # the first entry has come between the two reads
        stored, content = _stored_head(home), _read(home / FILE)
    return check_chain(content.splitlines(), stored, kept)


def _append(home: Path, file: IO[bytes], entry: Mapping[str, Any]) -> None:
    stored = _stored_head(home)
    file.seek(max(0, file.tell() - _TAIL_BYTES))
    tail = file.read()
    lines = tail.splitlines()[-1:]
    newest = read_link(lines[0]) if lines else None
    if newest is None or newest.head != stored:
        file.seek(0)
        lines = file.read().splitlines()
    if stored is None and not any(map(read_link, lines)):
        stored = Head()
        _store_head(home, stored)  # else a crash after the first line would look like a deleted head

    line, head = link_entry(entry, lines, stored)
    if tail and not tail.endswith(b"\n"):
        file.write(b"\n")
    file.write(line + b"\n")
    sync_file(file)
    _store_head(home, head)


def _store_head(home: Path, head: Head) -> None:
    write_whole(home / HEAD, f"{head}\n".encode(), private=True)
    if hasattr(os, "geteuid") and os.geteuid() == 0:  # root's nightly backup must not lock the node out
        owner = home.stat()
        for path in (home / HEAD, home / FILE, home / LOCK):
            if path.lstat().st_uid != owner.st_uid:
                os.chown(path, owner.st_uid, owner.st_gid, follow_symlinks=False)


def _stored_head(home: Path) -> Head | None:
    """Return None if it is missing or damaged, which the chain reports."""
    try:
        return Head.parse(_read(home / HEAD).decode("utf-8-sig", "replace"))
    except InvalidValueError:
        return None


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes() if path.exists() else b""
    except OSError as error:
        raise StoreError(f"{path.name} cannot be read: {error.strerror}; make it accessible") from error


def _entry(line: bytes) -> dict[str, Any]:
    damaged = {"time": 0, "action": "damaged", "study": "", "person": ""}
    try:
        entry = {**json.loads(line)}
    except ValueError, TypeError, RecursionError:
        return damaged
    has_fields = all(type(entry.get(key)) is type(value) for key, value in damaged.items())
    return entry if has_fields and 0 <= entry["time"] < _LATEST_TIME else damaged


def _account() -> str:
    try:
        return f"the account {getpass.getuser()}"
    except KeyError, OSError:  # a container's user may have no name
        return "the node's account"
