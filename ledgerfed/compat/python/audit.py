"""What histories and reports had in a release: separate certificates, and `consequence` as a property."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.history import ChainHead, FederationHistory
from ledgerfed.audit.report import AuditReport, DisputeSummary
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.replay.events import Certified, LedgerEvent
from ledgerfed.protocol.signature import SIGNATURE_BYTES

__all__ = [
    "AuditReport",
    "Certificate",
    "DisputeSummary",
    "FederationHistory",
    "read_bundle",
    "verify_bundle",
]


def read_bundle(path: Path) -> FederationHistory:
    """Return the history in the bundle at `path`, not verified yet; it raises what `open_archive` raises."""
    return open_archive(path).history()


@dataclass(frozen=True, slots=True)
class Certificate:
    """The signatures of a `Certified` event, joined; 65 bytes each."""

    round: int
    signatures: bytes

    def __post_init__(self) -> None:
        require_range("the round of a certificate", self.round, 1, (1 << 32) - 1)
        if len(self.signatures) % SIGNATURE_BYTES:
            raise InvalidValueError(
                f"the certificate of round {self.round} has {len(self.signatures)} bytes, "
                f"which is not a multiple of {SIGNATURE_BYTES}"
            )

    def split(self) -> tuple[bytes, ...]:
        """Return the single signatures."""
        starts = range(0, len(self.signatures), SIGNATURE_BYTES)
        return tuple(self.signatures[start : start + SIGNATURE_BYTES] for start in starts)


def _has_certificates(*args: Any, **named: Any) -> bool:
    return "certificates" in named or (len(args) > 5 and isinstance(args[5], tuple | list))


@amends(FederationHistory)
class _History:
    @besides(
        FederationHistory.__init__,
        "FederationHistory(certificates)",
        "the `signatures` of the Certified events",
        _has_certificates,
    )
    def __init__(
        self: Any,
        federation: Federation,
        config: bytes,
        code_hash: bytes,
        events: tuple[LedgerEvent, ...],
        certificates: tuple[Certificate, ...],
        head: ChainHead,
        blobs: Mapping[bytes, bytes],
        **later: Any,
    ) -> None:
        certified, given = [e.round for e in events if isinstance(e, Certified)], iter(certificates)
        if (rounds := [certificate.round for certificate in certificates]) != certified:
            raise InvalidValueError(
                f"the rounds {certified} were certified, the certificates are for {rounds}"
            )
        signed = tuple(
            replace(e, signatures=next(given).split()) if isinstance(e, Certified) else e for e in events
        )
        later = {"proofs": {}, **later}
        FederationHistory.__init__(self, federation, config, code_hash, signed, head, blobs, **later)

    @property
    def certificates(self: Any) -> tuple[Certificate, ...]:
        """One certificate for each `Certified` event, in chain order."""
        return tuple(
            Certificate(e.round, b"".join(e.signatures)) for e in self.events if isinstance(e, Certified)
        )


class _Words(str):
    """What a method returns without arguments, and the method itself when called."""

    method: Callable[..., str]

    def __call__(self, *args: Any, **named: Any) -> str:
        return self.method(*args, **named)


_CONSEQUENCE = DisputeSummary.consequence


@amends(DisputeSummary)
class _Dispute:
    @property
    def consequence(self: Any) -> str:
        """The consequences of the dispute in words; call it with a function that names the members."""
        words = _Words(_CONSEQUENCE(self))
        words.method = partial(_CONSEQUENCE, self)
        return words
