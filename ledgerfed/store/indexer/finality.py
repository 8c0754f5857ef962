"""Says which blocks of a chain are final: the indexer stands still if a reorganisation replaces those.

A block is final after a number of blocks, or when the chain says so: one with finality of its own marks its
newest final block with a tag (execution-apis: `safe`, `finalized`). Where that means nothing, such as under
proof of authority, use a number of blocks.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.protocol.hashing import require_range

MAX_REORG = 256
"""The deepest fork that is followed, even if nothing is final; also the largest `depth`."""
TAGS = ("safe", "finalized")


@dataclass(frozen=True, slots=True)
class Finality:
    """When a block counts as final.

    Attributes:
        depth: once so many blocks stand on it; 0 means at once. It is not used if there is a `tag`.
        tag: once the chain marks it or a later block as `safe`, or as `finalized`.
    """

    depth: int = 1
    tag: str | None = None

    def __post_init__(self) -> None:
        require_range("the depth of finality", self.depth, 0, MAX_REORG)
        if self.tag is not None and self.tag not in TAGS:
            raise InvalidValueError(f"a chain's tag is {' or '.join(TAGS)}, got {self.tag!r}")

    @staticmethod
    def from_text(text: str) -> Finality:
        """Read a number of blocks, `safe` or `finalized`."""
        if text in TAGS:
            return Finality(tag=text)
        if not text.isdecimal() or len(text) > 6:
            raise InvalidValueError(f"finality is a number of blocks, {' or '.join(TAGS)}, got {text!r}")
        return Finality(int(text))

    def newest_final(self, ledger: LedgerReader, head: int) -> int:
        """Return the number of the newest final block when the newest of all is `head`; -1 if none is."""
        if self.tag is None:
            return max(head - self.depth, -1)
        return min(ledger.tagged(self.tag), head)
