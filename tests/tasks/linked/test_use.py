"""What members take away: the service's risks by command, REST and export, and a hospital's scores."""

import csv
import json
import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.federations.consortium import Sites, copied
from support.federations.linked_study import (
    NAMES,
    SERVICE,
    STUDY,
    finished_study,
    fit_again,
    generated_data,
    study_folder,
)
from support.federations.site_with_people import ORIGIN, client_of, serving
from support.harness.node_processes import called
from support.harness.shared_fixtures import made_once
from support.linked import linked_data

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.results.csv_tables import OwnId, csv_of
from ledgerfed.results.value import Table
from ledgerfed.tasks.linked.folder import HospitalReport, LinkedFolder, ServiceReport
from ledgerfed.tasks.linked.model.linked_model import LinkedModel
from ledgerfed.tasks.risk.model.cases.data import encode_asked
from ledgerfed.tasks.risk.model.predictions.predict import asked_cases

GUIDE = Path(__file__).parents[3] / "docs" / "tasks" / "linked.md"
ROUTE = f"/studies/{STUDY}/v1/linked-risks"
RESULTS = f"/studies/{STUDY}/v1/federations/{STUDY}/results"
DATA = generated_data()
NEW_VITALS = DATA.vitals[DATA.vitals.unique_id.isin(DATA.new.unique_id)]
REQUEST = {
    "cases": DATA.new.drop(columns="y").to_dict("records"),
    "modalities": {"vitals": NEW_VITALS.to_dict("records")},
}
TOO_FEW = "too few linked patients with the event: the replies count 3; link more patients"


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    return Sites(made_once(tmp_path_factory, "linked-study", finished_study), NAMES)


@pytest.fixture
def sites(finished, tmp_path):
    """A copy that a test may change; its service reads the original's files."""
    return copied(finished, tmp_path)


@pytest.fixture(scope="module")
def model(finished):
    return LinkedModel.from_bytes(folder_of(finished, SERVICE).model.read_bytes())


@pytest.fixture(scope="module")
def expected(model):
    """The new users' risks by the model itself."""
    return model.predict(DATA.new.drop(columns="y"), {"vitals": NEW_VITALS}).set_index("unique_id")


def folder_of(sites, name):
    return LinkedFolder(study_folder(sites, name))


def run(sites, name, *words):
    return called(*map(str, words), "--study", STUDY, "--dir", str(sites.home(name)))


def predict_new(sites, *words, name=SERVICE):
    signals = f"vitals={sites.root / 'new_vitals.csv'}"
    return run(sites, name, "predict", sites.root / "new.csv", "--modality", signals, *words)


def operator(sites, name):
    app = create_app(Settings(workspace=sites.home(name)))
    return TestClient(app, "http://localhost", client=("127.0.0.1", 50_000))


def test_the_command_gives_the_models_risks_as_json_and_in_a_file(sites, expected):
    assert auroc(DATA.new["y"].to_numpy(float), expected["risk"].to_numpy()) > 0.8
    ended = predict_new(sites, "--json", "-o", sites.root / "risks.csv")
    for risks in (
        pd.DataFrame(json.loads(ended.out)["risks"]),
        pd.read_csv(sites.root / "risks.csv", dtype={"unique_id": str}),
    ):
        assert risks["risk"].is_monotonic_decreasing
        in_order = risks.set_index("unique_id").loc[expected.index, ["risk", "score"]]
        assert in_order.to_numpy() == pytest.approx(expected[["risk", "score"]].to_numpy(), abs=1e-5)


def test_without_modalities_the_signals_of_the_proposal_are_read(sites, model):
    own = model.predict(DATA.users, {"vitals": DATA.vitals})
    risks = lf.open(sites.home(SERVICE), study=STUDY).predict(DATA.users)
    assert risks["risk"].to_numpy() == pytest.approx(own["risk"].to_numpy())
    printed = run(sites, SERVICE, "predict").out
    assert f"the highest 20 of {len(DATA.users)} risks" in printed
    assert "experimental" in printed


@pytest.mark.parametrize("option", [("--level", "80"), ("--round", "2")])
def test_options_of_certified_models_are_refused(sites, option):
    ended = predict_new(sites, *option)
    assert (ended.code, f"leave out {' '.join(option)}" in ended.err) == (2, True)


@pytest.mark.integration
def test_rest_gives_the_models_risks_and_none_for_a_case_without_signals(sites, expected):
    request = REQUEST | {"cases": [*REQUEST["cases"], {"unique_id": "stranger", "ds": 48}]}
    with operator(sites, SERVICE) as client:
        answer = client.post(ROUTE, json=request)
        assert client.post(ROUTE, json={}).status_code == 422
        assert "/v1/linked-risks" in client.get(f"/studies/{STUDY}/v1/risks").json()["detail"]
    *known, stranger = answer.json()["items"]
    assert [item["unique_id"] for item in known] == [*expected.index]
    assert [item["risk"] for item in known] == pytest.approx([*expected["risk"]], rel=1e-5)
    assert [item["score"] for item in known] == pytest.approx([*expected["score"]], rel=1e-5)
    assert (stranger["risk"], stranger["score"]) == (None, None)
    assert (answer.json()["alarms"], answer.headers["cache-control"]) == ([], "no-store")


def test_the_guides_script_gives_the_models_risks_from_the_export(sites, model, expected):
    assert run(sites, SERVICE, "models", "--export", sites.root / "model.json").code == 0
    exported = json.loads((sites.root / "model.json").read_text())
    script = {}
    exec(re.search(r"```python\n(.*?)```", GUIDE.read_text("utf-8"), re.DOTALL)[1], script)

    encodings = model.basis.encodings
    tables, cases, _ = asked_cases(DATA.new[["unique_id", "ds"]], {"vitals": NEW_VITALS}, "unique_id", "ds")
    vitals = encode_asked(encodings, tables, cases, Work())["vitals"]
    names = [feature.name for feature in vitals.features]
    risks = [
        script["risk"](exported, {"vitals": dict(zip(names, row, strict=True))}) for row in vitals.values
    ]
    assert risks == pytest.approx([*expected["risk"]])
    assert np.isfinite(script["risk"](exported, {}))
    assert any("not anonymous" in note for note in exported["notes"])


def test_an_export_replaces_no_file_of_the_node(sites):
    own = folder_of(sites, SERVICE).model
    before = own.read_bytes()
    with pytest.raises(lf.ConfigurationError):
        lf.open(sites.home(SERVICE), study=STUDY).export(own)
    assert own.read_bytes() == before


def test_the_services_results_begin_with_the_answer_and_name_each_hospital(sites):
    fit_again(sites, left_out="west")
    printed = run(sites, SERVICE, "results").out
    assert printed.startswith("There is a model, from about 200 linked patients, about ")
    assert re.search(r" 200 ± 6 ", printed)
    assert re.search(r"^north +used\nsouth +used\nwest +left out +it left the study", printed, re.MULTILINE)
    assert f"`ledgerfed predict new.csv --modality NAME=FILE --study {STUDY}`" in printed
    assert "note: the model is without the patients of west" in predict_new(sites).out


@pytest.mark.integration
def test_a_contradicting_hospital_in_a_stored_model_is_named_wherever_that_is_used(sites):
    fit_again(sites, reversed_at="west")
    named = "the reply of west contradicts the others'"
    assert named in run(sites, SERVICE, "results").out.splitlines()[0]
    assert predict_new(sites).out.splitlines()[1].startswith(f"warning: the model may be wrong: {named}")
    assert named in json.loads(predict_new(sites, "--json").out)["notes"][0]
    assert run(sites, SERVICE, "models", "--export", sites.root / "model.json").out.startswith("warning: ")
    assert named in json.loads((sites.root / "model.json").read_text())["notes"][0]
    with pytest.warns(UserWarning) as warned:  # noqa: PT030 (there are several)
        lf.open(sites.home(SERVICE), study=STUDY).predict(DATA.new, {"vitals": NEW_VITALS})
    assert named in str(warned[0].message)
    with operator(sites, SERVICE) as client:
        assert named in client.post(ROUTE, json=REQUEST).json()["alarms"][0]


@pytest.mark.integration
def test_a_study_without_a_model_says_why_and_gives_no_risks(sites):
    folder_of(sites, SERVICE).write_report(ServiceReport(failure=TOO_FEW, users=360, used=(1, 2, 3)))
    assert run(sites, SERVICE, "results").out.startswith(f"There is no model: {TOO_FEW}.")
    tables = json.loads(run(sites, SERVICE, "results", "--json").out)["results"]
    assert (tables[0]["status"], tables[0]["problem"], tables[0]["rows"]) == ("failed", TOO_FEW, [])
    for ended in (predict_new(sites), run(sites, SERVICE, "models", "--export", sites.root / "model.json")):
        assert (ended.code, TOO_FEW in ended.err, ended.out) == (4, True, "")
    assert not (sites.root / "model.json").exists()
    with operator(sites, SERVICE) as client:
        answer = client.post(ROUTE, json=REQUEST)
    assert (answer.status_code, TOO_FEW in answer.json()["detail"]) == (404, True)


def test_an_unfinished_study_has_no_model_and_no_scores(sites):
    folder_of(sites, SERVICE).service_report.unlink()
    folder_of(sites, "north").hospital_report.unlink()
    assert run(sites, SERVICE, "results").out.startswith("There is no model yet.")
    assert run(sites, "north", "results").out.startswith("There are no scores yet.")
    assert "has not finished" in predict_new(sites).err
    with pytest.raises(lf.NotFoundError, match="has not finished"):
        _ = lf.open(sites.home("north"), study=STUDY).scores


def test_each_role_is_told_what_it_has_instead(sites):
    ended = predict_new(sites, name="north")
    assert (ended.code, "this site is a hospital" in ended.err) == (4, True)
    with pytest.raises(lf.NotFoundError, match="this site is the study's service"):
        _ = lf.consortium(sites.home(SERVICE)).studies[STUDY].scores
    for command in ("forecast", "model", "models"):
        ended = run(sites, SERVICE, command)
        assert (ended.code, f"`ledgerfed predict --study {STUDY}`" in ended.err) == (4, True)


@pytest.mark.parametrize(("name", "damaged"), [(SERVICE, "model"), ("north", "scores")])
def test_a_damaged_file_is_named(sites, name, damaged):
    getattr(folder_of(sites, name), damaged).write_text("unique_id,score\n7")
    member = lf.open(sites.home(name), study=STUDY)
    with pytest.raises(lf.ConfigurationError, match="take it from a backup"):
        member.predict() if name == SERVICE else member.scores


def test_a_hospital_reads_ten_scores_and_writes_all(sites):
    printed = run(sites, "north", "results", "--csv", sites.root / "tables").out
    assert printed.startswith("100 of this hospital's 110 patients are linked, and have a score.")
    assert len(re.findall(r"^943\d{7} ", printed, re.MULTILINE)) == 10
    written = pd.read_csv(sites.root / "tables" / "scores.csv", dtype={"unique_id": str})
    pd.testing.assert_frame_equal(written, lf.open(sites.home("north"), study=STUDY).scores)
    assert len(written) == 100


def test_a_hospital_without_scores_is_told_why(sites):
    folder_of(sites, "north").write_report(
        HospitalReport(failure="the service says: the service has no model")
    )
    assert run(sites, "north", "results").out.startswith("This hospital has no scores: the service says: ")
    folder_of(sites, "north").write_report(HospitalReport(patients=110))
    folder_of(sites, "north").scores.write_text("unique_id,ds,score\n")
    assert "no patient is linked; check with the service" in run(sites, "north", "results").out


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_a_hospitals_file_has_its_own_ids_and_goes_into_a_risk_study(tmp_path):
    def respell(ids):
        return ["+" + own if number % 2 else f"00{own[:3]} {own[3:]}" for number, own in enumerate(ids)]

    def with_plus(frame):
        plus = {own[1:]: own for own in respell(DATA.outcomes.unique_id) if own.startswith("+")}
        return frame.assign(unique_id=frame.unique_id.replace(plus))

    outcomes = DATA.outcomes.assign(unique_id=respell(DATA.outcomes.unique_id))
    data = replace(DATA, outcomes=outcomes, users=with_plus(DATA.users), vitals=with_plus(DATA.vitals))
    sites = finished_study(tmp_path, data)
    assert run(sites, "north", "results", "--csv", tmp_path / "tables").code == 0
    with (scores := tmp_path / "tables" / "scores.csv").open(newline="") as file:
        assert [row["unique_id"] for row in csv.DictReader(file)] == [
            *data.hospitals["north"].unique_id[:100]
        ]

    risk_study = lf.simulate_risk(tmp_path / "north.csv", modalities={"service": scores}, n_members=2)
    linked = data.hospitals["north"][:100]
    risks = risk_study.predict(linked[["unique_id", "ds"]], {"service": scores})
    assert auroc(linked["y"].to_numpy(float), risks["risk"].to_numpy()) > 0.8


def test_only_an_own_id_is_written_without_an_apostrophe():
    table = Table(name="scores", title="Scores", header=("id", "text"), rows=[(OwnId("+44 77"), "+44 77")])
    assert csv_of(table).splitlines()[1] == "+44 77,'+44 77"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "gets_scores", "gets_risks"),
    [
        (("--role", "custodian"), True, True),
        (("--role", "reader", "--service"), False, True),
        (("--role", "reader", "--exact"), False, False),
        (("--role", "researcher"), False, False),
        (("--role", "reader"), False, False),
    ],
)
def test_scores_are_for_custodians_and_risks_also_for_programs(sites, options, gets_scores, gets_risks):
    patient = DATA.hospitals["north"].unique_id[0]
    for name in (SERVICE, "north"):
        (sites.home(name) / "site.toml").write_text(f'url = "{ORIGIN}"\n')
    with serving(sites.home("north"), {}) as app:
        client = client_of(app, *options)
        assert client.get(RESULTS).status_code == 200
        pages = (f"/studies/{STUDY}/results", f"/studies/{STUDY}/overview")
        for path in (RESULTS, f"{RESULTS}/scores", f"{RESULTS}/scores.csv", *pages):
            assert (patient in client.get(path).text) == gets_scores, path
    with serving(sites.home(SERVICE), {}) as app:
        assert client_of(app, *options).post(ROUTE, json=REQUEST).status_code == (200 if gets_risks else 403)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*the cases have none")
def test_attributes_come_from_the_cases_or_else_from_the_table_of_users(tmp_path):
    data = linked_data(users=360, hospitals=3, times=False)
    ages = np.random.default_rng(0).integers(40, 90, len(data.users))
    data = replace(data, users=data.users.assign(age=ages))
    sites = finished_study(tmp_path, data)
    member = lf.open(sites.home(SERVICE), study=STUDY)
    assert member.model().signals == ("vitals", "attributes")
    expected = member.model().predict(data.users, {"vitals": data.vitals})["risk"].to_numpy()

    assert member.predict(data.users[["unique_id"]])["risk"].to_numpy() == pytest.approx(expected)
    assert member.predict()["risk"].to_numpy() == pytest.approx(expected)
    assert member.predict(data.users.assign(age=ages[::-1]))["risk"].to_numpy() != pytest.approx(expected)
    first = data.users[:1]
    rows = {"vitals": data.vitals.merge(first[["unique_id"]]), "attributes": first}
    with operator(sites, SERVICE) as client:
        answer = client.post(ROUTE, json={"modalities": {k: v.to_dict("records") for k, v in rows.items()}})
    assert answer.json()["items"][0]["risk"] == pytest.approx(expected[0], rel=1e-5)
    assert [*lf.open(sites.home("north"), study=STUDY).scores] == ["unique_id", "score"]


@pytest.mark.slow
@pytest.mark.parametrize("name", [SERVICE, "north"])
def test_no_route_fails_and_no_page_speaks_of_sums_or_plug_ins(sites, name):
    values = {"federation": STUDY, "name": STUDY, "result_id": "steps", "ending": "csv"}
    with operator(sites, name) as client:
        for template, operations in client.app.openapi()["paths"].items():
            if "get" not in operations or template.endswith("/events"):  # that stream never ends
                continue
            path = re.sub(r"{(\w+)}", lambda part: values.get(part[1], "1"), template)
            answer = client.get(f"/studies/{STUDY}{path}")
            assert answer.status_code != 500, path
            is_prose = answer.status_code == 404 or "html" in answer.headers["content-type"]
            if is_prose and path != "/docs":
                text = re.sub(r'<[^>]*>|"instance":"[^"]*"', " ", answer.text)
                assert not re.findall(r"(?<!intersection )\bsums?\b|updates are open|plug-in", text), path
        federation = client.get(f"/studies/{STUDY}/v1/federations").json()["items"][0]
    assert (federation["task"], federation["privacy"]) == ("linked", "messages")
