"""Report and export say what is proved, what is only signed and what nobody can check, and for whom."""

from __future__ import annotations

import json
from dataclasses import replace
from functools import cache
from xml.etree import ElementTree

import pytest
from support.harness.node_processes import called
from support.histories.audited_federation import Walk
from support.histories.network_walk import NetworkWalk
from support.histories.risk_walk import RiskWalk
from support.histories.sum_walk import SumWalk, of_forecasts, of_risks

from ledgerfed.audit.trust import TrustInputs
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of

WALKS = {
    "forecasts": Walk,
    "risks": RiskWalk,
    "network": NetworkWalk,
    "forecast sums": lambda: SumWalk(of_forecasts()),
    "risk sums": SumWalk,
    "noise": lambda: SumWalk(of_risks(SecureSum(noise=Noise("8", "1e-06", 200_000)))),
}
EXPECTED = {
    "forecasts": ("open updates", "single values of a series", {"scores": "only signed"}),
    "risks": ("open updates", "read the outcome", {"scores": "proved"}),
    "network": ("open updates", "examples can be rebuilt", {"scores": "only signed"}),
    "forecast sums": ("exact sums", "can show a series", {"bounds": "proved", "secrecy": "nobody can check"}),
    "risk sums": ("exact sums", "a known patient", {"sums": "proved", "scores": None, "epsilon": None}),
    "noise": ("noisy sums", "(epsilon 8, delta 1e-06)", {"epsilon": "proved", "noise": "nobody can check"}),
}


@cache
def history_of(kind):
    walk = WALKS[kind]()
    walk.run_round()
    return walk.history()


def standings(report):
    return {
        claim["about"]: claim["standing"] for claim in json.loads(json.dumps(report.document()))["claims"]
    }


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("kind", WALKS)
def test_text_json_and_page_have_the_table_and_the_warning_of_each_task_and_mode(verify, kind):
    (holds, words, expected), report = EXPECTED[kind], verify(history_of(kind))
    assert {about: standings(report).get(about) for about in expected} == expected
    says_so = "scores of each other's updates were taken as given" in report.verdict
    assert says_so == (expected.get("scores") == "only signed")
    personal, lines = report.document()["personal_data"], [*report.lines()]
    assert (personal["holds"], words in personal["words"], personal["words"] in lines) == (holds, True, True)
    root = ElementTree.fromstring(report_page(report))
    rows = [(row[0].text, "".join(row[1].itertext())) for row in root.find(".//table[@class='claims']")[1:]]
    assert rows == [(claim.standing, claim.what) for claim in report.claims]
    assert {f"{standing}: {what}" for standing, what in rows} <= {*lines}
    text = " ".join("".join(root.itertext()).split())
    assert text.index(personal["words"]) < text.index("What was proved")
    assert "computed again from the updates themselves" not in text


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("kind", ["risks", "noise"])
def test_the_warning_and_the_main_limits_stand_on_the_first_page_of_the_pdf(verify, kind, monkeypatch):
    monkeypatch.setattr("reportlab.rl_config.pageCompression", 0)
    first = pdf_of(report_page(verify(history_of(kind)))).split(b"page-1 Do")[1].split(b"endstream")[0]
    assert b"Personal data." in first
    assert b"Main limits." in first


def test_nothing_is_proved_that_no_step_has_checked(verify):
    history = history_of("forecasts")
    asked = ("origin", "end", "places")
    assert {standings(verify(history))[about] for about in asked} == {"not checked"}
    blocks = {event.at.block_number: event.at.block_hash for event in history.events}
    genesis = next(event.transcript for event in history.events if hasattr(event, "transcript"))
    known = TrustInputs(genesis, block_hash=history.head.hash, blocks=blocks)
    assert {standings(verify(history, known))[about] for about in asked} == {"proved"}
    bare = verify(replace(history, proofs={}), TrustInputs(genesis, final_transcript=history.head.transcript))
    assert [standings(bare)[about] for about in asked] == ["proved", "proved", "not checked"]


@pytest.mark.parametrize("kind", ["risks", "noise"])
def test_the_export_says_the_same_and_calls_nothing_proved(verify, kind, tmp_path, monkeypatch):
    history = history_of(kind)
    monkeypatch.setattr("ledgerfed.node.runtime.storage.audit_export.read_held", lambda *_: (history, None))
    export = ("audit", "export", "--dir", str(tmp_path))
    said, document, report = called(*export).out, called(*export, "--json").document, verify(history)
    assert document["personal_data"] == report.document()["personal_data"]
    assert report.personal_data.words in said
    assert "only signed: what members report" in said
    provable = {"proved": "provable", "not checked": "provable"}
    expected = {about: provable.get(standing, standing) for about, standing in standings(report).items()}
    assert {claim["about"]: claim["standing"] for claim in document["claims"]} == expected


def test_the_template_of_a_statement_suits_every_task():
    assert "forecast" not in called("statement", "template").out
