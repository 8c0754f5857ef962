"""The audit of an intersection sum: both verifiers refuse the same histories, and name the same members."""

import json
import re
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from support.histories.intersection_walk import (
    PLAN,
    POINTS,
    REPLY,
    honest_steps,
    ids_of,
    new_walk,
    scores_using,
    walk_with,
)
from support.histories.second_verifier import refusal, second_verifier
from support.linked_tables import MAKERS, NO_POINT, false_tables, true_table

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.claims import Standing
from ledgerfed.audit.report import Status
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.consensus.intersection.layout import ANSWERS, RECEIPTS, REPLIES, SCORES, STEPS, TABLE
from ledgerfed.protocol.messages import Content
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.summary import summary_lines

NAMES = ("wearables", "north", "south", "west")
NO = Content.refusing("no")
NO_TABLE = Content.refusing("the service has lost its keys")
"""A stand-in where the table does not matter, since its proofs take seconds."""
WITHOUT_REPLIES = {**{(REPLIES, hospital): NO for hospital in (1, 2, 3)}, (SCORES, 0): scores_using()}


def context():
    return new_walk().messages.context


def findings_of_both(report, tmp_path):
    """Return what members did, by step and member, once the second verifier has said the same."""
    assert report.passed, report.verdict
    first = {(finding.step, finding.member): finding.what for finding in report.messages.findings}
    lines = (line for _, line in second_verifier().verify(tmp_path / "bundle.zip"))
    matches = filter(None, (re.match(r"in the step '(\w+)', member (\d) ([^;]+)", line) for line in lines))
    assert {(STEPS.index(match[1]), int(match[2])): match[3] for match in matches} == first
    return first


def standings(report):
    return {claim.about: claim.standing for claim in report.claims}


@pytest.mark.slow
def test_an_honest_study_verifies_and_its_report_says_what_nobody_can_check(
    verify, tmp_path, monkeypatch, capsys
):
    monkeypatch.setattr(second_verifier(), "PARTS_PER_LINE", 1)
    report = verify(walk_with(true_table(context())).history())
    assert findings_of_both(report, tmp_path) == {}
    content = json.loads(json.dumps(report.document()))["messages"]["intersection_sum"]
    assert content == {"rows": 128, "replied": [1, 2, 3], "used": [1, 2, 3]}
    assert {standings(report)[about] for about in ("table", "replies", "used")} == {Standing.PROVED}
    uncheckable = {standings(report)[about] for about in ("linkage", "noise", "outcomes", "fit", "keys")}
    assert uncheckable == {Standing.UNCHECKABLE}

    page = report_page(report, NAMES)
    body = " ".join("".join(ElementTree.fromstring(page).find("body").itertext()).split())
    summary = "\n".join(summary_lines(report, NAMES.__getitem__))
    for text in (body, summary):
        assert "experimental, and has had no outside review" in text
        assert "epsilon 3 is for the hospitals' patients. It does not protect the service" in text
    for text in (body, summary, "\n".join(report.lines())):
        assert not re.search(r"(?<!intersection )\bsums?\b|\btotals?\b|restart|in the open", text)
    assert "The service's keys open rows, replies and scores" in body
    assert pdf_of(page).startswith(b"%PDF")

    told = []
    verify_bundle(tmp_path / "bundle.zip", row_progress=lambda *rows: told.append(rows))
    assert told[-1] == (128, 128)
    assert "verified 64 of 128 rows of the table" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(MAKERS.keys() - {"a refusal"}))
def test_a_false_table_fails_both_verifiers_and_names_who_refused_and_who_replied(verify, tmp_path, name):
    changes = {(ANSWERS, 1): NO, (REPLIES, 1): NO, (ANSWERS, 3): NO, (REPLIES, 3): NO}
    failure = verify(walk_with(false_tables(context())[name], changes, steps=3).history()).failure
    assert failure.number == 20
    assert failure.found.startswith("the table of the service, node 0, is false: ")
    assert re.search(
        "refused it: node 1, node 3. Hospitals that replied all the same.*: node 2$", failure.found
    )
    assert re.search(r"member 0, is false: .*\[1, 3\].*\[2\]$", str(refusal(tmp_path / "bundle.zip")))


def test_a_table_that_is_cut_short_fails_although_everybody_replied(verify):
    report = verify(walk_with(Content(b"no keys", (b"no rows",))).history())
    assert "refused it: none" in report.verdict
    assert report.verdict.endswith("node 1, node 2, node 3")
    assert "Check 20, messages of the plan, failed" in report_page(report)


@pytest.mark.slow
def test_the_refusal_of_a_true_table_and_a_lost_hospital_are_named(verify, tmp_path):
    walk, (table, answers, *_) = new_walk(), honest_steps(true_table(context()))
    walk.send(table)
    walk.remove(3)
    for contents in (answers | {1: NO}, {1: NO, 2: REPLY}, {0: scores_using(2)}, {}):
        walk.send(contents)
    report = verify(walk.history(without=ids_of(3).parts))
    assert findings_of_both(report, tmp_path) == {
        (ANSWERS, 1): "refused a table whose proofs hold",
        (REPLIES, 1): "sent a refusal",
    }
    assert standings(report)["table"] is Standing.PROVED
    assert "INCOMPLETE: it lacks 1 part" in report.verdict
    assert "north refused a table whose proofs hold" in report_page(report, NAMES)


@pytest.mark.parametrize("has_service_left", [False, True])
def test_a_table_with_a_lacking_part_is_never_passed(verify, tmp_path, has_service_left):
    walk = walk_with(Content(b"keys", (b"rows", b"false rows")), steps=1)
    if has_service_left:
        walk.remove(0)
    report = verify(walk.history(without=[b"false rows"]))
    assert report.steps[-1].status is Status.SKIPPED
    assert standings(report)["table"] is Standing.NOT_CHECKED
    assert "INCOMPLETE" in report.verdict
    assert "No table of the service was verified." in report_page(report)
    second = [*second_verifier().verify(tmp_path / "bundle.zip")]
    assert [status for status, line in second if "service's table" in line] == ["SKIPPED"]


def test_a_service_cannot_hide_a_part_of_its_table_by_leaving_after_the_replies(verify):
    walk = walk_with(Content(b"keys", (b"rows", b"false rows")), steps=3)
    walk.remove(0)
    assert verify(walk.history(without=[b"false rows"])).verdict.startswith("REJECTED at step 8")


def test_a_refusal_in_place_of_the_table_proves_no_table_and_a_reply_to_it_is_named(verify, tmp_path):
    report = verify(walk_with(NO_TABLE, {(REPLIES, 1): NO, (REPLIES, 3): NO}, steps=3).history())
    findings = findings_of_both(report, tmp_path)
    assert findings[TABLE, 0] == "sent a refusal"
    assert findings[REPLIES, 2] == "replied although the service had sent no table"
    assert standings(report)["table"] is Standing.NOT_CHECKED


MALFORMED = {
    "too few ids": (TABLE, 2, Content(bytes(32), (b"".join(POINTS[:3]),)), "ids"),
    "ids out of order": (TABLE, 2, Content(bytes(32), (b"".join(POINTS[3::-1]),)), "ids"),
    "an id that is no point": (TABLE, 2, Content(bytes(32), (NO_POINT + b"".join(POINTS[:3]),)), "ids"),
    "answers to a stranger": (ANSWERS, 0, Content(b"\0\4", ids_of(1).parts), "answers"),
    "answers without points": (ANSWERS, 0, Content(b"\0\1"), "answers"),
    "an empty reply": (REPLIES, 2, Content(), "reply"),
    "a reply with a part": (REPLIES, 2, replace(REPLY, parts=(b"more",)), "reply"),
    "a reply with no point": (REPLIES, 2, Content(NO_POINT + REPLY.body[33:]), "reply"),
    "a summary that names the service": (SCORES, 0, Content(bytes(38)), "scores"),
    "a repeated score": (SCORES, 0, replace(scores_using(), parts=(bytes(34),)), "scores"),
}


@pytest.mark.parametrize("name", MALFORMED)
def test_a_malformed_message_is_a_finding_of_both_verifiers(verify, tmp_path, name):
    step, member, content, what = MALFORMED[name]
    walk = walk_with(NO_TABLE, WITHOUT_REPLIES | {(step, member): content}, steps=step + 1)
    findings = findings_of_both(verify(walk.history()), tmp_path)
    assert findings.pop((step, member)).endswith(f"malformed {what}")
    assert {*findings.values()} == {"sent a refusal"}


BREACHES = {
    "an early reply": ({(ANSWERS, 2): REPLY}, "node 2 sent content in the step 'answers'"),
    "a second reply": ({(SCORES, 2): REPLY}, "node 2 sent content in the step 'scores'"),
    "a reply in a part": ({(RECEIPTS, 1): Content(parts=(REPLY.body,))}, "node 1 sent content in the step"),
    "a reply after a refusal": ({(ANSWERS, 3): NO}, "node 3 refused the service's table, and then replied"),
    "a used refusal": ({(REPLIES, 1): NO}, "says that it used a reply of node 1"),
    "a used malformed reply": ({(REPLIES, 1): Content(b"x")}, "says that it used a reply of node 1"),
    "a used stranger": ({(SCORES, 0): scores_using(1, 9)}, "says that it used a reply of node 9"),
}


@pytest.mark.parametrize("name", BREACHES)
def test_a_breach_of_the_rules_on_replies_fails_both_verifiers(verify, name):
    changes, words = BREACHES[name]
    failure = verify(walk_with(NO_TABLE, changes).history()).failure
    assert failure.number == 20
    assert words in failure.found


def test_a_plan_cannot_take_the_protocols_name_for_other_steps(tmp_path):
    write_bundle(new_walk(replace(PLAN, steps=STEPS[:3])).history(), tmp_path / "bundle.zip")
    assert "the steps of an intersection sum" in verify_bundle(tmp_path / "bundle.zip").verdict
    assert "the steps of an intersection sum" in str(refusal(tmp_path / "bundle.zip"))
