"""A history and its events exist only if they are well formed, and have one spelling."""

from dataclasses import replace

import pytest

from ledgerfed.audit.history import ChainHead, read_history
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import (
    Certified,
    Genesis,
    event_document,
    read_event,
)


def test_chain_json_is_read_back_to_the_same_history(history):
    assert (
        read_history(history.config, history.chain_bytes(), history.proof_bytes(), history.blobs) == history
    )


def test_a_history_keeps_its_blobs_to_itself(history):
    blobs = dict(history.blobs)
    copy = replace(history, blobs=blobs)
    blobs.clear()
    assert copy == history
    with pytest.raises(TypeError):
        copy.blobs[keccak(b"x")] = b"x"


def test_every_event_is_read_back_from_its_flat_document(history):
    for event in history.events:
        document = parse_canonical(canonical_json(event_document(event)))
        assert not any(isinstance(value, dict) for value in document.values())
        own = replace(event, signatures=()) if isinstance(event, Certified) else event
        assert (
            read_event(document, event.at.log_index) == own
        )  # the signatures of a certificate stand beside the events


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"name": "Slashed"}, "an event is one of"),
        ({"name": 7}, "an event is one of"),
        ({"surprise": 1}, "unknown keys"),
        ({"root": "0x00"}, "root must be 0x and 64 hex digits"),
        ({"root": 5}, "root must be"),
        ({"relayer": "0x" + "00" * 20}, "relayer is the zero address"),
        ({"round": -1}, "round must be an integer"),
        ({"round": "1"}, "round must be an integer"),
        ({"n": True}, "n must be an integer"),
        ({"block_number": -1}, "block_number must be an integer"),
        ({"timestamp": 1 << 53}, "timestamp must be an integer"),
        ({"block_hash": "0xAA" + "00" * 31}, "lower-case"),
        ({"tx_hash": None}, "tx_hash must be"),
    ],
)
def test_an_event_that_is_not_well_formed_is_refused(history, changes, reason):
    sealed = event_document(history.events[6])
    assert sealed["name"] == "Sealed"
    with pytest.raises(InvalidValueError, match=reason):
        read_event({**sealed, **changes}, 0)


@pytest.mark.parametrize("windows", [[1, 2, 3, 4], [1, 2, 3, 4, -5], "12345", [1, 2, 3, 4, "5"]])
def test_genesis_has_five_windows(history, windows):
    document = event_document(next(event for event in history.events if isinstance(event, Genesis)))
    with pytest.raises(InvalidValueError, match="window"):
        read_event({**document, "windows": windows}, 0)


def test_what_is_no_object_is_no_event():
    for document in (None, [], "Sealed", 5):
        with pytest.raises(InvalidValueError, match="an event is one of"):
            read_event(document, 0)


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda h: {"events": h.events[::-1]}, "events must stand in chain order"),
        (lambda h: {"proofs": {keccak(b"a"): b"b"}}, "hashes to"),
        (lambda h: {"blobs": {keccak(b"a"): b"b"}}, "hashes to"),
        (lambda h: {"code_hash": b"short"}, "the code hash must be 32 bytes"),
    ],
)
def test_a_history_that_contradicts_itself_does_not_exist(history, change, reason):
    with pytest.raises(InvalidValueError, match=reason):
        replace(history, **change(history))


@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (lambda: ChainHead(-1, bytes(32), bytes(32)), "chain head: number"),
        (lambda: ChainHead(1, bytes(31), bytes(32)), "chain head: hash"),
        (lambda: ChainHead(1, bytes(32), bytes(31)), "chain head: transcript"),
        (lambda: TrustInputs(genesis_transcript=bytes(31)), "genesis_transcript must be 32 bytes"),
        (lambda: TrustInputs(members=(bytes(19),)), "a member must be a 20-byte address"),
    ],
)
def test_values_that_cannot_be_do_not_exist(make, reason):
    with pytest.raises(InvalidValueError, match=reason):
        make()


@pytest.mark.parametrize("name", ["block_hash", "tx_hash"])
def test_a_place_has_whole_hashes(history, name):
    with pytest.raises(InvalidValueError, match=f"{name} must be 32 bytes"):
        replace(history.events[0].at, **{name: bytes(31)})


def test_a_signature_has_65_bytes(history):
    certified = next(event for event in history.events if isinstance(event, Certified))
    with pytest.raises(InvalidValueError, match="signatures must be 65 bytes"):
        replace(certified, signatures=(bytes(66),))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda c: c[1:], "round 1 was certified, its certificate says round 3"),
        (lambda c: c[:1], "a certificate must be an object"),
        (lambda c: [{**c[0], "round": True}, *c[1:]], "the round of a certificate must be an integer"),
        (lambda c: [*c, c[0]], "more certificates than certified rounds"),
        (lambda c: [{**c[0], "signatures": ["0x00"]}, *c[1:]], "signatures must be"),
    ],
)
def test_there_is_one_certificate_for_each_certified_round(history, change, reason):
    chain = parse_canonical(history.chain_bytes())
    chain["certificates"] = change(chain["certificates"])
    with pytest.raises(InvalidValueError, match=reason):
        read_history(history.config, canonical_json(chain), history.proof_bytes(), history.blobs)
