"""The released parameter `removed` of `authenticate`."""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed import consensus
from ledgerfed.compat.python.calls import besides
from ledgerfed.consensus.authenticate import authenticate
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence


@besides(authenticate, "authenticate(removed=)", "convicted=", lambda *_, **named: "removed" in named)
def _authenticate(
    config: FederationConfig,
    members: Sequence[bytes],
    evidence: RoundEvidence,
    sealed_in: int,
    removed: frozenset[int] = frozenset(),
) -> bytes:
    return authenticate(config, members, evidence, sealed_in, removed)


consensus.authenticate = _authenticate
