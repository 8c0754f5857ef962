"""A real server over real HTTP, while the index is being written."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
from support.harness.api_server import online
from support.harness.waiting import PATIENCE
from support.transport.plain_http import NO_AUTHORITIES

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def url(served) -> Iterator[str]:
    with online(served.workspace) as url:
        yield url


def test_the_walk_from_the_list_of_federations_to_a_verdict(url: str) -> None:
    with httpx.Client(base_url=url, timeout=PATIENCE, verify=NO_AUTHORITIES) as client:
        federation = client.get("/v1/federations").json()["items"][0]["id"]
        base = f"/v1/federations/{federation}"
        newest = client.get(f"{base}/rounds", params={"phase": "CERTIFIED", "limit": 1}).json()["items"][0]
        updates = client.get(f"{base}/rounds/{newest['number']}/updates").json()["items"]
        assert {u["node"]: u["reason"] for u in updates}[1] == "V8:low-score"
        final = client.get(f"{base}/rounds/{newest['number']}")
        again = client.get(final.url.path, headers={"If-None-Match": final.headers["etag"]})
        assert (again.status_code, again.content) == (304, b"")
        missing = client.get(f"{base}/rounds/99")
        assert missing.headers["content-type"] == "application/problem+json"


@pytest.mark.slow
def test_readers_and_the_indexer_do_not_disturb_one_another(serve) -> None:
    served = serve()
    stop = threading.Event()

    def read(path: str) -> set[int]:
        with httpx.Client(base_url=url, timeout=PATIENCE, verify=NO_AUTHORITIES) as client:
            found = set()
            while not stop.is_set():
                found.add(client.get(served.path + path).status_code)
            return found

    with online(served.workspace) as url, ThreadPoolExecutor(4) as pool:
        readers = [pool.submit(read, path) for path in ("/rounds", "/rounds/head", "/rounds/2/updates", "")]
        try:
            served.chain.score()
            served.chain.certify()
            served.observer.advance()
            for _ in range(5):
                served.chain.run_round()
                served.observer.advance()
            served.chain.mine(served.chain.config.windows.challenge)
            served.observer.advance()
        finally:
            stop.set()
        assert [reader.result() for reader in readers] == [{200}] * 4
        last = httpx.get(
            f"{url}{served.path}/rounds/finalized", timeout=PATIENCE, verify=NO_AUTHORITIES
        ).json()
    assert last["round"]["number"] == 10


def test_a_path_that_leaves_the_resources_is_refused(url: str) -> None:
    for path in (
        "/v1/federations/../../etc/passwd",
        "/v1/federations/%2e%2e%2fetc",
        "//",
        "/v1/federations/",
    ):
        assert httpx.get(url + path, timeout=PATIENCE, verify=NO_AUTHORITIES).status_code in (404, 422)
