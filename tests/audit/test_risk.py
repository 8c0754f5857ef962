"""The audit of a risk federation: both verifiers replay it and find lies, and reports show its figures."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path
from random import Random
from xml.etree import ElementTree

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.histories.risk_walk import NAMES, WEIGHTS, RiskWalk, converged_walk
from support.histories.second_verifier import refusal, second_verifier, verify_bundle

import ledgerfed as lf
from ledgerfed.audit.bundle import BLOBS, MANIFEST, encode_archive, manifest_bytes, open_archive, write_bundle
from ledgerfed.audit.report import AuditReport
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.risk.newton import MAGIC
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.provenance import lineage, model_provenance

OF_FORECASTS = re.compile(r"forecast|\blags?\b|drift", re.IGNORECASE)


@pytest.fixture(scope="module")
def bundle(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("risk") / "bundle.zip"
    write_bundle(converged_walk().history(), path)
    return path


@pytest.fixture(scope="module")
def report(bundle: Path) -> AuditReport:
    return verify_bundle(bundle)


def test_the_bundle_replays_bit_for_bit_under_rules_7(report):
    assert report.passed
    assert report.steps[10].found == f"{len(report.rounds)} decisions under rules 7, bit for bit"
    assert [entry.fit.converged for entry in report.rounds][-2:] == [False, True]
    assert report.rounds[0].rejected == ((4, "V8:contradicts"),)


@pytest.mark.parametrize(
    "change",
    [
        lambda data: data.replace(b'"absent":[2]', b'"absent":[0]'),
        lambda data: data[:-3] + b"\x55" + data[-2:],
    ],
    ids=["summary", "information"],
)
@pytest.mark.parametrize("renamed", [False, True])
def test_a_changed_payload_is_refused_under_either_name(bundle, tmp_path, change, renamed):
    archive = open_archive(bundle)
    files = dict(archive.files)
    name = next(name for name, data in files.items() if data.startswith(MAGIC) and b":[2]" in data)
    forged = change(files.pop(name))
    assert forged != archive.files[name]
    files[BLOBS + keccak(forged).hex() if renamed else name] = forged
    files[MANIFEST] = manifest_bytes(files, archive.federation, "a forger")
    (tmp_path / "forged.zip").write_bytes(encode_archive(files))
    found = verify_bundle(tmp_path / "forged.zip")
    assert (found.passed, found.risk) == (False, None)
    assert name.removeprefix(BLOBS) in found.failure.found


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    "lie",
    [
        lambda fit: replace(fit, converged=True),
        lambda fit: replace(fit, step=fit.step - 1),
        lambda fit: replace(fit, events=fit.events + 1),
        lambda fit: replace(fit, cases=fit.cases + 1),
        lambda fit: replace(fit, ridge=(fit.ridge[0] + 1, *fit.ridge[1:])),
        lambda fit: replace(fit, ridge=(9, 9)),
        lambda fit: replace(fit, design_effect=2 * fit.design_effect),
        lambda fit: None,
    ],
    ids=[
        "converged",
        "step",
        "events",
        "cases",
        "another's ridge",
        "nobody's ridge",
        "design effect",
        "none",
    ],
)
def test_a_quorum_cannot_certify_another_fit(verify, tmp_path, lie):
    walk = RiskWalk()
    walk.run_round(outcome_lie=lambda outcome: replace(outcome, fit=lie(outcome.fit)))
    found = verify(walk.history())
    assert found.failure.found.startswith("round 1: fit replays as")
    assert refusal(tmp_path / "bundle.zip") is not None
    assert "Odds ratios" not in report_page(found)


def test_a_quorum_cannot_certify_another_model_than_its_weights_make(verify, tmp_path):
    def reweighted(outcome):
        first, *rest = outcome.verdicts
        return replace(outcome, verdicts=(replace(first, weight=first.weight - 1), *rest))

    walk = RiskWalk()
    walk.run_round(outcome_lie=reweighted)
    assert verify(walk.history()).failure.number == 11
    assert str(refusal(tmp_path / "bundle.zip")).startswith("the model of round 1")


def test_both_verifiers_know_that_a_fit_without_a_ridge_converges_later(verify, report):
    found = verify(converged_walk(ridge="0").history())
    assert found.passed
    assert len(found.rounds) > len(report.rounds)


def test_the_quick_solver_of_the_second_verifier_gives_the_exact_solution():
    second, random = second_verifier(), Random(1)
    for width, least in ((2, 1 << 86), (9, 1 << 70), (9, 1)):
        rows = [[random.randrange(-(1 << 50), 1 << 50) for _ in range(width)] for _ in range(width - 1)]
        columns = [*zip(*rows, strict=True)]
        matrix = [[second.dot(a, b) + least * (a is b) for b in columns] for a in columns]
        right = [random.randrange(1 << 90) for _ in range(width)]
        assert second.solve(matrix, right, 40, least) == second.solve_in_fractions(matrix, right, 40)
    assert second.solve([[6, 0], [0, 6]], [3, 9], 0, 6) == [0, 2]  # ties, which no bound decides


def test_the_page_shows_every_figure_and_says_what_they_are(report):
    root = ElementTree.fromstring(report_page(report, NAMES))
    text = " ".join("".join(root.itertext()).split())
    titles = [plot.findtext("title").partition(",")[0] for plot in root.iterfind(".//svg[@class='plot']")]
    assert titles == [
        *("ROC curve", "Calibration plot", "AUROC of each member", "Forest plot of odds ratios"),
        *("Newton step by round", "Held-out log loss by round", "Reputation by round"),
    ]
    for words in (
        "self-reported",
        "binned, held out by subject",
        "base model",
        "no certified medical device",
    ):
        assert words in text
    rows = [["".join(cell.itertext()) for cell in row] for row in root.iter("tr")]
    assert ["xray", "image", "1", "<b>South</b>", WEIGHTS] in rows
    lactate = report.risk.terms[0]
    for_two = (ratio ** (2 / lactate.per) for ratio in (lactate.odds_ratio, lactate.lower, lactate.upper))
    figures = "{:.2f} ({:.2f}\xa0to\xa0{:.2f})".format(*for_two), f"{lactate.shrinkage:.0%}"
    assert ["labs: lactate.last", "+ 2", *figures] in rows
    assert "because their updates were rejected or did not arrive: Flipper." in text
    assert {*NAMES[:4]} <= {label.text for label in root.iter("text")}
    assert root.find(".//b") is None


@pytest.mark.ci
def test_the_pdf_draws_the_plots_and_is_the_same_each_time(report, monkeypatch):
    monkeypatch.setattr("reportlab.rl_config.pageCompression", 0)
    page = report_page(report, NAMES)
    made = pdf_of(page)
    assert made == pdf_of(page)
    assert b"(sensitivity)" in made
    assert b"(<b>South</b>)" in made


def test_json_and_text_have_the_figures(report):
    risk = json.loads(json.dumps(report.document(), allow_nan=False))["risk"]
    assert [term["feature"] for term in risk["coefficients"]][::3] == ["lactate.last", "intercept"]
    assert [member["node"] for member in risk["validation"]["members"]] == [0, 1, 2, 3]
    assert [line["log_loss"] is None for line in risk["convergence"]][:2] == [True, False]
    assert [use["lacking"] for use in risk["modalities"]] == [[], [], [1]]
    lines = "\n".join(report.lines())
    assert f"AUROC {risk['validation']['auroc_within_sites']:.3f} within sites" in lines
    assert "no certified medical device" in lines


def test_no_report_speaks_of_forecasts(verify):
    walk = RiskWalk()
    assert not OF_FORECASTS.search(report_page(verify(walk.history())))
    walk.says(0, purpose="triage", limits="none", oversight="the ward", accuracy="good")
    walk.run_round()
    history = walk.history()
    said = {name: blob for name, blob in walk.blobs.items() if len(blob) == 64 or b'"answers"' in blob}
    found = verify(replace(history, blobs=history.blobs | said))
    page = report_page(found)
    assert "What the risk estimates are for" in page
    assert "the first figures come with the second round" in " ".join(page.split())
    for text in (page, *found.lines(), lineage(found).decode(), model_provenance(found, walk.blobs).decode()):
        assert not OF_FORECASTS.search(text)


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_the_commands_audit_a_hazard_that_real_nodes_fitted_on_a_chain(tmp_path):
    random, machines, workspace = np.random.default_rng(0), 400, str(tmp_path / "workspace")
    wear = random.normal(size=machines)
    life = np.ceil(random.exponential(40 * np.exp(-1.5 * wear)))
    log = pd.DataFrame({"unique_id": range(machines), "ds": np.minimum(life, 20), "y": life <= 20})
    log["plant"] = [f"plant {machine % 4}" for machine in range(machines)]
    sensors = pd.DataFrame({"unique_id": range(machines), "ds": 0, "wear": wear})
    chosen = {"horizon": 20, "every": 20, "encoders": {"sensors": {"statistics": ["last"]}}, "ridge": 1}
    fitted = lf.simulate_risk(
        log, {"sensors": sensors}, "plant", workspace=workspace, privacy="open", **chosen
    )
    bundle, page = tmp_path / "bundle.zip", tmp_path / "report.html"
    assert called("audit", "export", "--dir", workspace, "-o", str(bundle)).code == 0
    verified = called("audit", "verify", str(bundle), "--report", str(page), "--json")
    assert (verified.code, refusal(bundle)) == (0, None)
    risk = verified.document["risk"]
    assert [term["odds_ratio"] for term in risk["coefficients"]] == [*fitted.coefficients()["odds_ratio"]]
    assert risk["validation"]["auroc"] > 0.75
    assert "an event within 20 time units" in page.read_text("utf-8")
