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
name = "wrong"
kind = "cox"
formula = "stop ~ transplant"
event = "event"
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


@pytest.mark.parametrize("controls", [{"cluster_col": "patient"}, {"id_col": ""}])
def test_a_cox_model_or_a_curve_of_repeated_rows_without_entry_warns(controls):
    study = study_of(heart().assign(other=lambda rows: (rows.stop > 900) * 1), min_cell=0, **controls)
    for result in (
        study.cox(FORMULA, "event"),
        study.cox(FORMULA, "event", competing="other"),
        study.kaplan_meier("stop", "event"),
        study.cumulative_incidence("stop", "event", "other"),
    ):
        for (note,) in (warnings_of(result), warnings_of(result.release())):
            assert weight_of(note) == Weight.DECISIVE
            assert note.endswith("`entry`")
            assert plain_of(note).endswith("the time of delayed entry")


def test_the_default_release_of_such_a_model_warns_and_that_of_a_curve_is_withheld():
    study = study_of(heart(), cluster_col="patient")
    assert warnings_of(study.cox(FORMULA, "event").release())
    with pytest.raises(lf.FitError, match="a Cox model with their start as `entry`"):
        study.kaplan_meier("stop", "event").release()


def test_other_models_and_one_row_of_each_patient_get_no_warning():
    study = study_of(heart(), cluster_col="patient")
    assert not warnings_of(study.glm("event ~ age", "binomial"))
    assert not warnings_of(study.cox("stop ~ age", "event", subset="start == 0"))


def test_the_error_and_the_note_on_repeated_ids_name_entry():
    rows, hint = heart().rename(columns={"patient": "id"}), "set cluster_col, and a Cox model's entry"
    with pytest.raises(lf.InvalidValueError, match=hint):
        study_of(rows).cox(FORMULA, "event", entry="start")
    few_repeats = rows[(rows.start == 0) | (rows.id < 5)]
    assert any(hint in note for note in study_of(few_repeats).cox("stop ~ age", "event").notes)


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
    assert warnings_of(results["wrong"].release())
    simulated = study_of(heart().query("start == 0")).describe("age", by="event")
    pd.testing.assert_frame_equal(results["baseline"].tests, simulated.tests, rtol=1e-6)
    assert "Welch's t" in called("results", "--release", "--dir", "south").out
