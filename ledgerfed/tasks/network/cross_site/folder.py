"""The folder of files that the members of a study exchange for a cross-site evaluation.

Rules:
- a member writes two files, named by the proposal and its address: its model as safetensors of float32, and
  its signed report. The proposer adds the shards of the first model, whose hashes are in the proposal. After
  the rounds, each member adds a signed report on the last certified model;
- a report names the proposal, and each model by its SHA-256. So a score counts only for the model that was
  evaluated, and nothing counts in another study;
- nothing is used before its signature or hash is checked, and no file is read beyond its greatest size;
- nothing is encrypted: the members choose who can read the folder.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.safetensors import header, stored
from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError, VerificationError
from ledgerfed.files import write_whole
from ledgerfed.ledger.keys import Signer
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.document import Document, Record
from ledgerfed.protocol.hashing import Address, Hash, Signature, keccak
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.signature import recover_address
from ledgerfed.protocol.typed_data import typed_digest
from ledgerfed.tasks.network.clients.learner import Vector
from ledgerfed.tasks.network.cross_site.local import Score

REPORT_TYPE: Final = b"CrossSiteReport(bytes32 document)"
OF_LAST_MODEL: Final = "last.json"
"""The suffix of a report whose `model` is the hash of a certified model, with the author's score of that."""
_LONGEST_REPORT: Final = 1 << 20
_SHARD_BYTES_A_VALUE: Final = 16
"""More than any shard needs, with its header."""


@dataclass(frozen=True, slots=True)
class ScoredModel(Record):
    """The `score` of the model whose file has this SHA-256."""

    model: Hash
    score: Score


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteReport(Document):
    """The SHA-256 of the `author`'s own `model`, and its `scores` of that and the others' models."""

    CONSTANTS: ClassVar = {"kind": "cross-site report"}
    proposal: Hash
    author: Address
    model: Hash
    scores: tuple[ScoredModel, ...] = ()

    def score_of(self, model: bytes) -> Score | None:
        """Return the author's score of the model with this SHA-256, if it has evaluated that."""
        return next((scored.score for scored in self.scores if scored.model == model), None)


@dataclass(frozen=True, slots=True)
class SignedReport(Record):
    """A report with its author's signature."""

    report: SiteReport
    signature: Signature


class ExchangeFolder:
    """The files of one proposal at `path`.

    Its methods raise NotFoundError for a missing file, VerificationError for one that is damaged or forged,
    and StoreError if the disk refuses.
    """

    def __init__(self, path: Path, proposal: StudyProposal, basis: NetworkBasis) -> None:
        self.path, self._proposal, self._basis = path, proposal, basis
        self._prefix = f"{proposal.name}-{proposal.hash().hex()[:8]}"
        self._header = header(((tensor.name, tensor.shape, "float32") for tensor in basis.tensors), {})

    def read_report(self, author: bytes, suffix: str = "json") -> SiteReport | None:
        """Return the report that the member with this address has signed; None if there is no file."""
        file = self._file(author, suffix)
        try:
            signed = SignedReport.from_document(json.loads(_read(file, _LONGEST_REPORT)))
            signer = recover_address(self._digest(signed.report), signed.signature)
        except NotFoundError:
            return None
        except (InvalidValueError, VerificationError, ValueError, RecursionError) as error:
            raise _not_authentic(file) from error
        if (signer, signed.report.author, signed.report.proposal) != (author, author, self._proposal.hash()):
            raise _not_authentic(file)
        return signed.report

    def write_report(self, report: SiteReport, signer: Signer, suffix: str = "json") -> None:
        """Sign a report, and replace the author's earlier one."""
        signed = SignedReport(report, signer.sign_digest(self._digest(report)))
        _write(self._file(report.author, suffix), json.dumps(signed.document(), indent=1).encode())

    def read_model(self, report: SiteReport) -> Vector:
        """Return the model that a report names as its author's."""
        file = self._file(report.author, "safetensors")
        size = len(self._header) + self._basis.size * np.dtype(np.float32).itemsize
        data = _read(file, size)
        if sha256(data).digest() != report.model or len(data) != size or not data.startswith(self._header):
            raise _not_authentic(file)
        return np.frombuffer(data, "<f4", offset=len(self._header)).astype(np.float32)

    def encode_model(self, model: Vector) -> bytes:
        """Return the content of a model's file."""
        return self._header + stored(model, "float32")

    def write_model(self, author: bytes, encoded: bytes) -> None:
        """Replace a member's model."""
        _write(self._file(author, "safetensors"), encoded)

    def read_shard(self, digest: bytes) -> bytes:
        """Return a shard of the first model."""
        file = self._file(digest, "shard")
        shard = _read(file, _SHARD_BYTES_A_VALUE * self._basis.shard_size)
        if keccak(shard) != digest:
            raise _not_authentic(file)
        return shard

    def write_shard(self, shard: bytes) -> None:
        """Add a shard of the first model."""
        _write(self._file(keccak(shard), "shard"), shard)

    def _file(self, key: bytes, suffix: str) -> Path:
        return self.path / f"{self._prefix}-{key.hex()}.{suffix}"

    def _digest(self, report: SiteReport) -> bytes:
        return typed_digest(self._proposal.federation, REPORT_TYPE, report.hash())


def _read(file: Path, longest: int) -> bytes:
    try:
        if not file.is_file():
            raise NotFoundError(f"{file} is missing; copy it from its author")
        if file.stat().st_size > longest:
            raise _not_authentic(file)
        with file.open("rb") as stream:
            return stream.read(longest)
    except OSError as error:
        raise StoreError(f"{file} cannot be read: {error.strerror}; make it accessible") from error


def _write(file: Path, data: bytes) -> None:
    try:
        file.parent.mkdir(parents=True, exist_ok=True)
        write_whole(file, data)
    except OSError as error:
        raise StoreError(f"{file} cannot be written: {error.strerror}; choose another folder") from error


def _not_authentic(file: Path) -> VerificationError:
    return VerificationError(f"{file} is not what its author signed for this study; copy it again")
