"""A network's warnings of harm, and the gaps in that check, wherever a member or an auditor looks."""

from __future__ import annotations

import json
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from api.test_networks import new_lab  # noqa: F401
from support.harness.node_processes import called
from support.histories.harmful_walk import CLASSES, LARGE, HarmfulWalk
from support.histories.network_walk import NAMES

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file, write_federation_file
from ledgerfed.node.runtime.task import Seat
from ledgerfed.protocol.network.basis import PLAIN
from ledgerfed.protocol.score import GATED, ONE
from ledgerfed.report.page import report_page
from ledgerfed.results.network.harm import PLAIN_LOSS, harm_warnings
from ledgerfed.tasks.network.files import CERTIFIED
from ledgerfed.tasks.network.record import NetworkRecord
from ledgerfed.transport.peers_note import PeersNote

NAME = NAMES[LARGE]


@pytest.fixture(scope="module")
def serve(new_lab):  # noqa: F811
    def with_bundle(walk):
        lab = new_lab(walk)
        write_bundle(walk.history(), lab.directory / "bundle.zip")
        return lab

    return with_bundle


@pytest.fixture(scope="module")
def lab(serve):
    """Its last round has no score for the harmful member."""
    walk = HarmfulWalk().run_rounds(6)
    walk.large_score = GATED
    return serve(walk.run_rounds(1))


@pytest.fixture(scope="module")
def warning(lab):
    (only,) = harm_warnings(lab.walk.manifests(), NAMES.__getitem__)
    return {"node": LARGE, "member": NAME, "harm": only.harm, "rounds": [*only.rounds], "text": only.text}


def status(lab, *flags):
    return called("status", "--dir", str(lab.directory), *flags).out


def audit(lab, *flags):
    return called(
        "audit", "verify", str(lab.directory / "bundle.zip"), "--names", ",".join(NAMES), *flags
    ).out


def findings(lab):
    page = ElementTree.fromstring(report_page(verify_bundle(lab.directory / "bundle.zip"), NAMES))
    return ["".join(item.itertext()) for item in page.iterfind(".//section[@id='findings']//li")]


def before_code(text):
    return text.partition("`")[0].strip()


def test_status_begins_with_the_warning_and_names_the_loss_and_the_classes(lab, warning):
    text, document = status(lab), json.loads(status(lab, "--json"))
    assert text.splitlines()[1] == f"Warning: {warning['text']}."
    assert "committee scores by the refitted loss" in text
    assert CLASSES[1] in text
    assert document["warnings"] == [{"study": "five labs", **warning}]
    assert [document[key] for key in ("scoring_loss", "exempt", "classes")] == ["refitted", [], [*CLASSES]]


@pytest.mark.parametrize("path", ["/", "/model", "/results", f"/members/{LARGE}", "/studies/five labs"])
def test_pages_show_the_warning_with_the_name_as_text(lab, warning, path):
    assert before_code(warning["text"]) in lab.words(path)
    assert NAME not in lab.home.get(path).text


def test_another_members_page_has_no_warning(lab):
    assert "Warning" not in lab.words("/members/0")


def test_rest_has_the_warning_the_loss_and_the_classes(lab, warning):
    answer = lab.get("/network").json()
    assert (answer["warnings"], answer["cautions"], answer["exemptions"]) == ([warning], [], [])
    assert (answer["network"]["scoring_loss"], answer["network"]["classes"]) == ("refitted", [*CLASSES])
    assert lab.home.get("/v1/studies").json()["items"][0]["warnings"] == [warning["text"]]


def test_a_rejection_without_a_score_is_explained_by_the_running_mean(lab):
    verdict = lab.walk.manifests()[-1].verdicts[LARGE]
    assert (verdict.admitted, verdict.score) == (False, None)
    words = lab.words("/rounds/7")
    assert f"the running mean of its harm is {dict(verdict.measures)['harm'] / ONE:.1%}" in words
    assert "A score is minus the harm" in words


def test_an_audit_has_the_warning_in_its_verdict_and_as_its_first_finding(lab, warning):
    for text in (audit(lab), audit(lab, "--details")):
        assert f"Warning: {warning['text']}." in text
        assert "7 certified; 1 warning of harmful updates. " in text.splitlines()[-1]
    assert json.loads(audit(lab, "--json"))["warnings"] == [warning]
    assert findings(lab)[0].startswith(f"Warning: {before_code(warning['text'])}")


@pytest.mark.slow
def test_a_warning_is_logged_once_outlasts_a_restart_and_ends_as_a_caution(serve):
    walk = HarmfulWalk().run_rounds(2)
    walk.large_score = ONE // 8
    lab = serve(walk.run_rounds(36))
    home, manifests = lab.directory, walk.manifests()

    def logged(rounds):
        lines = []
        record = NetworkRecord(
            home, Seat(index=0, names=lambda: dict(enumerate(NAMES)), on_progress=lines.append)
        )
        for manifest in rounds:
            record.after_round(manifest)
        return [line for line in lines if "warning" in line.step + line.detail and NAME in line.detail]

    assert [line.step for line in logged(manifests)] == ["warning", "note"]
    assert f"Caution: {NAME} was warned of for updates between rounds 1 and " in status(lab)
    assert findings(lab)[0].startswith(f"Caution: {NAME} was warned of")
    assert "Warning" not in status(lab)
    assert [(line.step, line.round) for line in logged(manifests[5:6])] == [("warning", 6)]


@pytest.mark.slow
def test_an_exemption_without_a_vote_is_named_and_an_audit_remembers_one_that_has_ended(serve):
    lab = serve(HarmfulWalk().run_rounds(1).exempt_by_owner(LARGE).run_rounds(6))
    for text in (lab.words("/"), audit(lab), findings(lab)[1]):
        assert f"{NAME} is exempted by name by the owner without a vote" in text
    assert "was admitted although its recent updates raised" in lab.words(f"/members/{LARGE}")
    granted = {"node": LARGE, "member": NAME, "first_epoch": 1, "last_epoch": None, "by_owner": True}
    assert lab.get("/network").json()["exemptions"] == [granted]

    file = read_federation_file(lab.directory / FOUNDED)
    write_federation_file(lab.directory / FOUNDED, replace(file, configuration=lab.walk.standing.config))
    PeersNote(lab.directory, None).look({}, {"exempted_by_owner": [LARGE]}, {})
    assert json.loads(status(lab, "--json"))["exempt"] == [{"member": NAME, "by_owner": True}]
    assert f"Caution: {NAME} is exempted by name by the owner without a vote" in status(lab)

    later = serve(lab.walk.exempt_by_owner().run_rounds(1))
    assert "exempted" not in later.words("/")
    assert "in epoch 1 by the owner without a vote, until the end of epoch 1" in audit(later)


@pytest.mark.parametrize("rules", [8, 9, 10])
def test_rules_9_name_the_unchecked_member_and_rules_10_the_plain_loss(serve, rules):
    lab = serve(HarmfulWalk(rules, PLAIN).run_rounds(1))
    for text in (status(lab), audit(lab), lab.words("/"), " ".join(findings(lab))):
        assert (f"{NAME} has 40% of the examples" in text) == (rules == 9)
        assert (before_code(PLAIN_LOSS) in text) == (rules == 10)
        assert "Warning" not in text


def test_rounds_that_cannot_be_read_do_not_pass_for_harmless(serve):
    lab = serve(HarmfulWalk().run_rounds(1))
    (lab.directory / CERTIFIED).write_text("[")
    assert "it is not known whether a member does harm" in status(lab)
    assert "its rounds cannot be read" in lab.words("/studies/five labs")
