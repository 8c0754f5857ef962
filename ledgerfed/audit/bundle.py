"""The audit bundle: one archive with a federation's history, in exactly one possible encoding.

Rules of a bundle:
- a zip of stored entries in ascending name: `blobs/<keccak-256>`, chain.json, config.json, manifest.json and
  proofs.rlp, which version 1 of the format lacks;
- manifest.json (RFC 8785) names the format, the federation and the SHA-256 of every other file;
- its files together are no longer than the archive, so that reading it cannot take more memory than its size;
- the bytes equal their own re-encoding, so the same history gives the same archive, and nothing can hide
  between entries, in a second entry of the same name or in a compressed one that expands.
"""

from __future__ import annotations

import hashlib
import io
import json
import os
import re
import zipfile
import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from importlib.metadata import version
from pathlib import Path
from typing import ClassVar

from ledgerfed.audit.history import NO_PROOFS, FederationHistory, read_history, without_log_indices
from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError, VerificationError
from ledgerfed.files import write_whole
from ledgerfed.protocol.canonical import fields
from ledgerfed.protocol.configuration import PROTOCOL, require_known_protocol
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import BUNDLE

FORMAT = BUNDLE.named(2)
MAX_BUNDLE_BYTES = 1 << 30
MANIFEST, CONFIG, CHAIN, PROOFS = "manifest.json", "config.json", "chain.json", "proofs.rlp"
BLOBS = "blobs/"
_BLOB_NAME = re.compile(r"blobs/[0-9a-f]{64}")
_EPOCH = (1980, 1, 1, 0, 0, 0)


@dataclass(frozen=True, slots=True)
class _Manifest(Document):
    """The content of manifest.json; `software` wrote the bundle, `files` has the SHA-256 of each file."""

    CONSTANTS: ClassVar = {"protocol": PROTOCOL}

    format: str
    federation: Federation
    software: str
    files: Mapping[str, str]

    def __post_init__(self) -> None:
        if not isinstance(self.software, str):
            raise InvalidValueError(f"software must be a text, got {self.software!r}")


@dataclass(frozen=True, slots=True)
class Archive:
    """The files of a bundle by name, digests checked, and the SHA-256 of the whole archive.

    `federation` is that in the manifest, which `history` compares with chain.json; `version` is the format's.
    """

    digest: bytes
    federation: Federation
    files: Mapping[str, bytes]
    version: int = BUNDLE.version

    def history(self) -> FederationHistory:
        """Return the history in the files; InvalidValueError: there is none."""
        blobs = {
            bytes.fromhex(name.removeprefix(BLOBS)): data
            for name, data in self.files.items()
            if name.startswith(BLOBS)
        }
        chain = self.files[CHAIN] if self.version > 1 else without_log_indices(self.files[CHAIN])
        history = read_history(self.files[CONFIG], chain, self.files.get(PROOFS, NO_PROOFS), blobs)
        if history.federation != self.federation:
            raise InvalidValueError(
                f"{MANIFEST} is about {_name(self.federation)}, {CHAIN} about {_name(history.federation)}"
            )
        return history


def write_bundle(history: FederationHistory, path: Path) -> bytes:
    """Write the bundle of a history atomically and return the SHA-256 of the archive.

    Raises:
        VerificationError: the history is larger than a bundle may be.
        StoreError: the file cannot be written.
    """
    files = {CONFIG: history.config, CHAIN: history.chain_bytes(), PROOFS: history.proof_bytes()}
    files |= {BLOBS + name.hex(): blob for name, blob in history.blobs.items()}
    manifest = manifest_bytes(files, history.federation, f"ledgerfed {version('ledgerfed')}")
    archive = encode_archive({**files, MANIFEST: manifest})
    _require_size(path, len(archive))
    try:
        write_whole(path, archive)
    except OSError as error:
        raise StoreError(f"cannot write the audit bundle {path}: {error.strerror}") from error
    return hashlib.sha256(archive).digest()


def open_archive(path: Path) -> Archive:
    """Return the files of the bundle at `path`, every digest checked.

    Raises:
        NotFoundError: there is no file.
        NewerVersionError: a later release wrote it.
        VerificationError: the archive is damaged, a digest differs, or it holds other files.
    """
    try:
        with path.open("rb") as stream:
            _require_size(path, os.fstat(stream.fileno()).st_size)
            data = stream.read(MAX_BUNDLE_BYTES)
    except (FileNotFoundError, IsADirectoryError) as error:
        raise NotFoundError(
            f"there is no audit bundle at {path}; give the path of an exported one"
        ) from error
    format_version, files = _entries(path, data)
    if encode_archive(files) != data:
        raise VerificationError(f"{path} carries bytes besides its files; export it again")
    federation = _check_digests(path, files, files.pop(MANIFEST))
    return Archive(hashlib.sha256(data).digest(), federation, files, format_version)


def manifest_bytes(files: Mapping[str, bytes], federation: Federation, software: str) -> bytes:
    """Return manifest.json for the other files of a bundle."""
    return _Manifest(FORMAT, federation, software, _digests(files)).to_bytes()


def encode_archive(files: Mapping[str, bytes]) -> bytes:
    """Return the archive of `files`: names ascending, not compressed, with fixed times and modes."""
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w", zipfile.ZIP_STORED) as archive:
        for name in sorted(files):
            entry = zipfile.ZipInfo(name, _EPOCH)
            entry.create_system = 3
            entry.external_attr = 0o644 << 16
            archive.writestr(entry, files[name])
    return stream.getvalue()


def _entries(path: Path, data: bytes) -> tuple[int, dict[str, bytes]]:
    """Return the version of the format, and the files."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            found = _version(path, archive, len(data))
            _require_names(path, archive.infolist(), found)
            _require_apart(path, archive.infolist(), len(data))
            return found, {entry.filename: archive.read(entry) for entry in archive.infolist()}
    except (zipfile.BadZipFile, EOFError, NotImplementedError, ValueError, RuntimeError, zlib.error) as error:
        raise VerificationError(
            f"{path} is not a whole audit bundle ({str(error) or 'it ends early'}); fetch or export it again"
        ) from error


def _version(path: Path, archive: zipfile.ZipFile, size: int) -> int:
    """Return the version that the manifest names, before any rule of today's format is applied.

    Where it names none, today's is assumed, and the checks that follow say what is wrong.
    """
    try:
        if archive.getinfo(MANIFEST).compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
            return BUNDLE.version
        with archive.open(MANIFEST) as stream:
            named = dict(json.loads(stream.read(size)))
    except (KeyError, TypeError, ValueError, RecursionError):
        return BUNDLE.version
    require_known_protocol(named, path)
    try:
        return BUNDLE.read(named.get("format"), f"{MANIFEST} of {path}")
    except InvalidValueError as error:
        raise VerificationError(str(error)) from error


def _require_names(path: Path, entries: list[zipfile.ZipInfo], format_version: int) -> None:
    seen: set[str] = set()
    needed = {MANIFEST, CONFIG, CHAIN} | ({PROOFS} if format_version > 1 else set())
    for entry in entries:
        name = entry.filename
        if name not in needed and not _BLOB_NAME.fullmatch(name):
            raise VerificationError(f"{path} holds {name!r}, which has no place in an audit bundle")
        if name in seen:
            raise VerificationError(f"{path} holds {name} twice; export it again")
        if entry.compress_type != zipfile.ZIP_STORED or entry.file_size != entry.compress_size:
            raise VerificationError(f"{path} holds {name} compressed; a bundle stores its files as they are")
        seen.add(name)
    if missing := needed - seen:
        raise VerificationError(f"{path} has no {', '.join(sorted(missing))}; it is not an audit bundle")


def _require_apart(path: Path, entries: list[zipfile.ZipInfo], size: int) -> None:
    """Refuse files that claim more bytes than the archive has: they overlap, and would expand when read."""
    if sum(entry.file_size for entry in entries) > size:
        raise VerificationError(f"{path} has {size} bytes, and its files claim more; export it again")


def _check_digests(path: Path, files: Mapping[str, bytes], manifest: bytes) -> Federation:
    """Check that the manifest has the digest of every other file; return the federation that it names."""
    try:
        found = _Manifest.from_bytes(manifest)
        listed = fields("files", found.files, sorted(files))
    except InvalidValueError as error:
        raise VerificationError(f"{MANIFEST} of {path} does not hold: {error}") from error
    for name, digest in _digests(files).items():
        if listed[name] != digest:
            raise VerificationError(f"{name} has the SHA-256 {digest}, {MANIFEST} says {listed[name]}")
    return found.federation


def _digests(files: Mapping[str, bytes]) -> dict[str, str]:
    return {name: to_hex(hashlib.sha256(data).digest()) for name, data in files.items()}


def _require_size(path: Path, size: int) -> None:
    if size > MAX_BUNDLE_BYTES:
        raise VerificationError(f"{path} has {size} bytes; an audit bundle has at most {MAX_BUNDLE_BYTES}")


def _name(federation: Federation) -> str:
    return f"{to_hex(federation.contract)} on chain {federation.chain_id}"
