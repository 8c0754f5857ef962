"""Keeps an outbox in one file, for a deployment: its sender has no federation yet, and may have no database.

Each entry is a line of JSON. Other lines stay as they are, since release 0.3.0 wrote its own into the file.
"""

from __future__ import annotations

import json
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, astuple
from pathlib import Path

from ledgerfed.errors import StoreError
from ledgerfed.files import write_whole
from ledgerfed.protocol.outbox import OutboxEntry, OutboxState


class OutboxFile:
    """An `OutboxStore` for one thread, in the file at `path`; without a path, in memory.

    Raises:
        StoreError: the file is damaged.
    """

    def __init__(self, path: Path | None) -> None:
        self._path = path
        lines = path.read_text("ascii", "replace").splitlines() if path and path.exists() else []
        self._other_lines = [line for line in lines if not line.startswith("{")]
        try:
            entries = [_read_entry(line) for line in lines if line.startswith("{")]
        except (ValueError, TypeError, KeyError) as error:
            raise StoreError(f"{path} is damaged; move it away, and the contract is deployed anew") from error
        self._entries = {_key(entry): entry for entry in entries}

    def latest(
        self, chain_id: int, contract: bytes, round_number: int, kind: str, sender: bytes
    ) -> OutboxEntry | None:
        """Return the entry of the highest attempt under this business key, or None."""
        return self._entries.get((chain_id, contract, round_number, kind, sender))

    def add(self, entry: OutboxEntry) -> None:
        """Store an entry in place of the last attempt, which has ended."""
        self._entries[_key(entry)] = entry
        if self._path is None:
            return
        # The file exists only while something may be paid for: a founding then keeps its earlier choices.
        signed = [_write_entry(kept) for kept in self._entries.values() if kept.nonce is not None]
        if lines := [*self._other_lines, *signed]:
            write_whole(self._path, "".join(f"{line}\n" for line in lines).encode("ascii", "replace"))
        else:
            self._path.unlink(missing_ok=True)

    def update(self, entry: OutboxEntry, expected_state: str) -> None:  # noqa: ARG002 - no other writer
        """Replace an entry."""
        self.add(entry)

    def in_flight(self, chain_id: int, sender: bytes) -> tuple[OutboxEntry, ...]:
        """Return the entries in state signed or sent of a sender, by ascending nonce."""
        own = (
            entry for entry in self._entries.values() if (entry.chain_id, entry.sender) == (chain_id, sender)
        )
        waiting = (entry for entry in own if entry.state in (OutboxState.SIGNED, OutboxState.SENT))
        return tuple(sorted(waiting, key=lambda entry: entry.nonce or 0))

    def exclusive(self, chain_id: int, sender: bytes) -> AbstractContextManager[None]:  # noqa: ARG002
        """Lock out nobody: there is no other writer."""
        return nullcontext()


def _key(entry: OutboxEntry) -> tuple[object, ...]:
    return astuple(entry)[:5]


def _write_entry(entry: OutboxEntry) -> str:
    return json.dumps(asdict(entry), default=lambda value: {"hex": value.hex()})


def _read_entry(line: str) -> OutboxEntry:
    fields = json.loads(line)
    binary = {name: bytes.fromhex(value["hex"]) for name, value in fields.items() if isinstance(value, dict)}
    return OutboxEntry(**fields | binary)
