"""Remembers that a simulation's workspace has passed its audit, so that its results need no chain.

Rules:
- the record has one hash of all that the audit has read: the federation file, the chain and the blobs. After
  any change of these, and in another version of ledgerfed, it counts for nothing;
- it holds no result, only the hashes of the certified manifests, and the bundle if that is kept;
- a workspace whose chain is elsewhere has none, since that chain can change unseen.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.chain_place import OWN_CHAIN
from ledgerfed.version import VERSION

RECORD: Final = Path(OWN_CHAIN, "audited.json")
BUNDLE: Final = Path(OWN_CHAIN, "audited.zip")
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class LastAudit:
    """The `manifests` that an audit has confirmed, oldest first, and the `bundle` that it read, if kept."""

    manifests: tuple[Manifest, ...]
    bundle: Path | None


def record_audit(workspace: Path, manifests: Sequence[Manifest], bundle: Path | None = None) -> None:
    """Note that the workspace as it is now has passed; its chain must not be running."""
    if not (workspace / OWN_CHAIN).is_dir():
        return
    try:
        if bundle is not None:
            write_whole(workspace / BUNDLE, bundle.read_bytes())
        digests = [manifest.hash().hex() for manifest in manifests]
        record = {"manifests": digests, "hash": _hash_of(workspace, digests)}
        write_whole(workspace / RECORD, json.dumps(record).encode())
    except OSError as error:  # as on a read-only disk
        _log.info("%s is audited again the next time: %s", workspace, error)


def last_audit(workspace: Path) -> LastAudit | None:
    """Return what the last audit has found; None if there was none, or anything has changed since."""
    try:
        record = json.loads((workspace / RECORD).read_bytes())
        if record["hash"] != _hash_of(workspace, record["manifests"]):
            return None
    except OSError, ValueError, LookupError, TypeError:  # a new audit says what is wrong, if anything is
        return None
    blobs = BlobStore(workspace / "blobs")
    manifests = [Manifest.from_bytes(blobs.get(bytes.fromhex(digest))) for digest in record["manifests"]]
    bundle = workspace / BUNDLE
    return LastAudit(tuple(manifests), bundle if bundle.exists() else None)


def _hash_of(workspace: Path, manifests: Sequence[str]) -> str:
    """Return the hash of this version, of the list of manifests, and of each audited file with its name."""
    whole = hashlib.sha256(json.dumps([VERSION, manifests]).encode())
    below = (*(workspace / OWN_CHAIN).rglob("*"), *(workspace / "blobs").rglob("*"))
    for path in (workspace / FOUNDED, *sorted(below)):
        if path.is_file() and path != workspace / RECORD:
            with path.open("rb") as file:
                whole.update(hashlib.file_digest(file, "sha256").digest())
            whole.update(f"{path.relative_to(workspace).as_posix()}\0".encode())
    return whole.hexdigest()
