"""Keys with which people and programs read what is not public, each with a role; stored as hashes only.

Rules:
- a key reads the studies of its scope. One without a scope reads the federation of the directory itself, as
  in earlier releases, and never a study that came later;
- the scope follows the hash in the same text. An earlier release compares the whole text, so it takes a key
  with a scope for none at all, and can still revoke it;
- a prefix says what a key is for, so that an earlier release takes a newer kind of key for none, and no
  earlier key gains a role. Up to version 0.5.0, a reader's key was a service's by default, so nobody may
  have meant it to get single patients. It keeps its rights, and `status` names it;
- a study's folder has no keys: they are those of the consortium's directory.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import secrets
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final, NamedTuple

from ledgerfed.errors import ConflictError, InvalidValueError, NotFoundError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.store.study_folders import consortium_home, is_study, study_name

FILE: Final = "readers.json"
ROOT, ALL = ".", "*"
"""In a scope: the federation of the directory itself; and that with all studies, later ones included."""


class Role(StrEnum):
    """What the holder of a key may do; `rights` has the table."""

    READER = "reader"
    RESEARCHER = "researcher"
    CUSTODIAN = "custodian"


@dataclass(frozen=True, slots=True)
class ReaderScope:
    """What somebody may read: ROOT, ALL, and the names of studies' folders.

    Unless it `is_exact`, statistics are only read as they are released. A reader's key that `is_service` is
    a program's, which gets the member's predictions.
    """

    studies: frozenset[str]
    is_exact: bool = True
    is_service: bool = True

    def covers(self, directory: Path) -> bool:
        """Return whether a node's directory, or a study's folder, may be read."""
        name = study_name(directory) if is_study(directory) else ROOT
        return ALL in self.studies or name in self.studies


ROOT_ONLY: Final = ReaderScope(frozenset({ROOT}))
EVERYTHING: Final = ReaderScope(frozenset({ALL}))


class _Kind(NamedTuple):
    role: Role
    is_exact: bool
    is_service: bool


_KINDS: Final = {
    "custodian:": _Kind(Role.CUSTODIAN, is_exact=True, is_service=True),
    "researcher:": _Kind(Role.RESEARCHER, is_exact=False, is_service=False),
    "reader:": _Kind(Role.READER, is_exact=False, is_service=False),
    "exact:": _Kind(Role.READER, is_exact=True, is_service=False),
    "service:": _Kind(Role.READER, is_exact=False, is_service=True),
    "exact-service:": _Kind(Role.READER, is_exact=True, is_service=True),
    "released:": _Kind(Role.READER, is_exact=False, is_service=True),
    "": _Kind(Role.READER, is_exact=True, is_service=True),
}
"""The kinds of keys, by the prefix of their stored hashes."""
_EARLIER_SERVICES: Final = ("released:", "")
_PREFIXES: Final = {kind: prefix for prefix, kind in _KINDS.items() if prefix not in _EARLIER_SERVICES}


@dataclass(frozen=True, slots=True)
class KeyHolder:
    """Whom a key was issued to, and for what. `identity` is the key's hash, or a provider's subject."""

    name: str
    role: Role
    scope: ReaderScope
    identity: str = ""

    @classmethod
    def of_site(cls, name: str, role: Role, identity: str) -> KeyHolder:
        """Return one of the site's people, who read all studies; only a custodian reads exact totals."""
        kind = _KINDS[f"{role}:"]
        return cls(name, role, ReaderScope(EVERYTHING.studies, kind.is_exact, kind.is_service), identity)


def admit(directory: Path, name: str, scope: ReaderScope = ROOT_ONLY, role: Role = Role.READER) -> str:
    """Return a new key for the reader `name`; it is shown only now."""
    if role is Role.CUSTODIAN and scope != EVERYTHING:  # a check of a table names the other studies
        raise InvalidValueError("a custodian answers for every study of the site; leave out --study")
    if role is Role.RESEARCHER and scope.is_exact:
        raise InvalidValueError("a researcher reads statistics as they are released; leave out --exact")
    readers = _readers(directory)
    if name in readers:
        raise ConflictError(f"{name} has a key; take it back first (--revoke), or choose another name")
    key = secrets.token_urlsafe(32)
    limits = "" if scope.studies == ROOT_ONLY.studies else " " + ",".join(sorted(scope.studies))
    prefix = _PREFIXES[_Kind(role, scope.is_exact, scope.is_service)] if role is Role.READER else f"{role}:"
    _write(directory, {**readers, name: prefix + _hash(key) + limits})
    return key


def dismiss(directory: Path, name: str) -> None:
    """Revoke a reader's key; NotFoundError: no reader has this name."""
    readers = _readers(directory)
    if name not in readers:
        raise NotFoundError(f"no reader is called {name}; there are: {', '.join(readers) or 'none'}")
    _write(directory, {other: known for other, known in readers.items() if other != name})


def earlier_services(directory: Path) -> list[str]:
    """Return the names of the earlier releases' keys that get single patients, which was their default."""
    return [name for name, stored in _readers(directory).items() if _prefix_of(stored) in _EARLIER_SERVICES]


def holder_of(directory: Path, key: str) -> KeyHolder | None:
    """Return whose a key is; None if it is nobody's."""
    return holder_by_hash(directory, _hash(key))


def holder_by_hash(directory: Path, digest: str) -> KeyHolder | None:
    """Return whose the key with this `KeyHolder.identity` is; None once it is revoked."""
    asked = digest.encode()
    for holder in key_holders(directory):
        if hmac.compare_digest(asked, holder.identity.encode(errors="replace")):
            return holder
    return None


def custodians(directory: Path) -> list[str]:
    """Return the names of those whose keys sign."""
    return [holder.name for holder in key_holders(directory) if holder.role is Role.CUSTODIAN]


def is_reader(directory: Path, key: str) -> bool:
    """Return whether the key reads this directory, or this study's folder."""
    holder = holder_of(directory, key)
    return holder is not None and holder.scope.covers(directory)


def key_holders(directory: Path) -> Iterator[KeyHolder]:
    """Yield the holder of each key, oldest first."""
    for name, stored in _readers(directory).items():
        prefix = _prefix_of(stored)
        known, is_limited, studies = stored.removeprefix(prefix).partition(" ")
        named = frozenset(studies.split(",") if is_limited else [ROOT])
        kind = _KINDS[prefix]
        yield KeyHolder(name, kind.role, ReaderScope(named, kind.is_exact, kind.is_service), known)


def _prefix_of(stored: str) -> str:
    return next(filter(stored.startswith, _KINDS))


def _hash(key: str) -> str:
    return hashlib.sha256(key.encode()).hexdigest()


def _readers(directory: Path) -> dict[str, str]:
    path = consortium_home(directory) / FILE
    remedy = "move it away and give out new keys"
    try:
        readers = json.loads(path.read_text("utf-8")) if path.exists() else {}
    except OSError as error:
        raise StoreError(f"{path} cannot be read: {error.strerror}; make it accessible") from error
    except (ValueError, RecursionError) as error:
        raise StoreError(f"{path} is damaged: {error}; {remedy}") from error
    if not isinstance(readers, dict) or not all(isinstance(stored, str) for stored in readers.values()):
        raise StoreError(f"{path} is damaged: it does not have a text for each name; {remedy}")
    return readers


def _write(directory: Path, readers: dict[str, str]) -> None:
    write_whole(consortium_home(directory) / FILE, json.dumps(readers, indent=1).encode())
