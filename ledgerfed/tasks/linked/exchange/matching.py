"""Matches patients with users by an oblivious pseudorandom function: RFC 9497's, on secp256k1.

Rules:
- both sides match the bytes of a row's name (`linked.model.ids`);
- a hospital keeps no state. A blinding factor follows from its secret and the name, and it finds an answer by
  looking the blinded id up in its own certified list;
- it fills its declared size with made-up names, and treats them as it treats patients. So neither its list
  nor its group operations show how many patients it has, or who is linked.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ledgerfed.consensus.intersection.ids import require_ids, require_points, split_answers
from ledgerfed.consensus.intersection.layout import HASH_BYTES, IDS_PER_PART, MOST_SIZE, TAG_BYTES
from ledgerfed.consensus.intersection.lists import encode_hospitals, join_items
from ledgerfed.consensus.intersection.table import BASE
from ledgerfed.consensus.secagg.scalars import ORDER, derive, encode, expand
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.messages import Content
from ledgerfed.tasks.linked.exchange.group import hash_to_point, multiply
from ledgerfed.tasks.linked.exchange.keys import ServiceKeys


@dataclass(frozen=True, slots=True)
class Pseudonym:
    """The function's output for a name.

    Attributes:
        tag: what stands beside the user's row, and beside its score.
        pad: the byte that hides its score.
    """

    tag: bytes
    pad: int = field(repr=False)


@dataclass(frozen=True, slots=True)
class AnsweredIds:
    """A hospital's certified list with the service's answers.

    Attributes:
        secret: the hospital's, from which its blinding factors follow.
        answers: the answer to each blinded id; there are as many as its declared size.
    """

    secret: bytes = field(repr=False)
    answers: Mapping[bytes, bytes] = field(repr=False)

    def unblind(self, names: Sequence[bytes]) -> list[Pseudonym]:
        """Return each name's pseudonym; a name that is not in the list gets one that matches no user.

        Raises:
            InvalidValueError: the names are repeated, or more than the declared size.
        """
        pseudonyms = []
        for name in _fill(self.secret, names, len(self.answers)):
            factor, blinded = _blind(self.secret, name)
            answer = self.answers.get(blinded, BASE)  # nobody else knows the factor, so BASE links nobody
            pseudonyms.append(_finalize(name, multiply(pow(factor, -1, ORDER), answer)))
        return pseudonyms[: len(names)]


def pseudonyms_of(keys: ServiceKeys, names: Sequence[bytes]) -> list[Pseudonym]:
    """Return the pseudonyms of the service's own users; InvalidValueError: a name is repeated."""
    _require_distinct(names)
    return [_finalize(name, multiply(keys.matching, hash_to_point(name))) for name in names]


def blind_ids(secret: bytes, names: Sequence[bytes], size: int) -> Content:
    """Return a hospital's first message; InvalidValueError: the names are repeated or more than `size`."""
    points = sorted(_blind(secret, name)[1] for name in _fill(secret, names, size))
    return Content(_check_value(secret), join_items(points, IDS_PER_PART))


def answer_ids(keys: ServiceKeys, asked: Mapping[int, Content], sizes: Sequence[int]) -> Content:
    """Return the answers to the hospitals' first messages; `sizes` are all members' declared sizes.

    The body names the hospitals that are answered. One whose list is malformed is not among them.
    """
    answered: list[int] = []
    parts: list[bytes] = []
    for hospital, content in sorted(asked.items()):
        try:
            points = require_ids(content, sizes[hospital])
        except InvalidValueError:  # that hospital and an audit find the same defect, and report it
            continue
        answered.append(hospital)
        parts += join_items([multiply(keys.matching, point) for point in points], IDS_PER_PART)
    return Content(encode_hospitals(answered), tuple(parts))


def read_answers(
    secret: bytes, asked: Content, answers: Content, index: int, sizes: Sequence[int]
) -> AnsweredIds:
    """Return the list that hospital `index` has `asked`, with its answers. No patient is read.

    Raises:
        VerificationError: a message is malformed, the hospital is left out, or its secret has changed.
    """
    try:
        blinded = require_ids(asked, sizes[index])
        parts_by_hospital = split_answers(answers, sizes)
        if index not in parts_by_hospital:
            raise VerificationError("the service has not answered this hospital's ids")
        points = require_points(parts_by_hospital[index], sizes[index])
    except InvalidValueError as error:
        raise VerificationError(str(error)) from error
    if asked.body != _check_value(secret):
        raise VerificationError("this hospital has blinded its ids with another node key than it has now")
    return AnsweredIds(secret, dict(zip(blinded, points, strict=True)))


def _fill(secret: bytes, names: Sequence[bytes], size: int) -> list[bytes]:
    """Return the names, and then made-up ones that nobody else can guess, `size` in all."""
    if not len(names) <= size <= MOST_SIZE:
        raise InvalidValueError(
            f"a declared size covers all {len(names):,} patients and is at most {MOST_SIZE:,}, got {size:,}"
        )
    _require_distinct(names)
    made_up = [expand(HASH_BYTES, b"linked padding", secret, encode([position])) for position in range(size)]
    return [*names, *made_up[len(names) :]]


def _require_distinct(names: Sequence[bytes]) -> None:
    if repeated := len(names) - len(set(names)):
        raise InvalidValueError(f"{repeated:,} of {len(names):,} ids are repeated; keep one row for each")


def _blind(secret: bytes, name: bytes) -> tuple[int, bytes]:
    """Return a name's blinding factor and its blinded id."""
    [factor] = derive(1, b"linked blind", secret, name)
    return factor, multiply(factor, hash_to_point(name))


def _finalize(name: bytes, point: bytes) -> Pseudonym:
    """The name is hashed in, so that no answer can give two patients one tag."""
    output = expand(TAG_BYTES + 1, b"linked tag", name, point)
    return Pseudonym(output[:TAG_BYTES], output[TAG_BYTES])


def _check_value(secret: bytes) -> bytes:
    return expand(HASH_BYTES, b"linked check", secret)
