"""`ledgerfed chain move`: a member's vote that another member runs the embedded chain."""

from __future__ import annotations

from dataclasses import asdict
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.display.shell import shell_words


def move(
    name: Annotated[str, typer.Argument(help="The member that is to run the chain.")],
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    listen: Annotated[
        str | None,
        typer.Option(
            help="For that member alone: HOST:PORT at which the others can reach the chain; default: two "
            "ports after its node's."
        ),
    ] = None,
    as_json: options.AsJson = False,
    at: Annotated[
        str | None,
        typer.Option(
            help="HOST:PORT of that member's node: it listens there from now on, and the others dial it. "
            "Needed if only the lost host could be dialled."
        ),
    ] = None,
    without: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="For that member alone: neither wait for this member's copy of the chain, nor use it. "
            "Rounds of studies that only it has are lost. Repeatable. Any member can name itself, with the "
            "present host: it gives up its certified rounds that `status` shows as lacking. On a chain "
            "without a host, it names itself twice.",
        ),
    ] = None,
) -> None:
    """Vote that another member runs the embedded chain.

    It moves once a quorum of the committee and that member have voted; the running nodes do the rest. Name
    the present host to withdraw a vote.

    Example: ledgerfed chain move south --at south.example.org:9100
    """
    from ledgerfed.node.runtime.chain.move import GIVEN_UP, NO_SEAT, THERE, VOTED, WITHDRAWN, vote_for_host
    from ledgerfed.node.runtime.members.governance import unless_running
    from ledgerfed.store.study_folders import consortium_home

    cast = vote_for_host(directory, name, listen, at=at, without=without or ())
    needed = f"{cast.quorum} committee members and {name} itself"
    lines = {
        VOTED: [
            f"voted that {name} runs the chain (move {cast.number})",
            f"it moves once {needed} have voted and their nodes run; each node's log counts the votes",
        ],
        THERE: [f"the chain is with {name} already"],
        WITHDRAWN: [f"the chain is with {name}; this member's vote for another host is withdrawn"],
        NO_SEAT: [f"this member has no seat on the committee; the chain moves once {needed} have voted"],
        GIVEN_UP: ["this member gives up its certified rounds that the chain lacks"],
    }[cast.state]
    if cast.at is not None:
        verb = f"dials {name}" if cast.listen is None else "listens"
        lines.append(f"this member's node {verb} at {cast.at} from now on; it needs no restart")
    if cast.listen is not None and (cast.state == VOTED or listen is not None):
        lines.append(f"after a move, the others must be able to reach this machine at {cast.listen}")
    if cast.state == GIVEN_UP:
        lines.append("its node records them, and goes on; `ledgerfed status` names them")
    elif cast.without:
        names = ", ".join(cast.without)
        lines.append(f"the node goes on without the copies of {names}; rounds that only they have are lost")
    if cast.is_cut_off:
        lines.append(
            f"this node reaches the others only through the present host. If that is lost, every member, "
            f"{name} too, runs: ledgerfed chain move {shell_words(name)} --at HOST:PORT, with an address of "
            f"{name}"
        )
    if cast.state in (VOTED, GIVEN_UP):
        lines += unless_running(consortium_home(directory))
    emit(asdict(cast), as_json=as_json, lines=lines)
