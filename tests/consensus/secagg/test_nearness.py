"""A proof of nearness holds for one true claim about one commitment, and travels in an entry."""

from dataclasses import replace

import pytest
from support.consensus.dealings import SEED, TERMS

from ledgerfed.consensus.secagg import is_near, nearness, prove_near
from ledgerfed.consensus.secagg.norm_proof import slack_of
from ledgerfed.consensus.secagg.pedersen import commit
from ledgerfed.consensus.secagg.scalars import encode
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Entry, Nearness, decode_entry, encode_entry
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.leaf import Opening

VALUES, BLINDING = (30, -20, 7, -9), 12345
CLAIM = Nearness(commit([BLINDING, *VALUES]), size=4, total=(63, -44), radius=5)
"""2x - total is (-3, 4), so the claim is just true."""


def proof_of(claim):
    return prove_near(TERMS, 1, claim, VALUES, encode([BLINDING]), SEED)


@pytest.fixture(scope="module")
def proof():
    return proof_of(CLAIM)


def test_a_claim_that_is_just_true_is_proved(proof):
    assert CLAIM.holds_for(VALUES)
    assert is_near(TERMS, 1, CLAIM, proof)


def test_a_total_of_zeros_can_be_claimed_of():
    claim = replace(CLAIM, total=(0, 0), radius=73)
    assert is_near(TERMS, 1, claim, proof_of(claim))


@pytest.mark.threat("H10")
def test_h10_a_claim_that_is_just_false_is_not_proved_even_without_the_provers_own_check(monkeypatch):
    false = replace(CLAIM, radius=4)
    assert not false.holds_for(VALUES)
    with pytest.raises(InvalidValueError, match="longer than its radius 4"):
        proof_of(false)
    monkeypatch.setattr(nearness, "slack_of", lambda terms, values: slack_of(terms, [0, 4, *values[2:]]))
    assert not is_near(TERMS, 1, false, proof_of(false))


@pytest.mark.threat("H10")
def test_h10_other_values_than_the_committed_ones_prove_nothing():
    claim = replace(CLAIM, commitment=commit([BLINDING, -30, 20, 7, -9]))
    assert not is_near(TERMS, 1, claim, proof_of(claim))


def test_a_proof_is_bound_to_batch_member_and_total(proof):
    assert not is_near(replace(TERMS, context=b"another batch"), 1, CLAIM, proof)
    assert not is_near(TERMS, 2, CLAIM, proof)
    assert not is_near(TERMS, 1, replace(CLAIM, total=(60, -40)), proof)


def test_malformed_proofs_and_commitments_are_refused_like_false_ones(proof):
    for spoiled in (b"", proof[:-1], proof + b"\0", bytes(len(proof)), proof[:-32] + b"\xff" * 32):
        assert not is_near(TERMS, 1, CLAIM, spoiled)
    assert not is_near(TERMS, 1, replace(CLAIM, commitment=bytes(33)), proof)


def test_an_entry_with_a_proof_has_one_spelling():
    opening = Opening(1, 0, EMPTY, EMPTY, 20, EMPTY, SEED)
    entry = Entry(EMPTY, 20, SEED, votes=(-3,), public=b"", proof=b"proof")
    payload = encode_entry(entry)
    assert decode_entry(payload + b"dealt", opening) == replace(entry, public=b"dealt")
    without_a_proof = payload[:46] + bytes(4) + b"dealt"
    for spoiled in (without_a_proof, *(payload[:end] for end in range(len(payload)))):
        with pytest.raises(InvalidValueError):
            decode_entry(spoiled, opening)
