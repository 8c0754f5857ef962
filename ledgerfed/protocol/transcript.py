"""The *transcript*: one running hash that every transition of the contract (`protocol.transition`) extends.

Equal transcripts mean equal histories. Whoever knows the transcript at one point and the transitions since
can compute the present one, and so check a history against the chain. The contract computes the same bytes
(docs/protocol.md, "Transcript").
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum

from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, require_hash, word


class Phase(IntEnum):
    """Phases of a round. A round ends CERTIFIED or ABORTED.

    DISPUTED is the phase in which a round aborts that a challenge left with fewer members than the quorum.
    """

    OPEN = 0
    SEALED = 1
    SCORED = 2
    CERTIFIED = 3
    ABORTED = 4
    DISPUTED = 5


def registry_hash(addresses: Sequence[bytes]) -> bytes:
    """Return the hash of the member addresses (20 bytes each) in registry order."""
    return keccak(b"LF1N" + word(len(addresses)) + b"".join(bytes(12) + a for a in addresses))


def genesis(
    federation: Federation, config_hash: bytes, registry: bytes, model: bytes, reputations: bytes
) -> bytes:
    """Return the first transcript t_0, which binds chain, contract and all initial settings."""
    parts = (config_hash, registry, model, reputations)
    for part in parts:
        require_hash("a genesis field", part)
    return keccak(b"LF1G" + federation.words() + b"".join(parts))
