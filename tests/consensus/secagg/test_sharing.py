"""Shares, parts and sums: the true ones open the exact sum, and the false ones are named."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations
from math import isqrt

import pytest
from btclib_secp256k1 import keys
from hypothesis import given, settings
from hypothesis import strategies as st
from support.consensus.dealings import SEED, TERMS, honest, moved, parts_of, publics_of

from ledgerfed.consensus.secagg import (
    Terms,
    add_shares,
    choose_roster,
    claims,
    deal,
    is_sum,
    open_sum,
    pedersen,
    valid_parts,
    valid_proofs,
    valid_shares,
)
from ledgerfed.consensus.secagg.buckets import bucket_sum
from ledgerfed.consensus.secagg.scalars import ORDER, decode, encode
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Block

MEMBERS = (0, 1, 2)
TOTAL = (3, -3, 3, 0)


def shares_for(seat: int) -> dict[int, bytes]:
    return {member: honest(member).shares[seat] for member in MEMBERS}


@st.composite
def sums(draw):
    shapes = st.builds(Block, st.integers(1, 4), st.integers(0, (1 << 31) - 1))
    blocks = tuple(draw(st.lists(shapes, min_size=1, max_size=3)))
    limits = [isqrt(block.radius**2 // block.size) for block in blocks for _ in range(block.size)]
    update = st.tuples(*(st.integers(-limit, limit) for limit in limits))
    terms = Terms(draw(st.binary(max_size=8)), blocks, draw(st.integers(4, 13)))
    updates = draw(st.dictionaries(st.integers(0, 1000), update, min_size=1, max_size=3))
    return terms, updates, draw(st.permutations(range(terms.holders)))[: terms.faults + 1]


@pytest.mark.ci
@settings(max_examples=12)
@given(sums())
def test_any_bounded_updates_open_to_their_exact_sum(drawn):
    terms, updates, seats = drawn
    made = {member: deal(terms, member, values, SEED) for member, values in updates.items()}
    publics = {member: one.public for member, one in made.items()}
    assert valid_proofs(terms, publics) == set(updates)
    assert valid_shares(terms, seats[0], publics, {m: made[m].shares[seats[0]] for m in made}) == set(made)
    parts = {seat: add_shares(terms, (one.shares[seat] for one in made.values())) for seat in seats}
    assert valid_parts(terms, publics, parts) == set(seats)
    total, blinding = open_sum(terms, parts)
    assert total == tuple(map(sum, zip(*updates.values(), strict=True)))
    assert is_sum(terms, publics, total, blinding)


@pytest.mark.threat("H5")
@pytest.mark.parametrize("holders", [4, 5, 7, 13])
def test_the_sum_is_exact_though_f_holders_lack_a_share_and_f_others_lie(holders):
    terms = replace(TERMS, holders=holders)
    f, true = terms.faults, parts_of(MEMBERS, terms)
    parts = {seat: moved(true[seat], 1) if seat < 2 * f else true[seat] for seat in range(f, holders)}
    right = valid_parts(terms, publics_of(MEMBERS, terms), parts)
    assert right == set(range(2 * f, holders))
    assert open_sum(terms, {seat: parts[seat] for seat in right})[0] == TOTAL


@pytest.mark.threat("H1")
def test_f_shares_fit_any_update():
    terms = replace(TERMS, holders=7)
    shares = dict(enumerate(honest(1, terms).shares))
    with pytest.raises(InvalidValueError, match="from 3 holders' parts, got 2"):
        open_sum(terms, {0: shares[0], 1: shares[1]})
    for pair in combinations(shares, 2):  # the degree is f, and no less
        line = open_sum(replace(terms, holders=6), {s: shares[s] for s in pair})[0] if 6 not in pair else ()
        assert all(abs(value) > 1 << 128 for value in line)


@pytest.mark.threat("H5")
@pytest.mark.parametrize(
    "spoil",
    [
        lambda share: moved(share, 1),
        lambda share: moved(share, 1, at=0),
        lambda _: honest(1).shares[0],
        lambda _: honest(0).shares[2],
        lambda share: bytes(len(share)),
        lambda share: share + bytes(32),
        lambda share: share[:-1],
        lambda _: b"",
    ],
    ids=["value", "blinding", "another seat's", "another member's", "zeros", "longer", "shorter", "empty"],
)
def test_a_false_share_costs_only_its_dealer(spoil):
    shares = shares_for(2)
    assert valid_shares(TERMS, 2, publics_of(MEMBERS), shares | {1: spoil(shares[1])}) == {0, 2}


@pytest.mark.threat("H5")
def test_false_shares_that_cancel_in_the_sum_are_refused(monkeypatch):
    shares = shares_for(0)
    shares |= {0: moved(shares[0], 5), 1: moved(shares[1], -5)}
    assert valid_shares(TERMS, 0, publics_of(MEMBERS), shares) == {2}
    monkeypatch.setattr(claims, "weights", lambda count, *_: [1] * count)
    assert valid_shares(TERMS, 0, publics_of(MEMBERS), shares) == {0, 1, 2}


def test_nothing_is_valid_without_commitments_or_a_seat():
    publics, parts = publics_of(MEMBERS), parts_of(MEMBERS)
    assert valid_shares(TERMS, 0, {0: publics[0], 1: b"no commitments"}, shares_for(0)) == {0}
    assert not valid_parts(TERMS, publics | {3: b""}, parts)
    assert not valid_parts(TERMS, {}, {0: bytes(TERMS.share_bytes)})
    assert not is_sum(TERMS, {}, (0, 0, 0, 0), bytes(32))
    total, blinding = open_sum(TERMS, parts)
    assert not valid_parts(TERMS, publics, {-1: blinding + encode(total), 4: parts[0]})
    with pytest.raises(InvalidValueError, match="the seats are 0 to 3, got -1"):
        open_sum(TERMS, {-1: parts[0], 1: parts[1]})


@pytest.mark.threat("H5")
def test_only_the_true_total_of_the_true_roster_is_the_sum():
    publics = publics_of(MEMBERS)
    total, blinding = open_sum(TERMS, parts_of(MEMBERS))
    assert is_sum(TERMS, publics, total, blinding)
    for other in ((3, -3, 3, 1), (3, -3, 3), (*TOTAL, 0), (3, -3, 3, ORDER), (3, ORDER - 3, 3, 0)):
        assert not is_sum(TERMS, publics, other, blinding)
    for other in (moved(blinding, 1), b"", blinding + b"\0", b"\xff" * 32):
        assert not is_sum(TERMS, publics, total, other)
    assert not is_sum(TERMS, publics_of(MEMBERS[1:]), total, blinding)


def test_commitments_that_add_up_to_the_point_at_infinity_hold_zeros():
    public = honest(0).public
    opposite = bytearray(public)
    opposite[0] ^= 1
    opposite[33] ^= 1
    publics, zeros = {0: public, 1: bytes(opposite)}, bytes(TERMS.share_bytes)
    assert valid_parts(TERMS, publics, {0: zeros, 1: moved(zeros, 1)}) == {0}
    assert is_sum(TERMS, publics, (0, 0, 0, 0), bytes(32))
    assert not is_sum(TERMS, publics, (0, 0, 0, 1), bytes(32))
    assert valid_proofs(TERMS, publics) == {0}


def test_a_scalar_has_one_encoding():
    assert decode((ORDER - 1).to_bytes(32), 1) == [ORDER - 1]
    with pytest.raises(InvalidValueError, match="below the order"):
        decode(ORDER.to_bytes(32), 1)


@given(st.lists(st.sampled_from([0, 1, -1, ORDER, -pedersen._SHIFT]) | st.integers(0, ORDER), max_size=5))
def test_secret_and_public_products_agree(opening):
    assert pedersen.secret_product(opening) == pedersen.public_product(opening)


@given(st.lists(st.tuples(st.integers(0, 70) | st.integers(0, ORDER), st.integers(0, 3)), max_size=80))
def test_buckets_agree_with_single_products_where_points_repeat_and_cancel(pairs):
    own = [pedersen.generator(0), pedersen.generator(1)]
    points = [*own, *map(keys.pubkey_negate, own)]
    scalars, parsed = [k for k, _ in pairs], [keys.parse(points[i]) for _, i in pairs]
    assert bucket_sum(scalars, parsed) == pedersen.combine((k, points[i]) for k, i in pairs)
    assert bucket_sum(scalars * 2, parsed + [keys.parse(points[i - 2]) for _, i in pairs]) is None


def test_zeros_of_a_secret_are_multiplied_like_other_numbers(monkeypatch):
    multiply, asked = pedersen.ecdh.shared_point, []
    monkeypatch.setattr(pedersen.ecdh, "shared_point", lambda *a, **k: asked.append(a) or multiply(*a, **k))
    pedersen.commit([7, 0, 0, 0])
    assert len(asked) == 4


def test_the_roster_is_what_the_same_holders_have():
    receipts = {0: frozenset({1, 2, 3}), 1: frozenset({1, 2, 4}), 2: frozenset({1, 2, 3, 4})}
    assert choose_roster(4, receipts) == (1, 2)
    assert choose_roster(4, receipts | {3: frozenset({1, 2, 3, 4})}) == (1, 2, 3)  # the first of two
    assert choose_roster(4, {0: receipts[0], 1: receipts[1], 4: receipts[2]}) == ()


@given(st.sampled_from([4, 6, 7]), st.dictionaries(st.integers(0, 6), st.frozensets(st.integers(0, 3))))
def test_no_longer_roster_has_enough_holders(holders, receipts):
    def held(members):
        having = [seat for seat, own in receipts.items() if seat < holders and own >= set(members)]
        return len(having) > 2 * ((holders - 1) // 3)

    roster = choose_roster(holders, receipts)
    assert not roster or held(roster)
    assert not any(map(held, combinations(range(4), len(roster) + 1)))
    assert roster == choose_roster(holders, dict(reversed(receipts.items())))
