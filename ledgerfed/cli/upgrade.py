"""`ledgerfed upgrade`: bring a directory, and a federation on an earlier contract, to today's versions."""

from __future__ import annotations

import sys
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.cli.process import private_files
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.runtime.directory import held, require_founded

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.membership.federation_file import FederationFile

DEFAULT_FEDERATION: Final = Path("federation.json")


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
        typer.Option(help="The key that pays for the new contract; default: LEDGERFED_PRIVATE_KEY."),
    ] = None,
    password_file: Annotated[
        Path | None, typer.Option(help="A file with the keystore's password; default: ask the terminal.")
    ] = None,
    as_json: options.AsJson = False,
) -> None:
    """Move a federation from an earlier contract to today's.

    Members, model and reputations come along, linked to the old transcript. Stop the nodes first. One member
    runs this and hands the new federation file to the others, whose nodes check it against the chain.

    Example: ledgerfed upgrade --rpc http://127.0.0.1:8545 --keystore key.json
    """
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.membership.federation_file import read_federation_file, write_federation_file
    from ledgerfed.protocol.versions import NEWEST_CONTRACT
    from ledgerfed.runtime import moving
    from ledgerfed.runtime.first_directory import FIRST_LOCK, first_lock
    from ledgerfed.runtime.workspace import chain_of
    from ledgerfed.store import open_store

    old = require_founded(directory, rpc)
    path, given = _given(federation, old, directory)
    later = [read_federation_file(name) for name in following or ()]
    with ExitStack() as stack:
        stack.enter_context(private_files())
        stack.enter_context(held(directory))
        if (directory / FIRST_LOCK).exists():
            stack.enter_context(first_lock(directory))
        url, store = stack.enter_context(chain_of(directory, rpc)), stack.enter_context(open_store(directory))
        place, is_demo = old.federation, _demo_seed(directory) is not None
        ledger = LedgerGateway.connect(url, place.contract, chain_id=place.chain_id, mine_on_demand=is_demo)
        if ledger.contract == NEWEST_CONTRACT:
            said = f"{directory} is up to date: its federation has contract version {ledger.contract.version}"
            emit({"moved": False, "contract": to_hex(place.contract)}, as_json=as_json, lines=[said])
            return
        lines = []
        if moving.continues(given, old):
            new = given
        else:
            signer = _payer(directory, keystore, password_file)
            new = moving.move(store, ledger, [old, given, *later], signer, _tell)
        bundle = moving.export(store, ledger, old) if new is not given else None
        if bundle is not None and path is not None:
            copy = path.with_name(bundle.name)
            write_whole(copy, bundle.read_bytes())
            kept = moving.keep_original(path, old)
            write_federation_file(path, new)
            lines.append(f"give {path} and {copy} to every member; the old file is {kept} now")
        moving.follow(store, url, old, new, path)
    document = _document(new) | {"federation": path and str(path), "bundle": bundle and str(bundle)}
    emit(document, as_json=as_json, lines=[*_lines(document, directory), *lines])


def _given(path: Path | None, old: FederationFile, directory: Path) -> tuple[Path | None, FederationFile]:
    """Return the members' federation file and what it says; without one, the directory's own stands in.

    Raises:
        ConfigurationError: the file that was named is another federation's.
    """
    from ledgerfed.membership.federation_file import read_federation_file
    from ledgerfed.runtime.moving import continues

    if path is None and (_demo_seed(directory) is not None or not DEFAULT_FEDERATION.exists()):
        return None, old
    if path is None and DEFAULT_FEDERATION.resolve().parent == directory.resolve():
        return None, old  # in a directory of the first release, this name is its record
    path = path or DEFAULT_FEDERATION
    given = read_federation_file(path)
    if given.federation != old.federation and not continues(given, old) and not continues(old, given):
        raise ConfigurationError(
            f"{path} is for the federation {to_hex(given.federation.contract)}, {directory} for "
            f"{to_hex(old.federation.contract)}; name the right ones with --federation and --dir"
        )
    return path, given


def _payer(directory: Path, keystore: Path | None, password_file: Path | None) -> Signer:
    """Return who pays for the new contract; a demonstration has keys of its own."""
    from ledgerfed.cli.signing import open_signer
    from ledgerfed.ledger.keys import demo_key

    seed = _demo_seed(directory)
    return (
        demo_key(seed, 0) if keystore is None and seed is not None else open_signer(keystore, password_file)
    )


def _demo_seed(directory: Path) -> int | None:
    from ledgerfed.cli.demo import SEED_FILE

    mark = directory / SEED_FILE
    word = mark.read_bytes().partition(b" ")[0] if mark.is_file() else b""
    return int(word) if word.isdigit() else None


def _tell(text: str) -> None:
    sys.stderr.write(f"{text}\n")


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
