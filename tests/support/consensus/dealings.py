"""Small dealings, honest and forged."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from unittest.mock import patch

from ledgerfed.consensus.secagg import Dealing, Terms, add_shares, deal, norm_proof
from ledgerfed.consensus.secagg.dealing import dealing_of
from ledgerfed.consensus.secagg.projection import ROWS, Matrix
from ledgerfed.consensus.secagg.scalars import ORDER, decode, dot, encode
from ledgerfed.protocol.entry import Block

RADIUS = 1 << 24
TERMS = Terms(b"tests", (Block(2, RADIUS), Block(2, RADIUS)), 4)
SEED = bytes(range(32))


def values_of(member: int) -> list[int]:
    return [member, -member, 1, 0]


@cache
def honest(member: int, terms: Terms = TERMS) -> Dealing:
    return deal(terms, member, values_of(member), SEED)


def publics_of(members: Sequence[int], terms: Terms = TERMS) -> dict[int, bytes]:
    return {member: honest(member, terms).public for member in members}


def parts_of(members: Sequence[int], terms: Terms = TERMS) -> dict[int, bytes]:
    seats = range(terms.holders)
    return {seat: add_shares(terms, [honest(m, terms).shares[seat] for m in members]) for seat in seats}


def moved(share: bytes, by: int, at: int = -1) -> bytes:
    """Return well-formed scalars, of which one is changed."""
    scalars = decode(share, len(share) // 32)
    scalars[at] += by
    return encode(scalars)


def rows_of(matrix: Matrix) -> list[list[int]]:
    return [[byte >> row % 8 & 1 for byte in matrix[row // 8]] for row in range(ROWS)]


def forged(
    terms: Terms, member: int, update: Sequence[int], slack: Sequence[int], seed: bytes = SEED
) -> Dealing:
    """Return the dealing of a prover that skips its own checks, and cuts its projections to fit."""

    def cut_to_fit(matrix: Matrix, numbers: Sequence[int], masks: Sequence[int]) -> bytes:
        width = norm_proof.PROJECTION_BYTES
        sums = (dot(row, numbers) + mask for row, mask in zip(rows_of(matrix), masks, strict=True))
        return b"".join((total % ORDER % 256**width).to_bytes(width) for total in sums)

    with patch.object(norm_proof, "project", cut_to_fit):
        return dealing_of(terms, member, update, slack, seed)
