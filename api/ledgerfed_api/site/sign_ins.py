"""Browser sessions, and the operator's sign-in links.

Rules:
- a link works once, within LINK_SECONDS; its session has another secret, and lasts SESSION_SECONDS;
- a session that a key has begun ends when that key is revoked;
- each is a file in the node's directory that is named by its secret's hash and holds the time of its end,
  and in a second line whose session it is, unless the operator's. So
  only who can write there makes a link, and of two who open it at once only one can delete it;
- the files are hidden, which keeps them out of backups: a restored node has nobody signed in.

Times are seconds since 1970. Every function raises StoreError if the directory refuses.
"""

from __future__ import annotations

import hashlib
import json
import secrets
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConflictError, NotFoundError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api.readers import EVERYTHING, KeyHolder, Role, holder_by_hash

PATH: Final = "/sign-in"
LINK_SECONDS: Final = 15 * 60
SESSION_SECONDS: Final = 12 * 3600
OPERATOR: Final = KeyHolder("the operator", Role.CUSTODIAN, EVERYTHING)
_PREFIX, _LINK, _SESSION = ".sign-in.", "link", "session"


def issue_link(directory: Path, now: float) -> str:
    """Return the secret of a new link, and delete the links and sessions that have expired."""
    with _home_of(directory) as home:
        _sweep(home, now)
        return _issue(home, _LINK, now + LINK_SECONDS)


def begin_session(directory: Path, link: str, now: float) -> str:
    """Use up a link, and return its session's secret; NotFoundError: the link does not work."""
    with _home_of(directory) as home:
        path = _path(home, _LINK, link)
        if not (_is_valid(path, now) and _deleted(path)):
            raise NotFoundError(
                "this link was used, has expired, or is another node's; `ledgerfed key link` prints a new one"
            )
        return _issue(home, _SESSION, now + SESSION_SECONDS)


def begin_session_of(directory: Path, holder: KeyHolder, now: float, *, by_key: bool) -> str:
    """Return the secret of a new session of a key's holder, or of somebody whom a provider has signed in."""
    who = [holder.identity] if by_key else [holder.name, holder.role, holder.identity]
    with _home_of(directory) as home:
        _sweep(home, now)
        return _issue(home, _SESSION, now + SESSION_SECONDS, f"\n{json.dumps(who)}")


def session_holder(directory: Path, session: str, now: float) -> KeyHolder | None:
    """Return whose session has this secret; None if there is none, or it has ended."""
    with _home_of(directory) as home:
        return _read_holder(_path(home, _SESSION, session), now)


def count_sessions(directory: Path, now: float) -> Counter[KeyHolder]:
    """Return who is signed in, and in how many browsers."""
    with _home_of(directory) as home:
        return Counter(_sessions(home, now).values())


def revoke_person(directory: Path, person: str, now: float) -> int:
    """End the sessions of the person with this name or `account_of`, and return their number.

    Raises:
        NotFoundError: there is none. ConflictError: several people have that name.
    """
    with _home_of(directory) as home:
        sessions = _sessions(home, now)
        accounts = {account_of(holder) for holder in sessions.values()}
        if person not in accounts:
            named = {account_of(holder) for holder in sessions.values() if holder.name == person}
            if not named:
                raise NotFoundError(f"{person!r:.200} has no session; `ledgerfed key sessions` lists them")
            if len(named) > 1:
                raise ConflictError(
                    f"{len(named)} people are called {person!r}; name one account: {', '.join(sorted(named))}"
                )
            (person,) = named
        return sum(_deleted(path) for path, holder in sessions.items() if account_of(holder) == person)


def account_of(holder: KeyHolder) -> str:
    """Return what tells people of one name apart: `ISSUER#SUBJECT`, `key:NAME` or `link:operator`."""
    if "#" in holder.identity:
        return holder.identity
    return f"key:{holder.name}" if holder.identity else "link:operator"


def _sessions(home: Path, now: float) -> dict[Path, KeyHolder]:
    paths = home.glob(f"{_PREFIX}{_SESSION}.*")
    return {path: holder for path in paths if (holder := _read_holder(path, now))}


def _read_holder(path: Path, now: float) -> KeyHolder | None:
    try:
        written = path.read_bytes().partition(b"\n")[2] if _is_valid(path, now) else None
        who = None if written is None else json.loads(written or b"[]")
    except FileNotFoundError, ValueError:  # it has just ended, or is damaged
        return None
    match who:
        case []:
            return OPERATOR
        case [str(digest)]:
            return holder_by_hash(path.parent, digest)
        case [str(name), str(role), str(identity)] if role in tuple(Role):
            return KeyHolder.of_site(name, Role(role), identity)
    return None


def is_signed_in(directory: Path, session: str, now: float) -> bool:
    """Return whether a session with this secret has begun, and not ended."""
    return session_holder(directory, session, now) is not None


def end_session(directory: Path, session: str) -> None:
    """End a session, if there is one with this secret."""
    with _home_of(directory) as home:
        _deleted(_path(home, _SESSION, session))


def revoke_all(directory: Path) -> None:
    """End every link and every session."""
    with _home_of(directory) as home:
        for path in home.glob(f"{_PREFIX}*"):
            _deleted(path)


@contextmanager
def _home_of(directory: Path) -> Iterator[Path]:
    try:
        yield consortium_home(directory)
    except OSError as error:  # a stranger may be told, so it names no path
        raise StoreError(
            f"sign-ins cannot be kept in the node's directory: {error.strerror or 'its disk is full'}; the "
            "server and `ledgerfed key link` need the same account, which can write there"
        ) from error


def _sweep(home: Path, now: float) -> None:
    for path in home.glob(f"{_PREFIX}*"):
        if not _is_valid(path, now):
            _deleted(path)


def _issue(home: Path, kind: str, end: float, whose: str = "") -> str:
    secret = secrets.token_urlsafe(32)
    write_whole(_path(home, kind, secret), f"{int(end)}{whose}".encode())
    return secret


def _path(home: Path, kind: str, secret: str) -> Path:
    return home / f"{_PREFIX}{kind}.{hashlib.sha256(secret.encode()).hexdigest()}"


def _is_valid(path: Path, now: float) -> bool:
    try:
        return now < int(path.read_bytes().partition(b"\n")[0])
    except FileNotFoundError, ValueError:  # a damaged one lets nobody in, and a new link replaces it
        return False


def _deleted(path: Path) -> bool:
    try:
        path.unlink()
    except FileNotFoundError:
        return False
    return True
