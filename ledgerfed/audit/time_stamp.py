"""Proves when an archive existed, by a signature of an authority outside the federation (RFC 3161).

The archive is an audit bundle, a federation's history. The authority signs its hash (the *message imprint*)
together with the time; the library calls that signed part `tst_info`.

The time stamp is a file beside the archive, with its name and `.tsr`. Other programs can read it: `openssl ts
-verify -in bundle.zip.tsr -data bundle.zip -CAfile authority.pem`.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from datetime import UTC
from pathlib import Path
from typing import Final

from cryptography.x509 import Certificate, load_pem_x509_certificates

from ledgerfed.audit.stamp_order import in_der_order
from ledgerfed.errors import ConfigurationError, NotFoundError, VerificationError, without_secrets
from ledgerfed.outputs import write_output
from ledgerfed.transport.web_client import WEB_ERRORS, web_client

try:
    from rfc3161_client import (
        HashAlgorithm,
        TimestampRequestBuilder,
        TimeStampResponse,
        VerifierBuilder,
        decode_timestamp_response,
    )
    from rfc3161_client import VerificationError as RefusedError
except ImportError as missing:
    raise ConfigurationError("for time stamps: pip install rfc3161-client") from missing

_HASHES: Final = {
    "2.16.840.1.101.3.4.2.1": "sha256",
    "2.16.840.1.101.3.4.2.2": "sha384",
    "2.16.840.1.101.3.4.2.3": "sha512",
}
"""The hash functions of stamps, by their object identifiers."""


def stamp_of(archive: Path) -> Path:
    """Return the path of an archive's time stamp."""
    return archive.with_name(archive.name + ".tsr")


def obtain_stamp(archive: Path, authority: str) -> Path:
    """Write the time stamp of an archive beside it, and return its path.

    The authority at this URL gets the archive's SHA-256, nothing else. `check_stamp` verifies its signature.

    Raises:
        ConfigurationError: the authority does not answer.
        VerificationError: the answer is no stamp of this archive.
    """
    # The library hashes only what is in memory, so its request for a stand-in gets the archive's digest.
    request = TimestampRequestBuilder(b"archive", HashAlgorithm.SHA256).build()
    digest = _hash_file(archive, "sha256")
    query = request.as_bytes().replace(request.message_imprint.message, digest)

    headers = {"Content-Type": "application/timestamp-query"}
    try:
        with web_client(timeout=30) as client:
            answer = client.post(authority, content=query, headers=headers).raise_for_status().content
    except WEB_ERRORS as error:
        reason = str(error).partition("\n")[0]
        message = f"no time stamp from {authority} ({reason}); {archive} is written"
        # A URL may hold a password or a token, and the library's exception quotes it, so that is dropped.
        raise ConfigurationError(without_secrets(message, authority)) from None

    # The parser is strict, and needs the answer's certificates sorted. The file keeps the answer as it came.
    try:
        stamp = decode_timestamp_response(in_der_order(answer)).tst_info
    except ValueError as error:
        raise VerificationError(f"the authority has refused, or answers no time stamp: {error}") from error
    if (stamp.message_imprint.message, stamp.nonce) != (digest, request.nonce):
        raise VerificationError("the authority has stamped something else; ask again, or another one")
    write_output(stamp_of(archive), answer, private=False)
    return stamp_of(archive)


def check_stamp(archive: Path, authority: Path) -> str:
    """Verify the time stamp beside an archive, offline, and return a sentence on when the archive existed.

    `authority` has the root certificates (PEM) that the reader trusts, and any others that the stamp lacks.

    Raises:
        NotFoundError: one of the files is missing.
        VerificationError: the stamp is of another archive, or by another authority.
    """
    stamp = stamp_of(archive)
    if missing := [path for path in (stamp, authority) if not path.is_file()]:
        raise NotFoundError(f"there is no {missing[0]}; a time stamp lies beside its archive")
    try:
        certificates = list(dict.fromkeys(load_pem_x509_certificates(authority.read_bytes())))  # once each
    except ValueError as error:
        raise VerificationError(
            f"{authority} holds no certificates in PEM; convert one in DER with `openssl x509 -inform der`"
        ) from error
    try:
        answer = decode_timestamp_response(in_der_order(stamp.read_bytes()))
        hash_id = answer.tst_info.message_imprint.hash_algorithm.dotted_string
        if hash_id not in _HASHES:
            raise RefusedError(f"its hash function {hash_id} is none of {', '.join(_HASHES.values())}")
        root = _find_vouching_root(certificates, answer, _hash_file(archive, _HASHES[hash_id]))
    except (RefusedError, ValueError) as error:
        raise VerificationError(f"{stamp} does not hold for {archive} and {authority}: {error}") from error
    time = answer.tst_info.gen_time.astimezone(UTC)
    return f"this archive existed at {time:%Y-%m-%d %H:%M:%S} UTC, as {root.subject.rfc4514_string()} vouches"


def _find_vouching_root(
    certificates: Sequence[Certificate], answer: TimeStampResponse, digest: bytes
) -> Certificate:
    """Return the first root certificate under which the answer is a valid stamp of this digest.

    Raises:
        RefusedError: there is none; the message has each different reason once.
    """
    roots = [certificate for certificate in certificates if certificate.subject == certificate.issuer]
    intermediates = [certificate for certificate in certificates if certificate not in roots]
    if not roots:
        raise RefusedError("none of the certificates is a root; add the authority's root certificate")
    reasons: list[str] = []
    for root in roots:
        try:
            VerifierBuilder(roots=[root], intermediates=intermediates).build().verify(answer, digest)
        except RefusedError as error:
            reasons.append(str(error))
        else:
            return root
    raise RefusedError("; ".join(dict.fromkeys(reasons)))


def _hash_file(archive: Path, function: str) -> bytes:
    """Return the hash of an archive, which may be larger than the memory."""
    with archive.open("rb") as stream:
        return hashlib.file_digest(stream, function).digest()
