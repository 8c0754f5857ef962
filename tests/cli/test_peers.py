"""A member sees whom its node hears, how fast, and who is silent."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.waiting import until

from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport import Peer, peers_note
from ledgerfed.transport.peers_note import FILE, PeersNote
from ledgerfed.transport.zenoh_transport import ZenohTransport

pytestmark = pytest.mark.integration
NAMES = ("north", "south", "east")


def test_the_command_shows_who_is_reached_and_who_is_silent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    missing = called("peers", "--dir", str(tmp_path))
    assert (missing.code, "no node has met others" in missing.err) == (4, True)
    monkeypatch.setattr(peers_note, "NOTE_SECONDS", 0.0)
    url = f"tcp://127.0.0.1:{reserved_port()}"
    members = [Peer(demo_key(3, i).address, url if i == 1 else None, name) for i, name in enumerate(NAMES)]
    federation = Federation(1, bytes([7]) * 20)
    north, south = (
        ZenohTransport(federation, i, demo_key(3, i), members, bytes([i]) * 32, members[i].url)
        for i in (0, 1)
    )
    with north, south:
        note = PeersNote(tmp_path, north)
        until(lambda: note.look({}) or called("peers", "--dir", str(tmp_path)).out.count("directly"))
        shown = called("peers", "--dir", str(tmp_path))
        assert shown.code == 0
        _, _, first, second = shown.out.splitlines()
        assert first.split()[:2] == ["south", "directly"]
        assert first.endswith(url)
        assert second.split()[:3] == ["east", "not", "yet"]
    document = json.loads((tmp_path / FILE).read_text())
    document["at"] -= 60
    (tmp_path / FILE).write_text(json.dumps(document))
    assert "silent for 6" in called("peers", "--dir", str(tmp_path)).out
    assert called("peers", "--dir", str(tmp_path), "--json").document["peers"][0]["name"] == "south"


def test_the_command_says_why_the_node_sits_out(tmp_path: Path) -> None:
    under_way = {"sits_out": {"round": 3, "why": "give more rows"}}
    (tmp_path / FILE).write_text(json.dumps({"at": 0, "url": None, "peers": [], "under_way": under_way}))
    said = "This member sent no update in round 3: give more rows"
    assert called("peers", "--dir", str(tmp_path)).out.splitlines()[-1] == said
    assert called("peers", "--dir", str(tmp_path), "--json").document["sits_out"] == said
