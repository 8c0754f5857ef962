"""The file in which a node keeps the events that it has read, so that a restart goes on from there.

A line holds a checksum and a block with its events, as JSON. The last line may be a block without events:
the newest that was read. Each checksum covers the one before, and the first one the federation.

The file is a cache, and is not synced to disk: whatever follows a damaged line is read from the chain again.
"""

from __future__ import annotations

import json
import logging
import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import BlockHeader, LedgerEvent, Place, arguments_of, make_event

FILE: Final = "history.cache"
_FORMAT: Final = b"ledgerfed-history-cache-1"
_Block = tuple[BlockHeader, tuple[LedgerEvent, ...]]
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class _Line:
    block_hash: bytes
    checksum: bytes
    end: int


class KeptHistory:
    """The file of one federation in a directory; only the directory's node writes it."""

    def __init__(self, directory: Path, federation: Federation) -> None:
        self.path = directory / FILE
        named = b"%b %d %b" % (_FORMAT, federation.chain_id, federation.contract)
        self._lines = [_Line(b"", keccak(named).hex().encode(), 0)]
        self._fails = False

    def load(self) -> list[_Block]:
        """Return the blocks of the lines before the first damaged one; none of another federation."""
        del self._lines[1:]
        try:
            lines = self.path.read_bytes().splitlines(keepends=True)
        except FileNotFoundError:
            return []
        except OSError as error:
            _log.warning("%s cannot be read: %s; the chain is read again", self.path, error.strerror)
            return []
        blocks: list[_Block] = []
        for line in lines:
            if (block := self._block(line)) is None:
                _log.warning(
                    "%s is of no use from line %d; the chain is read again", self.path, len(blocks) + 1
                )
                break
            blocks.append(block)
            if block[1]:
                self._note(block, line)
        return blocks

    def save(self, blocks: Sequence[_Block], newest: BlockHeader | None) -> None:
        """Let the file hold these blocks with events, and the newest block read; only changes are written."""
        same = min(len(blocks), len(self._lines) - 1)
        while same and self._lines[same].block_hash != blocks[same - 1][0].hash:
            same -= 1
        del self._lines[same + 1 :]
        start, lines = self._lines[-1].end, []
        for block in blocks[same:]:
            lines.append(self._line(block))
            self._note(block, lines[-1])
        if newest is not None and newest.hash != self._lines[-1].block_hash:
            lines.append(self._line((newest, ())))
        try:
            self.path.touch(mode=0o600)
            with self.path.open("r+b") as file:
                if file.seek(0, os.SEEK_END) < start:  # somebody has removed it meanwhile
                    del self._lines[1:]
                    return
                file.seek(start)
                file.writelines(lines)
                file.truncate()
        except OSError as error:
            del self._lines[same + 1 :]
            if not self._fails:
                _log.warning("%s cannot be written: %s; a restart reads more", self.path, error.strerror)
            self._fails = True
        else:
            self._fails = False

    def _note(self, block: _Block, line: bytes) -> None:
        self._lines.append(_Line(block[0].hash, line.partition(b" ")[0], self._lines[-1].end + len(line)))

    def _checksum(self, body: bytes) -> bytes:
        return keccak(self._lines[-1].checksum + body).hex().encode()

    def _line(self, block: _Block) -> bytes:
        header, events = block
        told = [[type(e).__name__, e.at.tx_hash.hex(), e.at.log_index, arguments_of(e)] for e in events]
        place = [header.number, header.hash.hex(), header.parent_hash.hex(), header.timestamp]
        body = json.dumps([*place, told], separators=(",", ":")).encode() + b"\n"
        return self._checksum(body) + b" " + body

    def _block(self, line: bytes) -> _Block | None:
        checksum, _, body = line.partition(b" ")
        if checksum != self._checksum(body):
            return None
        try:
            number, own, parent, time, told = json.loads(body)
            header = BlockHeader(number, bytes.fromhex(own), bytes.fromhex(parent), time)
            return header, tuple(
                make_event(name, Place(number, header.hash, bytes.fromhex(tx), index, time), arguments)
                for name, tx, index, arguments in told
            )
        except InvalidValueError, TypeError, ValueError:  # a later release has other events
            return None
