"""`ledgerfed epoch show`, `propose` and `open`, with a keystore and a federation file."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.config import announce, mined_keys, shown_address
from ledgerfed.cli.output import emit
from ledgerfed.compat.federation_options import (
    DEFAULT_FEDERATION,
    DEFAULT_OWNER,
    FederationPath,
    Keystore,
    PasswordFile,
    Rpc,
)
from ledgerfed.compat.notes import note
from ledgerfed.compat.owner import Sender
from ledgerfed.errors import ConflictError

epoch_app = typer.Typer(no_args_is_help=True, help="Change members, committee and rules between rounds.")
Outbox = Annotated[
    Path, typer.Option("--dir", help="What the sender of these transactions keeps.", file_okay=False)
]
Following = Annotated[
    Path,
    typer.Argument(help="The federation file as it is to be: members, committee, rules.", dir_okay=False),
]


@epoch_app.command("show")
def epoch_show(
    rpc: Rpc, federation: FederationPath = DEFAULT_FEDERATION, as_json: options.AsJson = False
) -> None:
    """Print the epoch, its members, and what is announced.

    Example: ledgerfed epoch show --rpc http://127.0.0.1:8545
    """
    from ledgerfed.ledger.views import Notice
    from ledgerfed.membership.federation_file import read_federation_file
    from ledgerfed.node.runtime.storage.workspace import connect

    note("`ledgerfed epoch show`", "/v1/federations/0x…/epochs of `ledgerfed serve`")
    ledger = connect(rpc, read_federation_file(federation))
    state, proposal, committee = ledger.state(), ledger.proposal(), ledger.committee()
    members = [shown_address(address) for address in ledger.members()]
    document = {
        "epoch": state.epoch,
        "round": state.round,
        "config_hash": "0x" + ledger.config_hash().hex(),
        "committee": list(committee),
        "min_updates": state.min_updates,
        "members": members,
        "removed_seats": state.removed,
        "notice": Notice(state.notice).name.lower(),
        "announced": None if proposal is None else "0x" + proposal.hex(),
        "owner": shown_address(ledger.owner()),
        "successor": shown_address(ledger.successor()),
    }
    lines = [
        f"epoch {state.epoch}, round {state.round}, configuration {document['config_hash']}",
        f"committee {', '.join(map(str, committee))}; at least {state.min_updates} updates",
        *(f"  member {index}: {address or 'has left'}" for index, address in enumerate(members)),
        f"next epoch: {document['notice']}" + (f", change {document['announced']}" if proposal else ""),
        f"owner: {document['owner'] or 'nobody'}; named as the next one: {document['successor'] or 'nobody'}",
    ]
    emit(document, as_json=as_json, lines=lines)


@epoch_app.command("propose")
def epoch_propose(
    following: Following,
    rpc: Rpc,
    federation: FederationPath = DEFAULT_FEDERATION,
    directory: Outbox = DEFAULT_OWNER,
    keystore: Keystore = None,
    password_file: PasswordFile = None,
    as_json: options.AsJson = False,
) -> None:
    """Announce the next epoch; only the owner can.

    Copy the federation file, change the copy, and name it. Append a member to let it join, change an address
    for a new key, put the zero address for who leaves.

    Example: ledgerfed epoch propose next.json --rpc http://127.0.0.1:8545 --keystore owner.json
    """
    from ledgerfed.membership.federation_file import read_federation_file
    from ledgerfed.node.runtime.members.owner import require_next_epoch

    note("`ledgerfed epoch propose`", "`ledgerfed config propose`")
    after = read_federation_file(following)
    with Sender(rpc, federation, directory, keystore, password_file).connected() as (file, ledger, signer):
        require_next_epoch(following, after, file)
        announce(following, after, ledger, signer, as_json=as_json, command="node")


@epoch_app.command("open")
def epoch_open(
    following: Following,
    rpc: Rpc,
    federation: FederationPath = DEFAULT_FEDERATION,
    directory: Outbox = DEFAULT_OWNER,
    keystore: Keystore = None,
    password_file: PasswordFile = None,
    as_json: options.AsJson = False,
) -> None:
    """Begin the epoch that is due; anybody can.

    Example: ledgerfed epoch open next.json --rpc http://127.0.0.1:8545 --keystore key.json
    """
    from ledgerfed.membership.epochs import change_to
    from ledgerfed.membership.federation_file import read_federation_file

    note("`ledgerfed epoch open`", "a running node, which opens the epoch by itself")
    after = read_federation_file(following)
    with Sender(rpc, federation, directory, keystore, password_file).connected() as (_, ledger, signer):
        change, epoch = change_to(ledger.members(), after), ledger.state().epoch + 1
        if ledger.proposal() != change.hash():
            raise ConflictError(
                f"{following} is not what the owner announced; look with `ledgerfed epoch show`"
            )
        mined = ledger.open_epoch(signer, epoch, change)
    said = f"epoch {epoch} begins with block {mined.block_number}"
    emit({"epoch": epoch, **mined_keys(mined)}, as_json=as_json, lines=[said])
