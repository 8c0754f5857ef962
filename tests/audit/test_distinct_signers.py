"""Both verifiers count members, not signatures: one that is repeated or made anew completes no quorum."""

from __future__ import annotations

from dataclasses import replace

import pytest
from btclib_secp256k1 import recovery
from support.chain.signatures import with_high_s
from support.histories.audited_federation import Walk
from support.histories.second_verifier import second_verifier
from support.histories.sum_walk import SumWalk

from ledgerfed.audit.trust import TrustInputs
from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.opened_sum import OpenedSum
from ledgerfed.protocol.replay.events import EpochProposed, OwnershipTransferred, QuorumSigned
from ledgerfed.protocol.signature import recover_address
from ledgerfed.protocol.typed_data import certificate_digest, change_digest, owner_digest

THIRD = ["another member", "repeated", "signed again", "twin"]
"""What follows the signatures of members 0 and 1, where three are needed."""


def three(walk, digest, third):
    first, second, honest = (Walk._sign(walk, member, digest) for member in range(3))
    signature, parity = recovery.sign(digest, walk.keyring[walk.now.members[1]], keccak(b"another nonce"))
    again = signature + bytes([27 + parity])
    assert (again != second, recover_address(digest, again)) == (True, walk.now.members[1])
    return first, second, dict(zip(THIRD, (honest, second, again, with_high_s(second)), strict=True))[third]


@pytest.mark.parametrize("third", THIRD)
def test_a_certificate(verify, third):
    walk = Walk()
    walk.seal()
    walk.score()
    walk._sign = lambda member, digest: three(walk, digest, third)[member]
    walk.certify(signers=(0, 1, 2))
    assert verify(walk.history()).passed == (third == THIRD[0])


@pytest.mark.parametrize("third", THIRD)
@pytest.mark.parametrize("motion", ["epoch", "owner"])
def test_a_motion(verify, motion, third):
    walk, heir = Walk(), keccak(b"heir")[-20:]
    change = walk.change(joins=1)
    if motion == "epoch":
        digest = change_digest(walk.federation, 0, 0, change.hash())
        decided = EpochProposed(walk._place(1), 1, change)
    else:
        digest = owner_digest(walk.federation, 0, 0, heir)
        decided = OwnershipTransferred(walk._place(1), walk.now.owner, heir)
    walk._append((QuorumSigned(walk._place(), 0, three(walk, digest, third)), decided), walk.standing)
    assert verify(walk.history()).passed == (third == THIRD[0])


@pytest.mark.parametrize("third", THIRD)
def test_an_anchor(verify, third):
    walk = Walk()
    walk.run_round()
    digest = certificate_digest(walk.federation, 1, walk.now.transcript)
    anchor = Anchor(1, walk.now.transcript, three(walk, digest, third))
    assert verify(walk.history(), TrustInputs(anchors=(anchor,))).passed == (third == THIRD[0])


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("third", THIRD)
@pytest.mark.parametrize("named", [1, 2])
def test_a_roster(verify, monkeypatch, third, named):
    """The third vote names the holder that has signed before, or one that has not."""
    walk, digests = SumWalk(), {}

    def remembered(member, digest):
        digests[signature := Walk._sign(walk, member, digest)] = digest
        return signature

    def with_third(opened):
        first, second, last = opened.votes[:3]
        signature = three(walk, digests[first.signature], third)[2]
        return replace(opened, votes=(first, second, replace(last, index=named, signature=signature)))

    walk._sign, walk.sum_lie = remembered, with_third
    with monkeypatch.context() as forger:
        forger.setattr(OpenedSum, "__post_init__", lambda _: None)
        walk.run_round()
    assert verify(walk.history()).passed == ((third, named) == (THIRD[0], 2))


def test_the_second_verifier_counts_neither_repeats_nor_strangers():
    assert second_verifier().enough([0, 1, 2], range(4), 3)
    assert not second_verifier().enough([0, 1, 1, 9], range(4), 3)
