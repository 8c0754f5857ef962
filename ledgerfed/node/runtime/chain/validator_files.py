"""Writes the folder from which a member runs its Besu validator (`membership.besu`).

Rules:
- a genesis file of the same chain is kept as it is; another is replaced only if no chain can have run on it;
- settings and compose file are replaced only if they are unedited; else the new text is put beside them;
- a database keeps settings of its storage format, since Besu opens it with no others;
- the allowlists follow from the lines alone, and the caller learns which entries they lose.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from eth_keys.datatypes import PrivateKey

from ledgerfed.errors import ConfigurationError, ConflictError, InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.gitignore import hide_from_git
from ledgerfed.membership.besu import (
    DATA,
    GENESIS,
    KEY,
    OWN,
    PERMISSIONS,
    Place,
    Validator,
    is_same_chain,
    own_values,
)
from ledgerfed.membership.besu_settings import BONSAI_CONFIG_TEXT, COMPOSE, CONFIG, image_in, is_unedited
from ledgerfed.node.runtime.chain.validator_user import validator_user
from ledgerfed.protocol.signature import address_of

NEW: Final = ".new"
"""Ends the name of a file's new text, beside the edited file."""
_NAMES: Final = (KEY, DATA, OWN, GENESIS, PERMISSIONS, CONFIG, COMPOSE, CONFIG + NEW, COMPOSE + NEW)
_METADATA: Final = "DATABASE_METADATA.json"
"""Besu notes its database's storage format in this file."""
_FOREST: Final = re.compile(r"""^\s*data-storage-format\s*=\s*["']forest""", re.MULTILINE | re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class ChainFiles:
    """The `names` of the files written, the `edited` ones that were left, and the folder's `genesis` file.

    `dropped` are the accounts and nodes that the allowlists had before, and have no longer.
    """

    names: tuple[str, ...]
    edited: tuple[str, ...]
    genesis: bytes
    has_replaced_genesis: bool
    dropped: tuple[str, ...]
    has_kept_bonsai: bool = False


def own_validator(folder: Path, account: bytes, place: Place) -> Validator:
    """Return the validator of this folder; its key is made unless the folder has run a chain.

    Raises:
        ConfigurationError: the key is damaged, or missing from a folder with a chain's data.
    """
    path, data = folder / KEY, folder / DATA
    if not path.exists() and _has_run(folder):
        raise ConfigurationError(f"{path} is missing, and {data} holds a chain; bring the key back")
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    hide_from_git(folder, _NAMES)
    data.mkdir(exist_ok=True)
    if not path.exists():
        write_whole(path, f"0x{os.urandom(32).hex()}".encode(), private=True)
    try:
        secret = bytes.fromhex(path.read_text("utf-8-sig").strip().removeprefix("0x"))
        address_of(secret)
    except (ValueError, InvalidValueError) as error:
        raise ConfigurationError(f"{path} holds no key of 64 hexadecimal digits; bring it back") from error
    uid, gid = validator_user(folder)
    write_whole(folder / OWN, own_values(place, f"{uid}:{gid}").encode())
    return Validator(account, PrivateKey(secret).public_key.to_bytes(), place)


def own_image(folder: Path) -> str:
    """Return the image of the folder's compose file, or the default one."""
    return image_in(_text(folder / COMPOSE))


def write_chain_files(folder: Path, files: Mapping[str, str]) -> ChainFiles:
    """Write the chain's files by the rules above.

    Raises:
        ConflictError: the folder has, or may have, run a chain with another genesis; nothing was written.
    """
    present = [name for name in (CONFIG, COMPOSE) if (folder / name).exists()]
    edited = tuple(name for name in present if not is_unedited(_text(folder / name)))
    before = (folder / GENESIS).read_bytes() if (folder / GENESIS).exists() else None
    is_kept = before is not None and is_same_chain(before, files[GENESIS])
    if not is_kept:
        _require_no_chain(folder, has_genesis=before is not None, edited=edited)
    if has_kept_bonsai := _may_hold_bonsai(folder, edited):
        files = {**files, CONFIG: BONSAI_CONFIG_TEXT}
    texts = {name + NEW if name in edited else name: text for name, text in files.items()}
    if is_kept:
        del texts[GENESIS]
    allowed_before = _allowed(_text(folder / PERMISSIONS))
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    hide_from_git(folder, _NAMES)
    for name, text in texts.items():
        write_whole(folder / name, text.encode())
    return ChainFiles(
        names=tuple(texts),
        edited=edited,
        genesis=(folder / GENESIS).read_bytes(),
        has_replaced_genesis=before is not None and not is_kept,
        dropped=tuple(sorted(allowed_before - _allowed(files[PERMISSIONS]))),
        has_kept_bonsai=has_kept_bonsai,
    )


def _has_run(folder: Path) -> bool:
    return (folder / DATA).is_dir() and any((folder / DATA).iterdir())


def _may_hold_bonsai(folder: Path, edited: Sequence[str]) -> bool:
    """Go by the database, or else by the settings so far: edited files may keep a database elsewhere."""
    if found := re.search(r'"format"\s*:\s*"(\w+)"', _text(folder / DATA / _METADATA)):
        return found[1] != "FOREST"
    may_have_run = _has_run(folder) or (bool(edited) and (folder / GENESIS).exists())
    return may_have_run and not _FOREST.search(_text(folder / CONFIG))


def _require_no_chain(folder: Path, *, has_genesis: bool, edited: Sequence[str]) -> None:
    data, has_run = folder / DATA, _has_run(folder)
    if has_run and not has_genesis:
        raise ConflictError(f"{folder / GENESIS} is missing, and {data} holds a chain; copy another member's")
    remedy = (
        "repeat the first lines and options, and name later members with --later, former ones with --remove"
    )
    if has_run:
        raise ConflictError(f"{folder} has run a chain with another genesis; {remedy}")
    if has_genesis and edited:
        raise ConflictError(
            f"{folder} has another genesis, and its edited {edited[0]} may keep a chain elsewhere; {remedy}, "
            f"or delete {GENESIS} if no validator has started"
        )


def _text(path: Path) -> str:
    return path.read_text("utf-8", "replace") if path.exists() else ""


def _allowed(permissions: str) -> set[str]:
    """Return the accounts and nodes of an allowlist, even of one that is no valid TOML."""
    return set(re.findall(r"0x[0-9a-f]{40}|enode://[^\s\"']+", permissions.lower()))
