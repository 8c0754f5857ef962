"""`ledgerfed owner propose` and `ledgerfed owner accept` with a keystore and a federation file."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import typer

from ledgerfed.cli import config
from ledgerfed.cli.signing import KEY_VARIABLE, open_signer
from ledgerfed.compat.federation_options import DEFAULT_FEDERATION, DEFAULT_OWNER, HiddenPath, names_directory
from ledgerfed.compat.notes import note
from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.storage.directory import KEY
from ledgerfed.protocol.hashing import from_hex

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.membership.federation_file import FederationFile


@dataclass(frozen=True, slots=True)
class Sender:
    """Who sends an owner's transaction, and to which federation; `directory` has the outbox."""

    rpc: str
    federation: Path
    directory: Path
    keystore: Path | None
    password_file: Path | None

    @contextmanager
    def connected(self) -> Iterator[tuple[FederationFile, LedgerGateway, Signer]]:
        """Yield what `runtime.members.owner.owned` yields for a node's directory."""
        from ledgerfed.membership.federation_file import read_federation_file
        from ledgerfed.node.runtime.members.owner import owned_contract

        file, signer = read_federation_file(self.federation), open_signer(self.keystore, self.password_file)
        with owned_contract(self.rpc, file, signer, self.directory) as ledger:
            yield file, ledger, signer


def owner_propose(
    given: dict[str, Any],
    *,
    context: typer.Context,
    federation: HiddenPath = None,
    keystore: HiddenPath = None,
    password_file: HiddenPath = None,
) -> None:
    """Name who may take over as owner."""
    sender = _sender(given, context, federation, keystore, password_file)
    if sender is None:
        config.owner_propose(**given)
        return
    named = from_hex("the successor", given["successor"].lower(), 20)
    with sender.connected() as (_, ledger, signer):
        config.tell_owner(ledger, ledger.propose_owner(signer, named), as_json=given["as_json"])


def owner_accept(
    given: dict[str, Any],
    *,
    context: typer.Context,
    federation: HiddenPath = None,
    keystore: HiddenPath = None,
    password_file: HiddenPath = None,
) -> None:
    """Take over as owner."""
    sender = _sender(given, context, federation, keystore, password_file)
    if sender is None:
        config.owner_accept(**given)
        return
    with sender.connected() as (_, ledger, signer):
        config.tell_owner(ledger, ledger.accept_ownership(signer), as_json=given["as_json"])


def _sender(
    given: dict[str, Any],
    context: typer.Context,
    federation: Path | None,
    keystore: Path | None,
    password_file: Path | None,
) -> Sender | None:
    """Return the sender that the released spelling names; None if the command line is today's.

    Without a released flag it is the released spelling if it has --rpc and the key in the environment,
    unless it names a directory with a key, or only the default directory has a federation.
    """
    rpc, directory, is_named = given["rpc"], given["directory"], names_directory(context)
    if (federation, keystore, password_file) == (None, None, None):
        means_node = (directory / KEY).exists() and (is_named or not DEFAULT_FEDERATION.exists())
        if rpc is None or KEY_VARIABLE not in os.environ or means_node:
            return None
    note("`ledgerfed owner` with a key and a federation file", "--dir with the directory of your node")
    if rpc is None:
        raise ConfigurationError("a federation file does not say where its chain is; give --rpc URL")
    outbox = directory if is_named else DEFAULT_OWNER
    return Sender(rpc, federation or DEFAULT_FEDERATION, outbox, keystore, password_file)
