"""Running nodes: a partner invites a fifth member, who gets in though that partner's node has stopped."""

from __future__ import annotations

import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest
from support.harness.waiting import PATIENCE, until

import ledgerfed as lf
from ledgerfed.membership.endpoint_note import read_endpoint_note
from ledgerfed.membership.endpoint_notices import read_notices
from ledgerfed.membership.invitation import Invitation
from ledgerfed.membership.invitees import Invitees
from ledgerfed.node.runtime.storage.directory import founded, free_ports, own_signer
from ledgerfed.store.privacy import is_private

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
TABLES = Path(__file__).parents[3] / "docs" / "tutorial"


class Nodes:
    """Nodes in threads, by the names of their directories."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack, self._pool = stack, stack.enter_context(ThreadPoolExecutor(5))
        self._running = {}

    def start(self, name: str, call, *arguments, **options) -> None:
        stop, events = threading.Event(), []
        self._stack.callback(stop.set)
        node = partial(call, *arguments, directory=name, stop=stop, on_event=events.append, **options)
        self._running[name] = self._pool.submit(node), stop, events

    def said(self, name: str, event: str):
        end, _, events = self._running[name]
        until(lambda: end.done() or any(one.name == event for one in events))
        assert not end.done(), end.result()
        return next(one for one in events if one.name == event)

    def stop(self, name: str) -> None:
        end, stop, _ = self._running[name]
        stop.set()
        end.result(PATIENCE)


def test_a_partners_invitation_outlasts_its_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(TABLES, tmp_path / "tutorial"))
    north, south, east, west, fifth = map(Path, ("north", "south", "east", "west", "fifth"))
    lf.init("north.csv", target="visits", privacy="open")
    first = free_ports(6, Path("partners"))
    with ExitStack() as stack:
        nodes = Nodes(stack)
        nodes.start("north", lf.up)
        for name, port in (("south", first), ("east", first + 3), ("west", None)):
            line = lf.invite(name, directory=north)
            nodes.start(name, lf.join, line, f"{name}.csv", listen=port and f"127.0.0.1:{port}")
            lf.approve(name, nodes.said(name, "key").fields["key"], directory=north)
        nodes.said("south", "certified")
        members = [peer.address for peer in founded(north).members]
        until(lambda: len(read_notices(south, members)) == 2)

        line = lf.invite("fifth", directory=south, file="none.toml")
        assert {door.keeper for door in Invitation.from_text(line).others} == {members[0], members[2]}
        assert nodes.said("south", "door").fields["door"] == f"127.0.0.1:{first + 1}"
        until(lambda: all(read_notices(home, members)[members[1]].expected for home in (north, east)))
        nodes.stop("south")
        (west / "door.json").unlink()  # as if it had joined under an earlier release

        nodes.start("fifth", lf.join, line, "west.csv")
        key = nodes.said("fifth", "key").fields["key"]
        (keeper,) = (home for home in (north, east) if "fifth" in Invitees(home).read())
        for voter in (keeper, *({north, east, west} - {keeper})):
            lf.approve("fifth", key, directory=voter)
        assert nodes.said("fifth", "started").fields["node"] == 4
        until(lambda: Invitees(keeper).read()["fifth"].arrived and read_endpoint_note(west))
    assert founded(fifth).members[4].address == own_signer(fifth).address
    assert (
        read_endpoint_note(west).decisions
        == read_endpoint_note(fifth).decisions
        == read_endpoint_note(north).decisions
    )
    assert all(map(is_private, (north, south, east, west, fifth)))
