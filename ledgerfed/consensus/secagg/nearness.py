"""A zero-knowledge proof that a member's update x agrees with the opened total S that it was part of.

|2x - S|^2 = |S|^2 - 4 <x, S - x>. So a bound on that norm is a lower bound on the inner product of x with
the sum of the others, and shows nothing else, not even the length of x. Commitments add: anybody derives the
commitment to 2x - S from the one to x, and `norm_proof` bounds it.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from itertools import zip_longest

from ledgerfed.consensus.secagg.claims import passing
from ledgerfed.consensus.secagg.norm_proof import proof_claims, prove, slack_of
from ledgerfed.consensus.secagg.pedersen import combine, decode_points, public_product
from ledgerfed.consensus.secagg.scalars import decode, encode, expand
from ledgerfed.consensus.secagg.terms import MAX_RADIUS, Terms
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Block, Nearness


def prove_near(
    terms: Terms, member: int, claim: Nearness, values: Sequence[int], blinding: bytes, seed: bytes
) -> bytes:
    """Return the proof that goes with an entry under these `terms`; `seed` is secret.

    `values` and `blinding` open the claim's commitment. InvalidValueError: the claim is false.
    """
    own, statement = _statement(terms, member, claim)
    shifted = [2 * x - s for x, s in zip_longest(values, claim.total, fillvalue=0)]
    opening = [2 * decode(blinding, 1)[0], *shifted]
    secret = expand(32, b"nearness secret", seed, statement, encode(opening))
    return prove(own, statement, opening, slack_of(own, shifted), secret)


@lru_cache(maxsize=256)
def is_near(terms: Terms, member: int, claim: Nearness, proof: bytes) -> bool:
    """Return whether a proof holds; malformed bytes are refused like false ones."""
    own, statement = _statement(terms, member, claim)
    if len(proof) != own.public_bytes - own.commitment_bytes:
        return False
    try:
        (committed,) = decode_points(claim.commitment, 1)
        shifted = combine([(2, committed), (-1, public_product([0, *claim.total]))])
        if shifted is None:
            return False
        claims = proof_claims(own, statement, shifted, proof)
    except InvalidValueError:
        return False
    return member in passing({member: claims}, public_product)


def _statement(terms: Terms, member: int, claim: Nearness) -> tuple[Terms, bytes]:
    """Return the terms of the proof, and the hash that binds it to batch, member and claim."""
    blocks = Block(len(claim.total), claim.radius), Block(claim.size - len(claim.total), MAX_RADIUS)
    own = Terms(terms.hash(), blocks, terms.holders)
    return own, expand(32, b"nearness", own.hash(), encode([member, *claim.total]), claim.commitment)
