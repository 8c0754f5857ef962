"""The files that a node which trains a network keeps in its directory."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole
from ledgerfed.protocol.hashing import to_hex

CERTIFIED: Final = "certified.json"
"""The certified rounds of a network (`tasks.network.record`)."""
APP_STATE: Final = "app-state.safetensors"
"""The `Context.state` of a member's Flower app."""
OWN_MODEL: Final = "own-model.safetensors"
"""The model of a member that distils."""
PERSONAL: Final = "personal.safetensors"
"""The layers and other arrays that a member's client keeps to itself (`network.clients.personal`)."""


def note_certified(directory: Path, manifests: Mapping[int, bytes]) -> None:
    """Write the hash of each certified round's manifest."""
    document = {number: to_hex(digest) for number, digest in manifests.items()}
    write_whole(directory / CERTIFIED, json.dumps(document, indent=1).encode(), private=True)
