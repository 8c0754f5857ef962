"""Proves when an archive existed, by a signature of an authority outside the federation (RFC 3161).

The time stamp is a file beside the archive, with its name and `.tsr`. Other programs can read it: `openssl ts
-verify -in bundle.zip.tsr -data bundle.zip -CAfile authority.pem`.
"""

from __future__ import annotations

import hashlib
from datetime import UTC
from pathlib import Path
from typing import Final

import httpx
from cryptography.x509 import load_pem_x509_certificate

from ledgerfed.errors import ConfigurationError, NotFoundError, VerificationError
from ledgerfed.files import write_whole

try:
    from rfc3161_client import (
        HashAlgorithm,
        TimestampRequestBuilder,
        VerifierBuilder,
        decode_timestamp_response,
    )
    from rfc3161_client import VerificationError as RefusedError
except ImportError as missing:
    raise ConfigurationError("for time stamps: pip install rfc3161-client") from missing

_HASHES: Final = {
    f"2.16.840.1.101.3.4.2.{k}": name for k, name in enumerate(("sha256", "sha384", "sha512"), 1)
}
"""The hash functions of stamps, by their object identifiers."""


def stamp_of(archive: Path) -> Path:
    """Return the path of an archive's time stamp."""
    return archive.with_name(archive.name + ".tsr")


def obtain_stamp(archive: Path, authority: str) -> Path:
    """Write the time stamp of an archive beside it, and return its path.

    The authority at this URL gets the archive's SHA-256, nothing else.
    Raises:
        ConfigurationError: the authority does not answer.
        VerificationError: the answer is no stamp of this archive.
    """
    # The library hashes only what is in memory, so its request for a stand-in gets the archive's digest.
    request, digest = (
        TimestampRequestBuilder(b"archive", HashAlgorithm.SHA256).build(),
        _digest(archive, "sha256"),
    )
    asked = request.as_bytes().replace(request.message_imprint.message, digest)
    kind = {"Content-Type": "application/timestamp-query"}
    try:
        told = httpx.post(authority, content=asked, headers=kind, timeout=30, follow_redirects=True)
        answer = told.raise_for_status().content
    except (httpx.HTTPError, httpx.InvalidURL) as error:
        raise ConfigurationError(f"no time stamp from {authority} ({error}); {archive} is written") from error
    try:
        stamp = decode_timestamp_response(answer).tst_info
    except ValueError as error:
        raise VerificationError(f"the authority has refused, or answers no time stamp: {error}") from error
    if (stamp.message_imprint.message, stamp.nonce) != (digest, request.nonce):
        raise VerificationError("the authority has stamped something else; ask again, or another one")
    write_whole(stamp_of(archive), answer)
    return stamp_of(archive)


def check_stamp(archive: Path, authority: Path) -> str:
    """Verify the time stamp beside an archive, offline, and return a sentence on when the archive existed.

    `authority` is the root certificate (PEM) of an authority that the reader trusts.
    Raises:
        NotFoundError: one of the files is missing.
        VerificationError: the stamp is of another archive, or by another authority.
    """
    stamp = stamp_of(archive)
    if missing := [path for path in (stamp, authority) if not path.is_file()]:
        raise NotFoundError(f"there is no {missing[0]}; a time stamp lies beside its archive")
    try:
        root = load_pem_x509_certificate(authority.read_bytes())
        answer = decode_timestamp_response(stamp.read_bytes())
        if (used := answer.tst_info.message_imprint.hash_algorithm.dotted_string) not in _HASHES:
            raise RefusedError(f"its hash function {used} is none of {', '.join(_HASHES.values())}")
        VerifierBuilder().add_root_certificate(root).build().verify(answer, _digest(archive, _HASHES[used]))
    except (RefusedError, ValueError) as error:
        raise VerificationError(f"{stamp} does not hold for {archive} and {authority}: {error}") from error
    time = answer.tst_info.gen_time.astimezone(UTC)
    return f"this archive existed at {time:%Y-%m-%d %H:%M:%S} UTC, as {root.subject.rfc4514_string()} vouches"


def _digest(archive: Path, function: str) -> bytes:
    """Return the hash of an archive, which may be larger than the memory."""
    with archive.open("rb") as stream:
        return hashlib.file_digest(stream, function).digest()
