"""A relay lets members meet, and nobody else."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running
from support.harness.ports import reserved_port
from support.harness.waiting import until

from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.announcements import ANNOUNCEMENT, FileAnnouncement
from ledgerfed.membership.epochs import with_newcomer
from ledgerfed.membership.federation_file import FederationFile, write_federation_file
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport import Links, Peer
from ledgerfed.transport.links import contact
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.zenoh_transport import ZenohTransport

pytestmark = pytest.mark.integration


@pytest.mark.slow
def test_members_meet_at_a_relay_of_which_they_know_the_printed_line(tmp_path: Path) -> None:
    keys, federation = [demo_key(3, index) for index in range(4)], Federation(31337, b"\x07" * 20)
    members = tuple(Peer(key.address, None, None, TlsKey(key).vouched) for key in keys)
    file = FederationFile(federation, 3, b"\x01" * 32, DECISIONS.configuration(4, 1.0), members)
    place = ("--listen", f"tls://127.0.0.1:{reserved_port()}", "--federation", str(tmp_path / "founded.json"))
    relay = Running(*PROGRAM, "relay", *place, "--dir", str(tmp_path / "relay"), "--json")
    try:
        links = Links(contacts=(contact(f"tls://{relay.expect(lambda line: 'peer' in line)['peer']}"),))
        relay.expect(lambda line: line.get("members") == 0)
        (tmp_path / "founded.json").write_text("half a copy")
        relay.expect(lambda line: "no federation file" in line.get("detail", ""))
        write_federation_file(tmp_path / "founded.json", file)
        relay.expect(lambda line: line.get("members") == 4)
        first, second = (
            ZenohTransport(federation, i, keys[i], members, bytes([i]) * 32, links=links) for i in (0, 1)
        )
        with first, second:
            until(lambda: first.sights()[0].delay is not None and not first.sights()[0].is_linked)
            late = Peer(demo_key(3, 4).address, None, "late", TlsKey(demo_key(3, 4)).vouched)
            said = FileAnnouncement(1, with_newcomer(file, late)).to_bytes()

            def is_followed() -> bool:
                for index, node in enumerate((first, second)):
                    node.publish(ANNOUNCEMENT, index, said)
                return any(line.get("members") == 5 for line in relay.said)

            until(is_followed)
            first.set_members((*members, late))
            with ZenohTransport(
                federation, 4, demo_key(3, 4), (*members, late), b"4" * 32, links=links
            ) as new:
                until(lambda: new.sights()[0].delay is not None)
    finally:
        relay.end()
