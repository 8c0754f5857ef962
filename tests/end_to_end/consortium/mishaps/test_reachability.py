"""Status, health and alerts of a node that cannot be dialled, hears nobody, or whose founder has moved."""

import json
import re
import time
from contextlib import ExitStack, closing
from dataclasses import asdict
from pathlib import Path

import httpx
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from support.federations.consortium import running
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until
from support.transport.authorities import Authority

from ledgerfed.cli.serve import _indexing
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.store.chain_place import ChainPlace, keep, remember_chain
from ledgerfed.store.port_note import PortNote, write_port_note
from ledgerfed.store.workspace import open_store
from ledgerfed.transport.peers_note import FILE

ALERTS = Path(__file__).parents[4] / "docs" / "deployment" / "alerts.yaml"
ALL = (0, 1, 2, 3, 4)


def certify(home, days):
    certificate, key = Authority(home.parent, "authority").issue("north.example", days)
    write_port_note(home, PortNote(certificate=str(certificate), certificate_key=str(key)))
    return key


def note_unheard(home, *away):
    standing = LedgerSummary(3, True, 0, 1, "open", None, ALL, ALL, 4, 4, None, announced=False)
    note = {"at": int(time.time()), "url": None, "peers": [], "standing": asdict(standing), "index": 0}
    (home / FILE).write_text(json.dumps(note | {"away": away}))


def test_a_certificate_is_a_concern_from_14_days_before_its_end_until_it_is_renewed(sites):
    home = sites.home("north")
    for days, words in ((13.9, "expires in 13 days"), (-3, "expired 3 days ago")):
        certify(home, days)
        (concern,) = concerns_in(home)
        assert words in concern.what
        assert "north.example" not in repr(concerns_in(home, at_home=False))
    key = certify(home, 14.1)
    assert concerns_in(home) == ()
    key.write_text("")  # the port goes on showing the expired one
    assert "cannot be used" in concerns_in(home)[0].what


@pytest.mark.usefixtures("note_time")
def test_unheard_members_are_named_and_stop_a_consortium_if_nobody_is_left(sites):
    home = sites.home("north")
    for away, found in (((), []), ((3,), [(1, False)]), (ALL[2:], [(3, False)]), (ALL[1:], [(4, True)])):
        note_unheard(home, *away)
        assert [(len(one.members), one.stops) for one in concerns_in(home)] == found


@pytest.mark.usefixtures("note_time")
@pytest.mark.ci
def test_status_health_and_alerts_have_an_expired_certificate_and_the_unheard(sites):
    home = sites.home("north")
    certify(home, -3)
    with TestClient(create_app(Settings(workspace=home)), base_url="http://localhost") as client:
        note_unheard(home, *ALL[1:])
        status = json.loads(sites.done("north", "status", "--json"))
        health, metrics = client.get("/v1/node/health"), client.get("/metrics").text
    assert (status["ok"], health.status_code) == (False, 503)
    for kind in ("certificate-expires", "members-unheard"):
        assert kind in {one["kind"] for one in status["concerns"]}
        assert kind in {one["name"] for one in health.json()["checks"]}
        gauge = f"ledgerfed_{kind.replace('-', '_')}"
        assert f"{gauge} 1.0" in metrics
        assert re.search(f"expr: {gauge} == 1", ALERTS.read_text())


def test_a_page_that_is_first_opened_after_the_chain_has_moved_watches_the_new_address(sites):
    home, old, new = sites.home("south"), "wss://old.example:443", "wss://new.example:443"
    keep(home, ChainPlace(0, sites.address("north"), new))
    remember_chain(home, new)
    with closing(open_store(home)) as store, ExitStack() as stack:
        indexing = _indexing(stack, store, require_founded(home), old, "1", waits=True)
    assert indexing.source.url == indexing.watch.url == new


@pytest.mark.slow
def test_health_follows_a_founder_whose_address_changes(tmp_path):
    with running(tmp_path, ("north", "south", "east")) as sites:

        def health(name):
            port = (sites.home(name) / "page.port").read_text()
            answer = httpx.get(f"http://127.0.0.1:{port}/v1/node/health", timeout=PATIENCE)
            return answer.status_code, [one["name"] for one in answer.json()["checks"] if one.get("remedy")]

        file, address = tmp_path / "federation.toml", f"127.0.0.1:{reserved_port()}"
        sites.nodes["north"].end()
        file.write_text(re.sub(r'(?m)^address = ".*?"', f'address = "{address}"', file.read_text()))
        sites.start("north")
        sites.hear("north", "page")
        until(lambda: health("north") == (503, ["members-unheard"]), lambda: str(health("north")), pause=1)
        for name in sites.names[1:]:
            sites.done(name, "chain", "move", "north", "--at", address)
        until(lambda: all(health(name) == (200, []) for name in sites.names), pause=1)
        sites.nodes["south"].end()
        sites.start("south", "up")
        sites.hear("south", "page")
        until(lambda: health("south") == (200, []), lambda: str(health("south")), pause=1)
