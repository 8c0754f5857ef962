"""The generators and the cipher suite are those that the documents name."""

from __future__ import annotations

import hashlib

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from ledgerfed.consensus.secagg import hpke
from ledgerfed.consensus.secagg.pedersen import generator

FIELD = 2**256 - 2**32 - 977


def documented_x(index: int) -> int:
    """Return the first hash of docs/protocol/secure-aggregation.md that is an x on y^2 = x^3 + 7."""
    for attempt in range(256):
        parts = b"generator", index.to_bytes(32) + attempt.to_bytes(32)
        framed = b"LFH1" + b"".join(len(part).to_bytes(8) + part for part in parts)
        x = int.from_bytes(hashlib.shake_256(framed).digest(32))
        if x < FIELD and pow(x**3 + 7, FIELD // 2, FIELD) == 1:
            return x
    raise AssertionError(f"no hash of generator {index} is on the curve")


def test_the_generators_are_hashes_so_that_nobody_knows_their_logarithms():
    points = [generator(index) for index in range(500)]
    assert [int.from_bytes(point[1:33]) for point in points] == [*map(documented_x, range(500))]
    assert not any(point[-1] % 2 for point in points)


def test_the_suite_derives_the_key_and_nonce_of_rfc_9180_a_2_1():
    """The vector's ciphertexts have associated data and letters have none, so a text is sealed anew."""
    secret = bytes.fromhex("8057991eef8f1f1af18f4a9491d16a1ce333f695d4db8e38da75975c4478e0fb")
    enc = bytes.fromhex("1afa08d3dec047a643885163f1180476fa7ddb54c6a8029ea33f95796bf2ac4a")
    key = bytes.fromhex("ad2744de8e17f4ebba575b3f5f5a8fa1f69c2a07f6e7500bc60ca6e3e3ec1c91")
    letter = enc + ChaCha20Poly1305(key).encrypt(bytes.fromhex("5c4d98150661b848853b547f"), b"share", None)
    receiver = X25519PrivateKey.from_private_bytes(secret)
    assert hpke._SUITE.decrypt(letter, receiver, b"Ode on a Grecian Urn") == b"share"
