"""What both verifiers and the report say of histories that the chain's host has made up."""

import json
from dataclasses import replace

import pytest
from support.chain.generated_blocks import on_a_chain
from support.harness.node_processes import called
from support.histories.audited_federation import Walk
from support.histories.chartered import CONTRACT
from support.histories.second_verifier import refusal, runtime_code, second_verifier, verify_bundle

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import EpochProposed, OwnershipTransferred, QuorumSigned
from ledgerfed.protocol.signature import sign_digest
from ledgerfed.protocol.transition import Fault
from ledgerfed.report.page import report_page

NAMES = ("north", "south", "east", "west", "far")
HEIR = keccak(b"another owner")[-20:]
UNCONFIRMED = "UNCONFIRMED: no quorum has signed the conviction of "
OVERTURNED = ", or that the certificate of round 1 is overturned"
NO_VOTE = "NO VOTE: the owner alone seated the committee of "
NO_QUORUM = "has no quorum, while the contract is its own owner"


@pytest.fixture
def exported(tmp_path):
    """Return what exports a walk with proofs of its blocks, and gives the bundle's path."""

    def export(walk):
        write_bundle(walk.history(), tmp_path / "bundle.zip")
        return tmp_path / "bundle.zip"

    return export


def after_round_one(**options):
    walk = Walk(**options)
    walk.run_round()
    return walk


def taken_back():
    """Two challenges without proof follow the certificate of round 1."""
    walk = after_round_one(owner=CONTRACT)
    walk.dispute(2, round_number=1)
    walk.dispute(3, round_number=1)
    return walk


def committee_of_one():
    """Member 0 becomes the whole committee without a vote, and certifies round 3."""
    walk = after_round_one()
    walk.propose(walk.change(committee=(0,)))
    walk.seal()
    walk.abort()
    walk.open_epoch()
    walk.late = False  # there is no second relayer
    walk.run_round()
    return walk


def by_quorum(walk, digest, decided):
    """Let three members sign a decision; `decided` makes its event at a place."""
    signatures = tuple(sign_digest(key, digest) for key in walk.keys[:3])
    walk._append((QuorumSigned(walk._place(), 0, signatures), decided(walk._place(1))), walk.standing)


def choose_owner(walk, owner):
    previous = walk.now.owner
    by_quorum(walk, walk.now.owner_digest(owner), lambda at: OwnershipTransferred(at, previous, owner))


def open_announced(walk):
    walk.run_round()
    walk.open_epoch()


def second_notes(bundle):
    return [found for status, found in second_verifier().verify(bundle) if status == "NOTE"]


def test_a_round_that_was_taken_back_is_named_wherever_the_verdict_is(exported):
    walk = taken_back()
    bundle = exported(walk)
    report = verify_bundle(bundle, TrustInputs(block_hash=walk.history().head.hash))
    said = f"{UNCONFIRMED}member 2, member 3{OVERTURNED}"
    assert report.verdict.startswith(f"VERIFIED: 1 rounds, 0 certified; {said}. ")
    assert said in report.own_verdict
    assert second_notes(bundle) == [f"{UNCONFIRMED}member 2{OVERTURNED}", f"{UNCONFIRMED}member 3"]

    for options in ((), ("--details",)):
        ended = called("audit", "verify", str(bundle), *options)
        assert (ended.code, said in ended.out.splitlines()[-1]) == (0, True)
        assert ended.out.count("(unconfirmed: no quorum has signed this)") == 2
    document = json.loads(called("audit", "verify", str(bundle), "--json").out)
    assert said in document["verdict"]
    assert [dispute["unconfirmed"] for dispute in document["disputes"]] == [True, True]

    page = report_page(report, NAMES)
    assert f"{UNCONFIRMED}east, west{OVERTURNED}" in page
    assert "holds proof" not in page
    assert "Nobody was convicted" not in page


def test_of_two_results_the_one_behind_a_false_conviction_is_unconfirmed_or_has_another_checkpoint(exported):
    shown_to_one = verify_bundle(exported(after_round_one(owner=CONTRACT)))
    assert shown_to_one.verdict.startswith("VERIFIED: 1 rounds, 1 certified. ")
    trust = TrustInputs(checkpoint=shown_to_one.checkpoint.transcript)

    shown_to_others = after_round_one(owner=CONTRACT)
    shown_to_others.dispute(3, round_number=1)
    bundle = exported(shown_to_others)
    assert f"{UNCONFIRMED}member 3{OVERTURNED}" in verify_bundle(bundle).verdict
    assert verify_bundle(bundle, trust).failure.number == 12

    # Validators that execute no block sign the second result. Only another member's hash shows that.
    shown_to_others.certify()
    assert verify_bundle(exported(shown_to_others), trust).failure.number == 12


def test_the_next_certificate_confirms_a_true_challenge(exported):
    walk = after_round_one(owner=CONTRACT)
    walk.dispute(3, round_number=1)
    walk.certify()
    report = verify_bundle(bundle := exported(walk))
    assert report.verdict.startswith("VERIFIED: 1 rounds, 1 certified. ")
    assert [dispute["unconfirmed"] for dispute in report.document()["disputes"]] == [False]
    assert second_notes(bundle) == []
    page = report_page(report, NAMES)
    assert "holds proof that west broke" in page
    assert "unconfirmed" not in page.lower()


def test_a_certificate_confirms_what_came_before_it_also_once_it_is_overturned(exported):
    walk = after_round_one(nodes=5)
    walk.dispute(4, round_number=1)
    walk.certify()
    walk.dispute(0b111, Fault.WRONG_MEDIAN, 1)
    report = verify_bundle(bundle := exported(walk))
    assert [dispute.unconfirmed for dispute in report.disputes] == [False, True]
    said = f"{UNCONFIRMED}member 0, member 1, member 2{OVERTURNED}"
    assert (said in report.verdict, second_notes(bundle)) == (True, [said])


def test_a_conviction_before_any_certificate_is_unconfirmed(exported):
    walk = Walk()
    walk.dispute(3)
    report = verify_bundle(bundle := exported(walk))
    assert f"; {UNCONFIRMED}member 3. " in report.verdict
    assert second_notes(bundle) == [f"{UNCONFIRMED}member 3"]


def test_a_contract_that_owns_itself_gets_no_committee_of_one(exported):
    # The host's chain has a contract that obeys the host, and names itself as its owner.
    walk = committee_of_one()
    history = walk.history()
    events = [
        replace(event, owner=CONTRACT) if isinstance(event, OwnershipTransferred) else event
        for event in history.events
    ]
    walk.history = lambda: on_a_chain(replace(history, events=tuple(events)))
    report = verify_bundle(bundle := exported(walk))
    assert report.verdict.startswith("REJECTED at step 6")
    assert NO_QUORUM in report.verdict
    assert NO_QUORUM in str(refusal(bundle))


@pytest.mark.parametrize("act", [Walk.propose_owner, Walk.accept_ownership])
def test_nobody_takes_over_a_contract_whose_owner_has_renounced(exported, act):
    walk = Walk()
    walk.propose_owner(HEIR)
    choose_owner(walk, CONTRACT)
    act(walk, HEIR)
    assert NO_QUORUM in verify_bundle(bundle := exported(walk)).verdict
    assert NO_QUORUM in str(refusal(bundle))


@pytest.mark.parametrize("artifact", ["RoundLedger-1.json", "RoundLedger-2.json", "RoundLedger.json"])
def test_no_version_of_the_contract_can_call_itself(artifact):
    """So the rule on a contract that owns itself refuses no true history."""
    push1, push32, static_call = 0x60, 0x7F, 0xFA
    create, call, call_code, delegate_call, create2 = 0xF0, 0xF1, 0xF2, 0xF4, 0xF5
    code, place, opcodes = bytes.fromhex(runtime_code(artifact)[2:]), 0, set()
    while place < len(code):
        opcodes.add(opcode := code[place])
        place += 1 + (opcode - push1 + 1 if push1 <= opcode <= push32 else 0)
    assert static_call in opcodes  # as for ecrecover; it can log no event
    assert not opcodes & {create, call, call_code, delegate_call, create2}


def test_a_committee_that_an_owner_seated_alone_is_named_wherever_the_verdict_is(exported):
    walk = committee_of_one()
    bundle = exported(walk)
    said = f"{NO_VOTE}epoch 1 (member 0)"
    assert second_notes(bundle) == [said]
    ended = called("audit", "verify", str(bundle))
    assert ended.code == 0
    assert ended.out.splitlines()[-1].startswith(f"VERIFIED: 3 rounds, 2 certified; {said}. ")
    document = json.loads(called("audit", "verify", str(bundle), "--json").out)
    assert [epoch["seated_by_owner"] for epoch in document["epochs"]] == [False, True]

    genesis, head = walk.now.genesis.transcript, walk.history().head.hash
    page = report_page(verify_bundle(bundle, TrustInputs(genesis_transcript=genesis, block_hash=head)), NAMES)
    assert "Verified, with reservations" in page
    assert f"{NO_VOTE}epoch 1 (north)" in page


@pytest.mark.parametrize(
    ("changes", "is_named"),
    [({"rekeys": [2]}, True), ({"rekeys": [4]}, False), ({"joins": 1}, False), ({"min_updates": 3}, False)],
)
def test_an_owner_seats_a_committee_only_by_changing_its_keys(exported, changes, is_named):
    walk = Walk(nodes=5)
    walk.propose(walk.change(**changes))
    open_announced(walk)
    report = verify_bundle(bundle := exported(walk))
    assert report.passed, report.verdict
    assert (NO_VOTE in report.verdict, bool(second_notes(bundle))) == (is_named, is_named)


def test_a_committee_for_which_a_quorum_voted_is_not_named_and_the_next_one_is(exported):
    walk = Walk(nodes=5, owner=CONTRACT)
    change = walk.change(committee=(0, 1, 2, 4))
    by_quorum(walk, walk.now.change_digest(change), lambda at: EpochProposed(at, 1, change))
    open_announced(walk)
    choose_owner(walk, HEIR)
    walk.propose(walk.change(committee=(0, 1)))
    open_announced(walk)
    said = f"{NO_VOTE}epoch 2 (member 0, member 1)"
    assert f"; {said}. " in verify_bundle(bundle := exported(walk)).verdict
    assert second_notes(bundle) == [said]


def test_a_change_that_the_owner_announced_before_it_renounced_still_opens_and_is_named(exported):
    walk = Walk()
    walk.propose(walk.change(committee=(0,)))
    choose_owner(walk, CONTRACT)
    open_announced(walk)
    report = verify_bundle(exported(walk))
    assert report.verdict.startswith(f"VERIFIED: 1 rounds, 1 certified; {NO_VOTE}epoch 1 (member 0). ")
