"""A member's signed statement on purpose, data, people and limits (ADR 42).

No ledger can prove that it is true. It proves who signed it, and when: the salt of a member's leaf is the
hash of its statement's hash and a secret, which the member publishes together with its update. So a
certificate binds the statement like every other document, and nobody can change it afterwards.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.canonical import document_hash, fields, parse_canonical
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import MemberIndex, Signature, require_hash
from ledgerfed.protocol.signature import require_signer
from ledgerfed.protocol.typed_data import statement_digest

ANSWERS: Final[Mapping[str, str]] = {
    "organisation": "Organisation",
    "responsible": "Who answers for this",
    "purpose": "What the forecasts are for",
    "data": "Where the data come from",
    "people": "People in the data",
    "limits": "What the forecasts must not be used for",
    "oversight": "Who checks the forecasts",
    "accuracy": "How good the forecasts were",
    "documents": "Further documents",
}
"""The questions of a statement, by key, in the words of reports."""
OPTIONAL: Final = frozenset({"accuracy", "documents"})
"""These answers may be empty."""
NEWER: Final = "accuracy"
"""Statements signed before this question existed lack it."""
MAX_CHARACTERS: Final = 1000
MAX_STATEMENT_BYTES: Final = 1 << 15
BINDING_BYTES: Final = 64
_HIDDEN = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Characters that end a line, or can make a text look different."""


@dataclass(frozen=True, slots=True)
class MemberStatement(Document):
    """The answers of the member with registry index `index`, by the keys of `ANSWERS`, and its signature."""

    federation: Federation
    index: MemberIndex
    answers: Mapping[str, str]
    signature: Signature

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        require_answers(self.answers)

    def digest(self) -> bytes:
        """Return the digest that the member signs."""
        return digest_of(self.federation, self.index, self.answers)

    def require_signed_by(self, address: bytes) -> None:
        """Raise VerificationError unless the key with this address signed the statement."""
        require_signer(self.digest(), self.signature, address, f"the statement of member {self.index}")

    @classmethod
    def from_bytes(cls, data: bytes) -> MemberStatement:
        """Parse a statement without checking the signature; InvalidValueError: it is malformed."""
        if len(data) > MAX_STATEMENT_BYTES:
            raise InvalidValueError(f"a statement has at most {MAX_STATEMENT_BYTES} bytes, got {len(data)}")
        return cls.from_document(parse_canonical(data))


def require_answers(answers: object) -> None:
    """Raise InvalidValueError, with the key, unless every answer is there and is plain text."""
    has_all = isinstance(answers, Mapping) and NEWER in answers
    keys = tuple(key for key in ANSWERS if has_all or key != NEWER)
    for key, text in fields("the answers of a statement", answers, keys).items():
        if not isinstance(text, str) or len(text) > MAX_CHARACTERS or _HIDDEN.search(text):
            raise InvalidValueError(f"{key}: write one paragraph of at most {MAX_CHARACTERS} characters")
        if not text.strip() and key not in OPTIONAL:
            raise InvalidValueError(f"{key}: an answer is missing; if there is nothing to say, say why")


def digest_of(federation: Federation, index: int, answers: Mapping[str, str]) -> bytes:
    """Return the digest that a member signs for these answers."""
    return statement_digest(federation, index, document_hash(answers))


def binding_of(statement: bytes, secret: bytes) -> bytes:
    """Return the bytes whose keccak-256 is the salt of a leaf that binds the statement with this hash."""
    return require_hash("the hash of a statement", statement) + require_hash("the secret", secret)


def bound_statement(
    federation: Federation, index: int, salt: bytes, member: bytes, blob: Callable[[bytes], bytes | None]
) -> MemberStatement | None:
    """Return the statement that an opened leaf binds; None if there is none or it is not readable.

    `index` is the registry index of the leaf's author, `member` its address in that round, `salt` the leaf's.
    Anybody can choose any salt, so a statement counts only if that address signed it. `blob` returns bytes by
    their keccak-256, None if they are not here.
    """
    binding = blob(salt)
    if binding is None or len(binding) != BINDING_BYTES:
        return None
    data = blob(binding[: BINDING_BYTES // 2])
    try:
        found = None if data is None else MemberStatement.from_bytes(data)
        if found is None or (found.federation, found.index) != (federation, index):
            return None
        found.require_signed_by(member)
    except InvalidValueError, VerificationError:
        return None
    return found
