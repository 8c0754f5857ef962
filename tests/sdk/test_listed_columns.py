"""Only what a custodian has listed is read: planted columns reach no study, by any task or any way to ask."""

import json
import shutil
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, readers
from ledgerfed_api.readers import Role
from support.federations import planted_sites as planted
from support.federations.planted_sites import PLANTED
from support.federations.served_studies import on_paper
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.cli.page_answers import answer_on_page
from ledgerfed.data.modalities.reading.column_settings import ColumnSetting, with_settings
from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.sdk.own_files import own_files
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.risk.cohort_files import risk_data

PLAN = """\
[columns]
{0} = {{range = [0, 200]}}
[[analysis]]
name = "table1"
kind = "describe"
columns = ["{0}"]
"""
DEATH = {"task": "risk", "target": "status", "outcome_event": "Status=dead"}
STUDIES = {
    "folder": ("visits", {"task": "risk"}),
    "file": ("registry", DEATH),
    "query": ("queried", DEATH),
    "forecast": ("ward", {"target": "beds"}),
    "linked": ("registry", {"task": "linked", "series": "patient_id"}),
}
DEAD = [MappedColumn(table="outcomes", name="y", column="status", codes={"dead": "1", "alive": "0"})]


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("planted"))
    for part, name in enumerate(("north", "south")):
        planted.declare(sites.home(name), part)
        planted.confirm(sites.home(name))
    return sites


@pytest.fixture
def sites(original, tmp_path):
    shutil.copytree(original.root, tmp_path / "sites")
    return replace(original, root=tmp_path / "sites")


def site(sites, name="north"):
    return lf.consortium(sites.home(name))


def client(sites, role, name="north"):
    home = sites.home(name)
    key = readers.admit(home, str(role), replace(readers.EVERYTHING, is_exact=role is Role.CUSTODIAN), role)
    app = create_app(Settings(workspace=home))
    app.state.answer = lambda *said: answer_on_page(home, *said)
    return TestClient(app, "https://node.example", headers={"Authorization": f"Bearer {key}"})


def plan(sites, column="age"):
    (file := sites.root / "plan.toml").write_text(PLAN.format(column))
    return {"task": "statistics", "options": {"plan": str(file)}}


def columns_at(sites, name, study="study"):
    """Return the columns of each table as a risk study's node opens it, and the variables of long ones."""
    files = own_files(sites.record(name, study).folder)
    data, found = risk_data(files.source, files.modalities), set()
    for table, place in {"outcomes": data.outcomes, **data.modalities}.items():
        frame = open_source(table, place, [data.id_col], data.time_col).frame
        found |= {*frame.columns, *frame.get("variable", ())}
    return found


@pytest.mark.parametrize("kind", STUDIES)
def test_no_planted_word_is_in_a_study_or_in_what_its_custodians_read(sites, kind):
    data, keywords = STUDIES[kind]
    said = [site(sites).review("study", data, purpose="Why", **keywords)]
    site(sites).propose("study", data, purpose="Why", **keywords)
    sites.share()
    study, mapped = site(sites, "south").studies["study"], DEAD if kind == "linked" else None
    said.append(study.review(data, mapped=mapped))
    study.approve(data, mapped=mapped)
    assert [review.problem for review in said] == [None, None]
    assert not PLANTED.search(f"{said} {study.show()}")
    assert [planted.files_with(PLANTED, sites.home(name) / "studies") for name in ("north", "south")] == [
        [],
        [],
    ]


def test_the_planted_columns_enter_a_study_once_they_are_listed(sites):
    planted.confirm(sites.home("north"), hiv_status={"is_listed": True}, hiv_cd4_count={"is_listed": True})
    site(sites).propose("study", "visits", purpose="Why", task="risk")
    settings = sites.record("north", "study").proposal.settings
    assert ("seropositive" in settings, "hiv_cd4_count" in settings, "hiv_viral_load" in settings) == (
        True,
        True,
        False,
    )


@pytest.mark.parametrize("way", ["place", "modality", "mapping", "file", "successor"])
def test_a_command_has_no_way_around_the_codebook(sites, way):
    home, data = sites.home("north"), sites.home("north") / "data"
    outcomes, patients = data / "visits" / "outcomes.csv", f"patients={data / 'visits' / 'patients.csv'}"
    words = [outcomes, "--modality", patients, "--task", "risk"]
    if way == "modality":
        words[0] = shutil.copy(outcomes, sites.root / "own.csv")
    elif way == "mapping":
        (own := sites.root / "own.toml").write_text("[patients]\nhiv_status = {name = 'group'}\n")
        words += ["--mapping", own]
    elif way == "file":
        (own := sites.root / "own.toml").write_text(
            toml_text({"task": "risk", "target": "y", "own": {"data": str(outcomes)}})
            + f'[modalities.patients]\ndata = "{patients.partition("=")[2]}"\n'
        )
        words = ["--file", own]
    elif way == "successor":
        site(sites).propose(
            "first", outcomes, modalities={"labs": data / "visits" / "labs.csv"}, purpose="Why", task="risk"
        )
        words = ["--from", "first", "--modality", patients]
    done = called(
        "study", "propose", "study", *map(str, words), "--purpose", "Why", "--dir", str(home), "--json"
    )
    assert "age" in json.dumps(done.document)
    assert not PLANTED.search(json.dumps(done.document))
    assert planted.files_with(PLANTED, home / "studies") == []


@pytest.mark.parametrize(
    ("data", "keywords"),
    [
        ("registry", DEATH | {"predictors": ["age", "hiv_status"]}),
        ("registry", {"task": "risk", "target": "hiv_status"}),
        ("ward", {"target": "hiv_viral_load"}),
        ("queried", None),
    ],
)
def test_a_proposal_that_needs_an_unlisted_column_waits_and_says_which(sites, data, keywords):
    with pytest.raises(
        InvalidValueError, match=rf"needs 'hiv_\w+', which the codebook of '{data}' does not list"
    ):
        site(sites).propose("study", data, purpose="Why", **keywords or plan(sites, "hiv_viral_load"))
    assert "study" not in site(sites).studies


def test_a_partners_plan_waits_until_its_column_is_listed(sites):
    planted.registry(5).to_csv(table := sites.root / "own.csv", index=False)
    site(sites).propose("study", table, purpose="Why", **plan(sites, "hiv_viral_load"))
    sites.share()
    study = site(sites, "south").studies["study"]
    for name in "registry", str(sites.home("south") / "data" / "registry.csv"):
        assert "needs 'hiv_viral_load'" in study.review(name).problem
    planted.confirm(sites.home("south"), "registry", hiv_viral_load={"is_listed": True})
    assert study.review("registry").problem is None


def test_a_partners_predictor_that_is_not_listed_is_absent(sites):
    planted.confirm(sites.home("north"), "registry", hiv_viral_load={"is_listed": True})
    site(sites).propose("study", "registry", purpose="Why", **DEATH)
    sites.share()
    study = site(sites, "south").studies["study"]
    review = study.review("registry")
    assert "asks for 'hiv_viral_load', which the codebook does not list" in review.notes[0]
    assert {count.name for count in review.columns} == {"status", "age", "sex"}
    study.approve("registry")
    assert columns_at(sites, "south") == {"patient_id", "status", "age", "sex"}


def test_a_signed_study_keeps_its_columns_says_so_and_gains_none(sites):
    site(sites).propose("study", "registry", purpose="Why", **DEATH)
    table = sites.home("north") / "data" / "registry.csv"
    planted.registry(0).assign(hiv_therapy="yes").to_csv(table, index=False)
    planted.confirm(sites.home("north"), "registry", sex={"is_listed": False}, hiv_status={"is_listed": True})
    assert columns_at(sites, "north") == {"patient_id", "status", "age", "sex"}
    assert "the study reads 'sex', which the codebook does not list" in str(
        site(sites).studies["study"].show()
    )
    with client(sites, Role.CUSTODIAN) as custodian:
        assert "keeps its columns" in custodian.get("/studies/study").text


def test_unlisted_ids_still_join_rows_and_it_may_choose_rows_by_an_unlisted_column(sites):
    home = sites.home("north")
    (home / "data" / "registry.columns.toml").write_text('[outcomes]\nhiv_status = {keep = "seronegative"}\n')
    planted.confirm(home, "registry", patient_id={"is_listed": False})
    review = site(sites).review("study", "registry", purpose="Why", **DEATH)
    assert review.columns[0].rows == (planted.registry(0).hiv_status == "seronegative").sum()
    assert not PLANTED.search(str(review))
    site(sites).propose("study", "registry", purpose="Why", **DEATH)
    assert "patient_id" in columns_at(sites, "north")


def test_a_further_table_is_not_read_without_its_times(sites):
    planted.confirm(sites.home("north"), "visits", ds={"is_listed": False})
    assert "needs 'ds' in labs" in site(sites).review("study", "visits", purpose="Why", task="risk").problem


def test_a_folder_of_parquet_files_has_a_codebook_too(sites):
    folder = sites.home("north") / "data" / "visits"
    (folder / "patients").mkdir()
    pd.read_csv(folder / "patients.csv").to_parquet(folder / "patients" / "0.parquet")
    (folder / "patients.csv").unlink()
    planted.confirm(sites.home("north"), "visits")
    site(sites).propose("study", "visits", purpose="Why", task="risk")
    assert "age" in columns_at(sites, "north")
    assert planted.files_with(PLANTED, sites.home("north") / "studies") == []


def test_a_rest_draft_gets_only_listed_columns_and_a_researcher_reads_no_other(sites):
    draft = {"name": "study", "purpose": "Why", "data": "visits", "task": "risk", "event": "yes"}
    settings = {"target": "y", "ignore": ["labs.albumin", "patients.age"]}
    with client(sites, Role.RESEARCHER) as researcher, client(sites, Role.CUSTODIAN) as custodian:
        digest = researcher.post("/v1/drafts", json=draft | {"settings": settings}).json()["digest"]
        pages = [
            "/drafts/study",
            "/drafts/study/preview",
            "/propose?draft=study",
            "/data",
            "/v1/datasets/visits",
        ]
        answers = [researcher.get(page) for page in pages]
        answers.append(custodian.post("/v1/drafts/study/check", json={}))
        answers.append(custodian.post("/v1/studies", json={"draft": "study", "digest": digest}))
        answers += [
            researcher.get(page) for page in ("/studies/study", "/v1/studies/study", "/propose?copy=study")
        ]
    assert [answer.status_code for answer in answers if not answer.is_success] == []
    assert not PLANTED.search(" ".join(answer.text for answer in answers))
    read = columns_at(sites, "north")
    assert ({"bilirubin", "treatment"} <= read, {"albumin", "age"} & read) == (True, set())
    assert "albumin" not in sites.record("north", "study").proposal.settings


def test_a_check_calls_a_database_by_its_data_set_and_says_each_note_once(sites):
    draft = {"name": "study", "purpose": "Why", "data": "queried", "task": "risk", "event": "dead"}
    with client(sites, Role.CUSTODIAN) as custodian:
        custodian.post("/v1/drafts", json=draft | {"settings": {"target": "status", "predictors": ["age"]}})
        check = custodian.post("/v1/drafts/study/check", json={})
    notes = [note["text"] for note in check.json()["plain_notes"]]
    assert ("registry.db" in check.text, len(notes)) == (False, len({*notes}))
    assert any("left out 'sex'" in note for note in notes)


def test_a_forecast_leaves_out_the_codebooks_missing_codes(sites):
    review = site(sites).review("study", "ward", purpose="Why", target="beds", time="day")
    assert any(note.startswith("195 of 200 rows") for note in review.notes)
    assert any("left out 5 of 200 values, which the codebook calls missing" in note for note in review.notes)
    assert [(count.label, count.missing) for count in review.columns] == [("Occupied beds", 5)]


def test_a_forecast_has_the_proposers_names_and_unit_at_a_partner(sites):
    planted.confirm(sites.home("north"), "ward", beds={"name": "flour", "unit": "kg"})
    grams = planted.ward(1).rename(columns={"beds": "MEHL"}).assign(MEHL=lambda table: table.MEHL * 1000)
    grams.to_csv(sites.home("south") / "data" / "ward.csv", index=False)
    planted.confirm(sites.home("south"), "ward", MEHL={"name": "flour", "unit": "g", "missing": ("0",)})
    site(sites).propose("study", "ward", purpose="Why", target="beds")
    sites.share()
    site(sites, "south").studies["study"].approve("ward")
    table = own_files(sites.record("south", "study").folder).source.read()
    assert [*table.columns] == ["day", "flour"]
    np.testing.assert_allclose(table.columns["flour"].values, planted.ward(1).beds.replace(0, np.nan))


def test_a_choice_for_an_event_without_a_name_is_asked_for_again(sites):
    for name, level in ("deaths", "dead"), ("survivors", "alive"):
        rows = planted.registry(7)[["age"]].assign(y=(planted.registry(7).status == level).astype(int))
        rows.to_csv(table := sites.root / f"{name}.csv", index=False)
        site(sites).propose(name, table, purpose="Why", task="risk")
    sites.share()
    planted.confirm(sites.home("south"), "registry", status={"name": "y"})
    deaths, survivors = (site(sites, "south").studies[name] for name in ("deaths", "survivors"))
    assert any("does not name its event" in note for note in deaths.review("registry", mapped=DEAD).notes)
    deaths.approve("registry", mapped=DEAD)
    assert "'status' has 'alive', 'dead'" in survivors.review("registry").problem


def test_a_study_names_its_event_and_its_units_without_being_told(sites):
    site(sites).propose("study", "visits", purpose="Why", task="risk")
    sites.share()
    shown = site(sites, "south").studies["study"].show()
    assert "the risk that Death or transplant within two years is “yes”" in shown.brief["What is computed"]
    assert "labs.albumin in g/dL" in shown.settings["measured in"]


@pytest.mark.parametrize("seed", range(12))
def test_a_table_reads_the_same_with_and_without_unlisted_columns_and_variables(tmp_path, seed):
    random = np.random.default_rng(seed)
    days = pd.date_range("2026-01-01", periods=30).strftime("%Y-%m-%d")
    clean = pd.DataFrame({"ds": days, "a": random.integers(0, 9, 30), "b": random.normal(size=30).round(2)})
    dirty = clean.assign(hiv_count=random.integers(0, 9, 30))
    if seed % 2:
        clean, dirty = (table.melt("ds", var_name="sensor") for table in (clean, dirty))
    others = {
        "hiv_status": random.choice(["seropositive", "seronegative"], len(dirty)),
        "hiv_test": "2020-01-05",
    }
    for name, cells in others.items():
        dirty.insert(random.integers(dirty.shape[1] + 1), name, cells)
    settings = {"ds": {"listed": True}, "a": {"listed": True, "missing": [0]}, "b": {"listed": True}}
    (mapping := tmp_path / "mapping.toml").write_text(toml_text({"outcomes": settings}))
    marked = {name: ColumnSetting(listed=True, missing=one.get("missing")) for name, one in settings.items()}
    series, frames = [], []
    for number, table in enumerate((clean, dirty)):
        table.to_csv(file := tmp_path / f"{number}.csv", index=False, sep=",;"[seed // 2 % 2])
        read = Source(str(file), mapping=str(mapping)).read()
        opened = open_source("table", with_settings(file, marked, "the mapping"), ["unique_id"], "ds")
        assert not PLANTED.search(f"{read.notes} {opened.notes}".replace(str(tmp_path), ""))
        series.append(pd.DataFrame({name: column.values for name, column in read.columns.items()}))
        frames.append(opened.frame)
    pd.testing.assert_frame_equal(*series)
    pd.testing.assert_frame_equal(*frames)
    assert series[0].isna().sum().sum() == frames[0].isna().sum().sum() > 0 or not (clean == 0).any(axis=None)


def test_a_partners_codes_of_yes_and_no_are_read_as_their_levels_also_in_a_table_of_measurements(sites):
    signs = sites.home("south") / "data" / "visits" / "signs.csv"
    rows = pd.read_csv(signs)
    rows.assign(ascites=2 - rows.ascites).to_csv(signs, index=False)
    planted.confirm(sites.home("south"), "visits", ascites={"codes": {"1": "yes", "2": "no"}})
    site(sites).propose("study", "visits", purpose="Why", task="risk")
    sites.share()
    counts = {
        count.name: dict(count.levels) for count in site(sites, "south").studies["study"].counts("visits")
    }
    assert counts["ascites"] == {"no": (rows.ascites == 0).sum(), "yes": (rows.ascites == 1).sum()}


def with_ward(sites, name, table, **changes):
    table.to_csv(sites.home(name) / "data" / "ward.csv", index=False)
    (sites.home(name) / "codebooks" / "ward.json").unlink()
    planted.confirm(sites.home(name), "ward", **changes)


def read_by_partner(sites):
    sites.share()
    site(sites, "south").studies["study"].approve("ward")
    return own_files(sites.record("south", "study").folder).source.read().columns


def test_a_target_that_nobody_names_is_converted_and_one_of_another_kind_is_refused(sites):
    rows = planted.ward(1)[["day", "beds"]].replace(0, 60)
    with_ward(sites, "north", rows.rename(columns={"beds": "heat"}), heat={"unit": "°F"})
    site(sites).propose("study", "ward", purpose="Why")
    with_ward(sites, "south", rows.rename(columns={"beds": "wind"}), wind={"unit": "mph"})
    with pytest.raises(InvalidValueError, match="forecasts 'heat' in °F, and 'wind' is in mph"):
        read_by_partner(sites)
    with_ward(sites, "south", rows[["day"]].assign(grad=(rows.beds - 32) / 1.8), grad={"unit": "°C"})
    np.testing.assert_allclose(read_by_partner(sites)["grad"].values, rows.beds)


@pytest.mark.parametrize(("yes", "no"), [(0, 1), (1, 2)])
def test_a_forecasts_flag_is_read_by_its_levels(sites, yes, no):
    rows = planted.ward(1)
    is_busy = rows.pop("hiv_status") == "seropositive"
    with_ward(sites, "north", rows.assign(busy=is_busy.astype(int)))
    with_ward(
        sites,
        "south",
        rows.assign(busy=np.where(is_busy, yes, no)),
        busy={"codes": {str(yes): "yes", str(no): "no"}},
    )
    site(sites).propose("study", "ward", purpose="Why", target="beds")
    np.testing.assert_array_equal(read_by_partner(sites)["busy"].values, is_busy)


def test_a_folders_follow_up_has_the_proposers_unit(sites):
    for part, (name, unit, factor) in enumerate([("north", "weeks", 1), ("south", "days", 7)]):
        rows, folder = planted.registry(part), sites.home(name) / "data" / "visits"
        shutil.rmtree(folder)
        folder.mkdir()
        rows[["patient_id", "status"]].assign(fu=(rows.index % 90 + 1) * factor).to_csv(
            folder / "outcomes.csv", index=False
        )
        rows[["patient_id", "age"]].to_csv(folder / "patients.csv", index=False)
        planted.confirm(sites.home(name), "visits", fu={"unit": unit})
    site(sites).propose("study", "visits", purpose="Why", time="fu", horizon="40", **DEATH)
    sites.share()
    review = site(sites, "south").studies["study"].review("visits", time="fu")
    assert [count.quartiles[-1] for count in review.columns if count.name == "ds"] == [pytest.approx(90)]
    assert "within 40 weeks" in review.brief["What is computed"]


@pytest.mark.parametrize(("declared", "named"), [({"sheet": "Patients"}, {}), ({}, {"sheet": "Patients"})])
def test_a_workbook_has_its_codebook_whoever_names_the_sheet(sites, declared, named):
    home = sites.home("north")
    planted.registry(0).to_excel(home / "book.xlsx", sheet_name="Patients", index=False)
    (home / "site.toml").write_text(
        toml_text({"url": "https://node.example", "data": {"book": {"path": "book.xlsx", **declared}}})
    )
    planted.confirm(home)
    site(sites).propose("study", home / "book.xlsx", purpose="Why", **DEATH, **named)
    assert columns_at(sites, "north") == {"patient_id", "status", "age", "sex"}


def test_an_event_that_is_no_level_is_refused(sites):
    review = site(sites).review(
        "study", "registry", purpose="Why", **DEATH | {"outcome_event": "Status=Dead"}
    )
    assert "'status' has no level 'Dead'" in review.problem


def test_a_heading_in_other_letters_and_a_later_period_are_not_listed(tmp_path):
    twins = pd.DataFrame({"ER": [1, 2], "er": [3, 4]})
    opened = open_source("table", with_settings(twins, {"er": ColumnSetting(listed=True)}, ""), ["id"], "ds")
    assert [*opened.frame] == ["er"]
    (table := tmp_path / "years.csv").write_text("land,2001,2002,2003,2004,2005\na,1,2,0,4,5\nb,6,7,8,9,10\n")
    years = {str(year): {"listed": True, "missing": [0], "factor": 2} for year in range(2001, 2005)}
    (mapping := tmp_path / "mapping.toml").write_text(
        toml_text({"outcomes": {"land": {"listed": True}, **years}})
    )
    *_, values = Source(str(table), mapping=str(mapping)).read().columns.values()
    np.testing.assert_array_equal(values.values, [2, 4, np.nan, 8, 12, 14, 16, 18])


def test_a_forecast_of_another_table_reads_a_data_set_as_its_modality_through_the_codebook(sites):
    planted.ward(3)[["day", "beds"]].rename(columns={"beds": "calls"}).to_csv(
        table := sites.root / "own.csv", index=False
    )
    modalities = {"ward": sites.home("north") / "data" / "ward.csv"}
    review = site(sites).review("study", table, purpose="Why", target="calls", modalities=modalities)
    assert (review.problem, PLANTED.search(str(review))) == (None, None)


def test_series_keep_the_codes_by_which_they_are_withdrawn(sites):
    rows = pd.concat(planted.ward(room)[["day", "beds"]].assign(room=room) for room in (1, 2, 3))
    for name in ("north", "south"):
        with_ward(sites, name, rows, room={"codes": {"1": "east", "2": "west", "3": "hall"}})
    site(sites).propose("study", "ward", purpose="Why", target="beds", series="room")
    own = own_files(sites.record("north", "study").folder).source.read().columns
    sites.share()
    site(sites, "south").studies["study"].approve("ward", series="room")
    assert (
        {*own["room"].cells}
        == {*own_files(sites.record("south", "study").folder).source.read().columns["room"].cells}
        == {"1", "2", "3"}
    )


def test_a_forecast_takes_the_increase_of_what_the_codebook_calls_a_counter(sites):
    use = planted.ward(1).beds + 100
    times = pd.date_range("2026-01-01", periods=200)
    table = planted.ward(1).assign(day=times, beds=5_000 + use.cumsum())
    table.to_csv(sites.home("south") / "data" / "ward.csv", index=False)
    planted.confirm(sites.home("south"), "ward", beds={"agg": "increase", "missing": ()})
    site(sites).propose("study", "ward", purpose="Why", target="beds")
    sites.share()
    site(sites, "south").studies["study"].approve("ward")
    source = own_files(sites.record("south", "study").folder).source
    np.testing.assert_allclose(read_member(source, Basis("beds", "", DAY, (1,))).panels[0].target, use[1:])

    formats = [
        json.loads((sites.home(name) / "codebooks/ward.json").read_text()) for name in ("north", "south")
    ]
    assert [(book["format"], any(entry["agg"] for entry in book["entries"])) for book in formats] == [
        (2, False),
        (2, True),
    ]


def test_a_site_whose_zeros_may_have_no_row_signs_once_its_codebook_says_what_they_are(sites):
    beds = np.random.default_rng(0).poisson(0.7, 200)
    beds[[0, -1]] = 1
    table = planted.ward(1).assign(day=pd.date_range("2026-01-01", periods=200), beds=beds)
    table[beds > 0].to_csv(sites.home("south") / "data" / "ward.csv", index=False)
    planted.confirm(sites.home("south"), "ward", beds={"missing": ()})
    with pytest.raises(InvalidValueError, match="--agg sum"):
        site(sites, "south").propose("own", "ward", purpose="Why", target="beds")
    site(sites).propose("study", "ward", purpose="Why", target="beds")
    sites.share()
    study = site(sites, "south").studies["study"]
    assert "in a codebook" in study.review("ward").problem
    with pytest.raises(InvalidValueError, match="--agg sum"):
        study.approve("ward")

    planted.confirm(sites.home("south"), "ward", beds={"agg": "sum", "missing": ()})
    study.approve("ward", other_size=True)
    source = own_files(sites.record("south", "study").folder).source
    np.testing.assert_array_equal(read_member(source, Basis("beds", "", DAY, (1,))).panels[0].target, beds)


def test_a_custodian_says_in_the_form_what_a_number_is_in_forecasts(sites):
    with client(sites, Role.CUSTODIAN) as custodian:
        entries = custodian.get("/v1/datasets/ward/codebook").json()["entries"]

        def confirm(agg):
            changed = [entry | {"agg": agg} if entry["column"] == "beds" else entry for entry in entries]
            return custodian.post("/v1/datasets/ward/codebook", json={"entries": changed})

        assert "agg is one of sum" in confirm("total").text
        assert confirm("time-mean").is_success
        assert '<option value="time-mean" selected>' in custodian.get("/data/ward/codebook").text
