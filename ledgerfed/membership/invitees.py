"""The founder's guest book: who was invited, the key with which each asked to join, and who was approved.

It is one file in the node's directory. The commands `invite` and `approve` write it while the running node
reads it, so every change is made under a lock and replaces the file atomically.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError, ConflictError, NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.membership.invitation import SECRET_BYTES, Invitation, node_document, read_node
from ledgerfed.network import Peer
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.lock import locked

FILE: Final = "guests.json"


@dataclass(frozen=True, slots=True)
class Guest:
    """An invited partner: the invitation's secret, and its node once it has asked to join."""

    secret: bytes
    node: Peer | None = None
    approved: bool = False

    @property
    def address(self) -> bytes | None:
        """The address of the guest's key; None before it asks to join."""
        return None if self.node is None else self.node.address

    def with_node(self, node: Peer) -> Guest:
        """Return the guest with `node` as the node that asks to join."""
        if self.approved and self.address != node.address:
            raise ConflictError(
                f"this invitation was used with the key {to_hex(self.address or b'')}; start with that key's "
                "directory, or ask the founder for another invitation"
            )
        return replace(self, node=node)


class GuestBook:
    """The guest book in a node's directory; `read` and `change` may be called by several processes."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / FILE

    def read(self) -> dict[str, Guest]:
        """Return the guests by name, in the order of their invitations."""
        try:
            document = json.loads(self._path.read_text("utf-8"))
            return {name: _guest(row) for name, row in document.items()}
        except FileNotFoundError:
            return {}
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise ConfigurationError(
                f"{self._path} is damaged: {error}; move it away and invite anew"
            ) from error

    def change(self, name: str, change: Callable[[Guest | None], Guest]) -> Guest:
        """Replace a guest by `change(guest)`, or add `change(None)` if the name is new; return the result."""
        self._path.parent.mkdir(parents=True, exist_ok=True)
        with locked(self._path.with_suffix(".lock")):
            guests = self.read()
            changed = change(guests.get(name))
            if guests.get(name) != changed:
                rows = {who: _row(guest) for who, guest in (guests | {name: changed}).items()}
                write_whole(self._path, json.dumps(rows, indent=1).encode(), private=True)
        return changed

    def approve(self, name: str, compared: bytes | None = None, taken: Collection[bytes] = ()) -> Guest:
        """Approve the key with which a guest asks: the one that was `compared`, and nobody's `taken`."""
        others = {guest.address for who, guest in self.read().items() if who != name and guest.approved}

        def approved(guest: Guest | None) -> Guest:
            if guest is None:
                raise NotFoundError(f"nobody named {name!r} was invited; `ledgerfed invite {name}` does it")
            if guest.address is None:
                raise NotFoundError(f"{name} has not asked to join yet; it runs the line that you sent")
            if compared not in (None, guest.address):
                raise ConflictError(f"{name} asks with another key by now; compare that one")
            if guest.address in {*others, *taken}:
                raise ConflictError(f"{name} asks with another member's key; invite it with --again")
            return replace(guest, approved=True)

        return self.change(name, approved)


def _row(guest: Guest) -> dict[str, Any]:
    node = None if guest.node is None else node_document(guest.node)
    return {"secret": guest.secret.hex(), "node": node, "approved": guest.approved}


def _guest(row: Mapping[str, Any]) -> Guest:
    node = None if row["node"] is None else read_node(row["node"])
    return Guest(bytes.fromhex(row["secret"]), node, bool(row["approved"]))


def invited(book: GuestBook, name: str, url: str, founder: bytes, *, again: bool = False) -> Invitation:
    """Return a partner's invitation: the one that it has, or a new one, which makes the earlier worthless."""

    def keep_or_renew(known: Guest | None) -> Guest:
        if known is not None and known.approved and again:
            raise ConflictError(
                f"{name} was let in with its key; invite it under another name for another key"
            )
        return known if known is not None and not again else Guest(os.urandom(SECRET_BYTES))

    return Invitation(name, url, founder, book.change(name, keep_or_renew).secret)
