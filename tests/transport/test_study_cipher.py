"""Who can read a study's message, and what it is bound to."""

from __future__ import annotations

import pytest

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport import MAX_MESSAGE_BYTES
from ledgerfed.transport.envelope import MAX_TOPIC_BYTES
from ledgerfed.transport.lanes import MAX_SEALED_BYTES, SendQueue, study_lane
from ledgerfed.transport.study_cipher import KEY_PASS_BYTES, StudyKey, read_pass, seal

CONSORTIUM = Federation(31337, bytes([7]) * 20)
SIGNERS = [demo_key(3, index) for index in range(3)]
KEYS = [StudyKey(signer, CONSORTIUM) for signer in SIGNERS]
READERS = dict(read_pass(CONSORTIUM, key.vouched) for key in KEYS[:2])


@pytest.mark.threat("E1")
def test_the_readers_open_a_message_and_nobody_else() -> None:
    sealed = seal(READERS, b"context", b"a leaf")
    assert [key.open(b"context", sealed) for key in KEYS[:2]] == [b"a leaf"] * 2
    assert b"a leaf" not in sealed
    assert sealed != seal(READERS, b"context", b"a leaf")
    for readdressed in (sealed, sealed.replace(KEYS[0].address, KEYS[2].address)):
        with pytest.raises(VerificationError):
            KEYS[2].open(b"context", readdressed)


@pytest.mark.threat("E3")
def test_a_message_opens_neither_in_another_context_nor_changed_nor_cut() -> None:
    sealed = seal(READERS, b"context", b"a leaf")
    changed = [sealed[:at] + bytes([sealed[at] ^ 1]) + sealed[at + 1 :] for at in range(len(sealed))]
    cut = [sealed[:at] for at in range(len(sealed))]
    for context, data in [(b"another", sealed), *((b"context", data) for data in changed + cut)]:
        with pytest.raises(VerificationError):
            KEYS[0].open(context, data)


def test_a_key_follows_from_the_node_key_and_differs_between_consortia() -> None:
    other = Federation(31337, bytes([8]) * 20)
    assert StudyKey(SIGNERS[0], CONSORTIUM).vouched == KEYS[0].vouched
    assert StudyKey(SIGNERS[0], other).vouched[:32] != KEYS[0].vouched[:32]
    assert read_pass(CONSORTIUM, KEYS[0].vouched)[0] == SIGNERS[0].address
    assert read_pass(other, KEYS[0].vouched)[0] != SIGNERS[0].address


def test_a_pass_that_is_cut_or_has_no_usable_key_is_refused() -> None:
    weak = bytes(32) + SIGNERS[0].sign_digest(
        keccak(b"ledgerfed study key " + CONSORTIUM.words() + bytes(32))
    )
    for vouched in (b"", KEYS[0].vouched[:-1], KEYS[0].vouched + b"0", weak):
        with pytest.raises(VerificationError):
            read_pass(CONSORTIUM, vouched)


def test_the_keys_of_480_readers_fit_beside_the_largest_content() -> None:
    key = READERS[KEYS[0].address]
    overhead = len(seal({index.to_bytes(20): key for index in range(480)}, b"", b""))
    assert KEY_PASS_BYTES + overhead + MAX_TOPIC_BYTES + MAX_MESSAGE_BYTES <= MAX_SEALED_BYTES


def test_a_full_lane_drops_only_its_own_messages_and_lanes_take_turns() -> None:
    queue, busy, quiet = SendQueue(), study_lane(bytes(20)), study_lane(bytes([1]) * 20)
    queue.put("ballot", b"own")
    for number in range(1000):
        queue.put(busy, b"%d" % number)
    queue.put(quiet, b"quiet")
    assert [queue.take()[1] for _ in range(4)] == [b"own", b"744", b"quiet", b"745"]
    queue.close()
    assert queue.take() is None
