"""A small patch Transformer in PyTorch, after PatchTST (Nie et al. 2023, arXiv 2211.14730).

Each modality has a branch that turns its patches into tokens, and one encoder attends over all of them. NaN
is a missing value; a patch without any value is masked. There is no batch normalisation, whose statistics
would differ between members, and no dropout, so a forward pass is deterministic.
`transformer.model.inference` has the same pass in numpy.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields
from typing import Any, Final, Self

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.tasks.transformer.model.architecture import EXPANSION, Architecture, Branch

try:
    import torch as torch
    from torch import nn
except ImportError as error:
    raise ConfigurationError("the Transformer needs PyTorch: pip install torch") from error

_SMALL: Final = 0.02
"""The standard deviation of the first positions, summary token and head."""


class PatchTransformer(nn.Module):  # type: ignore[misc]  # PyTorch is an extra, so its types are unknown
    """The network that `Architecture(branches, outputs, **sizes)` describes; `seed` gives its first weights.

    Raises:
        InvalidValueError: the sizes are outside the limits of an `Architecture`.
    """

    def __init__(self, branches: Sequence[Branch], outputs: int, *, seed: int = 0, **sizes: Any) -> None:
        super().__init__()
        self.architecture = shape = Architecture(tuple(branches), outputs, **sizes)
        with torch.random.fork_rng(devices=()):
            torch.default_generator.manual_seed(seed)  # a GPU's generator may draw a member's privacy noise
            self.branches = nn.ModuleList(_Patches(branch, shape.width) for branch in shape.branches)
            self.summary = nn.Parameter(_SMALL * torch.randn(1, 1, shape.width))
            self.layers = nn.ModuleList(_Layer(shape.width, shape.heads) for _ in range(shape.layers))
            self.norm = nn.LayerNorm(shape.width)
            self.head = nn.Linear(shape.read, outputs)
            nn.init.normal_(self.head.weight, std=_SMALL / shape.read**0.5)
            nn.init.zeros_(self.head.bias)

    @classmethod
    def of(cls, architecture: Architecture, seed: int = 0) -> Self:
        """Return the network of a description."""
        return cls(**{one.name: getattr(architecture, one.name) for one in fields(architecture)}, seed=seed)

    def forward(self, inputs: Mapping[str, torch.Tensor]) -> torch.Tensor:
        """Return float32 [batch, outputs] for each branch's float32 [batch, length, channels], by name.

        A branch that `inputs` lacks is missing in all examples.

        Raises:
            InvalidValueError: there is no input, or one has another name or shape than the branches.
        """
        values = self._complete(inputs)
        embedded = [patches(one) for patches, one in zip(self.branches, values, strict=True)]
        batch = len(values[0])
        tokens = torch.cat([self.summary.expand(batch, -1, -1), *(one for one, _ in embedded)], dim=1)
        present = torch.cat([torch.ones(batch, 1, dtype=torch.bool), *(one for _, one in embedded)], dim=1)
        for layer in self.layers:
            tokens = layer(tokens, present)
        counts = [1, *(branch.tokens for branch in self.architecture.branches)]
        parts = (self.norm(tokens) * present[..., None]).split(counts, dim=1)
        read = [
            part.sum(dim=1) / seen.sum(dim=1, keepdim=True).clamp(min=1)
            for part, seen in zip(parts, present.split(counts, dim=1), strict=True)
        ]
        if self.architecture.flatten:
            # Scaled down, so that a step of Adam moves the outputs no further for more tokens.
            every = parts[1].flatten(1) / counts[1] ** 0.5
            read[1] = torch.cat([every, *(one.nan_to_num(0.0).flatten(1) for one in values)], dim=1)
        found = self.head(torch.cat(read, dim=1))
        for patches, one in zip(self.branches, values, strict=True):
            if patches.effect is not None:
                found = found + one[:, -found.shape[1] :].nan_to_num(0.0) @ patches.effect
        return found

    def _complete(self, inputs: Mapping[str, torch.Tensor]) -> list[torch.Tensor]:
        shapes = {branch.name: (branch.length, branch.channels) for branch in self.architecture.branches}
        given = {name: tuple(values.shape[1:]) for name, values in inputs.items()}
        if not given or given.items() - shapes.items():
            raise InvalidValueError(f"the Transformer takes inputs of the shapes {shapes}, got {given}")
        batch = len(next(iter(inputs.values())))
        return [
            inputs[name] if name in inputs else torch.full((batch, *shape), torch.nan)
            for name, shape in shapes.items()
        ]


class _Patches(nn.Module):  # type: ignore[misc]  # as above
    def __init__(self, branch: Branch, width: int) -> None:
        super().__init__()
        self.tokens, self.padding = branch.tokens, -branch.length % branch.patch
        self.embedding = nn.Linear(2 * branch.patch * branch.channels, width)
        self.position = nn.Parameter(_SMALL * torch.randn(branch.tokens, width))
        self.effect = nn.Parameter(torch.zeros(branch.channels)) if branch.ahead else None

    def forward(self, values: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
        """Return the tokens [batch, tokens, width], and which of them hold a value [batch, tokens]."""
        padded = nn.functional.pad(values, (0, 0, self.padding, 0), value=torch.nan)
        patches = padded.flatten(1).unflatten(1, (self.tokens, -1))
        missing = patches.isnan()
        seen = torch.cat([patches.masked_fill(missing, 0.0), missing.to(patches.dtype)], dim=2)
        return self.embedding(seen) + self.position, ~missing.all(dim=2)


class _Layer(nn.Module):  # type: ignore[misc]  # as above
    """An encoder layer that normalises first (Xiong et al. 2020, arXiv 2002.04745), and needs no warm-up."""

    def __init__(self, width: int, heads: int) -> None:
        super().__init__()
        self.heads = heads
        self.attention_norm = nn.LayerNorm(width)
        self.attention_in = nn.Linear(width, 3 * width)
        self.attention_out = nn.Linear(width, width)
        self.feed_norm = nn.LayerNorm(width)
        self.feed_in = nn.Linear(width, EXPANSION * width)
        self.feed_out = nn.Linear(EXPANSION * width, width)

    def forward(self, tokens: torch.Tensor, present: torch.Tensor) -> torch.Tensor:
        projected = self.attention_in(self.attention_norm(tokens)).unflatten(2, (3, self.heads, -1))
        query, key, value = projected.permute(2, 0, 3, 1, 4)
        mask = present[:, None, None, :]
        attended = nn.functional.scaled_dot_product_attention(query, key, value, attn_mask=mask)
        tokens = tokens + self.attention_out(attended.transpose(1, 2).flatten(2))
        return tokens + self.feed_out(
            nn.functional.gelu(self.feed_in(self.feed_norm(tokens)), approximate="tanh")
        )
