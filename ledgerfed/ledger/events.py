"""Decodes the contract's events from the logs of a chain."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.abi import decode
from ledgerfed.ledger.artifact import event_layouts
from ledgerfed.ledger.rpc import data, quantity
from ledgerfed.protocol.replay.events import Certified, LedgerEvent, Place


def decode_events(
    logs: Iterable[dict[str, Any]],
    timestamps: Mapping[bytes, int],
    signatures: Mapping[bytes, tuple[bytes, ...]],
) -> tuple[LedgerEvent, ...]:
    """Return the events of the contract's logs in chain order.

    `timestamps` maps block hashes to times, `signatures` the hashes of certifying transactions to their
    signatures.
    Raises:
        ConfigurationError: a log that the contract cannot have written.
    """
    events = [_decode(log, timestamps[data(log["blockHash"])], signatures) for log in logs]
    return tuple(sorted(events, key=lambda event: (event.at.block_number, event.at.log_index)))


@cache
def certificate_topic() -> bytes:
    """Return the first topic of the logs that are Certified events."""
    return next(topic for topic, layout in event_layouts().items() if layout.event is Certified)


def is_certificate(log: Mapping[str, Any]) -> bool:
    """Whether a log of the contract is a Certified event."""
    return bool(log["topics"]) and data(log["topics"][0]) == certificate_topic()


def _decode(
    log: dict[str, Any], timestamp: int, signatures: Mapping[bytes, tuple[bytes, ...]]
) -> LedgerEvent:
    topics = [data(topic) for topic in log["topics"]]
    layout = event_layouts().get(topics[0]) if topics else None
    if layout is None:
        raise ConfigurationError(
            f"log {log['logIndex']} of block {log['blockNumber']} is no event of RoundLedger; wrong address?"
        )
    fields = layout.read(topics, data(log["data"]), decode)
    at = Place(
        block_number=quantity(log["blockNumber"]),
        block_hash=data(log["blockHash"]),
        tx_hash=data(log["transactionHash"]),
        log_index=quantity(log["logIndex"]),
        timestamp=timestamp,
    )
    if layout.event is Certified:
        fields["signatures"] = signatures[at.tx_hash]
    return layout.event(at=at, **fields)
