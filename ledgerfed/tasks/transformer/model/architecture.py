"""The description of a patch Transformer, which needs no PyTorch.

It travels in a federation's basis and so comes from another party. Its limits bound the weights, and the
memory that one example takes in attention.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import prod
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

    A plain vector of n features is `Branch(name, 1, n)`. A branch that is known `ahead` ends with the steps
    that are forecast, and each of its channels also acts on the output of its step, with one weight for all.
    """

    name: str
    length: Annotated[int, 1, 1 << 16]
    channels: Annotated[int, 1, 4096] = 1
    patch: Annotated[int, 1, 4096] = 1
    ahead: bool = False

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
    first branch in place of their mean, and all inputs too, as forecasts need.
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
        if any(branch.ahead and branch.length < self.outputs for branch in self.branches):
            raise InvalidValueError(f"a branch that is known ahead needs the {self.outputs} steps to come")
        sizes = (
            ("branches", len(self.branches), MAX_BRANCHES, "use fewer modalities"),
            ("patches", self.tokens, MAX_TOKENS, "choose longer patches or shorter inputs"),
            ("inputs", self.inputs, MAX_INPUTS, "shorten them"),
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
    def inputs(self) -> int:
        """The number of values in one example."""
        return sum(branch.length * branch.channels for branch in self.branches)

    @property
    def read(self) -> int:
        """The number of values that the head reads."""
        further = (self.branches[0].tokens - 1) * self.width + self.inputs
        return (1 + len(self.branches)) * self.width + self.flatten * further

    @property
    def shapes(self) -> dict[str, tuple[int, ...]]:
        """The shape of each tensor by name, in the order of the federation's vector."""
        d, wide = self.width, EXPANSION * self.width
        found: dict[str, tuple[int, ...]] = {"summary": (1, 1, d)}

        def affine(name: str, *shape: int) -> None:
            found.update({f"{name}.weight": shape, f"{name}.bias": shape[:1]})

        for place, branch in enumerate(self.branches):
            found[f"branches.{place}.position"] = branch.tokens, d
            found.update({f"branches.{place}.effect": (branch.channels,)} if branch.ahead else {})
            affine(f"branches.{place}.embedding", d, 2 * branch.patch * branch.channels)
        for layer in (f"layers.{place}" for place in range(self.layers)):
            affine(f"{layer}.attention_norm", d)
            affine(f"{layer}.attention_in", 3 * d, d)
            affine(f"{layer}.attention_out", d, d)
            affine(f"{layer}.feed_norm", d)
            affine(f"{layer}.feed_in", wide, d)
            affine(f"{layer}.feed_out", d, wide)
        affine("norm", d)
        affine("head", self.outputs, self.read)
        return found

    @property
    def weights(self) -> int:
        """The number of its weights."""
        return sum(map(prod, self.shapes.values()))
