"""Every method runs with secure sums on the embedded chain, and both verifiers accept the bundle."""

from __future__ import annotations

import pytest
from support.federations.study_replies import METHODS, METHODS_9, plan_of_methods, sites
from support.histories.second_verifier import verify_bundle

from benchmarks.statistics.statistics_runs import configuration_of
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.simulation.loop import Until, play_task
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.totals import progress_of
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

NAMES = ("north", "south", "east", "west")
SHORT = (
    "filters and exact quartiles",
    "linear with filters and HC1",
    "linear with frequencies",
    "linear with fixed sites",
    "logistic intercept",
    "logistic with random sites",
    "poisson with fixed sites",
    "poisson with a widened closing sum",
)
"""The methods with few and small sums."""


def rows_at(own, plan, name):
    rows = rows_of(own, plan, place=name)
    return rows if plan.cluster_col is None else rows.of_patients(own[plan.cluster_col], name)


def play_and_verify(methods, directory, rows=300, **controls):
    """Return the tables. Every 50th of the `rows` lacks an age."""
    plan, workspace = plan_of_methods(methods, min_sites=3, **controls), directory / "workspace"
    frame = sites(len(NAMES), rows)
    frame.loc[:2, "spike"] = frame["spike"].max()  # the screening would end a model of one patient's spike
    answers = (
        SiteAnswers(plan, rows_at(own, plan, name), keccak(name.encode()))
        for name, (_, own) in zip(NAMES, frame.groupby("site"), strict=True)
    )
    run = SumRun(configuration_of(plan, [128] * len(NAMES)), [*map(AnsweringTask, answers)])
    played = play_task(
        run, Until(spent=True, aborted=True), lambda *_: None, workspace=workspace, names=NAMES
    )
    tables = progress_of(played.model).tables
    ends = {table["name"]: table["status"] for table in tables}
    assert ends == dict.fromkeys(methods, "done")
    write_bundle(read_directory(workspace, None), directory / "bundle.zip")
    report = verify_bundle(directory / "bundle.zip")
    assert report.passed, report.verdict
    assert "secrecy" in {claim.about for claim in report.claims}
    return tables


@pytest.mark.slow
@pytest.mark.ci
def test_a_plan_of_the_short_methods_passes_both_verifiers(tmp_path):
    play_and_verify(SHORT, tmp_path)


@pytest.mark.slow
def test_a_plan_of_all_other_methods_passes_both_verifiers(tmp_path):
    play_and_verify([name for name in METHODS if name not in SHORT], tmp_path)


@pytest.mark.slow
def test_the_methods_of_rules_9_pass_both_verifiers(tmp_path):
    play_and_verify([*METHODS_9], tmp_path)


@pytest.mark.slow
def test_errors_by_patient_pass_both_verifiers(tmp_path):
    play_and_verify(["linear with fixed sites", "fine and gray", "incidence"], tmp_path, cluster_col="pain")


@pytest.mark.slow
@pytest.mark.ci
def test_a_study_that_two_patients_leave_passes_both_verifiers(tmp_path):
    tables = play_and_verify(["linear with fixed sites", "logistic intercept"], tmp_path, rows=120)
    assert [(table["rows"], table["left_study"]) for table in tables] == [(118, 2)] * 2
