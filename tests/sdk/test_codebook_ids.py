"""A codebook names its id, which only joins rows; a new value waits. All tables are generated."""

import json
import shutil
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.federations import planted_sites as planted
from support.federations.served_studies import on_paper

import ledgerfed as lf
from ledgerfed.data.modalities.reading.column_settings import ColumnSetting, with_settings
from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.own_files import own_files
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.risk import cohort_files

PLAN = (
    '[columns]\n{0} = {{range = [0, 1e7]}}\n[[analysis]]\nname = "t"\nkind = "describe"\ncolumns = ["{0}"]\n'
)
DEATH = {"task": "risk", "target": "status", "outcome_event": "Status=dead"}
NOBODY = "nobody can be withdrawn"


def data_set(home, rows):
    home.mkdir(exist_ok=True)
    rows.to_csv(home / "table.csv", index=False)
    (home / "site.toml").write_text('url = "https://node.example"\ndata.table.path = "table.csv"\n')
    return SiteData.all(home)["table"]


def confirm(data, **changes):
    entries = data.suggest_codebook().entries
    return data.confirm(replace(entry, **changes.get(entry.column, {})) for entry in entries)


def listed(home, rows):
    return {entry.column for entry in data_set(home, rows).suggest_codebook().entries if entry.is_listed}


def registry():
    return planted.registry(0)[["patient_id", "age", "status", "sex"]].rename(columns={"patient_id": "nhc"})


def rooms():
    return pd.concat(planted.ward(room)[["day", "beds"]].assign(room=room) for room in (1, 2, 3))


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return on_paper(tmp_path_factory.mktemp("ids"))


@pytest.fixture
def sites(original, tmp_path):
    shutil.copytree(original.root, tmp_path / "sites")
    return replace(original, root=tmp_path / "sites")


@pytest.fixture
def north(sites):
    return lf.consortium(sites.home("north"))


def plan(north, column="age"):
    (file := north.directory / "plan.toml").write_text(PLAN.format(column))
    return {"task": "statistics", "options": {"plan": str(file)}}


def study_of(north, task):
    """Return a table with the category `sex`, and the keywords of a study of it."""
    if task == "forecast":
        return planted.ward(0)[["day", "beds"]].assign(sex=registry().sex), {"target": "beds"}
    return registry(), plan(north) if task == "statistics" else DEATH | {"task": task}


@pytest.mark.parametrize("heading", ["patient_id", "nhc", None])
def test_24_surnames_and_ids_with_six_visits_stay_unlisted(tmp_path, heading):
    people = pd.DataFrame({"surname": [f"Name{letter}" for letter in "abcdefghijklmnopqrstuvwx"]})
    if heading:
        people.insert(0, heading, [f"P{7000 + number}" for number in range(24)])
    visits = people.assign(sex=["f", "m"] * 12).loc[people.index.repeat(6)]
    visits["sbp"] = np.random.default_rng(0).normal(120, 9, 144)
    assert listed(tmp_path, visits) - {"patient_id"} == {"sex", "sbp"}


@pytest.mark.parametrize(("patients", "is_listed"), [(1, False), (2, False), (3, True)])
def test_a_category_with_a_diagnosis_of_one_or_two_patients_starts_unlisted(tmp_path, patients, is_listed):
    diagnoses = ["kuru"] * patients + ["asthma", "gout"] * 20
    rows = pd.DataFrame({"patient_id": range(len(diagnoses)), "diagnosis": diagnoses})
    assert ("diagnosis" in listed(tmp_path, rows)) == is_listed


@pytest.mark.parametrize("seed", range(18))
def test_repeating_each_patients_rows_never_lists_anything_more(tmp_path, seed):
    random = np.random.default_rng(seed)
    count, heading = int(random.integers(11, 45)), ["patient_id", "nhc", None][seed % 3]
    words = np.array([first + second for first in "bcdfghk" for second in "aeiouyz"])
    people = pd.DataFrame({"surname": words[:count]})
    for levels in (2, 4, 8, 20):
        people[f"group{levels}"] = random.choice(words[:levels], count)
    if heading:
        people.insert(random.integers(3), heading, [f"P{7000 + number}" for number in range(count)])
    people["sbp"] = random.normal(120, 9, count)
    visits = people.loc[people.index.repeat(random.integers(2, 12, count))].sample(frac=1, random_state=seed)
    if seed % 2:
        visits["sbp"] = random.normal(120, 9, len(visits))
    assert listed(tmp_path, visits) <= listed(tmp_path, people)


@pytest.mark.parametrize(
    ("first", "expected"),
    [
        ([f"P{70001 + 7 * number}" for number in range(60)], "nhc"),
        ([4_100_001 + 977 * (number // 2) for number in range(60)], "nhc"),
        ([20 + number for number in range(60)], None),
        ([f"{'EIJK'[number % 4]}{10 + number % 20}" for number in range(60)], None),
    ],
)
def test_ids_are_suggested_by_their_values_and_ages_and_diagnoses_are_not(tmp_path, first, expected):
    rows = pd.DataFrame({"nhc": first, "income": 200_001 + 911 * np.arange(60)})
    assert data_set(tmp_path, rows).suggest_codebook().id_column == expected


def test_the_names_of_long_series_and_the_flags_of_a_few_stay_listed(tmp_path):
    days = planted.ward(0)[["day", "beds"]].assign(open=[0, 1] * 100)
    for heading, count in ("store", 24), ("unique_id", 2):
        rows = pd.concat(days.assign(**{heading: f"S{number:03}"}) for number in range(count))
        assert listed(tmp_path, rows) == {"day", "beds", "open", heading}


def test_an_answer_is_stored_in_the_newest_format(tmp_path):
    data = data_set(tmp_path, registry().assign(record_id=range(300)))
    record, *entries = data.suggest_codebook().entries[::-1]

    def stored(given, **answer):
        data.confirm(given, **answer)
        codebook, document = data.codebook(), json.loads((tmp_path / "codebooks/table.json").read_text())
        return getattr(codebook.id_entry(), "column", None), document["format"], len(codebook.notes)

    assert stored(entries) == (None, 2, 1)
    assert stored(entries, id_column="") == (None, 2, 0)
    assert data.suggest_codebook().id_column == ""
    assert stored(entries, id_column="nhc") == ("nhc", 2, 0)
    assert stored([record, *entries], id_column="nhc") == ("nhc", 2, 0)
    for answer, words in ("", "no id, and 'record_id' is one"), ("mrn", "'mrn' is no column"):
        with pytest.raises(InvalidValueError, match=words):
            data.confirm([record, *entries], id_column=answer)


@pytest.mark.slow
@pytest.mark.parametrize("task", ["risk", "statistics"])
def test_a_withdrawal_finds_ids_under_any_heading_and_the_review_says_if_there_are_none(north, task):
    rows, keywords = study_of(north, task)
    data = data_set(north.directory, rows)
    confirm(data)
    assert NOBODY not in str(north.review("study", "table", purpose="Why", **keywords).notes)
    north.propose("study", "table", purpose="Why", **keywords)
    assert [answer.reach for answer in north.withdraw("P0007", wait=0).studies] == ["reached"]
    confirm(data, nhc={"kind": ColumnKind.TEXT})
    assert NOBODY in str(north.review("other", "table", purpose="Why", **keywords).notes)
    north.propose("other", "table", purpose="Why", **keywords)
    assert NOBODY in str(north.studies["other"].review("table").notes)


@pytest.mark.slow
@pytest.mark.parametrize("task", ["risk", "statistics", "forecast", "linked"])
def test_a_new_value_waits_for_the_custodian(sites, north, task):
    rows, keywords = study_of(north, task)
    confirm(data := data_set(north.directory, rows), **{"nhc": {"is_listed": True}})
    data_set(north.directory, rows.assign(sex=rows.sex.mask(rows.index % 5 == 0, "seropositive")))
    review = north.review("study", "table", purpose="Why", **keywords)
    assert "'sex' has a value that the codebook of 'table' lacks; a custodian can edit" in review.problem
    assert not planted.LEVELS.search(str(review))
    with pytest.raises(InvalidValueError, match="'sex' has a value"):
        north.propose("study", north.directory / "table.csv", purpose="Why", **keywords)
    confirm(data, sex={"codes": {"female": "female", "male": "male"}, "missing": ("seropositive",)})
    north.propose("study", "table", purpose="Why", **keywords)
    assert not planted.LEVELS.search(str(sites.record("north", "study").proposal))


@pytest.mark.slow
def test_a_signed_study_and_its_successor_read_a_new_value_as_missing_and_say_so(sites, north, monkeypatch):
    confirm(data_set(north.directory, rows := registry()))
    north.propose("study", "table", purpose="Why", **DEATH)
    record, said = sites.record("north", "study"), []
    basis, source = (
        read_risk_basis(planned_configuration(record.proposal).basis),
        own_files(record.folder).source,
    )
    monkeypatch.setattr(cohort_files, "SETTLED_SECONDS", 0)
    running = cohort_files.told_files(record.folder, source, {}, basis, CallbackReporter(said.append))
    data_set(north.directory, rows.assign(sex=rows.sex.mask(rows.index < 60, "seropositive")))
    assert (len(running()), len(running())) == (300, 300)  # it reads a file that it has seen twice
    assert "'sex': left out 60 values" in said[-1].detail
    review = north.studies["study"].review()
    assert review.problem is None
    assert "'sex': left out 60 values that the codebook lacked" in " ".join(review.notes)
    north.propose("next", purpose="Why", predecessor="study")
    assert not planted.LEVELS.search(f"{review} {sites.record('north', 'next').proposal}")


@pytest.mark.parametrize("is_long", [False, True])
def test_both_readers_leave_out_a_new_value_in_any_spelling_of_the_others(tmp_path, is_long):
    days = pd.date_range("2026-01-01", periods=6).strftime("%Y-%m-%d")
    rows = pd.DataFrame({"ds": days, "a": ["1", "2.0", "7", "NA", "1", "2"], "b": "7"})
    (rows.melt("ds") if is_long else rows).to_csv(file := tmp_path / "table.csv", index=False)
    known = {"ds": (), "a": ("1", "2"), "b": ()}
    document = {name: {"listed": True, "known": codes} for name, codes in known.items()}
    (mapping := tmp_path / "mapping.toml").write_text(toml_text({"outcomes": document}))
    series = Source(str(file), mapping=str(mapping)).read()
    marked = {name: ColumnSetting(listed=True, known=codes) for name, codes in known.items()}
    opened = open_source("table", with_settings(file, marked, "the mapping"), ["unique_id"], "ds")
    column, expected = "value" if is_long else "a", [1, 2, np.nan, np.nan, 1, 2, *[7] * 6 * is_long]
    np.testing.assert_array_equal(series.columns[column].values, expected)
    np.testing.assert_array_equal(opened.frame[column].astype(float), expected)
    assert ["'a': left out 1 value" in " ".join(table.notes) for table in (series, opened)] == [True, True]


@pytest.mark.slow
@pytest.mark.parametrize("way", ["series", "listed", "second id", "mapping", "forecast"])
def test_ids_are_in_no_settings(sites, north, way):
    random = np.random.default_rng(0)
    rows, keywords = study_of(north, "forecast" if way == "forecast" else "risk")
    numbers = random.choice(90_000, len(rows), replace=False)
    if way in ("series", "listed"):  # a patient has several stays
        numbers = random.choice(numbers[:100], len(rows))
    rows["nhc"] = 7_600_000 + numbers
    changes = {"nhc": {"kind": ColumnKind.ID, "is_listed": way not in ("series", "mapping")}}
    if way in ("series", "listed"):
        rows["stay"], keywords = range(len(rows)), keywords | {"series": "stay"}
    elif way == "second id":
        rows["patient_id"] = range(len(rows))
    elif way == "mapping":
        (own := sites.root / "own.toml").write_text("[outcomes]\nstatus = {values = {dead = 1, alive = 0}}\n")
        keywords = {"task": "risk", "target": "status", "mapping": str(own)}
    confirm(data_set(north.directory, rows), **changes)
    north.propose("study", "table", purpose="Why", **keywords)
    record = sites.record("north", "study")
    # A forecast takes only the covariates that help, so look at what it may choose from.
    used = own_files(record.folder).source.read().columns if way == "forecast" else record.proposal.settings
    assert ("sex" in used, "nhc" in used) == (True, False)


@pytest.mark.slow
def test_a_study_that_names_the_ids_as_a_variable_is_refused(north):
    confirm(data_set(north.directory, registry().assign(nhc=range(300))), nhc={"kind": ColumnKind.ID})
    for keywords in DEATH | {"predictors": ["age", "nhc"]}, plan(north, "nhc"):
        assert "'nhc' holds ids" in north.review("study", "table", purpose="Why", **keywords).problem
    assert north.review("study", "table", purpose="Why", ignore=["nhc"], **DEATH).problem is None


@pytest.mark.slow
def test_a_series_that_nobody_names_is_withdrawn_by_its_code_and_a_new_one_waits(sites, north):
    levels = {"codes": {"1": "east", "2": "west", "3": "hall"}}
    confirm(data_set(north.directory, rooms()), room=levels)
    north.propose("study", "table", purpose="Why", target="beds")
    assert [answer.reach for answer in north.withdraw("2", wait=0).studies] == ["reached"]
    data_set(north.directory, pd.concat([rooms(), rooms().head(200).assign(room=4)]))
    rows = read_member(own_files(sites.record("north", "study").folder).source, Basis("beds", "", DAY, (1,)))
    assert {*rows.table} == {"1", "2", "3"}
    assert "'room': left out 200 values" in " ".join(rows.doubts)  # which a running node logs


@pytest.mark.parametrize("task", ["risk", "statistics"])
def test_an_unlisted_column_under_a_heading_of_ids_withdraws_nobody(sites, task):
    home = sites.home("north")
    planted.declare(home, 0)
    planted.confirm(home, "registry", patient_id={"kind": ColumnKind.TEXT, "is_listed": False})
    (plan := sites.root / "plan.toml").write_text(PLAN.format("age"))
    keywords = DEATH if task == "risk" else {"task": task, "options": {"plan": str(plan)}}
    review = lf.consortium(home).review("study", "registry", purpose="Why", **keywords)
    assert any(NOBODY in note for note in review.notes)


@pytest.mark.parametrize("visits", [1, 4, 12, 40])
def test_the_surnames_of_a_few_patients_under_short_ids_start_unlisted(tmp_path, visits):
    people = pd.DataFrame({"Fallnr.": range(7030, 7039), "surname": [f"Name{c}" for c in "abcdefghi"]})
    rows = people.loc[people.index.repeat(visits)]
    rows = rows.assign(score=np.random.default_rng(0).normal(size=len(rows)).round(3))
    assert "surname" not in listed(tmp_path / "site", rows)
