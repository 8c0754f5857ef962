"""How a member invites partners."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.errors import ConflictError
from ledgerfed.membership.invitation import Invitation
from ledgerfed.membership.invitees import GuestBook, invited
from ledgerfed.membership.settings_file import Founder, read_founder
from ledgerfed.runtime.directory import founded, own_signer


def invite_partners(directory: Path, file: Path, names: list[str], *, again: bool) -> dict[str, Invitation]:
    """Return an invitation for each name: the one that it has, or with `again` a new one in its place.

    Raises:
        ConflictError: the federation is immutable, or `again` names a partner that was approved.
    """
    founder, signer, book = read_founder(file), own_signer(directory), GuestBook(directory)
    require_open(founder, directory)
    return {name: invited(book, name, founder.url, signer.address, again=again) for name in names}


def require_open(founder: Founder, directory: Path) -> None:
    """Raise ConflictError if nobody can join any more."""
    if founder.decisions.closed and founded(directory) is not None:
        raise ConflictError("federation.toml says `closed`: nobody can join after the founding")
