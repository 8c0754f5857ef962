"""What people see at `/`: names and sentences, nothing from elsewhere, and forecasts only at home."""

from __future__ import annotations

import asyncio
import json
import re
import socket
import threading
import time
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path

import httpx
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.pages.words import next_step
from ledgerfed_api.routes.live import Bell, _look
from support.federations.simulated_federation import write_names
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until

from ledgerfed.errors import ChainUnreachableError
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.blobs import damaged_blobs
from ledgerfed.store.records import RoundRecord
from ledgerfed.transport.web_server import web_server

NAMES = ("North", "West <b>&</b> Co", "East", "South")


class Text(HTMLParser):
    """The words of a page, and what it loads."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.words, self.loads, self.links = [], [], []
        self.feed(page)

    def handle_starttag(self, tag, attrs):
        found = dict(attrs)
        if tag in ("script", "link", "img"):
            self.loads.append(found.get("src") or found.get("href"))
        if tag == "a":
            self.links.append(found["href"])

    def handle_data(self, data):
        self.words.append(data.strip())

    def __str__(self) -> str:
        return " ".join(filter(None, self.words))


@pytest.fixture
def show(served):
    write_names(served.workspace, NAMES)

    def page(path: str) -> Text:
        answer = served.client.get(path)
        assert answer.status_code == 200, answer.text
        assert answer.headers["content-type"].startswith("text/html")
        return Text(answer.text)

    return page


def test_the_first_page_says_how_it_goes_who_was_refused_and_why(served, show):
    text = str(show("/"))
    model = "0x" + served.chain.standing.model.hash().hex()[:8]
    certified = rf"Certified in round 4, [^:]+: the global model {model}… from \d updates, signed by \d"
    assert re.search(certified, text)
    assert "scores a little below 0 are normal" in text
    assert "Round 5 is under way" in text
    assert "waits for new rows" not in text, "the updates of round 5 are sealed"
    assert "The newest global model: round 4" in text
    assert "1 update was rejected" in text
    assert re.search(r"West <b>&</b> Co 0x\w+ rejected sent a model that makes the others'", text)
    assert re.search(r"South AR · visits 0x\w+ admitted", text)
    assert "North committed to an update that did not arrive in time." in text
    assert "North was rejected" not in text


def test_of_many_updates_the_overview_shows_the_rejected_and_counts_the_others(show, monkeypatch):
    monkeypatch.setattr("ledgerfed_api.pages.contexts.FEW_UPDATES", 1)
    text = str(show("/"))
    assert re.findall(r"0x\w+ (admitted|rejected)", text) == ["rejected"]
    assert re.search(r"The round's page has \d more", text)


def test_the_overview_names_whose_part_of_the_round_has_come_to_the_node_here(served, show, note_time):
    note = served.workspace / "peers.json"
    phase = int(Phase.SEALED)
    try:
        for number, shown in ((5, True), (4, False)):
            under_way = {"round": number, "phase": phase, "heard": [0, 2]}
            document = {"at": note_time, "url": None, "peers": [], "under_way": under_way}
            note.write_text(json.dumps(document))
            assert ("Came in so far: North, East." in str(show("/"))) is shown
        note.write_text(json.dumps(document | {"at": note_time - 150}))
        assert "This member's node last ran 2 minutes ago." in str(show("/"))
    finally:
        note.unlink()


@pytest.mark.usefixtures("note_time")
def test_only_the_member_reads_why_its_node_sits_out(served, show):
    at_home = TestClient(served.client.app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"})
    note, under_way = served.workspace / "peers.json", {"sits_out": {"round": 5, "why": "<b> has no rows"}}
    try:
        note.write_text(
            json.dumps({"at": int(time.time()), "url": None, "peers": [], "under_way": under_way})
        )
        assert "This member sent no update in round 5: <b> has no rows" in str(Text(at_home.get("/").text))
        assert "has no rows" not in str(show("/"))
        assert "ledgerfed_node_sits_out 1.0" in served.client.get("/metrics").text
    finally:
        note.unlink()


def test_the_clock_of_a_round_counts_to_where_its_step_can_begin_or_must_be_over():
    step = RoundRecord(1, Phase.SEALED, b"", b"", opened_block=1, window_end=40, transcript=b"")
    assert next_step(step, 39) == "The next step comes not before 1 more block of the chain."
    assert next_step(step, 40) == ""
    scored = replace(step, phase=Phase.SCORED)
    assert next_step(scored, 38).startswith("The committee has 2 more blocks of the chain to sign, or")


def test_idle_pauses_are_no_trouble_and_failed_rounds_are(serve):
    served = serve(empty=True)
    served.chain.run_round()
    for sealed, count, said in (
        (False, 2, "Certified in round"),
        (True, 3, "The last 3 rounds were given up"),
    ):
        for _ in range(count):
            if sealed:
                served.chain.seal()
            served.chain.abort()
        served.observer.advance()
        text = str(Text(served.client.get("/").text))
        assert said in text
        assert ("given up" in text) is ("Certified in round" not in text) is sealed


def test_a_round_says_so_if_the_chain_does_not_tell_what_it_cost(served, show):
    def away(*_: bytes) -> None:
        raise ChainUnreachableError("the chain does not answer")

    state = served.client.app.state
    state.observe, before = away, state.observe
    try:
        assert "What the round cost is not shown: the chain does not answer now." in str(show("/rounds/2"))
    finally:
        state.observe = before


def test_a_round_names_who_was_heard_and_who_signed(show):
    text = str(show("/rounds/2"))
    assert "Round 2: a new global model" in text
    assert re.search(r"West <b>&</b> Co 0x\w{64} rejected sent a copy of another update 0.000", text)
    assert "East missing sent no update" in text
    assert "Signed by North" in text
    assert "Was this member's update among them? North" in text
    assert "Round 3: an idle pause" in str(show("/rounds/3"))


def test_a_member_has_its_reputation_and_what_became_of_its_updates(show):
    text = str(show("/members/1"))
    assert text.startswith("West <b>&</b> Co")
    assert "Its reputation is 0." in text
    assert text.count("sent a copy of another update") == 1


@pytest.mark.slow
def test_a_damaged_document_counts_as_missing_and_takes_no_page(serve):
    served = serve()
    damaged = served.chain.now.certified[-1]
    name = damaged.manifest.hex()
    (served.workspace / "blobs" / name[:2] / name[2:4] / name).write_bytes(b"")
    paths = ("/", "/rounds", "/members/1", "/metrics", f"/rounds/{damaged.round}")
    assert [served.client.get(path).status_code for path in paths] == [200] * len(paths)
    assert damaged_blobs(served.workspace / "blobs") == {damaged.manifest}


def test_the_trail_tells_each_event_in_a_sentence_and_can_be_narrowed(show):
    whole = str(show("/trail"))
    assert "North was let in." in whole
    assert "The hashes of 4 updates were committed." in whole
    assert "The federation has an owner" in whole
    given_up = str(show("/trail?kind=Aborted&of_round="))
    assert given_up.count("An idle pause ended") == 1
    assert "was let in" not in given_up


@pytest.mark.slow
def test_only_people_at_the_machine_have_a_report_written(serve):
    served = serve()
    served.client.app.state.report = lambda ending, _audience: f"a {ending}".encode()
    at_home = TestClient(served.client.app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"})
    assert at_home.get("/report.pdf").content == b"a pdf"
    assert "/report.pdf" in Text(at_home.get("/trail").text).links
    assert served.client.get("/report.pdf").status_code == 404
    assert "/report.pdf" not in Text(served.client.get("/trail").text).links


@pytest.mark.slow
def test_every_link_leads_somewhere_and_nothing_comes_from_elsewhere(show, served):
    data = ("/v1", "/problems", "/healthz", "/readyz", "/metrics", "/openapi.json")
    seen, ahead = set(), ["/"]
    while ahead:
        page = show(ahead[0])
        seen.add(ahead.pop(0))
        assert all(load.startswith(("/static/", "data:,")) for load in page.loads)
        assert all(served.client.get(load).status_code == 200 for load in page.loads if load != "data:,")
        ahead += [x for x in page.links if x not in seen and x not in ahead and not x.startswith(data)]
        broken = [x for x in page.links if x.startswith(data) and not served.client.get(x).is_success]
        assert broken == []
    assert {"/rounds/4", "/members/3", "/trail", "/docs"} <= seen


@pytest.mark.slow
def test_without_scripts_the_reference_shows_every_resource_with_what_it_may_be_asked(show, served):
    text = str(show("/docs"))
    for path, operations in served.client.get("/openapi.json").json()["paths"].items():
        (tag,) = next(iter(operations.values()))["tags"]
        if tag != "dashboard":
            of_others = ("risk", "linked", "sums", "networks", "studies", "site")
            assert (path in text) == (tag not in of_others), path
    assert re.search(r"verdict : \w[^(]+\(admitted, rejected, missing, not-drawn, absent\)", text)


def test_little_is_sent_for_the_pages_and_nothing_twice(served):
    files = [load for load in Text(served.client.get("/rounds/4").text).loads if load != "data:,"]
    files.append("/static/sha3.js")
    answers = {path: served.client.get(path) for path in [*files, "/", "/rounds/4"]}
    assert sum(int(answer.headers["content-length"]) for answer in answers.values()) < 70_000
    for path, answer in answers.items():
        again = served.client.get(path, headers={"If-None-Match": answer.headers["etag"]})
        assert (again.status_code, again.content) == (304, b""), path
    plain = served.client.get("/static/pico.css", headers={"Accept-Encoding": "identity"})
    assert plain.content == answers["/static/pico.css"].content


@pytest.mark.parametrize(
    ("client", "host"),
    [("192.0.2.7", "localhost:8080"), ("127.0.0.1", "evil.example"), ("127.0.0.1", "evil.example:8080")],
)
@pytest.mark.threat("D4")
def test_a_members_forecasts_are_shown_only_on_its_own_machine(served, client, host):
    """Another site could have its name lead to this machine, and read what the browser may."""
    (served.workspace / "member.json").write_text("{}")
    visitor = TestClient(served.client.app, client=(client, 50_000), headers={"host": host})
    assert visitor.get("/forecasts").status_code == visitor.get("/v1/forecasts").status_code == 404
    assert "My forecasts" not in visitor.get("/results").text
    at_home = TestClient(served.client.app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"})
    proxied = at_home.get("/forecasts", headers={"x-forwarded-for": "192.0.2.7"})
    assert proxied.status_code == 404
    assert "shown only on the machine" in proxied.json()["detail"]
    assert "My forecasts" in at_home.get("/results").text


@pytest.mark.threat("D4")
def test_scripts_of_other_sites_read_what_is_public_if_the_setting_says_so_and_never_forecasts(serve):
    site = {"origin": "https://board.example", "host": "localhost:8080"}
    allowed = "access-control-allow-origin"
    assert allowed not in serve().client.get("/v1/federations", headers=site).headers
    served = serve(origins="https://board.example, https://other.example")
    (served.workspace / "member.json").write_text("{}")
    at_home = TestClient(served.client.app, client=("127.0.0.1", 50_000))
    assert at_home.get("/v1/federations", headers=site).headers[allowed] == site["origin"]
    assert allowed not in at_home.get("/v1/federations", headers=site | {"origin": "https://evil"}).headers
    assert at_home.get("/v1/forecasts", headers=site).status_code == 404
    final = served.path + "/rounds/1"
    assert allowed not in at_home.get(final).headers
    assert at_home.get(final, headers=site).headers[allowed] == site["origin"]


@pytest.mark.threat("D4")
def test_a_program_elsewhere_gets_forecasts_only_with_a_key_that_was_not_taken_back(served):
    home = served.workspace
    (home / "member.json").write_text('{"source": {"place": "p"}}')
    (home / "founded.json").unlink(missing_ok=True)
    elsewhere = TestClient(served.client.app, client=("192.0.2.7", 50_000))

    def told(key: str) -> str:
        return elsewhere.get("/v1/forecasts", headers={"authorization": f"Bearer {key}"}).json()["detail"]

    admitted = called("key", "reader", "dashboard", "--service", "--dir", str(home), "--json")
    assert admitted.code == 0, admitted.err
    key = admitted.document["key"]
    assert "there is no federation file" in told(key)  # it went on to read them
    assert key not in (home / "readers.json").read_text("utf-8")
    assert "shown only on the machine" in told(key[:-1])
    assert "shown only on the machine" in elsewhere.get("/forecasts").json()["detail"]
    assert called("key", "reader", "dashboard", "--dir", str(home)).code == 5
    assert called("key", "reader", "dashboard", "--dir", str(home), "--revoke").code == 0
    assert "shown only on the machine" in told(key)


def test_a_listener_hears_every_event_once_also_after_a_break(serve):
    served = serve()
    desk, federation = served.client.app.state.desk, served.path.rsplit("/", 1)[1]
    _, now, lines = _look(desk, federation, None)
    assert lines == []
    served.chain.abort()
    served.observer.advance()
    reached, after, (line,) = _look(desk, federation, now)
    name, event, data = line.strip().split("\n")
    assert event == "event: ledger"
    assert json.loads(data.removeprefix("data: "))["kind"] == "Aborted"
    assert _look(desk, federation, after)[2] == []
    assert reached.number == served.chain.head().number
    assert name.startswith("id: ")
    answer = served.get("/events", headers={"last-event-id": "nonsense"})
    assert answer.status_code == 422


def test_whoever_listens_is_woken_when_the_index_has_looked_at_the_chain():
    async def listen() -> None:
        bell = Bell()
        asleep = asyncio.create_task(bell.sleep(3600))
        await asyncio.sleep(0)
        await asyncio.to_thread(bell.ring)
        await asleep

    asyncio.run(listen())


@pytest.mark.slow
@pytest.mark.integration
def test_who_has_stopped_listening_takes_nobodys_place(served):
    """A hundred may listen at once; a closed browser must not count for ever."""
    app = served.client.app
    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = web_server(app, log_level="error", lifespan="off")
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listener]}, daemon=True)
        thread.start()
        url = f"http://127.0.0.1:{listener.getsockname()[1]}{served.path}/events"
        for _ in range(3):
            with httpx.stream("GET", url, headers={"last-event-id": "0-00-0"}, timeout=PATIENCE) as answer:
                lines = answer.iter_lines()  # held, or the connection closes at once
                assert next(lines).startswith("id: ")
                assert app.state.listeners >= 1
        until(lambda: app.state.listeners == 0)
        server.should_exit = True
        thread.join(PATIENCE)
    assert not thread.is_alive()


def test_a_server_without_a_federation_says_so(tmp_path: Path):
    with TestClient(create_app(Settings(workspace=tmp_path))) as client:
        assert "no federation is indexed here yet" in client.get("/").json()["detail"]
