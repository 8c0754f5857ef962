"""The audit trail's pages are whole: damage shows, every round is reached, and a hash leads to its proof."""

from __future__ import annotations

import pytest
from fastapi.testclient import TestClient
from support.federations.simulated_federation import write_names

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
