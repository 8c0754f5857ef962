"""The audit of secure sums: both verifiers check them, whatever the committee signs, and reports say so."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.histories.risk_walk import NAMES
from support.histories.second_verifier import refusal, verify_bundle
from support.histories.sum_walk import CASES, SumWalk, eventful_sums, of_forecasts, of_risks, with_false_proof

import ledgerfed as lf
from ledgerfed.audit import decisions, verify
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.report import AuditReport, Status
from ledgerfed.cli import audit as commands
from ledgerfed.consensus.newton.totals import basis_in_force
from ledgerfed.consensus.secagg import dealing
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.transition import Fault
from ledgerfed.protocol.versions import RULES
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.provenance import lineage, model_provenance

OF_OPEN_UPDATES = re.compile(
    r"\bscor(e|es|ed)\b(?! commitments)|self-reported|members. votes|drift", re.IGNORECASE
)


@pytest.fixture(scope="module")
def walk() -> SumWalk:
    return eventful_sums()


@pytest.fixture(scope="module")
def bundle(walk: SumWalk, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("sums") / "bundle.zip"
    write_bundle(walk.history(), path)
    return path


@pytest.fixture(scope="module")
def report(bundle: Path) -> AuditReport:
    return verify_bundle(bundle)


def words_of(report: AuditReport) -> str:
    return " ".join("".join(ElementTree.fromstring(report_page(report, NAMES))[1].itertext()).split())


def test_three_more_steps_name_the_checks_of_a_secure_sum(report):
    assert [step.status for step in report.steps] == [Status.PASS] * 16
    assert report.steps[10].found == f"4 decisions under rules {RULES.version}, bit for bit"
    assert [step.found for step in report.steps[13:]] == [
        "17 hidden updates, each proved to be bounded",
        "4 rosters, the smallest of 4 members, each signed by a quorum of holders",
        "4 totals, each the sum of what its roster has committed to",
    ]


@pytest.mark.threat("H1")
def test_the_bundle_holds_no_share(walk, bundle):
    data = bundle.read_bytes()
    scalars = {share[at : at + 32] for share in walk.secrets for at in (0, len(share) - 32)}
    assert len(scalars) > 100
    assert not any(scalar in data or scalar.hex().encode() in data for scalar in scalars)


def test_each_proof_is_verified_once_and_progress_is_told(bundle, monkeypatch):
    checked, told, claims = [], [], dealing.proof_claims
    monkeypatch.setattr(dealing, "proof_claims", lambda *given: checked.append(given[1]) or claims(*given))
    dealing.forget_proofs()
    assert verify.verify_bundle(bundle, progress=lambda *done: told.append(done)).passed
    assert len(checked) == len(set(checked)) == 4 * len(NAMES)
    assert told == [(1, 4), (2, 4), (3, 4), (4, 4)]


def another_total(walk):
    walk.sum_lie = lambda opened: replace(opened, total=(opened.total[0] + 1, *opened.total[1:]))


def false_proof(walk):
    walk.entry_lie = with_false_proof(2)


def too_few_signatures(walk):
    walk.roster_signers = (0, 3)


def signatures_of_others(walk):
    walk.roster_signers = (0, 1, 4)


def a_signature_twice(walk):
    walk.sum_lie = lambda o: replace(o, votes=(*o.votes[:2], replace(o.votes[0], index=2)))


def too_small_a_roster(walk):
    return {"refused": dict.fromkeys((0, 1, 2), Reason.OFF_ROSTER)}


def an_earlier_entry(walk):
    walk.stale = (1,)


def an_earlier_entry_renamed(walk):
    walk.stale, walk.entry_lie = (1,), lambda _, entry: replace(entry, terms=walk.terms.hash())


def a_right_share_accused(walk):
    walk.false_holders, walk.part_of = (1,), lambda holder, parts: parts[holder]


def a_padded_share(walk):
    walk.false_holders, walk.part_of = (1,), lambda holder, parts: bytes(4096)


def one_roster_accused(walk):
    walk.sum_lie = lambda opened: replace(opened, double_votes=opened.votes[:1])


def no_sum(walk):
    return {"evidence_lie": lambda evidence: replace(evidence, opened=None)}


LIES = [
    (another_total, 16, "the total is not the sum of what the roster has committed to"),
    (false_proof, 14, "node 2 is on the roster despite V5:false-proof: it signed a false proof"),
    (too_few_signatures, 15, "2 holders signed the roster, 3 are needed"),
    (signatures_of_others, 15, "the roster is signed by node 4, which is no holder"),
    (a_signature_twice, 15, "the roster of holder 2"),
    (too_small_a_roster, 15, "the roster has 2 members, 3 are needed"),
    (
        an_earlier_entry,
        14,
        "node 1 is on the roster despite V4:wrong-base: it sent an entry for another batch",
    ),
    (an_earlier_entry_renamed, 14, "node 1 is on the roster despite V5:false-proof"),
    (a_right_share_accused, 16, "holder 1 is accused of a false share, and it is right"),
    (a_padded_share, 16, "holder 1 is accused of a share of 4096 bytes"),
    (one_roster_accused, 15, "holder 0 is accused of two rosters, and one is shown"),
    (no_sum, 16, "the evidence holds no sum"),
]
SECOND_OPINIONS = {
    another_total: "the total of round 2 is not its roster's sum",
    false_proof: "has a false proof",
    too_few_signatures: "only [0, 3] signed for the roster",
    signatures_of_others: "[0, 1, 4] signed for the roster",
    a_signature_twice: "who signed the roster",
    too_small_a_roster: "has too few members",
    an_earlier_entry: "the batch of member 1's entry",
    an_earlier_entry_renamed: "has a false proof",
    a_right_share_accused: "is accused of a share that is right",
    a_padded_share: "the length of a false share",
    one_roster_accused: "falsely accused of two rosters",
    no_sum: "whether a round has a secure sum",
}


@pytest.mark.ci
@pytest.mark.threat("H2", "H3", "H4", "H5")
@pytest.mark.parametrize(("lie", "step", "why"), LIES, ids=[lie.__name__ for lie, *_ in LIES])
def test_a_whole_lying_committee_is_refused_by_both_verifiers(verify, tmp_path, lie, step, why):
    """The batch before is given up, so the model and the last manifest are the same for both."""
    walk = SumWalk(of_risks(SecureSum()))
    walk.seal()
    walk.score()
    walk.abort()
    walk.run_round(**lie(walk) or {})
    found = verify(walk.history())
    assert (found.failure.number, found.privacy) == (step, None)
    assert found.failure.found.startswith(f"round 2: {why}")
    assert {s.status for s in (found.steps[10], *found.steps[13:]) if s.number != step} == {Status.SKIPPED}
    assert SECOND_OPINIONS[lie] in str(refusal(tmp_path / "bundle.zip"))
    assert "This bundle does not hold" in report_page(found)


def remodelled(outcome):
    theta = outcome.model.theta
    values = (theta.values[0] + 1, *theta.values[1:])
    return replace(outcome, model=replace(outcome.model, theta=replace(theta, values=values)))


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("lie", "what"),
    [
        (remodelled, "model"),
        (lambda outcome: replace(outcome, sums=replace(outcome.sums, cases=999)), "sums.cases"),
        (lambda outcome: replace(outcome, sums=replace(outcome.sums, state=(7,))), "sums.state"),
        (lambda outcome: replace(outcome, sums=replace(outcome.sums, totals=(7,))), "sums.totals"),
    ],
)
def test_a_right_sum_cannot_lead_to_another_outcome(verify, tmp_path, lie, what):
    walk = SumWalk(of_risks(SecureSum()))
    walk.run_round(outcome_lie=lie)
    assert verify(walk.history()).failure.found.startswith(f"round 1: {what} replays as")
    assert refusal(tmp_path / "bundle.zip") is not None


@pytest.mark.slow
@pytest.mark.integration
def test_other_processes_name_the_same_step(monkeypatch, tmp_path):
    monkeypatch.setattr(decisions, "CHUNK_OF_SUMS", 1)
    walk = SumWalk()
    walk.run_round()
    another_total(walk)
    walk.run_round()
    write_bundle(walk.history(), tmp_path / "bundle.zip")
    alone, together = (verify.verify_bundle(tmp_path / "bundle.zip", workers=workers) for workers in (1, 2))
    assert (together, together.failure.number) == (alone, 16)


def test_json_and_text_have_each_sum_the_batch_given_up_and_the_faults(report):
    privacy = json.loads(json.dumps(report.document(), allow_nan=False))["privacy"]
    assert [(s["round"], s["batch"], s["of_units"]) for s in privacy["sums"]] == [
        *((1, 1, True), (3, 2, False), (5, 4, False), (6, 5, False))
    ]
    second, third = privacy["sums"][1:3]
    assert (second["roster"], second["signers"], second["cases"]) == ([0, 1, 2, 3], [0, 1, 2], 4 * CASES + 6)
    assert [(f["node"], f["fault"]) for f in third["faults"]] == [
        *((4, "false proof"), (1, "false share"), (2, "two rosters"))
    ]
    assert (privacy["given_up"], privacy["differential_privacy"]) == ([{"round": 4, "batch": 3}], None)
    lines = "\n".join(report.lines())
    for words in (
        "batch 3 was given up in round 4",
        "node 1 signed a false share",
        "no differential privacy",
    ):
        assert words in lines


def test_the_page_says_what_verified_means_and_who_is_proved_to_have_cheated(walk, report):
    text = words_of(report)
    assert "The ledger holds proof that <b>South</b>, =1+1, Flipper broke the protocol;" in text
    for words in ("neither noticed nor named", "Reputation means reliability", "no differential privacy"):
        assert words in text
    assert "batch 3 in round 4" in text
    assert "Flipper, in round 3" in text.partition("Updates that did not arrive")[2]
    assert not OF_OPEN_UPDATES.search(text)
    assert pdf_of(report_page(report, NAMES)).startswith(b"%PDF")
    assert json.loads(model_provenance(report, walk.blobs))["predicate"]["round"] == 6
    assert "ledgerfed:model-" + report.rounds[0].model_hash.hex() not in json.loads(lineage(report))["entity"]


def test_odds_ratios_stand_in_the_units_that_were_summed(walk, report):
    founding, summed = walk.config.risk.columns[0], basis_in_force(walk.config, walk.last).columns[0]
    assert report.risk.terms[0].per == float(summed.scale) != float(founding.scale)
    assert [one.number for one in report.risk.rounds] == [3, 5, 6]


def test_a_history_that_ends_before_the_first_fit_has_a_report(verify):
    walk = SumWalk()
    assert "No sum has been certified yet" in words_of(verify(walk.history()))
    walk.run_round()
    found = verify(walk.history())
    assert (found.passed, found.risk) == (True, None)
    assert "1 (standardisation)" in words_of(found)


def test_the_budget_is_spent_from_the_first_receipts_on_and_cases_are_not_shown(verify):
    walk = SumWalk(of_risks(SecureSum(batches=2, noise=Noise("3", "1e-6", 1 << 19))))
    walk.seal()
    assert verify(walk.history()).privacy.budget.spent_epsilon == "0"
    walk.score()
    assert verify(walk.history()).privacy.budget.spent_epsilon == "3"
    walk.certify()
    found = verify(walk.history())
    privacy = found.document()["privacy"]
    assert (privacy["differential_privacy"]["spent_delta"], privacy["sums"][0]["cases"]) == ("1e-6", None)
    for text in (words_of(found), " ".join(found.lines())):
        for words in (
            "Spent: epsilon 3",
            "Nobody can check that a member added its noise",
            "estimate no effect",
        ):
            assert words in text
        assert not re.search(r"no differential privacy|\b0 (events|cases|of 0)|\d declared", text)


@pytest.mark.ci
def test_the_sums_of_forecasts_verify_and_the_report_speaks_of_no_risk(verify):
    walk = SumWalk(of_forecasts())
    walk.run_round()
    walk.run_round()
    found = verify(walk.history())
    assert (found.passed, len(found.privacy.sums), found.risk) == (True, 2, None)
    assert not OF_OPEN_UPDATES.search(words_of(found))
    assert "risk" not in words_of(found)


@pytest.mark.slow
def test_a_fallen_certificate_keeps_its_batch_and_an_epoch_may_change_the_holders(verify):
    walk = SumWalk()
    walk.run_round()
    walk.dispute(4, Fault.TWO_LEAVES, 1)
    walk.certify()
    walk.propose(walk.change(joins=1, committee=(0, 1, 2, 5)))
    walk.seal(refused={4: Reason.QUARANTINED})
    walk.abort()
    walk.open_epoch()
    walk.run_round(refused={4: Reason.QUARANTINED})
    found = verify(walk.history())
    assert found.passed
    assert (found.rounds[0].rejected, found.privacy.sums[0].roster) == (((4, Reason.FAULT),), (0, 1, 2, 3, 4))
    assert [(one.batch, one.holders[-1]) for one in found.privacy.sums] == [(1, 3), (2, 5)]
    assert "The holders from round 3 on" in words_of(found)


def test_the_command_tells_its_progress_beside_the_json(bundle, monkeypatch):
    monkeypatch.setattr(commands, "_QUIET_SECONDS", 0)
    done = called("audit", "verify", str(bundle), "--json")
    assert (done.code, len(done.document["privacy"]["sums"])) == (0, 4)
    assert done.err.splitlines() == [f"verified {count} of 4 rounds" for count in (1, 2, 3, 4)]


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_the_commands_audit_the_sums_of_nodes_on_a_chain(tmp_path):
    random, machines, workspace = np.random.default_rng(0), 400, str(tmp_path / "workspace")
    wear = random.normal(size=machines)
    log = pd.DataFrame({"unique_id": range(machines), "ds": 1, "y": random.logistic(size=machines) < wear})
    log["plant"] = [f"plant {machine % 4}" for machine in range(machines)]
    sensors = pd.DataFrame({"unique_id": range(machines), "ds": 0, "wear": 50 + 7 * wear})
    chosen = {"encoders": {"sensors": {"statistics": ["last"]}}, "privacy": "secure-sum"}
    fitted = lf.simulate_risk(log, {"sensors": sensors}, "plant", workspace=workspace, **chosen)
    bundle = tmp_path / "bundle.zip"
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    verified = called("audit", "verify", str(bundle), "--json")
    assert (verified.code, refusal(bundle)) == (0, None)
    assert verified.document["privacy"]["sums"][0]["of_units"]
    terms = verified.document["risk"]["coefficients"]
    assert [term["odds_ratio"] for term in terms] == [*fitted.coefficients()["odds_ratio"]]
