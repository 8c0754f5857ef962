"""What a key has reported does not count for the key that takes its seat.

Otherwise a stolen key would add to the f faulty members of every later epoch.
"""

from __future__ import annotations

import os
from dataclasses import replace

import pytest
from node.rounds.conftest import OWNER, key
from support.federations.founding_settings import DECISIONS
from support.harness.ports import reserved_port
from support.harness.waiting import until

from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.announcements import with_peer
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.rounds.messages import SETTLED
from ledgerfed.node.runtime.chain.embedded import EMBEDDED_ID, first_place
from ledgerfed.node.runtime.chain.move import TOPIC, ChainNotes
from ledgerfed.node.runtime.chain.votes import Note
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.store.chain_place import ChainPlace
from ledgerfed.transport import InProcessTransport, Peer
from ledgerfed.transport.zenoh_transport import ZenohTransport

SUCCESSOR = key(9)
FEDERATION = Federation(EMBEDDED_ID, b"\x11" * 20)


@pytest.mark.ci
@pytest.mark.threat("C6")
def test_a_replaced_key_and_one_faulty_validator_confirm_no_transcript(new_world):
    world, made_up = new_world(owner=OWNER.address), keccak(b"a seal that only one endpoint will show")
    world.start()
    world.run(1)
    world.stop(3)
    world.transport.publish(SETTLED, 3, made_up)
    world.announce(world.config, {3: SUCCESSOR.address})
    witnesses = world.agents[0].witnesses
    world.run(9, until=lambda: witnesses.members()[3] == SUCCESSOR.address)

    world.transport.publish(SETTLED, 2, made_up)
    witnesses.listen()
    assert not witnesses.confirm(made_up)
    world.transport.publish(SETTLED, 3, made_up)
    witnesses.listen()
    assert witnesses.confirm(made_up)


@pytest.mark.threat("C8")
def test_a_replaced_key_and_one_faulty_validator_move_no_chain(tmp_path):
    peers = tuple(Peer(key(index).address) for index in range(4))
    file = FederationFile(FEDERATION, 1, bytes(32), DECISIONS.configuration(4, 0.25), peers)
    write_federation_file(tmp_path / FOUNDED, file)
    network, first = InProcessTransport(), first_place(file, "http://127.0.0.1:1")
    notes = ChainNotes(tmp_path, key(0), network, 0, CallbackReporter(lambda _: None))

    def move_after_a_note_of(sender):
        network.publish(TOPIC, sender, Note(ChainPlace(1, key(2).address)).to_bytes())
        return notes.look(first, away=False).number

    assert move_after_a_note_of(3) == 0
    write_federation_file(tmp_path / FOUNDED, with_peer(file, 3, Peer(SUCCESSOR.address)))
    assert move_after_a_note_of(2) == 0
    assert move_after_a_note_of(3) == 1


@pytest.mark.integration
def test_a_message_that_is_read_after_its_key_was_replaced_is_still_that_keys():
    keys = demo_key(5, 0), demo_key(5, 1)
    peers = [Peer(one.address, f"tcp://127.0.0.1:{reserved_port()}") for one in keys]
    after = [peers[0], replace(peers[1], address=SUCCESSOR.address)]
    with (
        ZenohTransport(FEDERATION, 0, keys[0], peers, os.urandom(32), peers[0].url) as own,
        ZenohTransport(FEDERATION, 1, keys[1], peers, os.urandom(32), peers[1].url) as leaving,
    ):
        own.subscribe(SETTLED, 0)
        until(lambda: leaving.publish(SETTLED, 1, b"word") or own.has_unread(1, 0))
        own.set_members(after)
        authors = {message.author([peer.address for peer in after]) for message in own.receive(SETTLED, 0)}
    assert authors == {keys[1].address}
