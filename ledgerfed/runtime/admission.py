"""How a founder admits partners: it approves the key with which an invitee asks."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path
from typing import Final

from ledgerfed.errors import WaitTimeoutError
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.invitees import GuestBook
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.runtime.directory import own_signer, require_home
from ledgerfed.runtime.inviting import require_open

LOOK_SECONDS: Final = 0.2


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
        require_open(read_founder(file), directory)
    book, own = GuestBook(directory), own_signer(directory).address
    for name in names:
        address = _awaited(book, name, waiting, timeout)
        if address is not None:  # else the book says that nobody of that name was invited
            compare(name, fingerprint(address))
        book.approve(name, address or b"", [own])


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
