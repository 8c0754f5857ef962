"""Converts between events and the logs in which a chain stores them (Solidity ABI)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ledgerfed.protocol.abi import decode, encode
from ledgerfed.protocol.change import Change
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import EVENTS, LedgerEvent
from ledgerfed.protocol.signature import split_signatures

Decoder = Callable[[Sequence[str], bytes], tuple[Any, ...]]
"""Returns the values of these ABI types from their encoding."""


@dataclass(frozen=True, slots=True)
class LogLayout:
    """The positions of an event's fields in a log: `indexed` ones are in the topics after the first,
    `plain` ones in the data; each is a pair of name and ABI type."""

    event: type[LedgerEvent]
    topic: bytes
    indexed: tuple[tuple[str, str], ...]
    plain: tuple[tuple[str, str], ...]

    def read(self, topics: Sequence[bytes], data: bytes, decoder: Decoder = decode) -> dict[str, Any]:
        """Return the fields of a log by name."""
        values = decoder([kind for _, kind in self.indexed], b"".join(topics[1:]))
        values += decoder([kind for _, kind in self.plain], data)
        named = zip(self.indexed + self.plain, values, strict=True)
        return {name: _field(name, value) for (name, _), value in named}

    def write(self, event: LedgerEvent) -> tuple[tuple[bytes, ...], bytes]:
        """Return the topics and the data that the contract logs for an event."""
        topics = (encode([kind], [getattr(event, name)]) for name, kind in self.indexed)
        values = [_logged(name, getattr(event, name)) for name, _ in self.plain]
        return (self.topic, *topics), encode([kind for _, kind in self.plain], values)


def _field(name: str, logged: Any) -> Any:
    """Return an event's field from its decoded ABI value; a change and signatures are logged as bytes."""
    if name == "change":
        return Change.from_bytes(logged)
    return split_signatures(logged) if name == "signatures" else logged


def _logged(name: str, value: Any) -> Any:
    if name == "change":
        return value.to_bytes()
    return b"".join(value) if name == "signatures" else value


def log_layouts(abi: Iterable[Mapping[str, Any]]) -> dict[bytes, LogLayout]:
    """Return the layouts of a contract's events, each by the first topic of its logs."""
    layouts = {}
    for entry in abi:
        if entry["type"] == "event":
            signature = f"{entry['name']}({','.join(abi_type(i) for i in entry['inputs'])})"
            indexed, plain = (
                tuple((i["name"], abi_type(i)) for i in entry["inputs"] if i["indexed"] is side)
                for side in (True, False)
            )
            topic = keccak(signature.encode())
            layouts[topic] = LogLayout(EVENTS[entry["name"]], topic, indexed, plain)
    return layouts


def abi_type(component: Mapping[str, Any]) -> str:
    """Return the canonical type of an ABI component, with the members of structs."""
    kind = str(component["type"])
    if not kind.startswith("tuple"):
        return kind
    return f"({','.join(abi_type(c) for c in component['components'])}){kind[len('tuple') :]}"
