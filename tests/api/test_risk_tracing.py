"""A member's predictions name their doubtful values, round and model alike in every interface."""

from __future__ import annotations

import re
import shutil
from html import unescape

import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.node_processes import called
from support.risk_walk import LABS, converged_walk, index

import ledgerfed as lf
from ledgerfed.risk.predict import traced
from ledgerfed.store import open_store

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
DOUBT = "lactate.last 37 is outside the expected -4 to 8 and was cut to 8"
SENT = {"modalities": {"labs": [{"unique_id": "9", "ds": "2026-03-02T06:30", "lactate": 37}]}}


@pytest.fixture(scope="module")
def node(tmp_path_factory, empty_store):
    """The directory of a member whose patient 9 has its lactate in mg/dL."""
    directory = tmp_path_factory.mktemp("node")
    shutil.copytree(empty_store, directory, dirs_exist_ok=True)
    with open_store(directory) as store:
        index(converged_walk(), store)
    LABS.replace({"lactate": {2.2: 37}}).to_csv(directory / "labs.csv", index=False)
    return directory


@pytest.fixture(scope="module")
def home(node):
    app = create_app(Settings(workspace=node))
    with TestClient(app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"}) as client:
        yield client


def test_a_doubtful_value_is_named_in_its_row_alone(node, home, tmp_path):
    expected = {"007": "", "<i>8</i>": "", "9": DOUBT, "10": "", "11": ""}
    assert dict(lf.open(node).predict()[["unique_id", "doubts"]].to_numpy()) == expected
    assert {one["unique_id"]: one["doubts"] for one in home.get("/v1/risks").json()["items"]} == expected
    assert home.post("/v1/risks", json=SENT).json()["items"][0]["doubts"] == DOUBT
    page = unescape(home.get("/risks").text)
    assert [DOUBT in row for row in page.split("<tr>") if '"row">9<' in row] == [True]
    assert "Doubtful values in 1 of 3 cases" in page
    assert re.search(rf"\n *9 .*DOUBTFUL: {DOUBT}\n", called("predict", "--dir", str(node)).out)
    written = called("predict", "--dir", str(node), "-o", str(tmp_path / "risks.csv"))
    assert "doubtful values in 1 of 5 cases (9)" in written.out
    rows = pd.read_csv(tmp_path / "risks.csv", dtype=str, keep_default_na=False)
    assert dict(rows[["unique_id", "doubts"]].to_numpy()) == expected


def test_every_prediction_names_its_round_and_model(node, home, tmp_path):
    last = lf.open(node).manifests()[-1]
    expected = {(last.round, f"0x{last.model.hex()}")}
    assert called("predict", "--dir", str(node), "-o", str(tmp_path / "risks.csv")).code == 0
    for frame in (lf.open(node).predict(), pd.read_csv(tmp_path / "risks.csv")):
        assert [*frame][-4:] == ["reasons", "doubts", "round", "model"]
        assert {*zip(frame["round"], frame["model"], strict=True)} == expected
    for answer in (home.get("/v1/risks"), home.post("/v1/risks", json=SENT)):
        assert {(one["round"], one["model"]) for one in answer.json()["items"]} == expected
    assert last.model.hex() in home.get("/risks").text


def test_the_cases_own_column_of_such_a_name_stays():
    found = traced(pd.DataFrame({"model": ["pump A"]}), 3, "0xab")
    assert found.to_dict("records") == [{"model": "pump A", "round": 3, "ledgerfed-model": "0xab"}]
