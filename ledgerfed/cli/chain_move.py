"""`ledgerfed chain move`: a member's vote that another member runs the embedded chain."""

from __future__ import annotations

from dataclasses import asdict
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit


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
) -> None:
    """Vote that another member runs the embedded chain.

    It moves once a quorum of the committee and that member have voted; the running nodes do the rest. Name
    the present host to withdraw a vote.

    Example: ledgerfed chain move south
    """
    from ledgerfed.runtime.chain.move import NO_SEAT, THERE, VOTED, WITHDRAWN, vote_for_host

    cast = vote_for_host(directory, name, listen)
    needed = f"{cast.quorum} committee members and {name} itself"
    lines = {
        VOTED: [
            f"voted that {name} runs the chain (move {cast.number})",
            f"it moves once {needed} have voted and their nodes run; each node's log counts the votes",
        ],
        THERE: [f"the chain is with {name} already"],
        WITHDRAWN: [f"the chain is with {name}; this member's vote for another host is withdrawn"],
        NO_SEAT: [f"this member has no seat on the committee; the chain moves once {needed} have voted"],
    }[cast.state]
    if cast.listen is not None and (cast.state == VOTED or listen is not None):
        lines.append(f"after a move, the others must be able to reach this machine at {cast.listen}")
    emit(asdict(cast), as_json=as_json, lines=lines)
