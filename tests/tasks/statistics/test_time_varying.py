"""Intervals of follow-up, with `cluster_col` and `entry`; the conformance suite compares the fits with R."""

import re
from contextlib import ExitStack
from pathlib import Path

import pandas as pd
import pytest
from support.federations.typed_federation import three_ports
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.statistics.conformance import deviations, r_answers
from support.statistics.conformance_cases import CASES, heart, intervals
from support.statistics.method_studies import run_of, shown_of

import ledgerfed as lf
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.display.wording import plain_of

FORMULA = "stop ~ age + surgery + transplant"
PLAN = f"""\
cluster_col = "patient"
[columns]
start = {{range = [0, 2000]}}
stop = {{range = [0, 2000]}}
age = {{range = [-50, 50]}}
surgery = {{range = [0, 1]}}
transplant = {{range = [0, 1]}}
event = {{levels = ["0", "1"]}}
[[analysis]]
name = "intervals"
kind = "cox"
formula = "{FORMULA}"
event = "event"
entry = "start"
ph_test = "km"
[[analysis]]
name = "baseline"
kind = "describe"
columns = ["age"]
by = "event"
subset = "start == 0"
"""


def study_of(rows, **controls):
    return lf.simulate_statistics(rows, member_col="site", **controls)


def warnings_of(result) -> list[str]:
    return [note for note in result.notes if "at risk from time 0" in note]


def test_intervals_count_patients_and_leave_out_rows_that_do_not_end_after_their_start():
    rows = intervals()
    fit = study_of(rows, cluster_col="patient").cox("stop ~ dose + arm", "event", entry="start")
    used = rows.dropna().query("stop > start")
    assert (fit.nobs, fit.left_out) == (len(used), len(rows) - len(used))
    with_event = used.query("event == 1").patient.nunique()
    assert f"of 240 patients from 4 of 4 sites, {with_event} patients with an event" in fit.summary()
    assert any("a time after entry" in note for note in fit.notes)
    assert not warnings_of(fit) + warnings_of(fit.release())


@pytest.mark.parametrize("controls", [{"cluster_col": "patient"}, {"id_col": ""}, {}])
def test_a_cox_model_or_a_curve_of_intervals_without_entry_is_refused(controls):
    rows = heart().assign(other=lambda rows: (rows.stop > 900) * 1)
    study = study_of(rows if controls else rows.drop(columns="patient"), **controls)
    for analyse in (
        lambda: study.cox(FORMULA, "event"),
        lambda: study.cox(FORMULA, "event", competing="other"),
        lambda: study.kaplan_meier("stop", "event"),
        lambda: study.cumulative_incidence("stop", "event", "other"),
    ):
        with pytest.raises(lf.InvalidValueError, match='a Cox model with entry = "start"'):
            analyse()


def test_a_stored_study_whose_sites_did_not_check_that_still_warns():
    cox = {"kind": "cox", "formula": "days ~ age", "event": "dead"}
    earlier, checked = (shown_of(run_of([cox], id_col="", rules=rules))["0"] for rules in (12, 13))
    (note,) = warnings_of(earlier)
    assert weight_of(note) == Weight.DECISIVE
    assert plain_of(note).endswith("the time of delayed entry")
    assert not warnings_of(checked)


def test_other_models_and_one_row_of_each_patient_need_no_entry():
    study = study_of(heart(), cluster_col="patient")
    assert study.glm("event ~ age", "binomial").nobs == 172
    assert study.cox("stop ~ age", "event", subset="start == 0").nobs == 103


@pytest.mark.parametrize("last_with_two_rows", [4, 103])
def test_the_error_on_repeated_ids_names_entry(last_with_two_rows):
    rows = heart().query(f"start == 0 or patient <= {last_with_two_rows}")
    with pytest.raises(lf.InvalidValueError, match="set cluster_col, and a Cox model's entry"):
        study_of(rows).cox(FORMULA, "event", entry="start")


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.timeout(900)
def test_real_nodes_give_the_fit_of_r_and_the_tests_of_table_one(tmp_path, monkeypatch):
    def ok(*arguments: str) -> dict:
        ended = called(*arguments, "--json")
        assert ended.code == 0, ended.err
        return ended.document

    monkeypatch.chdir(tmp_path)
    names = ("north", "south", "east")
    for site, own in heart().groupby("site"):
        own.to_csv(f"{names[site]}.csv", index=False)
    Path("plan.toml").write_text(PLAN)
    ok("init", "north.csv", "--task", "statistics", "--option", "plan=plan.toml")
    file, address = Path("federation.toml"), f'address = "127.0.0.1:{three_ports()}"'
    file.write_text(re.sub(r'(?m)^address = "\S+"', address, file.read_text()))
    file.write_text(file.read_text().replace("members = 4", "members = 3"))
    commands = {"north": ["up"]}
    for name in names[1:]:
        invitation = ok("invite", name, "--dir", "north")["invitations"][name]
        commands[name] = [*invitation.split()[1:], f"{name}.csv"]
    with ExitStack() as stack:
        nodes = [stack.enter_context(Running(*PROGRAM, *commands[n], "--dir", n, "--json")) for n in names]
        ok("approve", *names[1:], "--yes", "--dir", "north")
        for node in nodes:
            node.expect(lambda line: line["event"] == "converged", 600)

    results, case = lf.open("south", exact=True).results, CASES["heart-time-varying"]
    errors = deviations(case, results["intervals"], r_answers()[case.name])
    assert [str(error) for error in errors if error.is_miss] == []
    assert "172 rows of 103 patients from 3 of 3 sites, 75 patients" in results["intervals"].summary()
    simulated = study_of(heart().query("start == 0")).describe("age", by="event")
    pd.testing.assert_frame_equal(results["baseline"].tests, simulated.tests, rtol=1e-6)
    held = called("study", "release", "--dir", "south").out  # the two select their patients differently
    ok(*re.search(r"study release study baseline .*", held)[0].split())
    assert "Welch's t" in called("results", "--release", "--dir", "south").out
