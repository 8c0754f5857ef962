"""The door at which invited partners ask to join."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.errors import shown_url
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.invitees import GuestBook
from ledgerfed.membership.join_server import Host, reception, require_silent
from ledgerfed.membership.settings_file import Founder
from ledgerfed.network import Peer
from ledgerfed.runtime.control import Control, Pause
from ledgerfed.runtime.directory import bound, founded, own_signer
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.running import Look, Running

LOOK_SECONDS: Final = 0.5


@contextmanager
def founders_door(home: Path, founder: Founder, rpc: str, told: str, control: Control) -> Iterator[None]:
    """Answer invited partners; `rpc` is the founder's own endpoint, and `told` the one for them."""
    host = Host(
        own_signer(home),
        GuestBook(home),
        founder.decisions,
        told,
        partial(founded, home),
        founder.public_anchor_chain,
    )
    _tell_withheld(host, rpc, control.tell)
    with reception(host, bound(founder.host), founder.port):
        yield


def require_only_founder(home: Path, founder: Founder) -> None:
    """Raise ConflictError if the founder's node already runs at its address."""
    if (file := founded(home)) is not None:
        require_silent(founder.url, file.federation, own_signer(home).address)


@contextmanager
def door_duty(_running: Running) -> Iterator[Look]:
    """Nothing yet."""
    yield lambda: None


def _tell_withheld(host: Host, rpc: str, tell: Reporter) -> None:
    """Say of which chains partners are told no URL, and what they need then."""
    for own, told, flag, setting in (
        (rpc, host.chain_url, "--rpc", "--public-rpc"),
        (host.decisions.anchor_chain, host.anchor_url, "--anchor-chain", "`public_anchor_chain` in [own]"),
    ):
        if own and not told:
            tell(
                "endpoint",
                f"partners are not told your URL of {shown_url(own)}, which may hold a key: each gives its "
                f"own with `join {flag}`, unless you name a public one with {setting}",
            )


def await_partners(book: GuestBook, wanted: int, tell: Reporter, pause: Pause) -> list[Peer]:
    """Return the first `wanted` approved partners, as they were invited, once there are so many."""
    while True:
        guests = book.read()
        approved = [replace(g.node, name=name) for name, g in guests.items() if g.approved and g.node]
        remedy = "; `ledgerfed invite NAME` invites one" if len(guests) < wanted else ""
        tell.once("partners", f"{len(approved)} partners are approved, {wanted} are needed{remedy}")
        for name, guest in guests.items():
            if guest.address and not guest.approved:
                key, remedy = fingerprint(guest.address), f"`ledgerfed approve {name}` lets it in"
                tell.once("partners", f"{name} asks to join, its key is {key}; {remedy}")
        if len(approved) >= wanted:
            return approved[:wanted]
        pause(LOOK_SECONDS)
