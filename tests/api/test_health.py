"""Live, ready, caught up: three questions, three answers."""

from __future__ import annotations

import json
import re
import time
from dataclasses import asdict
from pathlib import Path
from unittest.mock import Mock

import pytest
from sqlalchemy import text
from support.federations.simulated_federation import write_names

from ledgerfed.errors import ChainAwayError, ConflictError
from ledgerfed.node.runtime.chain.watch import ChainWatch
from ledgerfed.node.runtime.health import concerns
from ledgerfed.node.runtime.health.balances import Balances
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.protocol.manifest import Reason
from ledgerfed.store.privacy import keep_private
from ledgerfed.transport.peers_note import FILE


def test_a_server_that_has_caught_up_is_ready(served) -> None:
    assert served.client.get("/healthz").json() == {"status": "ok", "checks": []}
    ready = served.client.get("/readyz")
    assert (ready.status_code, ready.json()["status"]) == (200, "ready")
    assert ready.json()["checks"][0]["name"] == "database"
    assert served.client.get("/v1/node/health").status_code == 200


def test_a_server_that_waits_for_documents_is_syncing(serve) -> None:
    served = serve(empty=True)
    served.chain.seal()
    served.chain.score()
    served.chain.certify(publish=False)
    served.observer.advance()
    health = served.client.get("/v1/node/health")
    assert (health.status_code, health.json()["status"]) == (206, "syncing")
    assert served.client.get("/readyz").status_code == 200
    assert served.get("/rounds/head").json()["meta"]["syncing"] is True


def test_an_index_that_stands_still_is_not_ready(serve) -> None:
    served = serve()
    served.chain.fork(back=2, branch=b"other")
    served.chain.mine(3)
    with pytest.raises(ConflictError):
        served.observer.advance()
    ready = served.client.get("/readyz")
    assert (ready.status_code, ready.json()["status"]) == (503, "failing")
    assert "took back block" in ready.json()["checks"][1]["detail"]
    assert served.client.get("/v1/node/health").status_code == 503
    assert served.client.get("/healthz").status_code == 200


def test_a_database_that_went_away_is_not_ready(serve) -> None:
    served = serve()
    with served.store.database.write() as connection:
        connection.execute(text("DROP VIEW audit_trail"))
        connection.execute(text("DROP TABLE checkpoints"))
    ready = served.client.get("/readyz")
    assert ready.status_code == 503
    assert [c["ok"] for c in ready.json()["checks"]] == [False]


@pytest.mark.usefixtures("note_time")
def test_a_monitor_learns_what_should_wake_somebody(serve) -> None:
    """Every name that the example of alerts watches is there."""
    served = serve()
    write_names(served.workspace, ("north", "south", "east", "west"))
    peers = [{"silent": 3.0}, {"silent": None}, {"silent": 45.0}]
    (served.workspace / FILE).write_text(json.dumps({"at": int(time.time()), "url": None, "peers": peers}))
    served.client.app.state.desk.chain = ChainWatch(None).sight
    served.client.app.state.balances = lambda accounts: range(len(accounts))
    answer = served.client.get("/metrics")
    assert answer.headers["content-type"].startswith("text/plain")
    values = dict(line.rsplit(" ", 1) for line in answer.text.splitlines() if not line.startswith("#"))
    told = {name.partition("{")[0]: float(value) for name, value in values.items()}
    assert told["ledgerfed_rounds"] == served.get("/rounds").json()["count"]
    assert sum(float(value) for name, value in values.items() if 'verdict="low_score"' in name) == 1
    assert [value for name, value in values.items() if "account_wei" in name] == ["0.0", "1.0", "2.0", "3.0"]
    assert told["ledgerfed_members_silent"] == 1
    alerts = (Path(__file__).parents[2] / "docs" / "deployment" / "alerts.yaml").read_text("utf-8")
    assert set(re.findall(r"ledgerfed_\w+", alerts)) <= told.keys()


def test_a_chain_that_is_away_fails_readiness_health_and_metrics(serve) -> None:
    served, watch = serve(), ChainWatch(None)
    served.client.app.state.desk.chain = watch.sight
    watch.failed(ChainAwayError("nobody answers"))
    for path in ("/readyz", "/v1/node/health"):
        answer = served.client.get(path)
        assert (answer.status_code, answer.json()["checks"][-1]["name"]) == (503, "chain-away")
    assert "ledgerfed_chain_away 1.0" in served.client.get("/metrics").text
    watch.saw(9)
    assert served.client.get("/v1/node/health").status_code == 200
    assert "ledgerfed_chain_away 0.0" in served.client.get("/metrics").text


@pytest.mark.usefixtures("note_time")
def test_a_missing_quorum_fails_health_and_a_change_that_waits_is_listed(serve) -> None:
    served = serve(hosts="testserver")
    standing = LedgerSummary(3, True, 0, 5, "open", 4, (0, 1, 2, 3), (0, 1, 2, 3), 3, 3, None, announced=True)

    def health(*away: int) -> tuple[int, dict[str, str]]:
        note = {"at": int(time.time()), "url": None, "peers": [], "standing": asdict(standing), "away": away}
        (served.workspace / FILE).write_text(json.dumps(note))
        answer = served.client.get("/v1/node/health")
        return answer.status_code, {check["name"]: check["detail"] for check in answer.json()["checks"][2:]}

    status, checks = health(3)
    assert (status, list(checks)) == (200, ["members-unheard", "change-waits"])
    status, checks = health(2, 3)
    assert (status, "member 2, member 3" in checks["quorum-missing"]) == (503, True)
    assert served.client.get("/readyz").status_code == 200
    assert "ledgerfed_quorum_missing 1.0" in served.client.get("/metrics").text
    keep_private(served.workspace)
    assert "member 2" not in health(2, 3)[1]["quorum-missing"]


@pytest.mark.usefixtures("note_time")
def test_health_metrics_and_the_page_name_a_member_that_must_upgrade(serve) -> None:
    served = serve(hosts="testserver")
    write_names(served.workspace, ("north", "south", "east", "west"))
    peers = [{"index": 3, "silent": 1.0, "version": "0.4.0"}]
    (served.workspace / FILE).write_text(json.dumps({"at": int(time.time()), "url": None, "peers": peers}))
    health = served.client.get("/v1/node/health")
    check = health.json()["checks"][-1]
    assert (health.status_code, check["name"]) == (200, "members-outdated")
    assert "west (runs 0.4.0) must upgrade" in check["detail"]
    assert "west (runs 0.4.0) must upgrade" in served.client.get("/banner").text
    assert "ledgerfed_members_outdated 1.0" in served.client.get("/metrics").text


def test_what_may_not_be_indexed_yet_is_not_called_unknown(serve) -> None:
    served = serve()
    assert served.get("/rounds/99").status_code == 404
    served.client.app.state.desk.pending = lambda: "the chain is being indexed"
    answer = served.get("/rounds/99")
    assert (answer.status_code, answer.json()["code"], answer.headers["retry-after"]) == (
        503,
        "indexing",
        "2",
    )
    assert served.get("/rounds/1").status_code == 200
    assert served.client.get("/v1/node/health").status_code == 206


def test_a_pause_is_no_round_given_up_and_a_crash_no_refusal(serve) -> None:
    served = serve(empty=True)
    served.chain.run_round(refused={1: Reason.OUTLIER}, withheld=[0])
    served.chain.abort()
    served.chain.seal()
    served.chain.abort()
    served.observer.advance()
    assert [found["idle"] for found in served.get("/rounds").json()["items"]] == [False, False, True, False]
    assert re.search(r"rounds_given_up_in_a_row\S* 1.0", served.client.get("/metrics").text)
    for verdict, node, standing in (("missing", 0, "missing"), ("rejected", 1, "refused")):
        (found,) = served.get(f"/rounds/1/updates?verdict={verdict}").json()["items"]
        assert (found["node"], found["standing"]) == (node, standing)


def test_an_index_that_keeps_failing_and_a_full_disk_fail_health(
    serve, monkeypatch: pytest.MonkeyPatch
) -> None:
    served = serve()
    served.client.app.state.desk.trouble = lambda: "the endpoint refuses logs"
    monkeypatch.setattr(concerns, "FULL_BYTES", 1 << 62)
    _, index, disk = served.client.get("/v1/node/health").json()["checks"]
    assert (index["ok"], index["detail"]) == (False, "the endpoint refuses logs")
    assert (disk["ok"], disk["name"]) == (False, "disk-full")
    assert re.search(r"index_stands_still\S* 1.0", served.client.get("/metrics").text)


@pytest.mark.parametrize(("price", "shown"), [("0x0", []), ("0x1", [5, 5])])
def test_balances_are_asked_once_and_left_out_where_gas_is_free(price: str, shown: list[int]) -> None:
    chain = Mock(**{"call.return_value": price, "batch.return_value": ["0x5", "0x5"]})
    balances, accounts = Balances(lambda: chain), [b"a" * 20, b"b" * 20]
    assert list(balances(accounts)) == list(balances(accounts)) == shown
    chain.call.assert_called_once_with("eth_gasPrice")
