"""A Merkle tree of fixed depth, in which each member has its own position, so that absence is provable.

The chain records only a root for a round's commitments to updates, for those to scores, and for the
reputations. A member's leaf stands at its index in the contract's registry. With the leaf's siblings, a
*proof*, anybody can show what a root holds for that member.

Source: RFC 6962, section 2.1, with keccak-256. The rules:
1. An inner node hashes the prefix 0x01 and its children. The caller hashes a leaf with another prefix, so
   that nobody can pass an inner node off as a leaf.
2. Unlike in the RFC, the depth is fixed, and a position must fit it. So no proof serves two positions.
3. A position without a leaf holds EMPTY, 32 zero bytes. A proof of EMPTY shows that a member is absent.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.hashing import EMPTY, keccak, require_hash, require_range

MAX_DEPTH = 20
"""A member's index is below 2^20."""


def inner_hash(left: bytes, right: bytes) -> bytes:
    """Return the hash of an inner node (rule 1)."""
    return keccak(b"\x01" + left + right)


@dataclass(frozen=True, slots=True)
class PositionalTree:
    """A tree with 2^depth positions.

    Attributes:
        levels: the hashes of each level. `levels[0]` are the leaves, and `levels[-1]` holds only the root.
    """

    levels: tuple[tuple[bytes, ...], ...]

    @property
    def depth(self) -> int:
        """Number of levels between a leaf and the root."""
        return len(self.levels) - 1

    @property
    def root(self) -> bytes:
        """The 32-byte root."""
        return self.levels[-1][0]

    def proof(self, index: int) -> tuple[bytes, ...]:
        """Return the `depth` siblings of position `index`, lowest level first.

        Raises:
            InvalidValueError: the index is outside the tree.
        """
        require_range("the position in the Merkle tree", index, 0, len(self.levels[0]) - 1)
        # `index >> level` is the position of the leaf's ancestor, and its sibling differs in the lowest bit.
        return tuple(self.levels[level][(index >> level) ^ 1] for level in range(self.depth))


def build_tree(leaves: Mapping[int, bytes], depth: int) -> PositionalTree:
    """Build the tree that holds `leaves` by position and EMPTY elsewhere.

    Raises:
        InvalidValueError: a position is outside the tree, a leaf is not 32 bytes, or a leaf is EMPTY.
    """
    require_range("the depth of a Merkle tree", depth, 0, MAX_DEPTH)
    row = [EMPTY] * (1 << depth)
    for index, leaf in leaves.items():
        require_range("the position in the Merkle tree", index, 0, len(row) - 1)
        if require_hash(f"leaf {index}", leaf) == EMPTY:
            raise InvalidValueError(f"leaf {index} is EMPTY; leave the position out instead")
        row[index] = leaf
    levels = [tuple(row)]
    while len(levels[-1]) > 1:
        below = levels[-1]
        pairs = list(zip(below[::2], below[1::2], strict=True))
        above = {pair: inner_hash(*pair) for pair in set(pairs)}  # most pairs are empty, and alike
        levels.append(tuple(above[pair] for pair in pairs))
    return PositionalTree(tuple(levels))


def root_from_proof(leaf: bytes, index: int, proof: Sequence[bytes]) -> bytes:
    """Return the root that `proof` leads to from `leaf` (or EMPTY) at position `index`.

    Raises:
        InvalidValueError: the index does not fit the proof's depth (rule 2), or a sibling is not 32 bytes.
    """
    require_range("the position in the Merkle tree", index, 0, (1 << len(proof)) - 1)
    node = require_hash("the leaf", leaf)
    for level, sibling in enumerate(proof):
        require_hash(f"sibling {level}", sibling)
        is_right_child = (index >> level) & 1
        node = inner_hash(sibling, node) if is_right_child else inner_hash(node, sibling)
    return node


def verify_inclusion(root: bytes, leaf: bytes, index: int, proof: Sequence[bytes], depth: int) -> None:
    """Check that `leaf` stands at `index` under `root`; EMPTY as the leaf makes it an exclusion proof.

    Raises:
        VerificationError: the proof has another depth or leads to another root.
    """
    if len(proof) != depth:
        raise VerificationError(f"the proof has {len(proof)} siblings, the tree has depth {depth}")
    reached = root_from_proof(leaf, index, proof)
    if reached != root:
        raise VerificationError(f"position {index}: the proof leads to {reached.hex()}, not to {root.hex()}")
