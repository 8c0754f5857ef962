"""A bundle that lacks certified rounds says so in both verifiers and in the report."""

from dataclasses import replace

import pytest
from released.archives import repacked
from support.harness.node_processes import called
from support.histories.chartered import StudyWalk
from support.histories.second_verifier import second_verifier, verify_bundle

from ledgerfed.audit.bundle import open_archive, write_bundle
from ledgerfed.report.page import report_page

SAID = "INCOMPLETE: it lacks 2 certified rounds, from round 2 on"


@pytest.fixture(scope="module")
def history():
    walk = StudyWalk()
    walk.run_round()
    return walk.history()


@pytest.fixture
def short(history, tmp_path):
    write_bundle(replace(history, lacking_rounds=(2, 4)), tmp_path / "short.zip")
    return tmp_path / "short.zip"


def test_the_verdict_line_names_the_rounds_and_the_exit_code_stays(short):
    report = verify_bundle(short)
    assert report.verdict.startswith(f"VERIFIED: 1 rounds, 1 certified; {SAID}. ")
    assert report.document()["lacking_rounds"] == [2, 4]
    assert SAID in [*second_verifier().verify(short)][-1][1]
    assert SAID in report_page(report, ())
    ended = called("audit", "verify", str(short))
    assert (ended.code, ended.out.splitlines()[-1]) == (0, report.verdict)


def test_a_whole_bundle_keeps_the_format_that_earlier_releases_read(history, short, tmp_path):
    write_bundle(history, whole := tmp_path / "whole.zip")
    assert (open_archive(whole).version, open_archive(short).version) == (4, 5)
    assert "INCOMPLETE" not in verify_bundle(whole).verdict


@pytest.mark.parametrize("rounds", ["[]", "[1]", "[3,2]", "[2,2]", '["2"]', "[4294967296]", "2", '[2],"x":1'])
def test_rounds_that_cannot_follow_are_rejected(short, rounds):
    repacked(short, {"lacking.json": f'{{"rounds":{rounds}}}'.encode()})
    assert verify_bundle(short).verdict.startswith("REJECTED at step 2")
