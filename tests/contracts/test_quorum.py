"""A quorum of the committee announces changes and replaces the owner; nobody can use its word twice."""

from dataclasses import replace

import pytest
from deployed_ledger import OWNER
from played_rounds import ANYBODY, as_tuple

from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.signature import sign_digest
from ledgerfed.protocol.typed_data import change_digest, owner_digest

CHANGE = Change(keccak(b"configuration of epoch 1"), 1, (0, 1, 2, 3))


def signed(ledger, digest):
    return b"".join(sign_digest(key, digest) for key in ledger.keys[:3])


def announce(ledger, federation=None, epoch=0, nonce=0, change=CHANGE):
    digest = change_digest(federation or ledger.federation, epoch, nonce, change.hash())
    return ledger.transact("propose_by_quorum", as_tuple(CHANGE), signed(ledger, digest), sender=ANYBODY)


def appoint(ledger, successor, epoch=0):
    digest = owner_digest(ledger.federation, epoch, 0, successor if any(successor) else OWNER)
    return ledger.transact("replace_owner", successor, signed(ledger, digest), sender=ANYBODY)


def test_signatures_hold_for_one_chain_contract_epoch_nonce_and_change(ledger, reverts):
    here = ledger.federation
    for wrong in (
        {"federation": replace(here, chain_id=here.chain_id + 1)},
        {"federation": replace(here, contract=ANYBODY)},
        {"epoch": 1},
        {"nonce": 1},
        {"change": replace(CHANGE, min_updates=2)},
    ):
        with reverts("a signer is not on the committee"):
            announce(ledger, **wrong)
    assert [log.name for log in announce(ledger).logs] == ["QuorumSigned", "EpochProposed"]
    with reverts("a signer is not on the committee"):
        announce(ledger)


def test_the_owner_announces_again_only_after_the_quorums_epoch_has_opened(ledger, reverts):
    announce(ledger)
    with reverts("a quorum has announced a change"):
        ledger.transact("propose", as_tuple(CHANGE), sender=OWNER)
    ledger.evm.block += 20
    ledger.transact("open_epoch", as_tuple(CHANGE), sender=ANYBODY)
    ledger.transact("propose", as_tuple(CHANGE), sender=OWNER)
    with reverts("a signer is not on the committee"):
        appoint(ledger, ANYBODY, epoch=0)


def test_another_owner_does_not_void_the_signatures_for_a_change(ledger, reverts):
    with reverts("the owner is the zero address"):
        appoint(ledger, VACANT)
    assert [log.name for log in appoint(ledger, ANYBODY).logs] == ["QuorumSigned", "OwnershipTransferred"]
    announce(ledger)
    assert (ledger.view("owner"), ledger.view("nonces")) == ("0x" + ANYBODY.hex(), (1, 1))


@pytest.mark.parametrize("decide", [announce, lambda ledger: appoint(ledger, ANYBODY)])
def test_no_quorum_changes_a_closed_federation(deploy_ledger, reverts, decide):
    with reverts("the federation is closed"):
        decide(deploy_ledger(owner=VACANT))


def test_the_views_follow_an_idle_round(ledger):
    end = ledger.state()["end"]
    ledger.evm.block = end + 15
    ledger.transact("propose", as_tuple(CHANGE), sender=OWNER)
    assert (ledger.relayer(), ledger.state()["notice"]) == (ledger.members[3], 2)


def test_a_quorum_removes_one_member_and_admits_another(ledger):
    change = replace(CHANGE, committee=(1, 2, 3, 4), indices=(0, 4), addresses=(VACANT, ANYBODY))
    digest = change_digest(ledger.federation, 0, 0, change.hash())
    ledger.transact("propose_by_quorum", as_tuple(change), signed(ledger, digest), sender=ANYBODY)
    ledger.evm.block += 20
    ledger.transact("open_epoch", as_tuple(change), sender=ANYBODY)
    assert (ledger.view("member", 0), ledger.node(ANYBODY)["seat"]) == ("0x" + VACANT.hex(), 4)
