"""The description of a patch Transformer, which needs no PyTorch.

It travels in a federation's basis and so comes from another party. Its limits bound the weights, and the
memory that one example takes in attention.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record

MAX_BRANCHES: Final = 32
MAX_TOKENS: Final = 512
MAX_INPUTS: Final = 1 << 18
MAX_WEIGHTS: Final = 5_000_000
EXPANSION: Final = 2
"""The width of a layer's feed-forward part over that of a token."""


@dataclass(frozen=True, slots=True)
class Branch(Record):
    """One modality: `length` steps of `channels` values, of which every `patch` steps make a token.

    A plain vector of n features is `Branch(name, 1, n)`.
    """

    name: str
    length: Annotated[int, 1, 1 << 16]
    channels: Annotated[int, 1, 4096] = 1
    patch: Annotated[int, 1, 4096] = 1

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not 0 < len(self.name) <= 256:
            raise InvalidValueError(f"a branch has a name of 1 to 256 characters, got {self.name!r:.80}")
        if self.patch > self.length:
            raise InvalidValueError(
                f"the branch {self.name!r} has {self.length} steps and patches of {self.patch}; "
                "choose shorter patches"
            )

    @property
    def tokens(self) -> int:
        """The number of its patches; the first is padded with missing values."""
        return -(-self.length // self.patch)


@dataclass(frozen=True, slots=True)
class Architecture(Record):
    """A patch Transformer with `outputs` values: the steps of a forecast, or one logit.

    Tokens have `width` values and pass `layers` encoder layers with `heads` heads of attention. The head
    reads a summary token and the mean token of each branch. With `flatten`, it reads every token of the
    first branch in place of their mean, and that branch's values too, as forecasts need.
    """

    branches: tuple[Branch, ...]
    outputs: Annotated[int, 1, 4096]
    width: Annotated[int, 4, 512] = 32
    layers: Annotated[int, 1, 12] = 2
    heads: Annotated[int, 1, 16] = 4
    flatten: bool = False

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not self.branches or len({branch.name for branch in self.branches}) < len(self.branches):
            raise InvalidValueError("a Transformer needs at least one branch, each with a name of its own")
        if self.width % self.heads:
            raise InvalidValueError(
                f"a Transformer's width, {self.width}, must be a multiple of its heads, {self.heads}"
            )
        sizes = (
            ("branches", len(self.branches), MAX_BRANCHES, "use fewer modalities"),
            ("patches", self.tokens, MAX_TOKENS, "choose longer patches or shorter inputs"),
            ("inputs", sum(b.length * b.channels for b in self.branches), MAX_INPUTS, "shorten them"),
            ("weights", self.weights, MAX_WEIGHTS, "choose a smaller one, or bring your own client"),
        )
        for what, found, most, remedy in sizes:
            if found > most:
                raise InvalidValueError(f"the Transformer has {found:,} {what}, at most {most:,}; {remedy}")

    @property
    def tokens(self) -> int:
        """The number of patches of all branches."""
        return sum(branch.tokens for branch in self.branches)

    @property
    def read(self) -> int:
        """The number of values that the head reads."""
        first, pooled = self.branches[0], (1 + len(self.branches)) * self.width
        return pooled + self.flatten * ((first.tokens - 1) * self.width + first.length * first.channels)

    @property
    def weights(self) -> int:
        """The number of its weights."""
        d = self.width
        embeddings = sum(2 * b.patch * b.channels + 1 + b.tokens for b in self.branches) * d + d
        layer = (4 + 2 * EXPANSION) * d * d + (9 + EXPANSION) * d
        return embeddings + self.layers * layer + 2 * d + (self.read + 1) * self.outputs
