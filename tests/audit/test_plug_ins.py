"""Both verifiers check all that a plug-in task's scheme fixes, and say that they know no more."""

import json
from dataclasses import replace

import pytest
from support.histories.audited_federation import Walk
from support.histories.plug_in_walks import NOT_VERIFIED, OF_BUILT_IN_TASKS, WALKS, loaded_tasks, plug_in_walk
from support.histories.second_verifier import second_verifier

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.task_words import BY_TASK
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.protocol.task import BUILT_IN
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of


def bundle_of(walk, directory):
    write_bundle(walk.history(), directory / "bundle.zip")
    return directory / "bundle.zip"


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("scheme", WALKS)
def test_both_verifiers_accept_a_plug_in_and_say_what_they_do_not_know(scheme, tmp_path, monkeypatch):
    bundle = bundle_of(plug_in_walk(scheme), tmp_path)
    loaded = loaded_tasks(monkeypatch)
    report = verify_bundle(bundle)
    assert report.passed, report.verdict
    assert {step.status for step in report.steps} == {"PASS"}
    document, page, text = report.document(), report_page(report), "\n".join(report.lines())
    assert document["task"] == {"name": "toy", "version": "1"}
    assert "risk" not in document
    assert [(c.standing, c.what) for c in report.claims if c.about == "task"] == [
        ("not checked", NOT_VERIFIED)
    ]
    assert next(c.standing for c in report.claims if c.about == "models") == "proved"
    for told in (report.verdict, json.dumps(document), page, text):
        assert NOT_VERIFIED in told
        assert OF_BUILT_IN_TASKS.findall(told) == []
    assert loaded == []
    assert ("SKIPPED", NOT_VERIFIED) in second_verifier().verify(bundle)


def test_a_plug_in_has_a_printed_report(tmp_path):
    report = verify_bundle(bundle_of(plug_in_walk("newton"), tmp_path))
    assert 17 in {step.number for step in report.steps}, "the scheme fixes the scores of Newton steps"
    assert pdf_of(report_page(report)).startswith(b"%PDF")


def test_a_plug_in_does_not_excuse_a_false_model(tmp_path):
    walk = WALKS["information"]()
    walk.decides_by = replace(walk.config, prior=walk.config.prior << 20)
    walk.run_round()
    bundle = bundle_of(walk, tmp_path)
    assert verify_bundle(bundle).failure.number == 11
    with pytest.raises(ValueError, match="the model of round 1"):
        list(second_verifier().verify(bundle))


def test_the_audit_of_a_built_in_task_speaks_of_no_plug_in(tmp_path):
    walk = Walk()
    walk.run_round()
    report = verify_bundle(bundle_of(walk, tmp_path))
    assert "task" not in report.document()
    assert "plug-in" not in report_page(report) + "".join(report.lines())


def test_every_built_in_task_has_its_words():
    assert {*BY_TASK} == {*BUILT_IN}
