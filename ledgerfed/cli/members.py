"""`ledgerfed invite`, `ledgerfed approve` and `ledgerfed remove`: who belongs to a founder's federation."""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from ledgerfed.cli import options
from ledgerfed.cli.config import announce, owned
from ledgerfed.cli.output import aligned, emit
from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.files import require_spared
from ledgerfed.runtime.directory import founded, own_signer, require_home
from ledgerfed.runtime.inputs import node_inputs

if TYPE_CHECKING:
    from ledgerfed.membership.invitation import Invitation
    from ledgerfed.membership.invitees import Guest, GuestBook
    from ledgerfed.membership.settings_file import Founder

LOOK_SECONDS: Final = 0.2


def invite(
    names: Annotated[list[str], typer.Argument(help="A name for each partner.")],
    again: Annotated[bool, typer.Option("--again", help="Make the earlier invitation worthless.")] = False,
    file: options.Decided = options.DEFAULT_FILE,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Print the line that a partner runs to join.

    Example: ledgerfed invite south
    """
    from ledgerfed.membership.invitees import GuestBook
    from ledgerfed.membership.settings_file import read_founder

    founder, signer, book = read_founder(file), own_signer(directory), GuestBook(directory)
    _require_open(founder, directory)
    lines = {}
    for name in names:
        invitation = invited(book, name, founder.url, signer.address, again=again)
        lines[name] = f"ledgerfed join {invitation.to_text()}"
        if book.read()[name].approved:
            sys.stderr.write(f"{name} has joined already; another partner needs a name of its own.\n")
    if not as_json:
        sys.stderr.write(
            "Send each partner its line; the partner adds --data and its own table. It must reach "
            f"{founder.url}.\n"
        )
    emit({"invitations": lines}, as_json=as_json, lines=lines.values())


def _require_open(founder: Founder, directory: Path) -> None:
    if founder.decisions.closed and founded(directory) is not None:
        raise ConflictError("federation.toml says `closed`: nobody can join after the founding")


def invited(book: GuestBook, name: str, url: str, founder: bytes, *, again: bool = False) -> Invitation:
    """Return a partner's invitation: the one that it has, or a new one, which makes the earlier worthless."""
    from ledgerfed.membership.invitation import SECRET_BYTES, Invitation
    from ledgerfed.membership.invitees import Guest

    def keep_or_renew(known: Guest | None) -> Guest:
        if known is not None and known.approved and again:
            raise ConflictError(
                f"{name} was let in with its key; invite it under another name for another key"
            )
        return known if known is not None and not again else Guest(os.urandom(SECRET_BYTES))

    return Invitation(name, url, founder, book.change(name, keep_or_renew).secret)


def approve(
    names: Annotated[
        list[str] | None, typer.Argument(help="Partners that may join; none: list who asks.")
    ] = None,
    yes: Annotated[bool, typer.Option("--yes", help="The fingerprints were compared.")] = False,
    file: options.Decided = options.DEFAULT_FILE,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Let partners in whose keys you have compared.

    Example: ledgerfed approve south
    """
    from ledgerfed.membership.invitation import fingerprint
    from ledgerfed.membership.invitees import GuestBook
    from ledgerfed.membership.settings_file import read_founder

    require_home(directory)
    if names and file.exists():
        _require_open(read_founder(file), directory)
    book, own = GuestBook(directory), own_signer(directory).address
    for name in names or []:
        guest = _awaited(book, name)
        if not yes:
            _compare(name, fingerprint(guest.address or b""))
        book.approve(name, guest.address, [own])
    guests = book.read()
    shown = {
        "partner": list(guests),
        "key": [fingerprint(g.address) if g.address else "has not asked yet" for g in guests.values()],
        "approved": ["yes" if g.approved else "no" for g in guests.values()],
    }
    emit({"guests": shown}, as_json=as_json, lines=aligned(shown) if guests else ["nobody was invited yet"])


def remove(
    name: Annotated[str, typer.Argument(help="The member that leaves.")],
    output: Annotated[
        Path, typer.Option("--output", "-o", help="Where the rules without it are written.", dir_okay=False)
    ] = Path("next.json"),
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    rpc: options.ChainFound = None,
    as_json: options.AsJson = False,
) -> None:
    """Let a member leave, or exclude it; only the owner can.

    What it has contributed stays in the shared model. The others go on once they know the new rules.

    Example: ledgerfed remove south
    """
    from ledgerfed.membership.epochs import without_member
    from ledgerfed.membership.federation_file import write_federation_file

    require_spared(node_inputs(directory), [output])
    require_home(directory)
    if founded(directory) is None:
        raise ConflictError(f"nothing is founded yet; `ledgerfed invite {name} --again` takes {name} back")
    with owned(directory, rpc) as (file, ledger, signer):
        after = without_member(file, ledger.members(), name)
        write_federation_file(output, after)
        announce(output, after, ledger, signer, as_json=as_json)


def _awaited(book: GuestBook, name: str) -> Guest:
    """Return the guest once it has asked to join; it may be starting just now."""
    told = False
    while True:
        guest = book.read().get(name)
        if guest is None or guest.address is not None:
            return guest or book.approve(name)  # which says that nobody of that name was invited
        if not told:
            sys.stderr.write(f"waiting until {name} runs the line that you sent; Ctrl-C ends this\n")
            told = True
        time.sleep(LOOK_SECONDS)


def _compare(name: str, shown: str) -> None:
    if not sys.stdin.isatty():
        raise ConfigurationError(
            f"{name} asks with the key {shown}; compare it with what {name}'s screen says, then add --yes"
        )
    sys.stderr.write(f"{name} asks with the key {shown}. Does {name}'s screen say the same? [y/N] ")
    if sys.stdin.readline().strip().lower() not in ("y", "yes"):
        raise ConfigurationError(
            f"{name} was not approved; invite it anew with `ledgerfed invite {name} --again`"
        )
