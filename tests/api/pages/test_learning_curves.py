"""A member's metrics as a resource, as gauges, as charts and from the command line; and who gets them."""

from __future__ import annotations

import csv
import json
import math
import re
import shutil
from dataclasses import replace
from html import unescape

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.pages.words import shown_verdict
from ledgerfed_api.readers import ReaderScope, admit
from prometheus_client.parser import text_string_to_metric_families
from support.federations.served_studies import HERE, on_paper, propose, start
from support.harness.node_processes import called
from support.histories.network_walk import FLIPS, NAMES, NetworkWalk, trained_walk
from support.network.reported_metrics import HOSTILE, awkward, report, reporting_member

import ledgerfed as lf
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.store.metrics import METRICS

AT_HOME = {"client": ("127.0.0.1", 50_000), "headers": {"host": "localhost:8080"}}


@pytest.fixture(scope="module")
def walk():
    return trained_walk()


@pytest.fixture(scope="module")
def directory(tmp_path_factory, empty_store, walk):
    found = tmp_path_factory.mktemp("member")
    shutil.copytree(empty_store, found, dirs_exist_ok=True)
    reporting_member(walk, found, awkward)
    return found


@pytest.fixture(scope="module")
def home(directory):
    with TestClient(create_app(Settings(workspace=directory)), **AT_HOME) as client:
        yield client


def charts(page):
    """Return each chart's curves by its title."""
    assert page.status_code == 200, page.text
    found = (json.loads(unescape(data)) for data in re.findall('data-chart="([^"]*)"', page.text))
    return {one["title"]: {curve["name"]: curve["values"] for curve in one["curves"]} for one in found}


def gauges(answer):
    families = text_string_to_metric_families(answer.text)
    samples = (
        one for family in families if family.name == "ledgerfed_client_metric" for one in family.samples
    )
    return {tuple(map(one.labels.get, ("study", "member", "stage", "metric"))): one.value for one in samples}


def bearer(key):
    return {"Authorization": f"Bearer {key}"}


def test_the_resource_pages_through_strict_json(home):
    items, path = [], "/v1/history?limit=3"
    while path:
        page = json.loads(home.get(path).text, parse_constant=pytest.fail)
        items, path = items + page["items"], page["next"]
    assert [(one["round"], one["stage"]) for one in items] == [
        (number, stage) for number in (1, 3, 4) for stage in ("fit", "evaluate")
    ]
    assert [one["metrics"][HOSTILE] for one in items[1::2]] == ["NaN", "-Infinity", 5e-324]
    assert home.get("/v1/history?stage=fit&first=4").json()["items"] == [items[-2]]
    assert home.get("/v1/history?stage=fit&stage=evaluate&first=4").json()["items"] == items[-2:]


def test_gauges_have_the_newest_values_under_the_clients_names(home):
    assert gauges(home.get("/metrics")) == {
        ("five labs", "North", "fit", "loss"): 0.25,
        ("five labs", "North", "evaluate", "loss"): 0.2,
        ("five labs", "North", "evaluate", "accuracy"): 0.9375,
        ("five labs", "North", "evaluate", HOSTILE): 5e-324,
        ("five labs", "North", "evaluate", "huge"): 1.7e308,
    }


@pytest.mark.parametrize("path", ["/", "/history"])
def test_pages_draw_each_metric_and_say_what_they_cannot_draw(home, path):
    page = home.get(path)
    assert charts(page)["loss in each round"] == {
        "evaluate": pytest.approx([1 / 2, 1 / 4, 1 / 5]),
        "fit": pytest.approx([1, 1 / 3, 1 / 4]),
    }
    assert "too large to draw, in round 1, 3." in page.text
    assert "<img" not in page.text
    assert "\x1b" not in page.text


def test_a_refused_member_has_no_share_of_the_weight(home):
    shares = charts(home.get("/history"))["Share of the weight in each round"]
    assert shares[NAMES[FLIPS]] == [0] * 3
    assert [*map(sum, zip(*shares.values(), strict=True))] == pytest.approx([1] * 3, abs=1e-3)
    assert charts(home.get("/members/0"))["Share of the weight in each round"] == {"North": shares["North"]}


def test_an_admitted_update_that_earned_nothing_is_told_apart():
    kind, words = shown_verdict(Verdict(0, Reason.ADMITTED, measures=(("new", 0),)))
    assert (kind, "earned no reputation" in words) == ("unearned", True)
    assert shown_verdict(Verdict(0, Reason.ADMITTED, measures=(("new", 1),))) == ("good", "took part")


@pytest.mark.slow
def test_a_finished_training_has_no_round_under_way(tmp_path, empty_store):
    shutil.copytree(empty_store, tmp_path, dirs_exist_ok=True)
    walk = NetworkWalk()
    walk.propose(walk.change(training=replace(walk.config.training, rounds=2)))
    walk.run_round()
    walk.open_epoch()
    walk.run_round()
    reporting_member(walk, tmp_path)
    with TestClient(create_app(Settings(workspace=tmp_path)), **AT_HOME) as client:
        page = client.get("/").text
        answer = client.get(f"/v1/federations/{to_hex(walk.federation.contract)}/network").json()
    assert "Finished: it has its 2 certified rounds." in page
    assert "is under way" not in page
    assert (answer["network"]["rounds"], answer["finish"]["round"]) == (2, 2)


def test_a_stranger_gets_none_of_it_even_where_all_else_is_open(directory, home):
    elsewhere = TestClient(home.app)
    assert elsewhere.get("/v1/history").status_code == 404
    assert "ledgerfed_client" not in elsewhere.get("/metrics").text
    for path in ("/", "/history"):
        assert "accuracy" not in (page := elsewhere.get(path)).text
        assert "Share of the weight in each round" in charts(page)
    key = admit(directory, "monitor")
    assert elsewhere.get("/v1/history", headers=bearer(key)).json() == home.get("/v1/history").json()
    assert gauges(elsewhere.get("/metrics", headers=bearer(key))) == gauges(home.get("/metrics"))
    assert elsewhere.get("/v1/history", auth=("browser", key)).status_code == 404
    assert home.get("/v1/history", headers={"Origin": "https://other.example"}).status_code == 404


@pytest.mark.slow
@pytest.mark.integration
def test_a_studys_metrics_go_only_to_keys_for_that_study(tmp_path, walk):
    sites = on_paper(tmp_path)
    propose(sites, "digits", approvers=(HERE, "east", "west"))
    start(sites, "digits", lambda folder: reporting_member(walk, folder))
    keys = {
        name: admit(sites.home(HERE), name, ReaderScope(frozenset({name}))) for name in ("digits", "other")
    }
    with TestClient(create_app(Settings(workspace=sites.home(HERE))), **AT_HOME) as home:
        assert "/studies/digits/history#curves" in home.get("/studies/digits/results").text
        assert "accuracy in each round" in charts(home.get("/studies/digits/overview"))
        for path in ("/metrics", "/studies/digits/metrics"):
            assert gauges(home.get(path, headers=bearer(keys["digits"])))["digits", "North", "fit", "loss"]
            assert "ledgerfed_client" not in home.get(path, headers=bearer(keys["other"])).text
        path = "/studies/digits/v1/history"
        assert [home.get(path, headers=bearer(key)).status_code for key in keys.values()] == [200, 404]
    assert len(json.loads(sites.done(HERE, "models", "--history", "--json"))["history"]) == 6


def test_a_simulations_workspace_shows_the_mean_over_its_members(tmp_path, directory, walk):
    shutil.copytree(directory, tmp_path, dirs_exist_ok=True)
    report(walk, tmp_path, lambda _: {"loss": 1.0}, member=1)
    with TestClient(create_app(Settings(workspace=tmp_path)), **AT_HOME) as client:
        curves = charts(client.get("/history"))["loss in each round"]
    assert (curves["North"][0], curves[NAMES[1]][0], curves["evaluate"][0]) == (0.5, 1, 0.75)


def test_the_command_prints_and_exports_what_python_gives(directory, tmp_path):
    def models(*words):
        ended = called("models", "--history", "--dir", str(directory), *words)
        assert ended.code == 0, ended.err
        return ended.out

    history = lf.open(directory).history()
    assert "\x1b" not in models()
    assert re.search(r"(?m)^4 +evaluate +60 +0\.2 +0\.9375", models())
    rows = json.loads(models("--json"), parse_constant=pytest.fail)["history"]
    assert [row["loss"] for row in rows] == history.loss.tolist()
    for ending in ("csv", "json", "xlsx", "parquet"):
        models("--export", str(tmp_path / f"metrics.{ending}"))
    json.loads((tmp_path / "metrics.json").read_text(), parse_constant=pytest.fail)
    with (tmp_path / "metrics.csv").open(newline="") as file:
        header, *cells = csv.reader(file)
    assert header[-2].startswith("'=1+1")
    assert (cells[0][-2], float(cells[3][-2])) == ("", -math.inf)
    refused = called("models", "--history", "--dir", str(directory), "--export", str(directory / METRICS))
    assert "never written over" in refused.err
