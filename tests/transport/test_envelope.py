"""Envelopes: what a member has signed is read back, what anybody changed is not."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport.envelope import (
    Envelope,
    Kind,
    read_credentials,
    require_authentic,
    write_credentials,
)
from ledgerfed.transport.in_process import Inbox, Message

FEDERATION = Federation(31337, bytes([7]) * 20)
KEYS = [demo_key(3, index) for index in range(3)]
MEMBERS = tuple(key.address for key in KEYS)
IDENTITY = bytes(range(32))
ENVELOPE = Envelope(Kind.GOSSIP, "leaves", 0, 1, IDENTITY, 7, IDENTITY)

hashes = st.binary(min_size=32, max_size=32)
envelopes = st.builds(
    Envelope,
    kind=st.sampled_from(Kind),
    topic=st.text(st.characters(min_codepoint=33, max_codepoint=126), min_size=1, max_size=64),
    sender=st.just(0),
    receiver=st.just(1),
    session=hashes,
    counter=st.integers(0, (1 << 64) - 1),
    data=hashes,
)


def _signed(envelope: Envelope) -> bytes:
    return KEYS[0].sign_digest(envelope.digest(FEDERATION))


@given(envelopes)
def test_what_was_written_is_read_and_is_its_senders(envelope: Envelope) -> None:
    found, signature = read_credentials(write_credentials(envelope, _signed(envelope)))
    assert found == envelope
    require_authentic(found, signature, FEDERATION, MEMBERS, 1)


@given(envelopes, st.data())
def test_one_changed_byte_makes_it_nobodys(envelope: Envelope, data: st.DataObject) -> None:
    written = write_credentials(envelope, _signed(envelope))
    place = data.draw(st.integers(0, len(written) - 1))
    changed = bytearray(written)
    changed[place] ^= data.draw(st.integers(1, 255))
    try:
        found, signature = read_credentials(bytes(changed))
    except InvalidValueError:
        return
    with pytest.raises(VerificationError):
        require_authentic(found, signature, FEDERATION, MEMBERS, 1)


@pytest.mark.parametrize(
    "change",
    [
        {"kind": Kind.REQUEST},
        {"topic": "prices"},
        {"sender": 2},
        {"receiver": 2},
        {"session": bytes(32)},
        {"counter": 8},
        {"data": bytes(32)},
    ],
    ids=lambda change: next(iter(change)),
)
def test_a_signature_is_about_every_field_and_the_federation(change: dict[str, object]) -> None:
    digests = {ENVELOPE.digest(FEDERATION), replace(ENVELOPE, **change).digest(FEDERATION)}
    digests |= {ENVELOPE.digest(Federation(1, FEDERATION.contract))}
    digests |= {ENVELOPE.digest(Federation(FEDERATION.chain_id, bytes([8]) * 20))}
    assert len(digests) == 4


def test_the_bytes_of_an_envelope_are_pinned() -> None:
    """What members sign may change with the version of the envelope only."""
    assert (
        ENVELOPE.digest(FEDERATION).hex()
        == "b0f134adf7f053703f16de0c3f4dc0f6e339352b100dfef74a5d3e0a6348ffac"
    )
    assert (
        keccak(write_credentials(ENVELOPE, bytes(65))).hex()
        == "cd042e79961cbae7bd1fca5ec62c5a7d90774b21cde54de1f43b05bafda21e5d"
    )


@given(st.binary(max_size=400))
def test_nonsense_is_not_read(raw: bytes) -> None:
    for value in (raw, write_credentials(ENVELOPE, bytes(65))[: len(raw) % 148], b"\2" + raw[:100]):
        with pytest.raises(InvalidValueError):
            read_credentials(value)


def test_an_inbox_keeps_the_newest_of_each_sender_and_at_least_one() -> None:
    inbox = Inbox(max_messages=3, max_bytes=10)
    inbox.subscribe("leaves")
    for number in range(5):
        inbox.put(Message("leaves", 0, bytes([number])))
        inbox.put(Message("leaves", 1, bytes([number] * 6)))
    inbox.put(Message("leaves", 2, bytes(100)))
    taken = inbox.take("leaves")
    assert [m.data[0] for m in taken if m.sender == 0] == [2, 3, 4]
    assert [m.data[0] for m in taken if m.sender == 1] == [4]
    assert [len(m.data) for m in taken if m.sender == 2] == [100]
    assert inbox.take("leaves") == []
