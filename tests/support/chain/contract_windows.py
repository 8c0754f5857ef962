"""The windows of a deployed contract."""

from __future__ import annotations

from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.protocol.round_limits import Windows


def windows_of(ledger: LedgerReader) -> Windows:
    """Return the lengths that the contract enforces, in blocks."""
    return Windows(*ledger._view("windows"))
