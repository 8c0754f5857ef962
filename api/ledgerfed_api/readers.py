"""Keys with which programs elsewhere read what is not public; stored as hashes only."""

from __future__ import annotations

import hashlib
import hmac
import json
import secrets
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConflictError, NotFoundError, StoreError
from ledgerfed.files import write_whole

FILE: Final = "readers.json"


def admit(directory: Path, name: str) -> str:
    """Return a new key for the reader `name`; it is shown only now."""
    readers = _readers(directory)
    if name in readers:
        raise ConflictError(f"{name} has a key; take it back first (--revoke), or choose another name")
    key = secrets.token_urlsafe(32)
    _write(directory, {**readers, name: _hash(key)})
    return key


def dismiss(directory: Path, name: str) -> None:
    """Revoke a reader's key; NotFoundError: no reader has this name."""
    readers = _readers(directory)
    if name not in readers:
        raise NotFoundError(f"no reader is called {name}; there are: {', '.join(readers) or 'none'}")
    _write(directory, {other: known for other, known in readers.items() if other != name})


def is_reader(directory: Path, key: str) -> bool:
    """Return whether the key belongs to a reader."""
    asked = _hash(key)
    return any(hmac.compare_digest(asked, known) for known in _readers(directory).values())


def _hash(key: str) -> str:
    return hashlib.sha256(key.encode()).hexdigest()


def _readers(directory: Path) -> dict[str, str]:
    path = directory / FILE
    try:
        readers: dict[str, str] = json.loads(path.read_text("utf-8")) if path.exists() else {}
    except OSError as error:
        raise StoreError(f"{path} cannot be read: {error.strerror}; make it accessible") from error
    except ValueError as error:
        raise StoreError(f"{path} is damaged: {error}; move it away and give out new keys") from error
    return readers


def _write(directory: Path, readers: dict[str, str]) -> None:
    write_whole(directory / FILE, json.dumps(readers, indent=1).encode())
