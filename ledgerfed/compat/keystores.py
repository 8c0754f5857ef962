"""`ledgerfed key new KEYSTORE` and `ledgerfed key show KEYSTORE`: keys outside a node's directory."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Annotated, Any

import typer
from typer.core import TyperCommand

from ledgerfed.cli import key, options
from ledgerfed.cli.output import emit
from ledgerfed.cli.signing import KEY_VARIABLE, open_signer, read_password
from ledgerfed.compat.federation_options import HiddenPath, PasswordFile, names_directory
from ledgerfed.compat.notes import note
from ledgerfed.errors import ConfigurationError
from ledgerfed.gitignore import hide_file_from_git


class WithoutArguments(TyperCommand):
    """A command whose line of usage shows no argument: typer shows even hidden ones there."""

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        return super().collect_usage_pieces(ctx)[:1]


def key_new(
    keystore: Annotated[Path, typer.Argument(help="Where the key goes; it must not exist yet.")],
    password_file: PasswordFile = None,
    as_json: options.AsJson = False,
) -> None:
    """Make a key, write it encrypted (keystore v3, the format of geth), and print its address.

    Example: ledgerfed key new keys/north.json --password-file north.password
    """
    from ledgerfed.ledger.keys import CHOSEN_PASSWORD_WORK, write_keystore

    note("`ledgerfed key new`", "`ledgerfed key show --dir DIR`, which makes the key of a new directory")
    if os.path.lexists(keystore):
        raise ConfigurationError(f"{keystore} exists; a key file is never overwritten, choose another")
    password = read_password(password_file, f"Password for {keystore}", twice=True)
    keystore.parent.mkdir(parents=True, exist_ok=True)
    address = "0x" + write_keystore(keystore, os.urandom(32), password, CHOSEN_PASSWORD_WORK).hex()
    hide_file_from_git(keystore)
    emit({"keystore": str(keystore), "address": address}, as_json=as_json, lines=[address])


def key_show(
    given: dict[str, Any],
    *,
    context: typer.Context,
    keystore: Annotated[Path | None, typer.Argument(hidden=True)] = None,
    password_file: HiddenPath = None,
) -> None:
    """Print the address of a keystore; without one and without --dir, that of the key in the environment."""
    has_directory = names_directory(context)
    if keystore is None and password_file is None and (has_directory or KEY_VARIABLE not in os.environ):
        key.show(**given)
        return
    from ledgerfed.transport.tls import TlsKey

    note(f"`ledgerfed key show` of {'a keystore' if keystore else KEY_VARIABLE}", "--dir DIR")
    if has_directory:
        raise ConfigurationError("--dir and a keystore name two keys; give one of them")
    signer = open_signer(keystore, password_file)
    address, tls = "0x" + signer.address.hex(), "0x" + TlsKey(signer).vouched.hex()
    emit({"address": address, "tls": tls}, as_json=given["as_json"], lines=[address])
