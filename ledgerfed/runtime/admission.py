"""How a founder admits partners: it invites each, and approves the key with which the partner asks."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConflictError, WaitTimeoutError
from ledgerfed.membership.invitation import Invitation, fingerprint
from ledgerfed.membership.invitees import GuestBook, invited
from ledgerfed.membership.settings_file import Founder, read_founder
from ledgerfed.runtime.directory import founded, own_signer, require_home

LOOK_SECONDS: Final = 0.2


def invite_partners(directory: Path, file: Path, names: list[str], *, again: bool) -> dict[str, Invitation]:
    """Return an invitation for each name: the one that it has, or with `again` a new one in its place.

    Raises:
        ConflictError: the federation is immutable, or `again` names a partner that was approved.
    """
    founder, signer, book = read_founder(file), own_signer(directory), GuestBook(directory)
    _require_open(founder, directory)
    return {name: invited(book, name, founder.url, signer.address, again=again) for name in names}


def approve_partners(
    directory: Path,
    file: Path,
    names: list[str],
    compare: Callable[[str, str], None],
    waiting: Callable[[str], None] = lambda _: None,
    timeout: float | None = None,
) -> None:
    """Approve each invitee once it has asked to join, which is awaited for `timeout` seconds, or for ever.

    `compare` gets the name and the fingerprint of the key, and raises to refuse it. `waiting` gets the name
    of an invitee that has not asked yet, once.
    Raises:
        NotFoundError: the directory is no node's, or nobody of that name was invited.
        ConflictError: the federation is immutable, or the key is another member's.
        WaitTimeoutError: an invitee did not ask in time.
    """
    require_home(directory)
    if names and file.exists():
        _require_open(read_founder(file), directory)
    book, own = GuestBook(directory), own_signer(directory).address
    for name in names:
        address = _awaited(book, name, waiting, timeout)
        if address is not None:  # else the book says that nobody of that name was invited
            compare(name, fingerprint(address))
        book.approve(name, address or b"", [own])


def _require_open(founder: Founder, directory: Path) -> None:
    if founder.decisions.closed and founded(directory) is not None:
        raise ConflictError("federation.toml says `closed`: nobody can join after the founding")


def _awaited(
    book: GuestBook, name: str, waiting: Callable[[str], None], timeout: float | None
) -> bytes | None:
    """Return the address with which an invitee asks to join; None if nobody of that name was invited."""
    began, told = time.monotonic(), False
    while (guest := book.read().get(name)) is not None:
        if guest.address is not None:
            return guest.address
        if timeout is not None and time.monotonic() - began >= timeout:
            raise WaitTimeoutError(
                f"{name} has not asked to join in {timeout:g} s; its node and the founder's must run"
            )
        if not told:
            waiting(name)
            told = True
        time.sleep(LOOK_SECONDS)
    return None
