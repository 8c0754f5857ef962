"""The federation that another one continues on a new contract, and what it hands over.

See docs/operate/upgrade.md.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash, from_hex
from ledgerfed.protocol.model import decode_model
from ledgerfed.protocol.reputation import Reputation


@dataclass(frozen=True, slots=True)
class Predecessor(Record):
    """An earlier federation as it stood at its `transcript`, when `rounds` rounds had ended.

    `model` has the canonical bytes of its global model, `reputations` those of the successor's founding
    members, by their new registry index (`consensus.succession`).
    """

    federation: Federation
    transcript: Hash
    rounds: int
    model: bytes
    reputations: tuple[Reputation, ...]

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        decode_model(self.model)

    @classmethod
    def from_document(cls, document: object) -> Predecessor:
        """Read the JSON object.

        Raises:
            InvalidValueError: it is malformed.
        """
        return cls.completed(document, {"model": _read_bytes})


def _read_bytes(text: object) -> bytes:
    if not isinstance(text, str):
        raise InvalidValueError(f"the model of a predecessor is hexadecimal text, got {text!r:.80}")
    return from_hex("the model of a predecessor", text, max(0, len(text) // 2 - 1))
