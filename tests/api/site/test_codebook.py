"""A codebook is confirmed once, maps later studies, and is all that researchers see. Tables are generated."""

import json
import re
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from ledgerfed_api import readers
from ledgerfed_api.readers import Role
from support.federations.custodian_office import ARM, IN_WEEKS, PLAN, cases, open_office, stays
from support.federations.served_studies import HERE

import ledgerfed as lf
from ledgerfed.data.tables.formats import sql
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.studies.review.table_check import with_units_of_training
from ledgerfed.sdk.codebook.labels import study_entries
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.site_record import check_record, entries

LOS = {"name": "stay", "label": "Length of stay", "unit": "weeks"}
GROUP = {"name": "arm", "codes": {"1": "b", "2": "a"}}


@pytest.fixture
def office(tmp_path):
    with open_office(tmp_path) as opened:
        opened.write(pd.DataFrame({"LOS": [999, *range(1, 20)], "GRP": [1, 2] * 10}))
        yield opened


def as_researcher(office, path):
    key = readers.admit(
        office.home, f"r{len(path)}", replace(readers.EVERYTHING, is_exact=False), Role.RESEARCHER
    )
    return office.client.get(path, headers={"Authorization": f"Bearer {key}"})


def test_a_codebook_converts_units_and_codes_without_a_mapping(office):
    office.confirm(LOS=LOS, GRP=GROUP)
    office.be_asked()
    stay, arm = office.check()["columns"]
    assert (stay["quartiles"], stay["missing"]) == ([7, 38.5, 70, 101.5, 133], 1)
    assert arm["levels"] == {"a": 10, "b": 10}
    assert office.approve().status_code == 200
    assert (office.used(), office.used(column="arm")) == ([None, 7], [1, 0])
    office.be_asked("hours", PLAN.replace("days", "hours"))
    assert (office.approve("hours").status_code, office.used("hours")) == (200, [None, 168])


@pytest.mark.parametrize("mapping", [[], [IN_WEEKS | {"column": "LOS"}], [IN_WEEKS | {"column": "los"}]])
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_no_mapping_gets_round_the_codebook(office, mapping):
    office.confirm(LOS=LOS, GRP=GROUP)
    office.be_asked()
    contradicting = IN_WEEKS | {"column": "LOS", "own_unit": True}
    assert "takes the factor 7 and not 1" in office.check(mapping=[contradicting])["problem"]
    assert (office.approve(mapping=mapping).status_code, office.used()) == (200, [None, 7])


def test_weeks_that_are_taken_for_days_are_doubted_in_the_check(office):
    office.be_asked(plan=PLAN.replace("9000", "140"))
    office.confirm(LOS=LOS | {"unit": "days"}, GRP=GROUP)
    taken_for_days = office.check()
    assert "lowest 14 % of the study's range" in taken_for_days["columns"][0]["doubt"]
    office.confirm(LOS=LOS)
    assert office.check()["columns"][0]["doubt"] is None
    assert office.approve(checked=taken_for_days["checked"]).status_code == 409


def test_what_the_codebook_cannot_say_is_asked_once(office):
    codes = {"1": "low, or none", "2": "high"}
    office.confirm(LOS=LOS | {"name": "los", "unit": "shifts"}, GRP={"name": "arm", "codes": codes})
    office.be_asked()
    assert "'GRP' has 'low, or none', 'high'" in office.check()["problem"]
    stay, arm = IN_WEEKS | {"column": "LOS"}, ARM | {"column": "GRP", "codes": {"1": "a", "2": "b"}}
    assert "is in days, and 'LOS' in shifts" in office.check(mapping=[stay, arm])["problem"]
    assert office.approve(mapping=[stay | {"factor": 0.5}, arm]).status_code == 200
    office.confirm(LOS={"label": "Shifts in hospital"})
    office.be_asked("again")
    assert office.approve("again").status_code == 200
    assert (office.used("again"), office.used("again", "arm")) == ([None, 0.5], [0, 1])


@pytest.mark.ci
def test_a_corrected_codebook_corrects_the_next_mapping_and_no_approved_study(office):
    office.confirm(LOS=LOS, GRP={"name": "arm", "codes": {"1": "A1", "2": "B1"}})
    office.be_asked()
    assert office.approve(mapping=[ARM | {"column": "GRP", "codes": {"1": "a", "2": "b"}}]).status_code == 200
    office.confirm(LOS={"unit": "days"}, GRP={"codes": {"1": "B1", "2": "A1"}})
    assert "The study study still has the mapping from before" in office.page("/data")
    office.be_asked("again")
    assert "'GRP' has 'B1', 'A1'" in office.check("again")["problem"]
    assert (office.used(), office.used(column="arm")) == ([None, 7], [0, 1])


@pytest.mark.parametrize("is_of_0_2_0", [True, False])
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_signed_mappings_become_the_suggested_codebook(office, is_of_0_2_0):
    mapping = [
        IN_WEEKS | {"column": "LOS", "factor": 7, "missing": [999, 19]},
        ARM | {"column": "GRP", "codes": {"1": "b", "2": "a"}},
    ]
    office.be_asked()
    office.approve(mapping=mapping)
    if is_of_0_2_0:
        (office.home / "codebooks" / "file.json").unlink()
        (office.home / "mappings" / "file.json").write_text(json.dumps(mapping))
    stay, arm = (suggested := office.suggested())["entries"]
    assert (stay["name"], stay["missing"], stay["unit"]) == ("stay", ["999", "19"], "")
    assert (arm["name"], arm["codes"], suggested["time"]) == ("arm", {"1": "b", "2": "a"}, None)
    office.confirm()
    office.be_asked("again")
    assert office.approve("again").status_code == 200
    assert (office.used("again"), office.used("again", "arm")) == ([None, 7], [1, 0])
    office.be_asked("hours", PLAN.replace("days", "hours"))
    assert office.approve("hours").status_code == 422


def test_researchers_see_only_what_is_listed(office):
    before = as_researcher(office, "/v1/datasets/file").json()
    assert (before["tables"], before["codebook"]) == ({"outcomes": {}}, None)
    office.confirm(LOS=LOS | {"listed": False}, GRP=GROUP | {"label": "<b>Arm</b>"})
    after = as_researcher(office, "/v1/datasets/file?again").json()
    assert (after["tables"], after["codebook"][0]["levels"]) == ({"outcomes": {"arm": "text"}}, ["b", "a"])
    page = as_researcher(office, "/data?data=file").text
    assert "&lt;b&gt;Arm" in page
    assert not re.search("LOS|GRP|Length of stay", page + json.dumps(after))
    assert as_researcher(office, "/v1/datasets/file/codebook").status_code == 403
    assert as_researcher(office, "/data/file/codebook").status_code == 403


def test_a_first_line_of_values_gives_no_names(office):
    office.table.write_text(
        "".join(f"MRN-{4711 + n},1951-03-{n + 1:02},positive,{61 + n}\n" for n in range(20))
    )
    assert "has no header" in office.suggested()["notes"][0]
    assert "MRN-4711" not in office.client.get("/v1/datasets/file").text
    office.confirm()
    listed = as_researcher(office, "/v1/datasets/file").json()["codebook"]
    assert [entry["name"] for entry in listed] == ["column2", "column3", "column4"]


def test_a_look_at_a_confirmed_data_set_asks_no_database(office, monkeypatch):
    office.confirm("database", LOS=LOS, GRP=GROUP)
    office.be_asked()
    monkeypatch.setattr(sql, "_ask_database", lambda *_: pytest.fail("the database was asked"))
    for path in ("/data?data=database", "/v1/datasets/database", "/studies/study?data=database"):
        assert office.client.get(path).status_code == 200


@pytest.mark.parametrize(
    ("changes", "pointer"),
    [
        ({"GRP": {"name": "los"}}, "1/name"),
        ({"LOS": {"name": "length of stay"}}, "0/name"),
        ({"LOS": {"column": "gone"}}, "0/column"),
        ({"GRP": {"missing": ["1"]}}, "1/codes"),
        ({"GRP": {"codes": {"1": "a", "2": " "}}}, "1/codes"),
        ({"GRP": {"codes": {"1": "Yes", "2": "yes"}}}, "1/codes"),
        ({"GRP": {"unit": "kg"}}, "1/unit"),
        ({"LOS": {"kind": "category"}}, "0/kind"),
    ],
)
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_a_mistake_names_its_field_and_changes_nothing(office, changes, pointer):
    refusal = office.send_codebook(**changes).json()
    assert (refusal["status"], refusal["errors"][0]["pointer"]) == (422, f"body/entries/{pointer}")
    assert office.suggested()["time"] is None


def test_a_confirmation_is_recorded_and_its_form_is_not_cached(office):
    office.confirm()
    confirmed = entries(office.home)[-1]
    assert (confirmed["action"], confirmed["data"], confirmed["person"]) == (
        "confirm the codebook",
        "file",
        office.suggested()["confirmed_by"],
    )
    assert check_record(office.home).verdict == "The record is intact."
    assert "no-store" in office.client.get("/data/file/codebook").headers["cache-control"]


def test_new_codes_and_columns_are_named_when_the_codebook_is_opened(office):
    office.confirm(GRP=GROUP)
    office.write(pd.DataFrame({"GRP": [1, 2, 3], "NAME": ["Ada", "Bo", "Cy"]}))
    suggested = office.suggested()
    assert [note[:22] for note in suggested["notes"]] == [
        "'GRP' has new values: ",
        "the column 'NAME' is n",
        "the column 'LOS' is go",
        "the codebook names no ",
    ]
    assert [entry["listed"] for entry in suggested["entries"]] == [True, False]
    assert (
        'codes/3" value="" placeholder="new: name its level" required'
        in office.client.get("/data/file/codebook").text
    )


def test_the_review_page_asks_for_the_codebook_and_then_offers_lists(office):
    office.be_asked()
    assert "/data/file/codebook?then=/studies/study" in office.page()
    assert "Check the data" not in office.page()
    office.confirm(LOS=LOS, GRP={"codes": {"1": "low, or none", "2": "a"}})
    assert "Converted from weeks to days</bdi>: × 7" in office.page()
    assert "mapping/#1/codes" not in office.page()
    chosen = office.page("/studies/study?data=file&row=1&column=GRP")
    assert ('name="mapping/#1/codes/1"' in chosen, chosen.count("""'"a"' selected""")) == (True, 1)


@pytest.mark.ci
def test_a_plan_that_a_program_proposes_is_mapped_by_the_codebook(office):
    office.confirm(LOS=LOS, GRP=GROUP)
    (plan := office.home / "plan.toml").write_text(PLAN, "utf-16")
    site = lf.consortium(office.home)
    site.propose("study", "file", purpose="Why", task="statistics", options={"plan": str(plan)}, min_cell=6)
    assert (office.used(), office.used(column="arm")) == ([None, 7], [1, 0])
    labelled = study_entries(office.home, "study")
    assert (labelled["stay"].label, labelled["stay"].unit, labelled["arm"].levels) == (
        LOS["label"],
        "days",
        ("b", "a"),
    )


def coded_cases():
    random = np.random.default_rng(0)
    columns = {"MRN": np.arange(7000, 7200), "ALTER": random.integers(40, 90, 200), "CP": [1, 2, 3, 4] * 50}
    return pd.DataFrame(columns | {"STATUS": [1] * 60 + [2] * 130 + [9] * 10})


CASES = {
    "MRN": {"kind": "id", "name": "patient"},
    "ALTER": {"name": "age"},
    "CP": {"name": "pain", "codes": {"1": "typical", "2": "atypical, mild", "3": "other", "4": "other"}},
    "STATUS": {"name": "status", "codes": {"1": "dead", "2": "alive"}, "missing": ["9"]},
}


@pytest.mark.ci
def test_a_risk_draft_is_read_with_the_codebooks_names_levels_event_and_ids(office):
    office.write(coded_cases())
    office.confirm(**CASES)
    digest = office.draft("risk", settings={"target": "status"}, event="dead")
    check = office.check_draft()
    assert check["fits"], check
    counts = {count["name"]: count for count in check["columns"]}
    assert (counts.keys(), counts["status"]["levels"]) == ({"status", "age", "pain"}, {"1": 60, "0": 130})
    assert counts["pain"]["levels"] == {"other": 100, "typical": 50, "atypical, mild": 50}
    assert office.propose(digest, checked=check["checked"]).status_code == 200
    assert "1 if status is 'dead', else 0" in office.page()
    assert study_entries(office.home, "study")["status"].label == "status: dead"


@pytest.mark.ci
def test_a_risk_study_takes_the_ids_that_the_codebook_names(office):
    office.be_asked(task="risk")
    office.write(coded_cases())
    office.confirm(**CASES)
    assert '<option value="MRN" selected>patient (MRN)' in office.page()
    outcome = {"table": "outcomes", "name": "y", "column": "STATUS"}
    assert "'STATUS' has 'dead', 'alive'" in office.check(mapping=[outcome])["problem"]
    assert office.approve(mapping=[outcome | {"codes": {"1": "1", "2": "0"}}]).status_code == 200
    assert lf.consortium(office.home).withdraw("7003", wait=0) is not None


def test_a_damaged_codebook_is_named_and_signs_nothing(office):
    office.write(stays())
    office.confirm()
    office.be_asked()
    (office.home / "codebooks" / "file.json").write_text("[]")
    assert "restore or delete codebooks/file.json" in office.check()["problem"]
    assert (office.approve().is_success, office.actions()) == (False, [])


def followed(days_a_unit=1, mmhg_a_unit=1):
    random = np.random.default_rng(1)
    days, pressure = random.integers(1, 400, 300), random.integers(100, 200, 300)
    return pd.DataFrame(
        {"FU": days / days_a_unit, "BP": pressure / mmhg_a_unit, "DEAD": random.integers(0, 2, 300)}
    )


def as_measured(time, pressure):
    return {
        "FU": {"name": "follow_up", "unit": time},
        "BP": {"name": "sbp", "unit": pressure},
        "DEAD": {"name": "dead"},
    }


@pytest.mark.ci
def test_a_risk_study_names_its_units_and_a_partner_converts_times_and_predictors(office):
    south = office.sites.home("south")
    followed().to_csv(south / "t.csv", index=False)
    (south / "site.toml").write_text('url = "https://south.example"\ndata.t.path = "t.csv"\n')
    theirs, changes = (proposer := lf.consortium(south)).datasets["t"], as_measured("days", "mmHg")
    theirs.confirm(replace(entry, **changes[entry.column]) for entry in theirs.suggest_codebook().entries)
    keywords = {"target": "dead", "time": "follow_up", "horizon": "180", "purpose": "Why", "task": "risk"}
    proposer.propose("study", "t", predictors=["sbp"], **keywords)
    assert proposer.studies["study"].show().settings["measured in"] == "ds in days; sbp in mmHg"
    assert "ds" in {count.name for count in proposer.studies["study"].counts("t")}
    proposer.propose("next", "t", predecessor="study", time="follow_up", purpose="Why")
    assert proposer.studies["next"].wanted() == proposer.studies["study"].wanted()
    office.sites.share()

    office.write(followed(days_a_unit=7, mmhg_a_unit=7.500615758))
    office.confirm(**as_measured("weeks", "kPa"))
    assert "Converted from kPa to mmHg" in office.page()
    assert "Converted from weeks to days" in office.page("/studies/study?data=file&row=2&column=FU")
    for body in (
        {"columns": {"time": "FU"}},
        {"mapping": [{"table": "outcomes", "name": "ds", "column": "FU"}]},
    ):
        check = office.check(**body)
        medians = {count["name"]: count["quartiles"][2] for count in check["columns"] if count["quartiles"]}
        assert check["fits"], check
        assert medians == pytest.approx({"ds": followed()["FU"].median(), "sbp": followed()["BP"].median()})


def test_a_unit_without_its_column_is_refused(office):
    office.write(followed())
    with pytest.raises(lf.LedgerFedError, match="as age=years; got 'mmHg'"):
        lf.consortium(office.home).draft("study", "file", task="risk", target="DEAD", measured_in=["mmHg"])


@pytest.mark.ci
def test_a_validation_has_the_units_of_its_models_study(office):
    office.write(followed().drop(columns="FU").rename(columns={"DEAD": "y"}))
    site = lf.consortium(office.sites.home("south"))
    site.propose("study", office.table, purpose="Why", task="risk", measured_in=["BP=mmHg"])
    office.sites.share()
    for partner in (HERE, "east", "west"):
        office.sites.approve(partner, "study", office.table)
    office.sites.share()
    office.sites.start_on_paper("south", "study")
    model = SimpleNamespace(federation=office.sites.record("south", "study").federation)
    (pressure,) = with_units_of_training(site.directory, model, [WantedColumn("outcomes", "BP")])
    assert pressure.unit == "mmHg"


def ask_for_event(office, name, event):
    cases().to_csv(theirs := office.sites.root / "theirs.csv", index=False)
    lf.consortium(office.sites.home("south")).propose(
        name, theirs, purpose="Why", task="risk", outcome_event=event
    )
    office.sites.share()


@pytest.mark.ci
def test_an_earlier_studys_event_is_not_taken_for_the_opposite_one(office):
    office.write(coded_cases())
    office.confirm(
        **CASES | {"STATUS": {"label": "Lebt", "codes": {"1": "nein", "2": "ja"}, "missing": ["9"]}}
    )
    ask_for_event(office, "deaths", "Status=dead")
    outcome = {"table": "outcomes", "name": "y", "column": "STATUS"}
    assert "'STATUS' has 'nein', 'ja'" in office.check("deaths", mapping=[outcome])["problem"]
    assert office.approve("deaths", mapping=[outcome | {"codes": {"1": "1", "2": "0"}}]).status_code == 200
    assert study_entries(office.home, "deaths")["y"].label == "Status: dead"
    ask_for_event(office, "survivors", "Status=alive")
    assert "1 if Status is 'alive', else 0" in office.check("survivors")["problem"]
    ask_for_event(office, "again", "Status=dead")
    assert office.check("again")["columns"][0]["levels"] == {"1": 60, "0": 130}


@pytest.mark.ci
def test_a_column_that_was_signed_for_statistics_is_found_for_risks(office):
    office.write(followed())
    office.confirm(BP={"label": "Pressure"}, DEAD={"name": "y"})
    columns = {"stay": {"range": [0, 300], "label": "Pressure"}}
    plan = toml_text(
        {"columns": columns, "analysis": [{"name": "t", "kind": "describe", "columns": ["stay"]}]}
    )
    office.be_asked(plan=plan)
    assert office.approve(mapping=[IN_WEEKS | {"column": "BP"}]).status_code == 200
    mapped = lf.consortium(office.home).datasets["file"].remembered([WantedColumn("outcomes", "stay")])
    assert [(entry.table, entry.column) for entry in mapped] == [("outcomes", "BP")]


def test_a_risk_study_reads_a_query(office):
    office.write(cases())
    office.be_asked(task="risk")
    assert office.check(data="database")["columns"][0]["rows"] == len(cases())
    assert office.approve(data="database").status_code == 200


def test_a_request_names_the_id_or_none_and_gets_a_note_without_either(office):
    suggested = office.suggested()

    def send(**answer):
        return office.client.post(
            "/v1/datasets/file/codebook", json={"entries": suggested["entries"], **answer}
        )

    assert suggested["id_column"] is None
    assert "says that there is none" in send().json()["notes"][0]
    assert (send(id_column="").json()["notes"], office.suggested()["id_column"]) == ([], "")
    assert send(id_column="LOS").json()["entries"][0]["kind"] == "id"
    assert (send(id_column="gone").status_code, office.suggested()["id_column"]) == (422, "LOS")
