"""The charter in a study's bundle: what both verifiers accept and refuse, and what the report shows."""

import json
import zipfile
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from support.histories.audited_federation import Walk, make_config
from support.histories.chartered import (
    ADDRESSES,
    BASIS,
    CONTRACT,
    KEYS,
    PROPOSAL,
    TIME,
    StudyWalk,
    answer,
    charter_of,
    signed_proposal,
)
from support.histories.plan_walk import STAKES, plan_config
from support.histories.second_verifier import second_verifier

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.claims import CHARTER, Standing
from ledgerfed.protocol.charter import Charter, Stance
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.replay.events import EpochProposed, OwnershipTransferred, QuorumSigned
from ledgerfed.protocol.signature import sign_digest
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.tasks.consortium.task import ConsortiumSettings

NAMES = ("north", "south", "east", "west", "far")
MARKUP = '<script>alert(1)</script> & <b>"bold"</b> <font size="99">'


def by_quorum(walk, digest, decided):
    """Let three members sign a decision; `decided` makes its event at a place."""
    signatures = tuple(sign_digest(key, digest) for key in KEYS[:3])
    walk._append((QuorumSigned(walk._place(), 0, signatures), decided(walk._place(1))), walk.standing)


def with_approval(index, signed):
    approvals = [*charter_of().approvals]
    approvals[index] = signed
    return replace(charter_of(), approvals=tuple(approvals))


@pytest.fixture(scope="module")
def study():
    """One round, a vote to close and a leave with reasons, a newcomer, and another owner."""
    walk = StudyWalk(charter_of(replace(PROPOSAL, purpose=MARKUP, predecessor=keccak(b"earlier"))))
    proposal = walk.charter.proposal
    change = walk.change(joins=1)
    by_quorum(walk, walk.now.change_digest(change), lambda at: EpochProposed(at, 1, change))
    walk.run_round()
    walk.open_epoch()
    heir = ADDRESSES[1]
    by_quorum(walk, walk.now.owner_digest(heir), lambda at: OwnershipTransferred(at, CONTRACT, heir))
    walk.propose_owner(ADDRESSES[2])
    walk.answers = answer(1, Stance.CLOSE, proposal), answer(3, Stance.LEAVE, proposal, reason=MARKUP)
    return walk.history()


def test_both_verifiers_prove_who_approved_and_say_what_they_do_not(study, verify, tmp_path):
    report = verify(study)
    assert report.passed, report.verdict
    assert report.steps[-1].number == CHARTER
    assert report.steps[-1].found.endswith("its own owner; 2 later answers; 1 later keys have not signed it")
    standing = {claim.about: claim.standing for claim in report.claims}
    assert (standing["charter"], standing["owner"]) == (Standing.PROVED, Standing.PROVED)
    assert standing["times"] is Standing.SIGNED
    assert {standing[about] for about in ("settings", "consortium", "answers")} == {Standing.NOT_CHECKED}
    second = [*second_verifier().verify(tmp_path / "bundle.zip")]
    assert ("PASS", "all 4 founding members signed the charter, and its contract owned itself") in second
    assert [line for status, line in second if status == "NOTE"] == [
        "member 1 later signed 'close'",
        "member 3 later signed 'leave'",
        "the key of member 4 since epoch 1 has not signed it",
        f"a quorum has handed the contract to the owner {to_hex(ADDRESSES[1])}",
    ]


def test_the_report_says_who_proposed_and_approved_what_and_when(study, verify):
    report = verify(study)
    told = json.loads(json.dumps(report.document()))["charter"]
    assert (told["purpose"], told["predecessor"]) == (MARKUP, to_hex(keccak(b"earlier")))
    assert (told["proposer"], told["time"]) == (to_hex(ADDRESSES[0]), TIME)
    assert [(one["member"], one["time"] - TIME) for one in told["approvals"]] == [
        (index, 600 * index) for index in range(4)
    ]
    assert [(one["member"], one["stance"]) for one in told["later_answers"]] == [(1, "close"), (3, "leave")]
    assert [one["member"] for one in told["unsigned"]] == [4]
    assert "member 2 approved at 2025-06-15 12:40 UTC: for 3 members or more" in report.lines()

    page = report_page(report, NAMES)
    body = ElementTree.fromstring(page)
    section = body.find(".//section[@id='charter']")
    rows = [["".join(cell.itertext()) for cell in row] for row in section.iter("tr")]
    assert rows[1] == ["north", "proposed: for 3 members or more", "2025-06-15 12:20 UTC"]
    assert rows[-1] == ["west", f"left: {MARKUP}", "2025-06-16 12:50 UTC"]
    words = "".join(section.itertext())
    assert "4 of the 5 invited members founded the study" in words
    assert "far joined in epoch 1; that key has not signed the charter" in words
    assert to_hex(keccak(b"earlier")) in words
    assert not [*body.iter("script"), *body.iter("font"), *body.iter("b")]
    assert pdf_of(page).startswith(b"%PDF")


def test_only_a_studys_bundle_has_the_fourth_format(study, bundle, tmp_path):
    write_bundle(study, tmp_path / "study.zip")
    for path, version, has_answers in ((tmp_path / "study.zip", 4, True), (bundle, 2, False)):
        with zipfile.ZipFile(path) as archive:
            assert json.loads(archive.read("manifest.json"))["format"] == f"ledgerfed-audit-bundle-{version}"
            assert ("answers.json" in archive.namelist()) == has_answers


OTHER = replace(PROPOSAL, purpose="To sell the riders' data.")
ELSEWHERE = replace(PROPOSAL, federation=Federation(1, b"\x01" * 20))
FALSE_CHARTERS = {
    "another purpose": (replace(charter_of(), signed=signed_proposal(OTHER)), "is to another proposal"),
    "a forged proposal": (replace(charter_of(), signed=signed_proposal(key=KEYS[1])), "the study proposal"),
    "a forged approval": (with_approval(2, answer(2, key=KEYS[0])), "the answer"),
    "a refusal": (with_approval(2, answer(2, Stance.DECLINE)), "has not approved"),
    "too few for a member": (with_approval(2, answer(2, least=5)), "for 5 members or more, and has 4"),
    "too few for the proposal": (charter_of(replace(PROPOSAL, least=5)), "for 5 members or more"),
    "a member without approval": (charter_of(members=range(3)), "the study was approved by"),
    "another member's approval": (charter_of(members=(0, 1, 2, 4)), "the study was approved by"),
    "one approval twice": (charter_of(members=(0, 1, 2, 2)), "once, in order"),
    "a member that is not invited": (charter_of(replace(PROPOSAL, invited=ADDRESSES[:3])), "has not invited"),
    "another name": (charter_of(replace(PROPOSAL, name="other")), "the name in the configuration"),
    "another task": (charter_of(replace(PROPOSAL, task="risk")), "the task in the configuration"),
    "another chain": (charter_of(ELSEWHERE), "the chain of the proposal"),
}


def refused(report, words):
    """The fixture `verify` has asked the second verifier, which must refuse it as well."""
    assert (report.failure.number, report.claims, report.charter) == (CHARTER, (), None)
    assert words in report.failure.found


@pytest.mark.threat("A6")
@pytest.mark.parametrize("lie", FALSE_CHARTERS)
def test_a_charter_that_is_not_the_studys_is_refused(verify, lie):
    charter, words = FALSE_CHARTERS[lie]
    refused(verify(StudyWalk(charter).history()), words)


@pytest.mark.parametrize(
    ("answers", "words"),
    [
        ([answer(1, Stance.LEAVE, key=KEYS[0])], "the answer"),
        ([answer(1, Stance.CLOSE, OTHER)], "is to another proposal"),
        ([answer(4, Stance.CLOSE)], "not founding members'"),
        ([answer(1, Stance.CLOSE)] * 2, "once each"),
        ([answer(2, Stance.CLOSE), answer(1, Stance.CLOSE)], "in their order"),
        ([answer(1, Stance.DECLINE, number=0)], "later answers"),
    ],
)
def test_a_false_later_answer_is_refused(verify, answers, words):
    refused(verify(replace(StudyWalk().history(), answers=tuple(answers))), words)


@pytest.mark.threat("A1")
def test_a_contract_with_an_owner_is_refused_also_if_its_first_event_hides_that(verify):
    refused(verify(StudyWalk(owner=ADDRESSES[0]).history()), "the first owner")
    walk = StudyWalk()
    walk.propose(walk.change(leaves=[3], committee=(0, 1, 2)))
    failure = verify(walk.history()).failure
    assert (failure.number, "EpochProposed in block 4: it has no quorum" in failure.found) == (6, True)


def test_a_roster_has_the_stakes_that_were_signed(verify):
    proposal, stakes = replace(PROPOSAL, name="plants", task="defects"), STAKES[:4]
    config = plan_config(hidden=False, stakes=stakes)

    def report_with(signed):
        approvals = (answer(index, proposal=proposal, stake=stake) for index, stake in enumerate(signed))
        return verify(StudyWalk(Charter(signed_proposal(proposal), tuple(approvals)), config).history())

    assert report_with(stakes).passed
    refused(report_with((*stakes[:3], DeclaredSize(stakes[3].size, allows_restart=False))), "other stakes")


def test_a_charter_can_be_neither_dropped_nor_swapped_nor_added(history, verify):
    told, other = StudyWalk().history(), charter_of(OTHER)
    rest = {digest: blob for digest, blob in told.blobs.items() if digest != charter_of().hash()}
    refused(verify(replace(told, blobs=rest)), "the charter")
    assert not verify(replace(told, blobs=rest | {other.hash(): other.to_bytes()})).passed
    for wrong in (replace(told, answers=None), replace(history, answers=())):
        assert "the format of a study" in verify(wrong).failure.found
    unnamed = Walk(replace(make_config(), name=PROPOSAL.name, basis=BASIS)).history()
    assert verify(replace(unnamed, blobs=told.blobs)).failure.number == 8


def test_a_consortium_without_rounds_has_a_bundle_of_its_members(verify):
    config = ConsortiumSettings(name="trial", members=4).configuration(4, 0.25)
    report = verify(Walk(config).history())
    assert report.verdict.startswith("VERIFIED: 0 rounds, 0 certified. The record is consistent")
    assert report.personal_data.holds == "members"
    assert {"studies"} == {"studies", "scores", "models", "data"} & {claim.about for claim in report.claims}
    assert "Each of its studies has a report of its own." in report_page(report)
