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
    new_key: Annotated[
        bool, typer.Option("--new-key", help="The member of this name has lost its key, and gets a new one.")
    ] = False,
    door: Annotated[
        str | None,
        typer.Option(
            help="Partner: HOST:PORT of your join endpoint from now on; default: follows from --listen."
        ),
    ] = None,
    one_port: Annotated[
        bool,
        typer.Option("--one-port", help="Founder: the invitee comes through `one_port`, as from a proxy."),
    ] = False,
) -> None:
    """Print the command by which an invitee joins.

    After the founding any member can invite. Its node must run, and the invitee must reach its join
    endpoint (`--door`).

    Example: ledgerfed invite south  # Invite a new member

    Example: ledgerfed invite west --new-key --door south.example:9101
    # As a partner, invite a member that has lost its key
    """
    from ledgerfed.membership.invitees import Invitees
    from ledgerfed.node.runtime.members.inviting import invite_partners
    from ledgerfed.node.runtime.members.leaving import studies_of
    from ledgerfed.node.runtime.storage.task_files import task_name_in
    from ledgerfed.protocol.task import CONSORTIUM, STATISTICS
    from ledgerfed.transport.pins import split_pin

    invitations = invite_partners(
        directory, file, names, again=again, new_key=new_key, door=door, one_port=one_port
    )
    lines = {name: f"ledgerfed join {invitation.to_text()}" for name, invitation in invitations.items()}
    guests = Invitees(directory).read()
    for name in names:
        if guests[name].approved and guests[name].replaces is None:
            say(
                f"{name} is approved already, and this line is for the directory that has its key; another "
                "partner needs a name of its own, a lost key --new-key."
            )
    studies = {name: studies_of(directory, name) for name in names} if new_key else {}
    for name, lost in studies.items():
        if lost:
            say(
                f"{name} is in {', '.join(lost)} with its lost key. Once the new key is approved, the other "
                "members remove it there, and its results stay; the new key takes part in later studies, "
                f"such as successors. To stay in them, {name} restores a backup instead."
            )
    if not as_json:
        adds = {CONSORTIUM: "needs no table until it approves a study", STATISTICS: "adds its own table"}.get(
            str(task_name_in(directory, [file])),
            "adds its own table, and --modality for each further file, or else its own --client",
        )
        sys.stderr.write(
            f"Send each partner its line; the partner {adds}. It must reach "
            f"{split_pin(invitations[names[0]].url)[0]}.\n"
        )
    emit({"invitations": lines, "leaves_studies": studies}, as_json=as_json, lines=lines.values())
