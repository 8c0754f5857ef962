"""The proof accepts every bounded update, and no other."""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.consensus.dealings import RADIUS, SEED, TERMS, forged, honest, publics_of, rows_of

from ledgerfed.consensus.secagg import Terms, deal, dealing, norm_proof, valid_proofs
from ledgerfed.consensus.secagg import terms as sizes
from ledgerfed.consensus.secagg.projection import MARGIN, PROJECTION_BYTES, ROWS, fold_rows, project, subsets
from ledgerfed.consensus.secagg.scalars import ORDER, cut, dot, encode, integers, weights
from ledgerfed.consensus.secagg.terms import MAX_RADIUS, MAX_WIDTH
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Block


def accepted(public: bytes, terms: Terms = TERMS, member: int = 0) -> bool:
    return valid_proofs(terms, {member: public}) == {member}


def forgery(first: list[int], slack: int, seed: bytes = SEED) -> bytes:
    """Return a public part with this witness for the first block, and a true one for the second."""
    return forged(TERMS, 0, [*first, 0, 0], [slack, *[0] * 8, RADIUS, *[0] * 8], seed).public


def root(value: int) -> int | None:
    """Return a square root modulo the order, which is 1 more than 64 times an odd number."""
    odd = (ORDER - 1) // 64
    first, unit = pow(value, (odd + 1) // 2, ORDER), pow(7, odd, ORDER)
    return next((r for k in range(64) if ((r := first * unit**k % ORDER) ** 2 - value) % ORDER == 0), None)


HUGE = next(v for v in range(10**6 * RADIUS, 10**6 * RADIUS + 99) if root(RADIUS**2 - v * v))
WRAP = root(RADIUS**2 - HUGE**2)
WRAPPED = pytest.mark.parametrize("witness", [([HUGE, WRAP], 0), ([HUGE, 0], WRAP)], ids=["update", "slack"])


@pytest.mark.parametrize(
    ("blocks", "values"),
    [
        (TERMS.blocks, [0, 0, 0, 0]),
        (TERMS.blocks, [-RADIUS, 0, 0, RADIUS]),
        ((Block(1, 500),) * 8, [-500, 500, 0, 1, 2, 3, 4, 499]),
        ((Block(1, 0), Block(2, MAX_RADIUS)), [0, -MAX_RADIUS, 0]),
        ((Block(2, MAX_RADIUS),), np.array([1 << 30, -(1 << 30)], np.int32)),
    ],
)
def test_zero_and_exactly_the_radius_pass(blocks, values):
    terms = replace(TERMS, blocks=blocks)
    made = deal(terms, 0, values, SEED)
    assert accepted(made.public, terms)
    assert len(made.public) == terms.public_bytes
    assert [len(share) for share in made.shares] == [terms.share_bytes] * terms.holders


@pytest.mark.parametrize(
    ("values", "seed", "said"),
    [
        ([RADIUS, 1, 0, 0], SEED, "block 0 of the update is longer than its radius"),
        ([0, 0, 0], SEED, "4 numbers under these terms, got 3"),
        ([0, 0, 0, 0], b"short", "32 bytes, got 5"),
    ],
)
def test_a_dealer_says_what_does_not_fit(values, seed, said):
    with pytest.raises(InvalidValueError, match=said):
        deal(TERMS, 0, values, seed)


@pytest.mark.parametrize(
    "change",
    [
        {"holders": 1},
        {"holders": 14},
        {"blocks": ()},
        {"blocks": (Block(0, 1),)},
        {"blocks": (Block(1, -1),)},
        {"blocks": (Block(1, MAX_RADIUS + 1),)},
        {"blocks": (Block(MAX_WIDTH - 8, 1),)},
    ],
)
def test_terms_outside_the_proofs_limits_cannot_be_made(change):
    with pytest.raises(InvalidValueError):
        replace(TERMS, **change)


def test_the_limits_leave_no_room_to_wrap_around_or_to_leak():
    assert MAX_WIDTH * (256**PROJECTION_BYTES) ** 2 < ORDER
    assert MAX_WIDTH * MAX_RADIUS < MARGIN


def test_nine_squares_fill_every_block():
    hardest = 3  # the least number that takes three squares; each next one takes one more
    for _ in range(3, sizes.SQUARES + 1):
        hardest += ((hardest + 1) // 2) ** 2
    assert hardest > MAX_RADIUS**2


def test_the_forger_passes_with_a_true_witness():
    assert accepted(forgery([RADIUS, 0], 0))


@pytest.mark.threat("H4")
def test_one_more_than_the_squared_radius_is_refused_though_the_other_block_is_empty():
    assert not accepted(forgery([RADIUS, 1], 0))
    borrowed = forged(TERMS, 0, [RADIUS, RADIUS, 0, 0], [0] * 18)  # true of both blocks together
    assert not accepted(borrowed.public)


@pytest.mark.threat("H4")
@WRAPPED
@pytest.mark.parametrize("tries", [3, pytest.param(50, marks=pytest.mark.slow)])
def test_a_million_radii_that_wrap_around_are_refused(witness, tries):
    assert not any(accepted(forgery(*witness, seed=encode([k]))) for k in range(tries))


@WRAPPED
def test_they_pass_once_projections_may_have_any_size(witness, monkeypatch):
    for module in (norm_proof, sizes):
        monkeypatch.setattr(module, "PROJECTION_BYTES", 32)
    assert accepted(forgery(*witness))
    dealing.forget_proofs()


@pytest.mark.threat("H4")
def test_a_proof_serves_one_member_under_one_set_of_terms():
    public = honest(0).public
    assert accepted(public)
    assert not accepted(public, member=1)
    assert not accepted(public, replace(TERMS, context=b"another batch"))
    assert not accepted(public, replace(TERMS, holders=5))
    assert not accepted(public, replace(TERMS, blocks=(Block(2, RADIUS), Block(2, RADIUS + 1))))


@pytest.mark.threat("H4")
def test_every_field_of_a_public_part_is_bound():
    public, points = honest(0).public, TERMS.faults + 6
    answers = len(public) - 32 * (TERMS.width + ROWS + 3)
    signs = [33 * k for k in range(points)]  # the other sign gives a point too
    scalars = [answers + 32 * k + 31 for k in (0, 1, TERMS.size + 1, TERMS.size + 2, TERMS.width + 2)]
    for at in [*signs, 33 * points, answers - 1, *scalars, len(public) - 1]:
        assert not accepted(public[:at] + bytes([public[at] ^ 1]) + public[at + 1 :]), at
    for other in (b"", public[:-1], public + b"\0", bytes(33) + public[33:], public[:-32] + b"\xff" * 32):
        assert not accepted(other)


@pytest.mark.parametrize("false", [(), (0,), (4,), (1, 2), (0, 1, 2, 3, 4)])
def test_false_proofs_are_found_among_true_ones(false):
    dealing.forget_proofs()
    publics = publics_of(range(5)) | {member: honest(member + 1).public for member in false}
    assert valid_proofs(TERMS, publics) == set(range(5)) - set(false)


def test_a_proof_is_checked_once(monkeypatch):
    publics = publics_of(range(2)) | {2: honest(0).public}
    assert valid_proofs(TERMS, publics) == {0, 1}
    monkeypatch.delattr(dealing, "proof_claims")
    assert valid_proofs(TERMS, publics) == {0, 1}


@pytest.mark.threat("H1")
def test_a_seed_that_is_used_again_repeats_no_randomness():
    made = [
        honest(0),
        deal(TERMS, 0, [0, 0, 1, 1], SEED),
        deal(TERMS, 1, [0, 0, 1, 0], SEED),
        deal(replace(TERMS, context=b"next"), 0, [0, 0, 1, 0], SEED),
        deal(TERMS, 0, [0, 0, 1, 0], bytes(32)),
    ]
    points = [point for one in made for point in cut(one.public[: 7 * 33], 33)]
    scalars = [scalar for one in made for share in one.shares for scalar in cut(share, 32)]
    assert (len(set(points)), len(set(scalars))) == (len(points), len(scalars))
    assert deal(TERMS, 0, [0, 0, 1, 0], SEED) == made[0]
    assert repr(made[0].shares[0]) not in repr(made[0])


@pytest.mark.parametrize("mask", [MARGIN - 1, 256**PROJECTION_BYTES - MARGIN])
def test_a_projection_near_an_end_of_its_range_is_not_shown(mask):
    matrix = subsets(1, b"seed")
    assert project(matrix, [0], [MARGIN] * ROWS)
    assert not project(matrix, [0], [MARGIN] * (ROWS - 1) + [mask])


def test_a_prover_that_may_not_show_its_projections_begins_again_with_other_masks(monkeypatch):
    drawn = []

    def second_only(matrix, numbers, masks):
        drawn.append(masks)
        return project(matrix, numbers, masks) if len(drawn) > 1 else b""

    monkeypatch.setattr(norm_proof, "project", second_only)
    assert accepted(deal(TERMS, 0, [1, 2, 3, 4], SEED).public)
    assert set(drawn[0]).isdisjoint(drawn[1])


@given(st.lists(st.integers(-MAX_RADIUS, MAX_RADIUS), min_size=1, max_size=12), st.binary(max_size=4))
def test_projections_and_folded_rows_are_products_with_one_matrix(numbers, seed):
    matrix, factors = subsets(len(numbers), seed), weights(ROWS, b"test", seed)
    rows = rows_of(matrix)
    shown = integers(project(matrix, numbers, [2 * MARGIN] * ROWS), PROJECTION_BYTES)
    assert shown == [dot(row, numbers) + 2 * MARGIN for row in rows]
    assert fold_rows(matrix, factors) == [dot(column, factors) for column in zip(*rows, strict=True)]


def test_the_bytes_of_a_dealing_stay_the_same():
    made = honest(3)
    assert (
        sha256(made.public + b"".join(made.shares)).hexdigest()
        == "309e04dcd1bc2fb5e67b34b22218a5bee46ff96a1ffb4788cace86509a01145c"
    )
