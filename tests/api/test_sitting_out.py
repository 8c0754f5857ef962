"""Health, metrics, dashboard and `status` name the members that sit out, and the rounds that abort."""

from __future__ import annotations

import json
import time
from dataclasses import asdict, replace

import pytest
from fastapi.testclient import TestClient
from support.federations.simulated_federation import write_names

from ledgerfed.node.runtime.health.standing import Abort, Attends, LedgerSummary, Turnout
from ledgerfed.node.runtime.health.turnout import failed_rounds
from ledgerfed.store.privacy import keep_private
from ledgerfed.transport.peers_note import FILE

NAMES = ("north", "<b>south", "east", "west")
STANDING = LedgerSummary(3, True, 0, 5, "open", 4, (0, 1, 2, 3), (0, 1, 2, 3), 3, 3, None, False)


def checks(client):
    answer = client.get("/v1/node/health")
    return answer.status_code, {check["name"]: check["detail"] for check in answer.json()["checks"][2:]}


def note(served, **facts):
    document = {"at": int(time.time()), "url": None, "peers": [], "standing": asdict(STANDING), **facts}
    (served.workspace / FILE).write_text(json.dumps(document))


@pytest.mark.slow
def test_a_server_without_a_node_tells_of_aborts_and_absences_until_a_round_is_certified(serve) -> None:
    served = serve(empty=True)
    write_names(served.workspace, NAMES)
    served.chain.run_round(absent=[2])
    for _ in range(7):
        served.chain.abort()
    served.observer.advance()
    status, found = checks(served.client)
    assert (status, found["members-sit-out"]) == (503, "Skipping rounds: east (no update in round 1).")
    assert found["rounds-abort"].startswith("The last 7 rounds were given up, from round 2 at 2025-06-15 ")
    assert found["rounds-abort"].endswith("to round 8: too few updates came for a seal.")
    assert "ledgerfed_rounds_failed 7.0" in served.client.get("/metrics").text
    assert "Certified in round" not in served.client.get("/").text
    served.chain.run_round()
    served.observer.advance()
    assert checks(served.client) == (200, {})
    assert "Certified in round" in served.client.get("/").text


def test_on_contract_2_any_number_of_pauses_is_no_failure() -> None:
    paused = replace(STANDING, aborts=tuple(Abort(number, "open", number) for number in range(5, 12)))
    assert len(failed_rounds(paused)) == 7
    assert failed_rounds(replace(paused, contract_version=2)) == ()


@pytest.mark.usefixtures("note_time")
@pytest.mark.slow
def test_names_are_for_readers_and_the_reason_for_the_member_alone(serve) -> None:
    served = serve(hosts="testserver")
    write_names(served.workspace, NAMES)
    at_home = TestClient(served.client.app, client=("127.0.0.1", 50_000), headers={"host": "localhost:8080"})
    own = {"under_way": {"sits_out": {"round": 5, "why": "1 case was corrected"}}, "unread": "no labs.csv"}
    note(served, turnout=asdict(Turnout(1, {1: Attends.HELD, 2: Attends.HELD})), **own)
    status, found = checks(served.client)
    assert (status, "skipping rounds: <b>south, east." in found["too-few-updates"]) == (503, True)
    metrics = served.client.get("/metrics").text
    for line in ('member_sits_out{member="east"} 1.0', 'member_sits_out{member="west"} 0.0'):
        assert line in metrics
    for kind in ("too_few_updates", "node_sits_out", "data_unreadable"):
        assert f"ledgerfed_{kind} 1.0" in metrics
    for path in ("/", "/banner", "/v1/node/health"):
        for words in ("1 case was corrected", "no labs.csv"):
            assert words in at_home.get(path).text
            assert words not in served.client.get(path).text
    page = at_home.get("/").text
    assert ("Certified in round" in page, "<b>south" in page, "lacks updates" in page) == (False, False, True)
    keep_private(served.workspace)
    assert "east" not in served.client.get("/v1/node/health").text + served.client.get("/metrics").text


@pytest.mark.usefixtures("note_time")
def test_to_await_a_batch_raises_no_alarm(serve) -> None:
    served, waits = serve(), {"round": 5, "why": "the next batch is complete in May", "waits": True}
    turnout = Turnout(1, dict.fromkeys(range(4), Attends.WAITING))
    note(served, under_way={"sits_out": waits}, turnout=asdict(turnout))
    assert checks(served.client) == (200, {})
    assert "ledgerfed_node_sits_out 0.0" in served.client.get("/metrics").text
