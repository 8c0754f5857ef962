"""The public terms of one sum, and the sizes of its messages."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.secagg.pedersen import POINT_BYTES
from ledgerfed.consensus.secagg.projection import PROJECTION_BYTES, ROWS
from ledgerfed.consensus.secagg.scalars import SCALAR_BYTES, encode, expand
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.privacy import FEWEST_HOLDERS, MOST_HOLDERS, sharing_threshold
from ledgerfed.protocol.quorum import faults_among

MAX_WIDTH: Final = 1 << 16
MAX_RADIUS: Final = (1 << 31) - 1
SQUARES: Final = 9
"""Taking away the largest square nine times exhausts every number below 2^88."""
PROOF_POINTS: Final = 5


@dataclass(frozen=True, slots=True)
class Terms:
    """An update is the numbers of the `blocks` in a row, shared among so many `holders`.

    `context` names the federation, the batch and all else that a dealing must not be moved away from.
    """

    context: bytes
    blocks: tuple[Block, ...]
    holders: int

    def __post_init__(self) -> None:
        if not FEWEST_HOLDERS <= self.holders <= MOST_HOLDERS:
            raise InvalidValueError(
                f"secure aggregation needs {FEWEST_HOLDERS} to {MOST_HOLDERS} holders, got {self.holders}"
            )
        for block in self.blocks:
            if block.size < 1 or not 0 <= block.radius <= MAX_RADIUS:
                raise InvalidValueError(
                    f"a block needs at least one number and a radius of 0 to {MAX_RADIUS}, got {block}"
                )
        if not self.blocks or self.width > MAX_WIDTH:
            raise InvalidValueError(
                f"a hidden update has 1 to {MAX_WIDTH} numbers, counting {SQUARES} more for each block; got "
                f"{self.size} in {len(self.blocks)} blocks"
            )

    @property
    def size(self) -> int:
        """The numbers in an update."""
        return sum(block.size for block in self.blocks)

    @property
    def width(self) -> int:
        """The numbers that the proof bounds: the update, and those that fill each block to its radius."""
        return self.size + SQUARES * len(self.blocks)

    @property
    def faults(self) -> int:
        """f: the holders that may be faulty."""
        return faults_among(self.holders)

    @property
    def threshold(self) -> int:
        """The holders whose shares open a secret, and the coefficients of the sharing's polynomial."""
        return sharing_threshold(self.holders)

    @property
    def commitment_bytes(self) -> int:
        """The length of the commitments with which a public part begins."""
        return self.threshold * POINT_BYTES

    @property
    def public_bytes(self) -> int:
        """The length of a dealing's public part: commitments and proof."""
        answers = (self.width + ROWS + 3) * SCALAR_BYTES
        return self.commitment_bytes + PROOF_POINTS * POINT_BYTES + ROWS * PROJECTION_BYTES + answers

    @property
    def share_bytes(self) -> int:
        """The length of a share of an update, or of a sum."""
        return (self.size + 1) * SCALAR_BYTES

    def hash(self) -> bytes:
        """Return the 32 bytes that name these terms."""
        blocks = (number for block in self.blocks for number in (block.size, block.radius))
        return expand(32, b"terms", self.context, encode((self.holders, *blocks)))
