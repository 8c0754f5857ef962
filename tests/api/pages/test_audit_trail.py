"""The audit trail's pages are whole: damage shows, every round is reached, and a hash leads to its proof."""

from __future__ import annotations

import re
import socket
import threading
from html import unescape

import pytest
from fastapi.testclient import TestClient
from selenium.webdriver import ActionChains
from support.federations.simulated_federation import write_names
from support.harness.chromium import visiting
from support.harness.waiting import PATIENCE, until

from ledgerfed.transport.web_server import web_server

pytestmark = pytest.mark.slow
BROWSER = {"accept": "text/html"}


def at_home(served) -> TestClient:
    return TestClient(served.client.app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"})


def test_a_damaged_update_that_no_page_reads_is_named_until_a_copy_is_back(serve):
    served = serve()
    write_names(served.workspace, ("North", "West", "East", "South"))
    opening = served.get("/rounds/1/updates/3").json()["update"]["opening"]
    name = opening["update_hash"].removeprefix("0x")
    place = f"blobs/{name[:2]}/{name[2:4]}/{name}"
    intact = (served.workspace / place).read_bytes()
    (served.workspace / place).write_bytes(intact[:-1] + bytes([intact[-1] ^ 1]))

    overview = served.client.get("/").text
    assert 'class="good">Certified' not in overview
    assert "Update of South in round 1" in overview
    for page in (overview, served.client.get("/trail").text, served.client.get("/banner").text):
        assert f"A stored file is damaged, so this copy of the audit trail is incomplete: {place}." in page
        assert "intact copy back" in page

    served.client.app.state.report = lambda *_: served.store.blobs.get(bytes.fromhex(name))
    refusal = at_home(served).get("/report.pdf")
    assert refusal.status_code == 503
    assert place in refusal.json()["detail"]
    assert "intact copy back" in refusal.json()["detail"]

    (served.workspace / place).write_bytes(intact)
    assert "damaged" not in served.client.get("/").text


def follow(served, path: str, link: str) -> list[str]:
    """Return the page at a path, and those that the link with these words leads on to."""
    answer = served.client.get(path)
    assert answer.status_code == 200
    onward = re.search(rf'<a href="([^"]+)">{link}</a>', answer.text)
    return [answer.text, *(follow(served, unescape(onward[1]), link) if onward else ())]


@pytest.mark.parametrize(
    ("path", "size", "link", "item"),
    [
        ("/rounds", "contexts.ROUNDS", "Earlier rounds", r'<th scope="row"><a href="/rounds/(\d+)"'),
        ("/", "contexts.ROUNDS", r"(?:Rounds before \d+|Earlier rounds)", r'"row"><a href="/rounds/(\d+)"'),
        ("/history", "contexts.MOST", "Earlier rounds", r'<th scope="col"><a href="/rounds/(\d+)"'),
        ("/trail?kind=Certified&kind=Aborted", "trail.EVENTS", "Later events", r'<h2><a href="/rounds/(\d+)'),
    ],
)
@pytest.mark.parametrize(("rounds_a_page", "pages"), [(1, 4), (3, 2), (4, 1), (5, 1)])
def test_a_paged_list_has_each_round_once(served, monkeypatch, path, size, link, item, rounds_a_page, pages):
    monkeypatch.setattr(f"ledgerfed_api.pages.{size}", rounds_a_page)
    texts = follow(served, path, link)
    assert len(texts) == pages
    assert sorted(int(number) for text in texts for number in re.findall(item, text)) == [1, 2, 3, 4]


def test_a_page_of_idle_pauses_does_not_hide_the_newest_model(serve, monkeypatch):
    monkeypatch.setattr("ledgerfed_api.pages.contexts.ROUNDS", 2)
    served = serve(empty=True)
    served.chain.run_round()
    for _ in range(3):
        served.chain.abort()
    served.observer.advance()
    assert 'The newest global model: <a href="/rounds/1">' in served.client.get("/").text


@pytest.mark.parametrize("path", ["/", "/trail", "/members/3", "/rounds/2"])
def test_each_hash_leads_to_the_place_of_its_proof(served, path):
    page = served.client.get(path).text
    links = re.findall(r'<code class="hash"[^>]*><a href="([^"]+)">(0x\w{64})</a>', page)
    assert len(links) == page.count('class="hash"') > 0
    for target, found in {(target, value) for target, value in links}:
        address, _, place = unescape(target).partition("#")
        proof = served.client.get(address).text
        assert found in proof, target
        assert not place or f'id="{place}"' in proof, target


@pytest.mark.parametrize(
    ("name", "saved"),
    [
        ("sepsis", 'filename="sepsis-{}"'),
        ('../a "b"; $(c)', 'filename="a-b-c-{}"'),
        ("Köln", "filename*=UTF-8''K%C3%B6ln-{}"),
        ("?", 'filename="federation-{}"'),
    ],
)
def test_a_download_is_named_after_its_study(serve, monkeypatch, name, saved):
    monkeypatch.setattr("ledgerfed_api.view.View.title", name)
    served = serve()
    served.client.app.state.report = lambda *_: b""
    for path in ("/report.pdf", f"{served.path}/audit/events.csv", f"{served.path}/audit/updates.csv"):
        header = at_home(served).get(path).headers["content-disposition"]
        assert header == "attachment; " + saved.format(path.rpartition("/")[2])


@pytest.mark.parametrize(
    "path", ["/proofs/inclusion?round=two&node=0", "/updates?round=two", "/rounds/two", "/epochs/two"]
)
def test_a_wrong_parameter_is_explained_without_a_regular_expression(served, path):
    (error,) = served.get(path).json()["errors"]
    assert re.fullmatch(r"Input should be an? (round|epoch)'s number, [\w ,]+", error["detail"])


@pytest.mark.parametrize(
    ("path", "status", "words"),
    [("/nope", 404, "There is nothing at /nope"), ("/rounds?before=two", 422, "before: Input should be")],
)
def test_a_browser_gets_a_page_for_a_wrong_address_and_a_program_a_document(served, path, status, words):
    page, document = served.client.get(path, headers=BROWSER), served.client.get(path)
    assert page.status_code == document.status_code == status
    assert words in page.text
    assert "To the overview" in page.text
    assert document.json()["status"] == status
    assert served.client.get("/v1/nope", headers=BROWSER).json()["code"] == "not-found"


@pytest.fixture
def visit(serve, tmp_path):
    """Yield a browser, and a server whose members have names, with its address."""
    served = serve()
    write_names(served.workspace, ("North", "West", "East", "South"))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        server = web_server(served.client.app, log_level="error", lifespan="off")
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listener]}, daemon=True)
        thread.start()
        try:
            with visiting(tmp_path / "browser") as browser:
                yield browser, url, served
        finally:
            served.client.app.state.closing = server.should_exit = True
            thread.join(PATIENCE)


def test_one_click_on_a_hash_shows_its_proof_which_follows_the_chosen_member(visit):
    browser, url, served = visit
    for page in ("/members/3", "/rounds/1"):
        browser.get(url + page)
        browser.find('a[href="/rounds/1#proof-3"]').send_keys("\n")
        browser.sees("Yes. Your browser has computed the same root from South's update", "#check")
    browser.fill({"node": "West"})
    browser.sees("the same root from West's update", "#check")
    proof, shown = served.get("/proofs/inclusion?round=1&node=1").json(), browser.text("#proof")
    assert re.findall(r"0x\w+", shown)[1:] == [proof["leaf"], *proof["siblings"], proof["root"]]


def test_the_first_tab_reaches_a_link_and_back_restores_the_filter(visit):
    browser, url, _ = visit
    browser.get(url + "/trail")
    browser.sees("live", "#stream")
    ActionChains(browser).send_keys("\t").perform()
    assert browser.switch_to.active_element.tag_name == "a"
    browser.fill({"verdict": "Rejected"})
    browser.press("Show")
    until(lambda: "verdict=rejected" in browser.current_url)
    browser.back()
    until(lambda: "?" not in browser.current_url)
    assert browser.find("[name=verdict]").get_property("value") == ""


def test_the_notices_take_a_tab_only_while_there_are_any(visit):
    browser, url, served = visit
    assert '<aside id="notices" tabindex="-1"' in served.client.get("/trail").text, "before any script runs"
    browser.get(url + "/trail")
    browser.sees("live", "#stream")
    served.client.app.state.desk.blob_check.find_damaged = lambda: [bytes(32)]
    browser.sees("A stored file is damaged", "#notices")
    assert browser.find("#notices").get_property("tabIndex") == 0
    assert '<aside id="notices" tabindex="0"' in served.client.get("/trail").text
