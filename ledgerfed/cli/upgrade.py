"""`ledgerfed upgrade`: bring a directory, and a federation on an earlier contract, to today's versions."""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit, say
from ledgerfed.cli.process import private_files
from ledgerfed.display.shell import shell_words
from ledgerfed.protocol.hashing import to_hex

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.membership.federation_file import FederationFile


def upgrade(
    directory: options.Workspace,
    rpc: options.ChainFound = None,
    federation: Annotated[
        Path | None,
        typer.Option(help="The members' federation file; default: federation.json, if it is this one's."),
    ] = None,
    following: Annotated[
        list[Path] | None,
        typer.Option("--next", help="The file of a later epoch, for the URLs of who joined; once each."),
    ] = None,
    keystore: Annotated[
        Path | None,
        typer.Option(help="Pays for the new contract; default: LEDGERFED_PRIVATE_KEY, or the node's key."),
    ] = None,
    password_file: Annotated[
        Path | None, typer.Option(help="A file with the keystore's password; default: ask the terminal.")
    ] = None,
    as_json: options.AsJson = False,
) -> None:
    """Move a federation to this release's smart contract.

    Members, model and reputations come along, linked to the old history. Stop the nodes first. The owner
    runs this and hands the new federation file to the others, who run it with --federation FILE.

    It installs no software. To change which member runs the embedded chain, use `ledgerfed chain move`.

    Example: ledgerfed upgrade --federation federation-5fbdb231.json
    """
    from ledgerfed.node.runtime.storage.upgrade import upgrade_directory
    from ledgerfed.protocol.versions import NEWEST_CONTRACT

    payer = partial(_payer, directory, keystore, password_file)
    with private_files():
        done = upgrade_directory(directory, rpc, federation, following or (), payer, _tell)
    if not done.moved:
        said = f"{directory} is up to date: its federation has contract version {NEWEST_CONTRACT.version}"
        emit(
            {"moved": False, "contract": to_hex(done.file.federation.contract)}, as_json=as_json, lines=[said]
        )
        return
    path, bundle = done.path, done.bundle
    document = _document(done.file) | {"federation": path and str(path), "bundle": bundle and str(bundle)}
    lines = _lines(document, directory)
    if bundle is not None and path is not None:
        copy = path.with_name(bundle.name)
        then = f"each runs `ledgerfed upgrade --federation {shell_words(path.name)}` while the chain is up"
        lines.append(
            f"give {path} and {copy} to every member; "
            + (then if done.kept is None else f"the old file is {done.kept} now")
        )
    emit(document, as_json=as_json, lines=lines)


def _payer(directory: Path, keystore: Path | None, password_file: Path | None) -> Signer | None:
    """Return who pays for the new contract, None for the node's key; a demonstration has keys of its own."""
    from ledgerfed.cli.signing import KEY_VARIABLE, open_signer
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.node.runtime.storage.directory import KEY
    from ledgerfed.node.runtime.storage.upgrade import demo_seed

    if keystore is None and KEY_VARIABLE not in os.environ and (directory / KEY).exists():
        return None
    seed = demo_seed(directory)
    return (
        demo_key(seed, 0) if keystore is None and seed is not None else open_signer(keystore, password_file)
    )


def _tell(text: str) -> None:
    say(text)


def _document(new: FederationFile) -> dict[str, Any]:
    link = new.config.predecessor
    assert link is not None
    return {
        "moved": True,
        "contract": to_hex(new.federation.contract),
        "genesis_transcript": to_hex(new.genesis_transcript),
        "members": [to_hex(peer.address) for peer in new.members],
        "model": to_hex(new.config.genesis_model().hash()),
        "predecessor": to_hex(link.federation.contract),
        "predecessor_transcript": to_hex(link.transcript),
        "predecessor_rounds": link.rounds,
    }


def _lines(document: dict[str, Any], directory: Path) -> list[str]:
    return [
        f"{directory} belongs to the contract {document['contract']} now, with {len(document['members'])} "
        f"members, their reputations, and the model after {document['predecessor_rounds']} rounds",
        f"it continues {document['predecessor']} from its transcript {document['predecessor_transcript']}",
        *([f"the old history is in {document['bundle']}"] if document["bundle"] else []),
    ]
