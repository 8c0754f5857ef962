"""`ledgerfed approve` and `ledgerfed remove`: who belongs to a founder's federation."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.config import announce
from ledgerfed.cli.output import aligned, emit, say
from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.files import require_spared
from ledgerfed.runtime.directory import founded, require_home
from ledgerfed.runtime.inputs import node_inputs


def approve(
    names: Annotated[
        list[str] | None, typer.Argument(help="The invitees to admit; none: list them all.")
    ] = None,
    yes: Annotated[bool, typer.Option("--yes", help="You have compared the key fingerprints.")] = False,
    file: options.Decided = options.DEFAULT_FILE,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Admit invitees by their key fingerprints.

    Example: ledgerfed approve south
    """
    from ledgerfed.membership.invitation import fingerprint
    from ledgerfed.membership.invitees import GuestBook
    from ledgerfed.runtime.admission import approve_partners

    approve_partners(directory, file, names or [], (lambda *_: None) if yes else _compare, _tell_waiting)
    guests = GuestBook(directory).read()
    shown = {
        "partner": list(guests),
        "key": [fingerprint(g.address) if g.address else "has not asked yet" for g in guests.values()],
        "approved": ["yes" if g.approved else "no" for g in guests.values()],
    }
    emit({"guests": shown}, as_json=as_json, lines=aligned(shown) if guests else ["nobody was invited yet"])


def remove(
    name: Annotated[str, typer.Argument(help="The member that leaves.")],
    output: Annotated[
        Path, typer.Option("--output", "-o", help="Where to write the next federation file.", dir_okay=False)
    ] = Path("next.json"),
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    rpc: options.ChainFound = None,
    as_json: options.AsJson = False,
) -> None:
    """Let a member leave, or exclude it; only the owner can.

    Its past updates stay in the global model. The others go on once they know the new rules.

    Example: ledgerfed remove south
    """
    from ledgerfed.membership.epochs import without_member
    from ledgerfed.membership.federation_file import write_federation_file
    from ledgerfed.runtime.owner import owned

    require_spared(node_inputs(directory), [output])
    require_home(directory)
    if founded(directory) is None:
        raise ConflictError(f"nothing is founded yet; `ledgerfed invite {name} --again` takes {name} back")
    with owned(directory, rpc) as (file, ledger, signer):
        after = without_member(file, ledger.members(), name)
        write_federation_file(output, after)
        announce(output, after, ledger, signer, as_json=as_json)


def _tell_waiting(name: str) -> None:
    say(f"waiting until {name} runs the line that you sent; Ctrl-C ends this")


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
