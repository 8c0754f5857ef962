"""Finds out which members have a study's evidence, before a site erases its own.

Rules:
- a command asks through its running node. It creates an empty file, and the node writes the holders into it.
  The node never creates that file, so a late answer leaves nothing in an erased folder;
- a member holds the evidence if it serves the mark of the last certified round (`node.rounds.round_marks`).
  That is its own word. Nothing is remembered, since a member may erase its copy at any time.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.rounds.messages import ANYBODY, BLOB
from ledgerfed.node.rounds.round_marks import DOCUMENTED, UNRECORDED
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.node.runtime.studies.overview import node_runs
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import Address, keccak
from ledgerfed.protocol.replay import FederationState
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.store.wakeups import notify
from ledgerfed.transport.node_transport import NodeTransport

FILE: Final = "evidence-holders.json"
ASK_SECONDS: Final = 5.0
"""A node asks for so long: a request or its answer may be lost."""
WAIT_SECONDS, LOOK_SECONDS = 30.0, 0.1
"""How long a command waits for its node, and between two looks."""


@dataclass(frozen=True, slots=True)
class _Holders(Document):
    addresses: tuple[Address, ...]


def members_without_evidence(folder: Path) -> tuple[str, ...]:
    """Return the names of a study's other members that are not known to have all its evidence.

    These are all of them if this site's node does not run, and none if the site has nothing of the study.
    """
    if not (folder / FOUNDED).exists():
        return ()
    file = read_federation_file(folder / FOUNDED)
    holders = {own_signer(consortium_home(folder)).address}
    if node_runs(folder):
        holders.update(_ask_own_node(folder))
    return tuple(name for name, index in file.places.items() if file.addresses[index] not in holders)


def erasure_warning(folder: Path, names: Sequence[str]) -> str:
    """Return the sentence on these members for a site that erases the study in `folder`."""
    said = f"Not known to have the evidence of {folder.name!r}: {', '.join(names)}"
    if not node_runs(folder):
        said += " (your node does not run, so nobody was asked)"
    return f"{said}. Once it is erased, they cannot get it from this site."


def _ask_own_node(folder: Path) -> tuple[bytes, ...]:
    path, deadline = folder / FILE, time.monotonic() + WAIT_SECONDS
    path.write_bytes(b"")
    try:
        notify(folder)
        while time.monotonic() < deadline:
            path.touch()  # another command may have taken its answer
            with suppress(InvalidValueError, FileNotFoundError):  # the node has not answered yet
                return _Holders.from_bytes(path.read_bytes()).addresses
            time.sleep(LOOK_SECONDS)
        return ()
    finally:
        path.unlink(missing_ok=True)


def is_asked(folder: Path) -> bool:
    """Return whether a command waits to hear who holds the evidence."""
    try:
        return (folder / FILE).stat().st_size == 0
    except FileNotFoundError:
        return False


def ask_members(transport: NodeTransport, index: int, state: FederationState) -> set[bytes]:
    """Return the addresses of those who tell the member `index` now that they have all evidence."""
    peers = transport.peers
    if not state.certified:
        return {peer.address for peer in peers}
    holders = set()
    for kind in (DOCUMENTED, UNRECORDED):
        mark = kind + state.certified[-1].manifest
        answers = transport.request_all(BLOB, keccak(mark) + ANYBODY, index)
        holders |= {peers[peer].address for peer, answer in answers if answer == mark}
    return holders


def write_answer(folder: Path, holders: set[bytes]) -> None:
    """Tell the command that has asked, if it still waits."""
    with suppress(FileNotFoundError), (folder / FILE).open("r+b") as file:
        file.write(_Holders(tuple(sorted(holders))).to_bytes())
        file.truncate()
