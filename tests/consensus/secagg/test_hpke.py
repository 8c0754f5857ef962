"""A letter opens for its holder alone, and only as what it was sealed for."""

from __future__ import annotations

from dataclasses import replace

import pytest
from Crypto.Protocol import HPKE
from Crypto.PublicKey import ECC
from support.consensus.dealings import TERMS, honest

from ledgerfed.consensus.secagg.hpke import LETTER_OVERHEAD, HolderKey, seal
from ledgerfed.consensus.secagg.scalars import encode, expand
from ledgerfed.errors import InvalidValueError

SHARE = honest(1).shares[2]


@pytest.mark.threat("H6")
def test_a_letter_opens_with_its_key_terms_member_and_seat_only():
    key = HolderKey()
    letter = seal(TERMS, 1, 2, key.public, SHARE)
    assert key.open(TERMS, 1, 2, letter) == SHARE
    assert len(letter) == len(SHARE) + LETTER_OVERHEAD
    assert letter != seal(TERMS, 1, 2, key.public, SHARE)
    for holder, *arguments in [
        (HolderKey(), TERMS, 1, 2, letter),
        (key, replace(TERMS, context=b"next"), 1, 2, letter),
        (key, TERMS, 2, 2, letter),
        (key, TERMS, 1, 1, letter),
        *((key, TERMS, 1, 2, other) for other in (b"", letter[:-1], letter + b"\0", bytes(len(letter)))),
    ]:
        with pytest.raises(InvalidValueError, match="does not open"):
            holder.open(*arguments)


@pytest.mark.parametrize("public", [b"", bytes(31), bytes(32), b"\1" + bytes(31), bytes(33)])
def test_nothing_is_sealed_to_a_malformed_key_or_one_of_low_order(public):
    with pytest.raises(InvalidValueError, match="no X25519 key"):
        seal(TERMS, 1, 2, public, SHARE)


def test_another_implementation_of_hpke_opens_a_letter():
    key = ECC.generate(curve="Curve25519")
    letter = seal(TERMS, 1, 2, key.public_key().export_key(format="raw"), SHARE)
    info = expand(32, b"letter", TERMS.hash(), encode((1, 2)))
    box = HPKE.new(receiver_key=key, aead_id=HPKE.AEAD.CHACHA20_POLY1305, enc=letter[:32], info=info)
    assert box.unseal(letter[32:]) == SHARE
