"""Deals an update, and checks proofs, shares and sums (verifiable secret sharing: Pedersen 1991).

The public part of a dealing is the commitments C_0, C_1 .. to the coefficients of its polynomial, then the
proof that C_0 holds a bounded update. The share of seat j opens the sum of (j + 1)^k C_k. Commitments add, so
the same equation checks a holder's part of a sum; the total opens the sum of the members' C_0.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from operator import index
from typing import Final

from ledgerfed.consensus.secagg.claims import Claim, Product, difference, passing
from ledgerfed.consensus.secagg.norm_proof import proof_claims, prove, slack_of
from ledgerfed.consensus.secagg.pedersen import (
    Point,
    add,
    commit,
    decode_points,
    public_product,
    secret_product,
)
from ledgerfed.consensus.secagg.scalars import decode, derive, encode, expand, signed
from ledgerfed.consensus.secagg.shamir import powers, share_of
from ledgerfed.consensus.secagg.terms import Terms
from ledgerfed.errors import InvalidValueError

SEED_BYTES: Final = 32


@dataclass(frozen=True, slots=True)
class Dealing:
    """What a member publishes, and the secret `shares` by seat."""

    public: bytes
    shares: tuple[bytes, ...] = field(repr=False)


def deal(terms: Terms, member: int, values: Sequence[int], seed: bytes) -> Dealing:
    """Return a member's dealing; the same arguments give the same bytes.

    `seed` is 32 secret bytes from the system's generator. It is hashed with the other arguments, so a seed
    that is used again repeats no nonce. InvalidValueError: the values do not fit the terms.
    """
    if len(seed) != SEED_BYTES:
        raise InvalidValueError(f"a seed has {SEED_BYTES} bytes, got {len(seed)}")
    if len(values) != terms.size:
        raise InvalidValueError(f"an update has {terms.size} numbers under these terms, got {len(values)}")
    update = list(map(index, values))  # an array's integers would overflow
    return dealing_of(terms, member, update, slack_of(terms, update), seed)


def dealing_of(
    terms: Terms, member: int, update: Sequence[int], slack: Sequence[int], seed: bytes
) -> Dealing:
    """Return the dealing of a witness that the caller has checked."""
    secret = expand(32, b"dealer", seed, terms.hash(), encode([member, *update, *slack]))
    opening = [*derive(1, b"blinding", secret), *update]
    higher = (derive(len(opening), b"coefficient", secret, encode([k])) for k in range(terms.threshold - 1))
    coefficients = [opening, *higher]
    commitments = b"".join(map(commit, coefficients))
    proof = prove(terms, _statement(terms, member, commitments), opening, slack, secret)
    shares = tuple(share_of(terms, seat, coefficients) for seat in range(terms.holders))
    return Dealing(commitments + proof, shares)


def valid_proofs(terms: Terms, publics: Mapping[int, bytes]) -> frozenset[int]:
    """Return the members whose public parts prove a bounded update. A process checks each one once."""

    def claims_of(member: int) -> list[Claim]:
        public, end = publics[member], terms.commitment_bytes
        commitment = _commitments(terms, public)[0]
        return proof_claims(terms, _statement(terms, member, public[:end]), commitment, public[end:])

    name = terms.hash()
    known = {m: _verdicts(expand(32, b"public", name, encode([m]), public)) for m, public in publics.items()}
    new = [member for member, verdicts in known.items() if not verdicts]
    passed = _passing(new, claims_of, public_product)
    for member in new:
        known[member].add(member in passed)
    return frozenset(member for member, verdicts in known.items() if True in verdicts)


def valid_shares(
    terms: Terms, seat: int, publics: Mapping[int, bytes], shares: Mapping[int, bytes]
) -> frozenset[int]:
    """Return the members whose shares for a seat agree with their commitments; proofs are not checked."""

    def claims_of(member: int) -> list[Claim]:
        return [_share_claim(terms, seat, shares[member], _commitments(terms, publics[member]))]

    return _passing(shares.keys() & publics.keys(), claims_of, secret_product)


def valid_parts(terms: Terms, publics: Mapping[int, bytes], parts: Mapping[int, bytes]) -> frozenset[int]:
    """Return the seats whose parts are their shares of the sum over all `publics`."""
    try:
        summed = _summed(terms, publics)
    except InvalidValueError:
        return frozenset()
    return _passing(parts, lambda seat: [_share_claim(terms, seat, parts[seat], summed)], public_product)


def is_sum(terms: Terms, publics: Mapping[int, bytes], total: Sequence[int], blinding: bytes) -> bool:
    """Return whether `total` is the sum of the updates behind all `publics`; proofs are not checked."""
    if len(total) != terms.size or any(signed(value) != value for value in total):
        return False
    try:
        claim = Claim([*decode(blinding, 1), *total], [(1, _summed(terms, publics)[0])])
    except InvalidValueError:
        return False
    return difference(claim, public_product) is None


def forget_proofs() -> None:
    """Have every proof checked again, as a measurement of the cost needs it."""
    _verdicts.cache_clear()


@lru_cache(maxsize=4096)
def _verdicts(_digest: bytes) -> set[bool]:
    """Return the place for the verdict on a public part; it is empty until the proof has been checked."""
    return set()


def _passing(
    keys: Iterable[int], claims_of: Callable[[int], list[Claim]], product: Product
) -> frozenset[int]:
    claims = {}
    for key in keys:
        try:
            claims[key] = claims_of(key)
        except InvalidValueError:  # malformed bytes are refused like false ones
            continue
    return passing(claims, product)


def _statement(terms: Terms, member: int, commitments: bytes) -> bytes:
    return expand(32, b"statement", terms.hash(), encode([member]), commitments)


def _commitments(terms: Terms, public: bytes) -> list[bytes]:
    if len(public) != terms.public_bytes:
        raise InvalidValueError(f"a public part has {terms.public_bytes} bytes, got {len(public)}")
    return decode_points(public[: terms.commitment_bytes], terms.threshold)


def _summed(terms: Terms, publics: Mapping[int, bytes]) -> list[Point]:
    if not publics:
        raise InvalidValueError("a sum needs at least one update")
    return list(map(add, zip(*(_commitments(terms, public) for public in publics.values()), strict=True)))


def _share_claim(terms: Terms, seat: int, share: bytes, commitments: Sequence[Point]) -> Claim:
    return Claim(decode(share, terms.size + 1), list(zip(powers(terms, seat), commitments, strict=True)))
