"""A zero-knowledge proof that each block of a committed update x has at most its radius as Euclidean norm.

1. The prover finds nine numbers s for each block with |x|^2 + |s|^2 = radius^2, draws masks y, and commits to
   (s, y) as D.
2. It shows u = R (x, s) + y for a random matrix R (`projection`). So every number is below 2^112, the squares
   cannot wrap around, and the equations of step 1 hold in the integers.
3. Random weights fold all equations into one, in w = (x, s, y): <square, w^2> + <linear, w> = constant.
4. A Sigma protocol proves that one (as in Bünz et al. 2018, section 4.1, without their compression; after
   Groth 2009). The answer is z = a + e w for uniform a. The equation at z is a
   polynomial in the challenge e, whose square term vanishes if and only if w satisfies it; T0 and T1 commit
   to the other two terms.

Each challenge is a hash of the statement and all messages before it (Fiat and Shamir 1986; for several
rounds, Attema, Fehr and Klooß 2022). They show that a forger can split its search over the rounds of a
protocol that is repeated in parallel. That gains nothing here: each of the three challenges by itself lets a
false claim through with probability 2^-128 at most, however few of the equations are false.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import count, islice
from math import isqrt
from operator import mul

from ledgerfed.consensus.secagg.claims import Claim
from ledgerfed.consensus.secagg.pedersen import POINT_BYTES, commit, decode_points
from ledgerfed.consensus.secagg.projection import PROJECTION_BYTES, ROWS, Matrix, fold_rows, project, subsets
from ledgerfed.consensus.secagg.scalars import decode, derive, dot, encode, expand, integers, weights
from ledgerfed.consensus.secagg.terms import PROOF_POINTS, SQUARES, Terms
from ledgerfed.errors import InvalidValueError


@dataclass(frozen=True, slots=True)
class _Equation:
    square: Sequence[int]
    linear: Sequence[int]
    constant: int


def slack_of(terms: Terms, values: Sequence[int]) -> list[int]:
    """Return the numbers that fill each block to its radius; InvalidValueError: a block is too long."""
    slack, rest = [], iter(values)
    for index, block in enumerate(terms.blocks):
        left = block.radius**2 - sum(value * value for value in islice(rest, block.size))
        if left < 0:
            raise InvalidValueError(
                f"block {index} of the update is longer than its radius {block.radius}; clip it, then round "
                "towards zero"
            )
        for _ in range(SQUARES):
            slack.append(isqrt(left))
            left -= slack[-1] ** 2
    return slack


def prove(
    terms: Terms, statement: bytes, opening: Sequence[int], slack: Sequence[int], secret: bytes
) -> bytes:
    """Return the proof for the commitment to `opening`, which the hash `statement` binds.

    All randomness follows from `secret`, which must serve no other statement.
    """
    for attempt in count():
        coins = expand(32, b"attempt", secret, encode([attempt]))
        masks = integers(expand(ROWS * PROJECTION_BYTES, b"masks", coins), PROJECTION_BYTES)
        extra = [*derive(1, b"extra", coins), *slack, *masks]
        D = commit(extra)
        matrix = subsets(terms.width, statement + D)
        if shown := project(matrix, [*opening[1:], *slack], masks):
            break
    equation = _fold(terms, statement + D, matrix, shown)
    a, b = derive(len(opening), b"a", coins), derive(len(extra), b"b", coins)
    witness, nonce = [*opening[1:], *extra[1:]], a[1:] + b[1:]
    weighted = list(map(mul, equation.square, nonce))
    blinding0, blinding1 = derive(2, b"t", coins)
    T0 = commit([blinding0, dot(weighted, nonce)])
    T1 = commit([blinding1, 2 * dot(weighted, witness) + dot(equation.linear, nonce)])
    head = D + commit(a) + commit(b) + T0 + T1 + shown
    e = _challenge(statement, head)
    pairs = zip([*a, *b, blinding0], [*opening, *extra, blinding1], strict=True)
    return head + encode(hiding + e * hidden for hiding, hidden in pairs)


def proof_claims(terms: Terms, statement: bytes, commitment: bytes, proof: bytes) -> list[Claim]:
    """Return what must hold if the proof is true; InvalidValueError: it is malformed."""
    points_end = PROOF_POINTS * POINT_BYTES
    head_end = points_end + ROWS * PROJECTION_BYTES
    *answers, blinding = decode(proof[head_end:], terms.width + ROWS + 3)
    D, A, B, T0, T1 = decode_points(proof[:points_end], PROOF_POINTS)
    equation = _fold(terms, statement + D, subsets(terms.width, statement + D), proof[points_end:head_end])
    e = _challenge(statement, proof[:head_end])
    za, zb = answers[: terms.size + 1], answers[terms.size + 1 :]
    z = za[1:] + zb[1:]
    value = dot(map(mul, equation.square, z), z) + e * dot(equation.linear, z) - e * e * equation.constant
    # Were the first two opened as one point, D could cancel what the commitment holds.
    return [
        Claim(za, [(1, A), (e, commitment)]),
        Claim(zb, [(1, B), (e, D)]),
        Claim([blinding, value], [(1, T0), (e, T1)]),
    ]


def _fold(terms: Terms, seed: bytes, matrix: Matrix, shown: bytes) -> _Equation:
    drawn = weights(ROWS + len(terms.blocks), b"fold", seed, shown)
    of_rows, of_blocks = drawn[:ROWS], drawn[ROWS:]
    square = [g for g, block in zip(of_blocks, terms.blocks, strict=True) for _ in range(block.size)]
    square += [g for g in of_blocks for _ in range(SQUARES)] + [0] * ROWS
    radii = dot(of_blocks, (block.radius**2 for block in terms.blocks))
    constant = radii + dot(of_rows, integers(shown, PROJECTION_BYTES))
    return _Equation(square, fold_rows(matrix, of_rows) + of_rows, constant)


def _challenge(statement: bytes, head: bytes) -> int:
    return derive(1, b"challenge", statement, head)[0]
