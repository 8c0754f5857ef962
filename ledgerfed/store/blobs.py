"""Stores blobs as files named by their keccak-256 hash, which is checked on reading.

A file that fails the check is moved into the folder DAMAGED. From then on the blob counts as missing, and the
file there asks the node to fetch it (`node.runtime.storage.blob_repair`).
"""

from __future__ import annotations

import logging
import os
import shutil
import zlib
from contextlib import suppress
from pathlib import Path

from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.files import disk_full, replace_file, sync_directory, write_whole
from ledgerfed.protocol.hashing import keccak, require_hash
from ledgerfed.store.loose_blobs import LooseBlobs

MAX_BLOB_BYTES = 1 << 26
DRAFTS, DAMAGED = "drafts", "damaged"
LONG_BYTES, MOST_CHECKSUMS = 1 << 16, 1 << 14
"""A long blob is hashed once. Later readings compare its CRC-32, which finds damage several times as fast."""
_log = logging.getLogger(__name__)


class DamagedBlobError(NotFoundError, StoreError):
    """A blob's file has just failed its check. Callers treat it as missing; the fault is the store's."""

    code = StoreError.code
    exit_code = StoreError.exit_code


def damaged_blobs(directory: Path) -> set[bytes]:
    """Return the digests of the blobs that the store in a directory has found damaged, and still lacks."""
    return {bytes.fromhex(file.name) for file in (directory / DAMAGED).glob("[0-9a-f]" * 64)}


class BlobStore:
    """Write-once files `ab/cd/<digest in hex>` under one directory; a file is never visible half-written."""

    def __init__(self, directory: Path, max_bytes: int = MAX_BLOB_BYTES) -> None:
        self._directory = directory
        self._max_bytes = max_bytes
        self._checksums: dict[bytes, int] = {}
        try:
            directory.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            refused = StoreError(f"the blob directory {directory} cannot be made: {error.strerror}")
            raise disk_full(error, directory) or refused from error

    def put(self, data: bytes) -> bytes:
        """Store a blob and return its digest; storing it again changes nothing.

        Raises:
            InvalidValueError: the blob is larger than the limit.
            StoreError: the blob cannot be written to disk.
        """
        digest = keccak(data)
        self._write(digest, data)
        return digest

    def put_as(self, digest: bytes, data: bytes) -> bool:
        """Store a blob only if it has this digest; return whether it has. Raises as `put`."""
        has_it = keccak(data) == digest
        if has_it:
            self._write(digest, data)
        return has_it

    def _write(self, digest: bytes, data: bytes) -> None:
        if len(data) > self._max_bytes:
            raise InvalidValueError(f"a blob has at most {self._max_bytes} bytes, got {len(data)}")
        path = self._path(digest)
        if not self._holds(path, data):
            try:
                path.parent.mkdir(parents=True, exist_ok=True)
                write_whole(path, data)
            except OSError as error:
                # Windows refuses to replace a file that is being read: then another thread was first.
                if not self._holds(path, data):
                    refused = StoreError(f"the blob {digest.hex()} cannot be written: {error.strerror}")
                    raise disk_full(error, path) or refused from error
        self._forget_damage(digest)
        self._remember(digest, data)

    def _set_aside(self, digest: bytes) -> None:
        path, aside = self._path(digest), self._directory / DAMAGED
        _log.warning("the file %s is damaged; a node fetches such a file again from another member", path)
        with suppress(OSError):  # in a read-only store it stays, and each reading finds it damaged
            aside.mkdir(exist_ok=True)
            replace_file(path, aside / path.name)

    def _forget_damage(self, digest: bytes) -> None:
        with suppress(OSError):  # mostly there is no such file
            os.unlink(os.sep.join((str(self._directory), DAMAGED, digest.hex())))

    def _remember(self, digest: bytes, data: bytes) -> None:
        if len(data) > LONG_BYTES:
            if len(self._checksums) >= MOST_CHECKSUMS:
                self._checksums.clear()
            self._checksums[digest] = zlib.crc32(data)

    def get(self, digest: bytes) -> bytes:
        """Return the blob with this digest.

        Raises:
            NotFoundError: the blob is not in the store, or its file is damaged.
            StoreError: the disk refuses.
        """
        path = self._name(digest)
        try:
            with open(path, "rb", buffering=0) as file:
                data = file.readall()
        except FileNotFoundError as error:
            raise NotFoundError(
                f"the blob {digest.hex()} is not in this store; ask another node for it"
            ) from error
        except OSError as error:
            raise StoreError(f"the blob {path} cannot be read: {error.strerror}") from error
        if len(data) > LONG_BYTES and self._checksums.get(digest) == zlib.crc32(data):
            return data
        if keccak(data) != digest:
            self._set_aside(digest)
            raise DamagedBlobError(
                f"the blob {digest.hex()} is damaged here; let the node fetch it again, or in a workspace "
                "put a copy of the file back"
            )
        self._remember(digest, data)
        return data

    def has(self, digest: bytes) -> bool:
        """Return whether a file with this name exists; its bytes are checked by `get`."""
        return os.path.isfile(self._name(digest))

    def size(self, digest: bytes) -> int | None:
        """Return the length of the file with this name, None if there is none."""
        try:
            return os.stat(self._name(digest)).st_size
        except OSError:
            return None

    def stamp(self, digest: bytes) -> tuple[int, ...] | None:
        """Return what changes when the file with this name is written, None if there is none."""
        try:
            status = os.stat(self._name(digest))
        except OSError:
            return None
        return status.st_size, status.st_mtime_ns, status.st_ctime_ns

    def head(self, digest: bytes, length: int) -> bytes:
        """Return a file's first bytes unchecked, none if it is not here; StoreError: the disk refuses."""
        try:
            with open(self._name(digest), "rb", buffering=0) as file:
                return file.read(length)
        except FileNotFoundError:
            return b""
        except OSError as error:
            raise StoreError(f"the blob {self._name(digest)} cannot be read: {error.strerror}") from error

    def loose(self) -> LooseBlobs:
        """Return the list of the blobs here that may be needed only for a while."""
        return LooseBlobs(self._directory)

    def delete(self, digest: bytes) -> None:
        """Delete a blob if it is here; StoreError: the disk refuses."""
        self._forget_damage(digest)
        try:
            self._path(digest).unlink(missing_ok=True)
        except OSError as error:
            raise StoreError(f"the blob {self._path(digest)} cannot be deleted: {error.strerror}") from error

    def drafts(self) -> BlobStore:
        """Return the store, within this one, of blobs that are still secret: `get` does not find them."""
        return BlobStore(self._directory / DRAFTS, self._max_bytes)

    def take(self, drafts: BlobStore, digest: bytes) -> None:
        """Move a blob here from `drafts`, if it is there; StoreError: the disk refuses."""
        path = self._path(digest)
        try:
            if drafts.has(digest):
                path.parent.mkdir(parents=True, exist_ok=True)
                replace_file(drafts._path(digest), path)
                sync_directory(path.parent)
        except OSError as error:
            refused = StoreError(f"the blob {digest.hex()} cannot be written: {error.strerror}")
            raise disk_full(error, path) or refused from error

    def clear(self) -> None:
        """Delete all blobs; StoreError: the disk refuses."""
        try:
            for folder in self._directory.glob("??"):
                shutil.rmtree(folder)
        except OSError as error:
            raise StoreError(f"{self._directory} cannot be emptied: {error.strerror}") from error

    def _path(self, digest: bytes) -> Path:
        return Path(self._name(digest))

    def _name(self, digest: bytes) -> str:
        """Return a blob's path as text: making a `Path` takes longer than reading a short file."""
        name = require_hash("the digest of a blob", digest).hex()
        return os.sep.join((str(self._directory), name[:2], name[2:4], name))

    @staticmethod
    def _holds(path: Path, data: bytes) -> bool:
        """Return whether the file exists with these bytes; a damaged one is written again."""
        try:
            return path.read_bytes() == data
        except OSError:
            return False
