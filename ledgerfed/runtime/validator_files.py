"""Writes the folder from which a member runs its Besu validator (`membership.besu`)."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from eth_keys.datatypes import PrivateKey

from ledgerfed.errors import ConfigurationError, ConflictError, InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.membership.besu import DATA, GENESIS, KEY, OWN, Place, Validator, own_values
from ledgerfed.protocol.signature import address_of


def own_validator(folder: Path, account: bytes, place: Place) -> Validator:
    """Return the validator of this folder; its key is made unless the folder has run a chain.

    Raises:
        ConfigurationError: the key is damaged, or missing from a folder with a chain's data.
    """
    path, data = folder / KEY, folder / DATA
    if not path.exists() and data.is_dir() and any(data.iterdir()):
        raise ConfigurationError(f"{path} is missing, and {data} holds a chain; bring the key back")
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    data.mkdir(exist_ok=True)
    if not path.exists():
        write_whole(path, f"0x{os.urandom(32).hex()}".encode(), private=True)
    try:
        secret = bytes.fromhex(path.read_text("utf-8-sig").strip().removeprefix("0x"))
        address_of(secret)
    except (ValueError, InvalidValueError) as error:
        raise ConfigurationError(f"{path} holds no key of 64 hexadecimal digits; bring it back") from error
    owner = folder.stat()
    write_whole(folder / OWN, own_values(place, f"{owner.st_uid}:{owner.st_gid}").encode())
    return Validator(account, PrivateKey(secret).public_key.to_bytes(), place)


def write_chain_files(folder: Path, files: Mapping[str, str]) -> None:
    """Write the chain's files; the genesis is replaced only while the folder holds no blocks.

    Raises:
        ConflictError: the folder has run a chain with another genesis.
    """
    genesis, data = folder / GENESIS, folder / DATA
    has_run = genesis.exists() and data.is_dir() and any(data.iterdir())
    if has_run and genesis.read_bytes() != files[GENESIS].encode():
        raise ConflictError(
            f"{folder} has run a chain with another genesis; repeat the first lines and options, and name "
            "later members with --later"
        )
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for name, text in files.items():
        write_whole(folder / name, text.encode())
