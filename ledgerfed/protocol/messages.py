"""A plan of the scheme `sum` that adds nothing up: each round anchors one message of every member.

Rules:
- the plan is a list of steps, and a certified round completes one;
- a message stands in its sender's signed entry, so no member can change another's. What is too long for an
  entry is cut into parts, which the message names by their hashes;
- a member that takes no part in a step sends a refusal, whose reason everybody reads;
- the plan goes on without a member that leaves, unless that is its proposer.

A message is the length of its refusal and the number of its parts, two bytes each and big-endian, then the
refusal in ASCII, the parts' hashes and the body.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import keccak, require_range
from ledgerfed.protocol.risk.basis import is_positive, require_decimal

PROPOSER: Final = 0
"""The registry index of a study's proposer, or of a federation's founder."""
MAX_STEPS: Final = 16
MAX_BODY_BYTES: Final = 1 << 18
MAX_PART_BYTES: Final = 1 << 18
"""A part takes a few seconds on a slow line, so a transfer that breaks off loses little."""
MAX_PARTS: Final = 1 << 11
"""The parts of one message are at most half of what an audit bundle may hold."""
MAX_REFUSAL_BYTES: Final = 400
_HEADER: Final = struct.Struct(">HH")
_HASH_BYTES: Final = 32
_NAME: Final = re.compile("[a-z][a-z0-9 -]{0,39}")


@dataclass(frozen=True, slots=True)
class MessagePlan(Document):
    """The basis of a task whose members exchange messages.

    Attributes:
        protocol: what the messages mean. An audit checks their content if it knows the protocol.
        steps: the name of each step, in order.
        epsilon: the differential privacy that the task declares for each patient of a member other than the
            proposer, as a decimal text; None if it declares none. No round can check it.
        delta: the chance that epsilon does not hold; None without an epsilon.
        note: the task's own.
    """

    CONSTANTS: ClassVar = {"plan": "messages"}
    protocol: str
    steps: tuple[str, ...]
    epsilon: str | None = None
    delta: str | None = None
    note: str = ""

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        require_range("the number of steps in a plan", len(self.steps), 1, MAX_STEPS)
        for name in (self.protocol, *self.steps):
            if not _NAME.fullmatch(name):
                raise InvalidValueError(
                    f"a protocol or step is named by up to 40 small letters, digits, spaces and -, got "
                    f"{name!r:.80}"
                )
        if (self.epsilon is None) != (self.delta is None):
            raise InvalidValueError(f"epsilon {self.epsilon} does not go with delta {self.delta}; give both")
        for name, text in (("epsilon", self.epsilon), ("delta", self.delta)):
            if text is not None and not is_positive(require_decimal(name, text)):
                raise InvalidValueError(f"{name} is above zero, got {text}")


@dataclass(frozen=True, slots=True)
class Message:
    """What a member has sent in one step: a `body` and the hashes of its `parts`, or else a `refusal`."""

    body: bytes = b""
    parts: tuple[bytes, ...] = ()
    refusal: str = ""

    def __post_init__(self) -> None:
        require_range("the length of a message's body", len(self.body), 0, MAX_BODY_BYTES)
        require_range("the number of a message's parts", len(self.parts), 0, MAX_PARTS)
        if any(len(digest) != _HASH_BYTES for digest in self.parts):
            raise InvalidValueError(f"a message names each part by a hash of {_HASH_BYTES} bytes")
        is_ascii_text = self.refusal.isascii() and self.refusal.isprintable()
        if not is_ascii_text or len(self.refusal) > MAX_REFUSAL_BYTES:
            raise InvalidValueError(
                f"a refusal has up to {MAX_REFUSAL_BYTES} printable ASCII signs, got {self.refusal!r:.80}"
            )
        if self.refusal and (self.body or self.parts):
            raise InvalidValueError("a refusal has no body and no parts")

    def to_bytes(self) -> bytes:
        """Return the bytes that stand in an entry in place of its values."""
        header = _HEADER.pack(len(self.refusal), len(self.parts))
        return header + self.refusal.encode("ascii") + b"".join(self.parts) + self.body

    @classmethod
    def from_bytes(cls, data: bytes) -> Message:
        """Read a message; InvalidValueError: the bytes are none."""
        if len(data) < _HEADER.size:
            raise InvalidValueError(f"a message has at least {_HEADER.size} bytes, got {len(data)}")
        refusal_bytes, part_count = _HEADER.unpack_from(data)
        parts_start = _HEADER.size + refusal_bytes
        body_start = parts_start + part_count * _HASH_BYTES
        if len(data) < body_start:
            raise InvalidValueError(f"a message of {len(data)} bytes announces {body_start} before its body")
        starts = range(parts_start, body_start, _HASH_BYTES)
        return cls(
            body=data[body_start:],
            parts=tuple(data[start : start + _HASH_BYTES] for start in starts),
            refusal=data[_HEADER.size : parts_start].decode("latin-1"),
        )


@dataclass(frozen=True, slots=True)
class Content:
    """A message with its `parts` themselves, as its sender writes it and its receivers read it."""

    body: bytes = b""
    parts: tuple[bytes, ...] = ()
    refusal: str = ""

    @classmethod
    def refusing(cls, reason: str) -> Content:
        """Return a refusal; a long reason is cut, and what is not ASCII becomes a question mark."""
        text = "".join(sign if sign.isascii() and sign.isprintable() else "?" for sign in reason)
        return cls(refusal=text[:MAX_REFUSAL_BYTES])

    def message(self) -> Message:
        """Return the message that names these parts; InvalidValueError: it exceeds a limit."""
        for part in self.parts:
            require_range("the length of a message's part", len(part), 1, MAX_PART_BYTES)
        return Message(self.body, tuple(map(keccak, self.parts)), self.refusal)


@dataclass(frozen=True, slots=True, kw_only=True)
class MessageLog:
    """The certified messages of a plan.

    Attributes:
        plan: the plan.
        context: 32 bytes that name the federation and its plan; a proof that binds them serves no other.
        steps: for each certified step, its messages by their senders' registry indices.
        sizes: the declared size of each member, by registry index; one that has left keeps its size.
        present: the members that have not left.
        read_part: returns a part by its hash. It raises NotFoundError only for a member that has left.
    """

    plan: MessagePlan
    context: bytes
    steps: tuple[Mapping[int, Message], ...]
    sizes: tuple[int, ...]
    present: frozenset[int]
    read_part: Callable[[bytes], bytes]

    @property
    def is_complete(self) -> bool:
        """Whether every step of the plan is certified."""
        return len(self.steps) == len(self.plan.steps)

    def content(self, step: int, member: int) -> Content:
        """Return what a member has sent in a certified step; raises what `read_part` raises."""
        message = self.steps[step][member]
        return Content(message.body, tuple(map(self.read_part, message.parts)), message.refusal)

    def messages(self) -> Iterator[tuple[int, int, Message]]:
        """Yield step, sender and message, in the order of the steps and then of the registry."""
        for step, sent in enumerate(self.steps):
            for member, message in sorted(sent.items()):
                yield step, member, message
