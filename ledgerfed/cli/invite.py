"""`ledgerfed invite`: the line by which a partner asks to join."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit, say


def invite(
    names: Annotated[list[str], typer.Argument(help="A name for each partner.")],
    again: Annotated[bool, typer.Option("--again", help="Revoke the earlier invitation.")] = False,
    file: options.Decided = options.DEFAULT_FILE,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Print the command by which an invitee joins.

    Example: ledgerfed invite south
    """
    from ledgerfed.membership.invitees import GuestBook
    from ledgerfed.runtime.inviting import invite_partners

    invitations = invite_partners(directory, file, names, again=again)
    lines = {name: f"ledgerfed join {invitation.to_text()}" for name, invitation in invitations.items()}
    guests = GuestBook(directory).read()
    for name in names:
        if guests[name].approved:
            say(f"{name} has joined already; another partner needs a name of its own.")
    if not as_json:
        sys.stderr.write(
            "Send each partner its line; the partner adds its own table, and --modality for each further "
            f"file. It must reach {invitations[names[0]].url}.\n"
        )
    emit({"invitations": lines}, as_json=as_json, lines=lines.values())
