"""`ledgerfed approve`, `remove` and `motions`: who belongs to a federation, and the votes on it."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.config import tell_moved
from ledgerfed.cli.output import aligned, emit, say
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.outputs import require_replaceable

_NO_GUESTS = "this member has invited nobody yet; `ledgerfed motions` lists what others have asked for"


def approve(
    names: Annotated[
        list[str] | None, typer.Argument(help="The invitees to admit; none: list them all.")
    ] = None,
    yes: Annotated[bool, typer.Option("--yes", help="You have compared the key fingerprints.")] = False,
    file: options.Decided = options.DEFAULT_FILE,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
    key: Annotated[
        str | None, typer.Option(help="The fingerprint that the invitee has told you; no other is approved.")
    ] = None,
) -> None:
    """Admit invitees by their key fingerprints, or vote for it.

    An invitee with a member's name gets that member's place, in place of a lost key.

    This admits members. To take part in a study, use `ledgerfed study approve`.

    Example: ledgerfed approve south
    """
    from ledgerfed.membership.ballot_box import in_words
    from ledgerfed.membership.invitation import fingerprint
    from ledgerfed.membership.invitees import Invitees
    from ledgerfed.node.runtime.members.admission import approve_partners

    compare = (lambda *_: None) if yes or key else _compare
    votes = approve_partners(directory, file, names or [], compare, _tell_waiting, key=key, tell=say)
    guests = Invitees(directory).read()
    shown = {
        "partner": list(guests),
        "key": [fingerprint(g.address) if g.address else "has not asked yet" for g in guests.values()],
        "approved": ["yes" if g.approved else "no" for g in guests.values()],
    }
    stakes = [guest.node and guest.node.stake for guest in guests.values()]
    if any(stakes):
        shown["size"] = [str(stake.size) if stake else "" for stake in stakes]
    lines = [*map(in_words, votes)] or (aligned(shown) if guests else [_NO_GUESTS])
    emit({"guests": shown, "motions": votes}, as_json=as_json, lines=lines)


def remove(
    name: Annotated[str, typer.Argument(help="The member that leaves.")],
    output: Annotated[
        Path,
        typer.Option("--output", "-o", help="Where the owner gets the next federation file.", dir_okay=False),
    ] = Path("next.json"),
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    rpc: options.ChainFound = None,
    as_json: options.AsJson = False,
    halt: Annotated[
        bool, typer.Option("--halt", help="Remove it even if a plan of statistics then halts for good.")
    ] = False,
) -> None:
    """Remove a member, or vote for its removal.

    The owner removes it; run by another member, this is a vote.
    Its past updates stay in the global model. The others' nodes go on without a restart.

    To withdraw a patient, use `ledgerfed withdraw`; to take your own site out of one study,
    `ledgerfed study leave`.

    Example: ledgerfed remove south
    """
    from ledgerfed.node.runtime.members.governance import remove_member

    require_spared(node_inputs(directory), [output])
    require_replaceable(output)
    tell_moved(remove_member(directory, name, rpc, output, halt=halt), as_json=as_json)


def motions(
    withdraw: Annotated[
        str | None, typer.Option(metavar="ID", help="Take back your vote for the motion with this id.")
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """List the changes that wait for votes, or withdraw a vote.

    A motion changes members, keys, rules or the owner. Proposed studies are in `ledgerfed study list`.

    Example: ledgerfed motions
    """
    from ledgerfed.membership.ballot_box import in_words
    from ledgerfed.node.runtime.members.governance import list_motions, withdraw_vote

    if withdraw is not None:
        say(f"withdrew the vote to {withdraw_vote(directory, withdraw)}; your node tells the others")
    found = list_motions(directory)
    lines = [f"{one['id']}  {in_words(one)}" for one in found]
    emit({"motions": found}, as_json=as_json, lines=lines or ["no change waits"])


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
            f"{name} was not approved; invite it anew with `ledgerfed invite {shell_words(name)} --again`"
        )
