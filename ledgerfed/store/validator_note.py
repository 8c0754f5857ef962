"""What a node's directory keeps of the validator that its member runs; `ledgerfed chain key` writes it."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.protocol.hashing import from_hex, to_hex
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.transport.peer import require_peer_url

FILE: Final = "chain.validator"


@dataclass(frozen=True, slots=True)
class ValidatorNote:
    """A member's validator.

    Attributes:
        address: the 20 bytes with which it seals blocks.
        node_url: the one port at which the member's node listens, unless it is given another.
    """

    address: bytes
    node_url: str


def write_validator_note(home: Path, note: ValidatorNote) -> None:
    """Keep the note in a node's directory."""
    document = {"address": to_hex(note.address), "node_url": note.node_url}
    write_whole(home / FILE, json.dumps(document, indent=1).encode(), private=True)


def read_validator_note(home: Path) -> ValidatorNote | None:
    """Return the note of a directory; None if its member runs no validator."""
    path = consortium_home(home) / FILE
    try:
        document = json.loads(path.read_text("utf-8-sig"))
        address = from_hex("the validator's address", document["address"], 20)
        return ValidatorNote(address, require_peer_url(document["node_url"]))
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError, RecursionError, InvalidValueError) as error:
        raise StoreError(
            f"{path} cannot be read: {error!s:.200}; run `ledgerfed chain key IP` again"
        ) from error
