"""In which of a site's studies its patients are, and withdrawing one from all of them."""

import json
import re
import shutil
import zipfile
from dataclasses import replace
from pathlib import Path

import pandas as pd
import pytest
from support.federations.consortium import QUIET
from support.federations.site_studies import (
    answers_of,
    patients,
    risk_model,
    rows_answered,
    send_first_answer,
    set_policy,
    started,
    table_one,
    view,
)
from support.harness.node_processes import called

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.node.runtime.storage.directory import remember, remembered, require_founded
from ledgerfed.node.runtime.storage.patient_record import record_path
from ledgerfed.node.runtime.storage.withdrawal_record import add_to_record, read_record
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.node.runtime.studies.review.overlap import site_studies
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.charter import Stance
from ledgerfed.tasks.risk.cohort_files import own_cohort
from ledgerfed.tasks.site_withdrawal import withdraw_everywhere

PAIR = {"least": 2}


@pytest.fixture
def table(tmp_path):
    return patients(tmp_path / "patients.csv", range(120))


def shared(found):
    return {one.study.name: (len(one.found), one.is_exact) for one in found.overlap.shared}


@pytest.mark.ci
@pytest.mark.threat("Y2")
def test_a_site_sees_how_many_patients_are_in_each_study_and_the_epsilon_of_the_worst_off(sites, table):
    risk_model(sites, "first", table, epsilon=4, offer=PAIR)
    started(sites, "first", table)
    risk_model(sites, "second", patients(sites.root / "b.csv", range(100, 220)), epsilon=0.5)
    table_one(sites, "table", patients(sites.root / "c.csv", range(200, 320), "MRN", "p{}"))
    risk_model(sites, "new", table, proposer="south", epsilon=2)

    found = view(sites, "new", patients(sites.root / "d.csv", range(110, 210)))
    assert shared(found) == {"first": (10, True), "second": (100, True), "table": (10, True)}
    document = found.overlap.document()
    assert document["spent"] == {"epsilon": "4", "delta": "1e-06"}
    assert document["planned"] == {"epsilon": "6.5", "delta": "3e-06"}
    assert (document["unbounded"], document["is_bounded"]) == (["table"], False)
    assert [one["spent_epsilon"] for one in document["studies"]] == ["4", "0", None]
    assert "no epsilon bounds what is disclosed of a patient: table" in "\n".join(found.lines())

    apart = view(sites, "new", patients(sites.root / "d.csv", range(400, 500))).overlap.document()
    assert (apart["planned"]["epsilon"], apart["is_bounded"]) == ("2", True)
    assert view(sites, "new", None).overlap.document()["planned"]["epsilon"] == "6.5"
    kept = b"".join(path.read_bytes() for path in (sites.home("north") / "patients").iterdir())
    assert not re.search(rb"(?i)p110|patients\.csv", kept)


def test_tables_without_ids_are_matched_by_rows_or_by_file_and_never_ruled_out(sites):
    table = patients(sites.root / "a.csv", range(120), heading=None)
    risk_model(sites, "first", table, epsilon=4)
    table_one(sites, "new", table, proposer="south")

    def said(path):
        found = view(sites, "new", path)
        assert found.overlap.planned.epsilon == 4
        return found.overlap.shared[0].said

    rows = pd.read_csv(table)
    rows.iloc[::-1, ::-1].astype({"age": float}).to_csv(sites.root / "b.csv", index=False, sep=";")
    assert said(sites.root / "b.csv") == "it has all 120"
    assert said(patients(sites.root / "b.csv", range(100, 120), None)) == "it has all 20"
    assert said(patients(sites.root / "b.csv", range(120))).startswith("cannot tell")
    rows.assign(ward="A").to_csv(table, index=False)
    assert said(table) == "it has read the same table; count on the same patients"


@pytest.mark.threat("Y2")
def test_two_sums_over_nearly_the_same_patients_are_warned_of(sites, table):
    table_one(sites, "first", table)
    table_one(sites, "new", table, proposer="south")
    said = "\n".join(view(sites, "new", patients(sites.root / "b.csv", range(121))).lines())
    assert "it has 120 of these; 1 is in only one of the two" in said
    assert "nearly the same patients show the difference" in said
    table.unlink()
    assert "the approved files cannot be read" in view(sites, "first", None).overlap.patients.how


@pytest.mark.ci
@pytest.mark.threat("Y2")
def test_a_spent_epsilon_outlives_the_study_and_a_damaged_record_counts_for_everybody(sites, table):
    risk_model(sites, "first", table, epsilon=4, offer=PAIR)
    record = started(sites, "first", table)
    risk_model(sites, "never", table, epsilon=1)
    answer_study(sites.home("north"), "never", Stance.DECLINE)
    answer_study(sites.home("north"), "first", Stance.LEAVE)
    table_one(sites, "new", table, proposer="south")
    others = patients(sites.root / "b.csv", range(200, 300))
    assert shared(view(sites, "new", table)) == {"first": (120, True)}
    assert view(sites, "new", others).overlap.spent.epsilon == 0

    path = record_path(sites.home("north"), record.proposal)
    whole = path.read_bytes()
    path.write_bytes(whole[:-9])
    found = view(sites, "new", others).overlap
    assert (found.spent.epsilon, "take it from a backup" in found.shared[0].said) == (4, True)
    path.write_bytes(whole)
    shutil.rmtree(record.folder)
    assert [(one.name, one.standing) for one in site_studies(sites.home("north"))] == [("first", "lost")]
    assert view(sites, "new", table).overlap.spent.epsilon == 4


@pytest.mark.slow
def test_the_record_and_the_policy_are_in_a_backup_and_outlive_erasing(sites, table):
    home = sites.home("north")
    set_policy(sites, "min_partners = 1")
    table_one(sites, "first", table, offer=PAIR)
    record = started(sites, "first", table)
    answer_study(home, "first", Stance.LEAVE)
    sites.done("north", "study", "close", "first", "--erase", "--yes")
    assert remembered(record.folder) is None
    table_one(sites, "new", table, proposer="south")
    assert shared(view(sites, "new", table)) == {"first": (120, True)}
    sites.done("north", "backup", sites.root / "backup.zip", "--no-passphrase")
    with zipfile.ZipFile(sites.root / "backup.zip") as backup:
        kept = {name.rpartition("/")[2] for name in backup.namelist()}
    assert {"policy.toml", record_path(home, record.proposal).name} <= kept


@pytest.mark.slow
def test_an_event_log_has_the_patients_at_risk_and_not_only_those_with_an_event(sites):
    files = Path(__file__).parents[4] / "docs" / "tutorial" / "risk" / "north"
    places = {"labs": str(files / "labs.csv")}
    sites.propose(
        "north",
        "log",
        files / "events.csv",
        task="risk",
        modalities=places,
        horizon="730",
        publish_units=True,
    )
    found = view(sites, "log", None).overlap.patients
    record = sites.record("north", "log")
    cohort = own_cohort(remembered(record.folder).source, places, settings_of(record.proposal).basis, Work())
    assert found.names == {*cohort.cases.units}
    assert len(found.names) > pd.read_csv(files / "events.csv").y.sum()


def test_the_root_study_counts_like_any_other(sites, table):
    risk_model(sites, "root", table, epsilon=4, offer=PAIR)
    home, folder = sites.home("north"), started(sites, "root", table).folder
    config, startup = require_founded(folder).config, remembered(folder)
    file, config = require_founded(home), replace(config, name="old", charter=None)
    write_federation_file(home / FOUNDED, FederationFile(file.federation, 1, bytes(32), config, file.members))
    remember(
        home, replace(startup, source=replace(startup.source, place=str(patients(home / "a.csv", range(9)))))
    )
    table_one(sites, "new", table, proposer="south")
    found = view(sites, "new", table)
    assert shared(found) == {"old": (9, True), "root": (120, True)}
    assert found.overlap.spent.epsilon == 8


def test_series_are_matched_by_name_and_rule_out_no_patient(sites, table):
    days = pd.date_range("2024-01-01", periods=120)
    series = [
        pd.DataFrame({"ds": days, "unique_id": name, "y": range(at, at + 120)})
        for at, name in enumerate(("P001", "ward"))
    ]
    pd.concat(series).to_csv(sites.root / "series.csv", index=False)
    sites.propose("north", "pulse", sites.root / "series.csv", target="y")
    table_one(sites, "new", table, proposer="south")
    assert shared(view(sites, "new", table)) == {"pulse": (1, False)}


@pytest.mark.ci
@pytest.mark.threat("Y3")
def test_a_withdrawal_reaches_the_risk_models_and_names_every_study_that_it_does_not(sites, table):
    home = sites.home("north")
    risk_model(sites, "risk", table, publish_units=True)
    table_one(sites, "waiting", table)
    table_one(sites, "begun", table, offer=PAIR)
    answers_of(begun := started(sites, "begun", table).folder)
    send_first_answer(begun)
    table_one(sites, "others", patients(sites.root / "b.csv", range(200, 300)))
    table_one(sites, "nameless", patients(sites.root / "c.csv", range(120), heading=None))
    folder = sites.record("north", "risk").folder
    add_to_record(folder, {"P001": ()})  # from this study alone
    with pytest.raises(NotFoundError, match=r"nobody was withdrawn.*nameless: its table has no ids"):
        withdraw_everywhere(home, ["P007", "P999"])
    assert not read_record(home).entries

    document = json.loads(sites.done("north", "withdraw", "p7", "--json"))
    assert {one["study"]: one["reach"] for one in document["studies"]} == {
        "risk": "reached",
        "waiting": "reached",
        "begun": "not-reached",
        "others": "not-in",
        "nameless": "cannot-tell",
    }
    assert not document["is_complete"]
    assert read_record(folder).withdrawn.among(["P001", "P007", "P008"]).tolist() == [True, True, False]
    assert "NOT reached: " in sites.done("north", "withdraw", "P007")

    (folder / "withdrawals.json").write_text("{")
    ended = called("withdraw", "P008", "--dir", str(home))
    assert (ended.code, "risk: failed" in ended.out, "others: not in" in ended.out) == (1, True, True)


@pytest.mark.ci
@pytest.mark.threat("Y3")
def test_a_withdrawn_patient_enters_no_later_study(sites, table):
    table_one(sites, "first", table)
    withdraw_everywhere(sites.home("north"), ["P007"])
    table_one(sites, "second", table, offer=PAIR)
    assert rows_answered(started(sites, "second", table).folder) == 119
    risk_model(sites, "risk", table, offer=PAIR, publish_units=True)
    folder = started(sites, "risk", table).folder
    config, site = require_founded(folder).config, remembered(folder).site(folder, QUIET)
    heard = []
    with task_for(config).learner(replace(site, tell=type(QUIET)(heard.append)), config):
        assert heard[0].detail.startswith("119 cases")
