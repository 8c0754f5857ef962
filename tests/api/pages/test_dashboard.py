"""What the server gives the dashboard: charts' data, the heat map, the peer graph, search and the banner."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from html import unescape
from pathlib import Path

import numpy as np
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.pages import contexts
from ledgerfed_api.pages.figures import Axis, Curve, figure
from ledgerfed_api.readers import admit
from support.federations.simulated_federation import SimulatedFederation
from support.forecast.forecasting_member import KNOWN, NAMES, forecasting_member, note_peers, visits
from support.histories.risk_walk import converged_walk, index

from ledgerfed.store.workspace import open_store

BROWSER = {"accept": "text/html"}
WEST = NAMES[1]


@dataclass
class Member:
    """A member's server, asked from its own machine and by a `stranger`."""

    directory: Path
    chain: SimulatedFederation
    home: TestClient
    stranger: TestClient


@pytest.fixture(scope="module")
def member(tmp_path_factory, empty_store) -> Iterator[Member]:
    directory = tmp_path_factory.mktemp("member")
    shutil.copytree(empty_store, directory, dirs_exist_ok=True)
    with (
        open_store(directory) as store,
        TestClient(app := create_app(Settings(workspace=directory))) as other,
    ):
        home = TestClient(app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"})
        yield Member(directory, forecasting_member(store, rounds=4, horizon=2), home, other)


def words(html: str) -> str:
    return " ".join(unescape(re.sub("<[^>]+>", " ", html)).split())


def charts(html: str) -> dict[str, dict]:
    found = re.findall(r'<figure id="([^"]+)" class="chart" data-chart="([^"]+)"', html)
    return {key: json.loads(unescape(data)) for key, data in found}


def curves(chart: dict) -> dict[str, list]:
    return {curve["name"]: curve["values"] for curve in chart["curves"]}


def cells(html: str) -> list[list[tuple[str, str, str]]]:
    rows = html.split('id="heat"')[1].split("</table>")[0].split("<tr>")[2:]
    return [re.findall(r'href="/rounds/(\d+)" tabindex="-1" title="([^"]+)">(.)', row) for row in rows]


def hits(client: TestClient, text: str) -> dict[str, str]:
    found = re.findall(r'<li><a href="([^"]+)">([^<]+)</a>', _found(client, text).split("You can search")[0])
    return {unescape(what): unescape(link) for link, what in found}


def _found(client: TestClient, text: str) -> str:
    answer = client.get("/search", params={"q": text})
    assert answer.status_code == 200, answer.text
    return answer.text.split("<main")[1]


def test_a_forecast_is_drawn_with_both_intervals_after_what_was_observed(member):
    chart, _ = charts(member.home.get("/forecasts").text).values()
    truth = visits(KNOWN + np.arange(3, 6))
    assert curves(chart)["observed"][-3:] == [truth[0], None, None]
    assert curves(chart)["federated"][-3:] == [None, truth[1] + 10, truth[2] + 20]
    assert chart["labels"][-1] == "2026-03-21"
    ends = {
        band["name"]: (band["low"][-1] - truth[2], band["high"][-1] - truth[2]) for band in chart["bands"]
    }
    assert ends == {"80 %": (-30, 70), "95 %": (-70, 110)}


def test_the_error_of_a_day_pools_all_forecasts_that_were_made_for_it(member):
    chart = charts(member.home.get("/forecasts").text)["errors"]
    both = ((10**2 + 20**2) / 2) ** 0.5
    assert chart["labels"] == ["2026-03-17", "2026-03-18", "2026-03-19"]
    assert curves(chart)["federated"] == pytest.approx([10, both, both])
    assert curves(chart)["local"] == pytest.approx([20, 2 * both, 2 * both])


@pytest.mark.ci
@pytest.mark.threat("D4")
def test_no_other_page_has_a_members_forecasts(member):
    forecast = f"{visits(np.array(KNOWN + 4)) + 10:.0f}.0"
    assert forecast in member.home.get("/forecasts").text
    for path in (
        "/",
        "/history",
        "/peers",
        "/members/0",
        "/search?q=North",
        "/banner",
        "/docs",
        "/forecasts",
    ):
        assert forecast not in member.stranger.get(path, headers=BROWSER).text, path


def test_reputations_are_drawn_as_the_api_has_them(served):
    chart = charts(served.client.get("/history").text)["reputations"]
    told = sorted(served.get("/nodes/1/reputation").json()["items"], key=lambda item: item["round"])
    assert chart["places"] == [item["round"] for item in told] == [0, 1, 2, 4]
    assert chart["curves"][1]["values"] == pytest.approx(
        [item["trainer"] / 65_536 for item in told], abs=5e-4
    )


@pytest.mark.slow
def test_a_risk_federation_draws_the_log_losses_of_its_convergence(tmp_path, empty_store):
    shutil.copytree(empty_store, tmp_path, dirs_exist_ok=True)
    with open_store(tmp_path) as store, TestClient(create_app(Settings(workspace=tmp_path))) as client:
        index(walk := converged_walk(), store)
        told = client.get(f"/v1/federations/0x{walk.federation.contract.hex()}/convergence").json()["items"]
        drawn = curves(charts(client.get("/").text)["errors"])
    told.sort(key=lambda item: item["round"])
    assert drawn["federated"] == pytest.approx([item["log_loss"] for item in told], abs=1e-5)
    assert drawn["local"] == pytest.approx([item["local_log_loss"] for item in told], abs=1e-5)


def test_a_chart_holds_names_as_text_and_no_number_that_json_lacks():
    drawn = figure(
        "k", "t", Axis([1, 2, 3]), [Curve('"><b>\u202e', "past", [1.0, float("nan"), float("inf")])]
    )
    assert "<b>" not in drawn
    assert curves(charts(drawn)["k"]) == {'"><b>\\u202e': [1.0, None, None]}
    assert figure("k", "t", Axis([1]), [Curve("a", "past", [None])]) == ""


def test_each_cell_of_the_heat_map_has_a_sign_words_and_its_round(served):
    rows = cells(served.client.get("/history").text)
    assert ["".join(sign for *_, sign in row) for row in rows] == ["✓✓–○", "✕✕–✕", "✓○–✓", "✓✓–✓"]
    assert rows[1][1] == ("2", "Round 2: sent a copy of another update", "✕")


def test_a_long_history_is_paged_without_a_gap(member, monkeypatch):
    monkeypatch.setattr(contexts, "MOST", 3)
    newest = member.home.get("/history").text
    earlier = member.home.get(re.findall(r'href="([^"]+)">Earlier rounds', newest)[0]).text
    assert [[number for number, *_ in cells(page)[0]] for page in (earlier, newest)] == [
        ["1"],
        ["2", "3", "4"],
    ]
    assert "Later rounds" not in newest
    assert "Earlier rounds" not in earlier
    assert 'href="/history">Later rounds' in earlier
    assert "No round ended before that one" in member.home.get("/history?before=1").text


def test_the_peer_graph_says_who_is_heard_how_and_only_at_home_where(member):
    assert "No node has met others" in member.home.get("/peers").text
    note_peers(
        member.directory, {0: {"silent": 95}, 1: {"url": "tls/west.example:7"}, 3: {"is_linked": False}}
    )
    try:
        home, elsewhere = (client.get("/peers").text for client in (member.home, member.stranger))
    finally:
        (member.directory / "peers.json").unlink()
    assert "The node of East hears 2 of 3 other members, 1 of them directly. It opens no port" in words(home)
    graph = words(home.split("<svg")[1].split("</svg>")[0])
    assert re.search(
        f"North silent for 9. s {WEST} {WEST} directly · listens South South through others", graph
    )
    assert ("west.example" in home, "west.example" in elsewhere) == (True, False)


def test_search_finds_every_kind_of_hash_by_its_beginning(member):
    chain, client = member.chain, member.stranger
    second, evidence = chain.now.certified[1], chain.standing.rounds[1][1]
    certified = [event for event in chain.log if type(event).__name__ == "Certified"][1]
    for value, what, link in (
        (second.model, "Model of round 2", "/rounds/2"),
        (second.manifest, "Manifest of round 2", "/rounds/2"),
        (second.transcript, "Transcript of round 2", "/rounds/2"),
        (evidence.openings[1].update_hash, f"Update of {WEST} in round 2", "/rounds/2#proof-1"),
        (evidence.leaves[2].leaf, "Commitment of East in round 2", "/rounds/2#proof-2"),
        (chain.members[3], "Address of South", "/members/3"),
        (chain.federation.contract, "The federation's contract", "/"),
    ):
        for text in ("0x" + value.hex(), f" {value.hex()[:7].upper()} "):
            assert hits(client, text)[what] == link
    ((what, link),) = hits(client, certified.at.tx_hash.hex()[:10]).items()
    assert what.startswith(f"Transaction in block {certified.at.block_number}: ")
    assert certified.at.tx_hash.hex() in client.get(link).text


@pytest.mark.parametrize(
    ("text", "links"),
    [
        ("3", ["/rounds/3"]),
        ("Round 3", ["/rounds/3"]),
        ("TH", ["/members/0", "/members/3"]),
        ("<b>", ["/members/1"]),
        ("member 2", ["/members/2"]),
        ("", []),
    ],
)
def test_search_finds_rounds_and_members(member, text, links):
    assert [*hits(member.stranger, text).values()] == links
    assert "<b>" not in _found(member.stranger, text)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("77", "The rounds here are 1 to 5."),
        ("Nroth", "Did you mean North?"),
        ("\x00²%", "No member has such a name."),
        ("0x12", "Give 4 to 64 digits"),
        ("0xnothex", "Give 4 to 64 digits"),
        ("0x" + "0" * 40, "No model, manifest, update, transaction or address"),
        ("9" * 70, "No model, manifest, update, transaction or address"),
    ],
)
def test_search_says_what_to_try_when_it_finds_nothing(member, text, advice):
    said = words(_found(member.stranger, text))
    assert "Nothing found for" in said
    assert advice in said


def test_search_and_heat_map_say_which_documents_they_could_not_read(serve):
    served = serve()
    for digest in (served.chain.now.certified[0].manifest, served.chain.standing.rounds[0][1].hash()):
        name = digest.hex()
        (served.workspace / "blobs" / name[:2] / name[2:4] / name).write_bytes(b"")
    assert "The updates of 1 round were not searched" in _found(served.client, "abcdef12")
    assert "cannot be read here" in cells(served.client.get("/history").text)[0][0][1]


def test_a_browser_is_told_of_an_error_in_a_page_and_a_program_in_a_problem_document(member):
    page = member.home.get("/rounds/99", headers=BROWSER)
    assert (page.status_code, "Round 99 is not known here" in page.text) == (404, True)
    assert "default-src 'self'" in page.headers["content-security-policy"]
    assert member.home.get("/rounds/99").json()["code"] == "not-found"


def test_only_the_member_is_told_which_file_of_forecasts_is_damaged(member):
    damaged = member.directory / "forecasts" / "round-000009.csv"
    damaged.write_text("no forecasts")
    key = {"authorization": f"Bearer {admit(member.directory, 'board')}"}
    try:
        page = member.home.get("/forecasts", headers=BROWSER)
        told = member.stranger.get("/v1/forecasts", headers=key)
    finally:
        damaged.unlink()
    assert (page.status_code, told.status_code) == (503, 503)
    assert "round-000009.csv is damaged" in page.text
    assert "round-000009" not in told.text


@pytest.mark.slow
def test_every_page_says_that_a_change_waits(serve_with_room):
    served = serve_with_room
    assert served.client.get("/banner").text.strip() == ""
    served.chain.propose(served.chain.change(joins=1))
    served.observer.advance()
    pages = (
        "/banner",
        "/",
        "/history",
        "/rounds",
        "/rounds/1",
        "/rounds/99",
        "/members/0",
        "/peers",
        "/trail",
    )
    for path in (*pages, "/search", "/docs"):
        assert "Epoch 1 is announced" in served.client.get(path, headers=BROWSER).text, path
