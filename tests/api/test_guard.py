"""The server of a private directory answers its member and the holders of reader keys, and nobody else."""

from __future__ import annotations

import os
import re
from pathlib import Path

import httpx
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, accounts
from ledgerfed_api.readers import admit, dismiss
from ledgerfed_api.route_contents import is_open
from pydantic import ValidationError
from support.harness.api_server import online
from support.harness.waiting import PATIENCE

from ledgerfed.store.privacy import keep_private


@pytest.fixture
def private(serve):
    served = serve(hosts="testserver, Node.example")
    keep_private(served.workspace)
    return served


@pytest.mark.ci
@pytest.mark.threat("D5")
def test_every_route_needs_a_key_except_health_and_descriptions(private) -> None:
    paths = {re.sub(r"\{\w+\}", "1", path) for path in private.client.get("/openapi.json").json()["paths"]}
    paths |= {"/", "/rounds/1", "/report.pdf", "/a-route-to-come"}
    answered = {path for path in paths if private.client.get(path).status_code != 401}
    assert answered - {"/static/1"} == {
        "/healthz",
        "/readyz",
        "/v1/node/health",
        "/metrics",
        "/openapi.json",
        "/problems/1",
        "/sign-in",
        "/sign-in/provider",
        "/signed-in",
    }
    assert all(map(is_open, answered))
    assert private.client.post("/v1/risks", json={}).status_code == 401


def test_a_key_opens_it_until_it_is_revoked_also_for_answers_in_memory(private) -> None:
    key = admit(private.workspace, "board")
    bearer = {"Authorization": f"Bearer {key}"}
    for answer in (private.get("/rounds/1", headers=bearer), private.get("/rounds/1", auth=("any", key))):
        assert answer.headers["cache-control"] == "private, max-age=31536000, immutable"
    refused = private.get("/rounds/1")
    assert (refused.status_code, refused.json()["code"]) == (401, "key-required")
    assert "ledgerfed key reader" in refused.json()["detail"]
    for wrong in ("Bearer wrong", "Bearer", "Basic !", "Basic //8=", key):
        assert private.get("/rounds/1", headers={"Authorization": wrong}).status_code == 401
    dismiss(private.workspace, "board")
    assert private.get("/rounds/1", headers=bearer).status_code == 401


@pytest.mark.parametrize(
    ("host", "status"),
    [
        ("other.example", 421),
        ("127.0.0.1.other.example:80", 421),
        ("", 421),
        ("node.EXAMPLE:8080", 200),
        ("192.0.2.7", 200),
        ("[::1]:8080", 200),
        ("[::1]", 200),
    ],
)
@pytest.mark.threat("D5")
def test_a_host_name_must_be_known_even_with_a_key(private, host: str, status: int) -> None:
    headers = {"Host": host, "Authorization": f"Bearer {admit(private.workspace, 'board')}"}
    assert private.get("/rounds/1", headers=headers).status_code == status


def test_a_url_in_place_of_a_host_name_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ValidationError, match="without scheme or port"):
        Settings(workspace=tmp_path, hosts="https://node.example")


def test_metrics_without_a_key_hold_no_verdicts(private) -> None:
    bearer = {"Authorization": f"Bearer {admit(private.workspace, 'board')}"}
    assert "ledgerfed_updates" in private.client.get("/metrics", headers=bearer).text
    shown = private.client.get("/metrics").text
    assert ("ledgerfed_updates" in shown, "ledgerfed_chain_away" in shown) == (False, True)


def test_a_directory_that_is_not_private_stays_open(served) -> None:
    stranger = TestClient(served.client.app, base_url="http://other.example")
    assert stranger.get(served.path + "/rounds/1/updates").status_code == 200


@pytest.mark.ci
@pytest.mark.integration
@pytest.mark.threat("D5")
def test_the_own_account_needs_no_key_and_another_one_does(private, monkeypatch: pytest.MonkeyPatch) -> None:
    with online(private.workspace) as url:
        asked = url + private.path + "/rounds/1/updates"
        assert (
            httpx.get(asked, timeout=PATIENCE).status_code
            == httpx.get(asked, headers={"Origin": url}, timeout=PATIENCE).status_code
            == 200
        )
        for foreign in ({"Origin": "http://other.example"}, {"X-Forwarded-For": "127.0.0.1"}):
            assert httpx.get(asked, headers=foreign, timeout=PATIENCE).status_code == 401
        monkeypatch.setattr(accounts, "ROOT", -1)
        monkeypatch.setattr(os, "getuid", lambda: -2)
        assert httpx.get(asked, timeout=PATIENCE).status_code == 401
