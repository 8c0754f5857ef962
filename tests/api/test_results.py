"""A federation of the scheme `sum` over HTTP: its results, and every other page and route at any stage."""

import json
import re
import shutil
import time
from contextlib import ExitStack
from html import unescape
from urllib.parse import quote

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.histories.plan_walk import PlanWalk, plan_config
from support.histories.plug_in_walks import loaded_tasks
from support.statistics.shown_studies import (
    ANALYSES,
    HOSTILE_NAMES,
    MARKUP,
    NAMES,
    TABLE_ONE,
    finished_walk,
    hostile_walk,
    index,
    study_of,
    walk_of,
)

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.words import namer
from ledgerfed.protocol.transcript import Phase
from ledgerfed.results.csv_tables import csv_of
from ledgerfed.transport.peers_note import FILE

PAGES = ("/", "/results", "/history", "/rounds", "/rounds/0", "/rounds/1", "/members/1", "/trail")
OF_TRAINING = re.compile(
    r"forecast|\brisks?\b|\btrain|hold-out|new batch|global model|scored by|declared cases", re.IGNORECASE
)


@pytest.fixture
def serve(tmp_path, empty_store):
    """Returns a client at the machine of a walk's server, and the federation's path."""
    with ExitStack() as stack:

        def served(walk, names=NAMES):
            shutil.copytree(empty_store, tmp_path, dirs_exist_ok=True)
            path, app = index(walk, tmp_path, names), create_app(Settings(workspace=tmp_path))
            return stack.enter_context(
                TestClient(app, "http://localhost", client=("127.0.0.1", 50_000))
            ), path

        yield served


def after(sums, walk):
    for _ in range(sums):
        walk.run_sum()
    return walk


def words(page):
    assert page.status_code == 200, page.text
    return " ".join(unescape(re.sub("<[^>]*>", " ", page.text)).split())


@pytest.mark.slow
def test_the_resources_and_the_page_have_the_certified_tables(serve, pages):
    study = study_of(finished_walk())
    client, path = serve(finished_walk())
    answer, wanted = client.get(f"{path}/results?exact=true").json(), study.results(namer(NAMES)).document()
    tables = wanted.pop("results")
    assert ({key: answer[key] for key in wanted}, answer["items"]) == (wanted, tables)
    assert pages(client, f"{path}/results?limit=4&exact=true") == [tables[:4], tables[4:]]
    assert (answer["state"], answer["awaited"], answer["round"]) == ("finished", [], answer["sums"])
    assert [member["size"] for member in answer["members"]] == [256, 128, 256, 64, 128]
    assert client.get(f"{path}/results/hazard?exact=true").json()["result"] == answer["items"][4]
    page = client.get("/results?exact=true")
    links = re.findall(r'href="([^"]*.csv\?exact=true)"', page.text)
    tables = [csv_of(shown) for shown in study.tables(namer(NAMES)).values() if shown.rows]
    assert [client.get(link).text for link in links] == tables
    assert page.text.count('<svg class="plot"') == 4
    for part in ("Log-rank test within sites", "not for publication", "the term 'twin' is constant"):
        assert part in words(page)
    assert "No further sum is due" in words(client.get("/"))
    assert client.get(path).json()["federation"]["task"] == "statistics"
    for wrong, detail in (
        (f"{path}/results/nothing", "no table 'nothing'; choose one of 'table1', 'survival'"),
        (f"{path}/results/twice.csv?exact=true", "'twice' has no table: the term 'twin'"),
        (f"{path}/rounds/1/coefficients", "computes statistics, and has no risk model; see results"),
        ("/v1/forecasts", "computes statistics, and has no forecasts or risks; see results"),
    ):
        problem = client.get(wrong)
        assert (problem.status_code, detail in problem.json()["detail"]) == (404, True), problem.text


@pytest.mark.slow
def test_in_the_middle_of_a_plan_the_node_here_tells_who_is_awaited(serve, tmp_path):
    client, path = serve(after(2, walk_of()))
    answer = client.get(f"{path}/results").json()
    assert [one["status"] for one in answer["items"]][:3] == ["running"] * 3
    assert (answer["state"], answer["awaited"]) == ("running", None)
    assert "its sums are not all in" in client.get(f"{path}/results/death.csv").json()["detail"]
    note = {"at": int(time.time()), "under_way": {"round": 3, "phase": Phase.OPEN, "heard": [0, 2, 3]}}
    (tmp_path / FILE).write_text(json.dumps(note))
    assert client.get(f"{path}/results").json()["awaited"] == [1, 4]
    for page in ("/", "/results"):
        assert "waits for South , Harbour" in words(client.get(page))
    (tmp_path / FILE).write_text(json.dumps(note | {"at": 0}))
    assert client.get(f"{path}/results").json()["awaited"] is None


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("leaver", "state", "told"),
    [(3, "restarting", "begins again"), (4, "halted", "Harbour left without allowing a restart")],
)
def test_a_plan_that_has_lost_a_member_says_what_follows(serve, leaver, state, told):
    walk = after(1, walk_of([TABLE_ONE, ANALYSES[2]]))
    walk.remove(leaver)
    client, path = serve(walk)
    assert client.get(f"{path}/results").json()["state"] == state
    assert told in words(client.get("/results"))


@pytest.mark.slow
def test_hostile_names_stay_text_and_their_tables_can_be_reached(serve):
    client, path = serve(hostile_walk(), HOSTILE_NAMES)
    for page in map(client.get, ("/", "/results", "/docs")):
        assert MARKUP not in page.text
        assert not {"\x1b", "\u202e"} & {*page.text}
    assert words(client.get("/results")).count(MARKUP) > 5
    for one in client.get(f"{path}/results").json()["items"]:
        assert client.get(f"{path}/results/{one['id']}").json()["result"] == one
        file = client.get(f"{path}/results/{one['id']}.csv")
        assert file.headers["content-disposition"].rstrip('"').endswith(f"-{quote(one['id'])}.csv")
        assert file.headers["content-type"] == "text/csv; charset=utf-8"


def test_a_plug_ins_totals_are_plain_numbers_and_it_is_not_loaded(serve, monkeypatch):
    loaded, walk = loaded_tasks(monkeypatch), PlanWalk(plan_config(hidden=False))
    walk.run_sum()
    client, path = serve(walk)
    first, second, _ = client.get(f"{path}/results").json()["items"]
    counts = [sum(sent.values[k] for sent in walk.sent.values()) for k in range(3)]
    assert first["rows"] == [
        *([0, "count", k, counts[k]] for k in range(3)),
        [1, "flag", 0, 1],
        [1, "flag", 1, 1],
    ]
    assert (second["name"], second["status"]) == ("sum-2", "running")
    assert "depends on the plug-in" in words(client.get("/results"))
    assert loaded == []


def test_forecasts_have_their_certified_rounds_as_results(served):
    path = "/v1/federations/" + served.client.get("/v1/federations").json()["items"][0]["id"]
    answer, latest = (served.client.get(f"{path}/{tail}").json() for tail in ("results", "rounds/latest"))
    (table,) = answer["items"]
    assert (table["name"], table["rows"][-1][0]) == ("rounds", latest["round"]["number"])
    assert table["rows"][-1][-1] == answer["model"]
    assert answer["model"] in served.client.get(f"{path}/results/rounds.csv").text
    assert answer["model"][:10] in words(served.client.get("/results"))


@pytest.mark.slow
@pytest.mark.parametrize("sums", [0, 2])
@pytest.mark.parametrize("hidden", [False, True], ids=["open", "hidden"])
@pytest.mark.parametrize("plug_in", [False, True], ids=["statistics", "plug-in"])
def test_no_route_fails_and_no_page_speaks_of_training(serve, plug_in, hidden, sums):
    walk = PlanWalk(plan_config(hidden=hidden)) if plug_in else walk_of(ANALYSES[2:4], hidden=hidden)
    client, _ = serve(after(sums, walk))
    known = {"federation": to_hex(walk.federation.contract), "model_hash": to_hex(walk.now.model)}
    known |= {"round_id": "latest", "number": 1, "node": 1, "update_id": 1, "epoch_id": 0}
    known |= {"code": "not-found", "name": "page.css", "ending": "csv", "result_id": "death"}
    for path in client.get("/openapi.json").json()["paths"]:
        if path != "/v1/federations/{federation}/events":  # a stream without end
            assert client.get(path.format(**known)).status_code < 500, path
    for page in (*PAGES, *["/sums"] * hidden):
        assert OF_TRAINING.findall(words(client.get(page))) == [], page
    for link in re.findall('href="(/v1/[^"]*/results[^"]*)"', client.get("/docs").text):
        assert client.get(link).status_code == 200, link
