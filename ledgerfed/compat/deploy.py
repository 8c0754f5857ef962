"""`ledgerfed deploy`: founds a federation of members that are named by address and URL."""

from __future__ import annotations

import json
import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from ledgerfed.cli import options
from ledgerfed.cli.config import mined_keys
from ledgerfed.cli.output import emit
from ledgerfed.cli.signing import open_signer
from ledgerfed.compat.federation_options import (
    DEFAULT_FEDERATION,
    FederationPath,
    Keystore,
    PasswordFile,
    Rpc,
)
from ledgerfed.compat.notes import note
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.protocol.hashing import from_hex, to_hex
from ledgerfed.transport.peer import Peer, link_url

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.ledger.transactions import MinedTransaction
    from ledgerfed.membership.federation_file import FederationFile
    from ledgerfed.protocol.configuration import FederationConfig, Windows

MAX_MEMBERS_DEPTH: Final = 10
"""The contract registers at most 1,024 members."""


def deploy(
    rpc: Rpc,
    members: Annotated[
        list[str], typer.Option("--member", help="ADDRESS=URL of a member's node, once each, by index.")
    ],
    federation: FederationPath = DEFAULT_FEDERATION,
    config: Annotated[
        Path | None, typer.Option(help="The configuration as a JSON document; default: the demonstration's.")
    ] = None,
    windows: Annotated[
        str | None, typer.Option(help="Blocks of the windows: commit,force,score,certify,challenge.")
    ] = None,
    keystore: Keystore = None,
    password_file: PasswordFile = None,
    owner: Annotated[
        str | None, typer.Option(help="Who may propose epochs; default: nobody, and it never changes.")
    ] = None,
    leaves_on_chain: Annotated[
        bool, typer.Option("--leaves-on-chain", help="Seal with all leaves as calldata, for small models.")
    ] = False,
    fund: Annotated[
        bool, typer.Option("--fund", help="Pay members and deployer from a development chain's account.")
    ] = False,
    as_json: options.AsJson = False,
) -> None:
    """Found a federation: deploy its contract, and write the file that its members need.

    Example: ledgerfed deploy --rpc http://127.0.0.1:8545 --member 0x…=http://127.0.0.1:9100 --fund
    """
    from ledgerfed.membership.federation_file import require_members, write_federation_file

    note("`ledgerfed deploy`", "`ledgerfed init` and `ledgerfed up`")
    if os.path.lexists(federation):  # so no input is written over either
        raise ConfigurationError(
            f"{federation} exists; deploying again makes another federation, so name another"
        )
    peers = tuple(_peer(index, text) for index, text in enumerate(members))
    rules = _usual(len(peers), can_grow=owner is not None) if config is None else _read(config)
    rules = replace(
        rules,
        windows=rules.windows if windows is None else _windows(windows),
        leaves_on_chain=leaves_on_chain or rules.leaves_on_chain,
    )
    require_members(rules, peers)
    owned_by = None if owner is None else from_hex("the owner", owner.lower(), 20)
    signer = open_signer(keystore, password_file)
    _require_writable(federation)
    if fund:
        _fund(rpc, [*(peer.address for peer in peers), signer.address])
    file, mined = _found(rpc, signer, rules, peers, owned_by)
    write_federation_file(federation, file)
    _tell(federation, file, mined, as_json=as_json)


def _found(
    rpc: str, signer: Signer, config: FederationConfig, peers: tuple[Peer, ...], owner: bytes | None
) -> tuple[FederationFile, MinedTransaction]:
    from ledgerfed.ledger import deployment
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.membership.federation_file import FederationFile
    from ledgerfed.protocol.reputation import reputation_tree

    addresses, model = tuple(peer.address for peer in peers), config.genesis_model().hash()
    reputations = reputation_tree((config.genesis_reputation,) * len(peers), config.depth)
    made = deployment.deploy(rpc, signer, config, addresses, model, reputations.root, owner=owner)
    place, block = made.federation, made.transaction.block_number
    genesis = LedgerGateway.connect(rpc, place.contract, chain_id=place.chain_id).transcript(block)
    return FederationFile(place, block, genesis, config, peers), made.transaction


def _tell(path: Path, file: FederationFile, mined: MinedTransaction, *, as_json: bool) -> None:
    chain_id, contract = file.federation.chain_id, to_hex(file.federation.contract)
    document = {
        "federation": str(path),
        "chain_id": chain_id,
        "contract": contract,
        **mined_keys(mined),
        "config_hash": to_hex(file.config.hash()),
        "genesis_transcript": to_hex(file.genesis_transcript),
    }
    lines = [
        f"federation of {len(file.members)} at {contract} on chain {chain_id}, "
        f"block {mined.block_number}, {mined.gas_used:,} gas",
        f"wrote {path}: give it to every member",
    ]
    emit(document, as_json=as_json, lines=lines)


def _peer(index: int, text: str) -> Peer:
    address, _, url = text.partition("=")
    return Peer(from_hex(f"the address of member {index}", address.lower(), 20), link_url(url) or None)


def _usual(members: int, *, can_grow: bool) -> FederationConfig:
    """Return the demonstration's configuration; trees never grow, so leave room if members can join."""
    from ledgerfed.cli.evaluation.demo import demo_config

    config = demo_config(members)
    return replace(config, depth=min(config.depth + 2, MAX_MEMBERS_DEPTH)) if can_grow else config


def _read(path: Path) -> FederationConfig:
    from ledgerfed.protocol.canonical import canonical_json
    from ledgerfed.protocol.configuration import FederationConfig

    try:
        return FederationConfig.from_bytes(canonical_json(json.loads(path.read_text("utf-8"))))
    except OSError as error:
        raise ConfigurationError(f"cannot read {path}: {error.strerror}") from error
    except (ValueError, RecursionError) as error:
        raise ConfigurationError(f"{path} is no configuration: {error}") from error


def _windows(text: str) -> Windows:
    from ledgerfed.protocol.configuration import Windows

    try:
        commit, force, score, certify, challenge = (int(part) for part in text.split(","))
    except ValueError as error:
        raise InvalidValueError(
            f"windows are five numbers of blocks, commit,force,score,certify,challenge, got {text!r}"
        ) from error
    return Windows(commit, force, score, certify, challenge)


def _require_writable(path: Path) -> None:
    """Learn before anything is paid for whether the file can be written."""
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(exist_ok=False)
        path.unlink()
    except OSError as error:
        raise ConfigurationError(f"cannot write {path}: {error.strerror}") from error


def _fund(rpc: str, addresses: list[bytes]) -> None:
    from ledgerfed.ledger.funding import fund
    from ledgerfed.ledger.rpc import JsonRpc

    try:
        fund(JsonRpc(rpc), addresses)
    except ConfigurationError as error:
        raise ConfigurationError(f"--fund cannot be used: {error}") from error
