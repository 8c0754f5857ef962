"""The ways in which a chain can differ from the one that a node has followed."""

from __future__ import annotations

from ledgerfed.errors import ChainAwayError


class ChainDiffersError(ChainAwayError):
    """The chain is not the one that this node has followed; until it is compared, it counts as away."""

    def __init__(self, difference: str = "lacks blocks that this node has seen") -> None:
        super().__init__(f"the chain {difference}; this node signs nothing, and compares them")
        self.difference = difference


class InvalidBlockError(ChainDiffersError):
    """The host's block `number` is malformed, or comes out different when it is executed."""

    def __init__(self, number: int) -> None:
        super().__init__(f"has a block {number} that differs from this node's execution of it")
        self.number = number
