"""The forward pass of the Transformer in numpy, so that using certified weights needs no PyTorch."""

from __future__ import annotations

from collections.abc import Mapping
from math import prod
from typing import Final

import numpy as np

from ledgerfed.data.safetensors import Singles
from ledgerfed.data.series.arrays import Booleans
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.network.clients.learner import Vector
from ledgerfed.tasks.transformer.model.architecture import Architecture, Branch

_EPSILON: Final = 1e-5
_ATTENTION: Final = 1 << 22
"""Examples pass in batches whose attention has about so many values."""
_Weights = Mapping[str, Singles]


def tensors_of(architecture: Architecture, vector: Vector) -> dict[str, Singles]:
    """Return a vector as the tensors of a Transformer; InvalidValueError: it has another size."""
    if len(vector) != architecture.weights:
        raise InvalidValueError(
            f"the model has {len(vector):,} weights, and the Transformer that it describes "
            f"{architecture.weights:,}"
        )
    shapes = architecture.shapes
    parts = np.split(vector, np.cumsum([prod(shape) for shape in shapes.values()])[:-1])
    return {name: part.reshape(shape) for (name, shape), part in zip(shapes.items(), parts, strict=True)}


def outputs(architecture: Architecture, vector: Vector, inputs: Mapping[str, Singles]) -> Singles:
    """Return float32 [batch, outputs] for each branch's [batch, length, channels], by name.

    NaN is a missing value, and a branch that `inputs` lacks is missing in all examples.
    """
    weights, count = tensors_of(architecture, vector), len(next(iter(inputs.values())))
    values = [
        inputs[b.name] if b.name in inputs else np.full((count, b.length, b.channels), np.nan, np.float32)
        for b in architecture.branches
    ]
    size = max(1, _ATTENTION // (architecture.heads * (architecture.tokens + 1) ** 2))
    found = np.empty((count, architecture.outputs), np.float32)
    for start in range(0, count, size):
        batch = [np.asarray(one[start : start + size], np.float32) for one in values]
        found[start : start + size] = _forward(architecture, weights, batch)
    return found


def _forward(architecture: Architecture, weights: _Weights, values: list[Singles]) -> Singles:
    batch = len(values[0])
    embedded = [
        (np.repeat(weights["summary"], batch, axis=0), np.ones((batch, 1), bool)),
        *(
            _patches(branch, weights, f"branches.{place}", values[place])
            for place, branch in enumerate(architecture.branches)
        ),
    ]
    tokens, present = (np.concatenate(parts, axis=1) for parts in zip(*embedded, strict=True))
    for layer in (f"layers.{place}" for place in range(architecture.layers)):
        tokens = tokens + _attention(weights, layer, tokens, present, architecture.heads)
        inner = _linear(weights, f"{layer}.feed_in", _norm(weights, f"{layer}.feed_norm", tokens))
        gelu = inner / 2 * (1 + np.tanh((2 / np.pi) ** 0.5 * (inner + 0.044715 * inner * inner * inner)))
        tokens = tokens + _linear(weights, f"{layer}.feed_out", gelu)
    ends = np.cumsum([seen.shape[1] for _, seen in embedded])[:-1]
    parts = np.split(_norm(weights, "norm", tokens) * present[..., None], ends, axis=1)
    read = [
        part.sum(axis=1) / np.maximum(seen.sum(axis=1, keepdims=True), 1)
        for part, (_, seen) in zip(parts, embedded, strict=True)
    ]
    if architecture.flatten:
        every = [parts[1] / parts[1].shape[1] ** 0.5, *map(np.nan_to_num, values)]
        read[1] = np.concatenate([one.reshape(batch, -1) for one in every], axis=1)
    found = _linear(weights, "head", np.concatenate(read, axis=1))
    for place, branch in enumerate(architecture.branches):
        if branch.ahead:
            found += (
                np.nan_to_num(values[place][:, -architecture.outputs :]) @ weights[f"branches.{place}.effect"]
            )
    return found


def _patches(branch: Branch, weights: _Weights, name: str, values: Singles) -> tuple[Singles, Booleans]:
    padded = np.pad(values, ((0, 0), (-branch.length % branch.patch, 0), (0, 0)), constant_values=np.nan)
    patches = padded.reshape(len(values), branch.tokens, -1)
    missing = np.isnan(patches)
    seen = np.concatenate([np.nan_to_num(patches), missing], axis=2)
    tokens = _linear(weights, f"{name}.embedding", seen) + weights[f"{name}.position"]
    return np.asarray(tokens), np.asarray(~missing.all(axis=2))


def _attention(weights: _Weights, layer: str, tokens: Singles, present: Booleans, heads: int) -> Singles:
    projected = _linear(weights, f"{layer}.attention_in", _norm(weights, f"{layer}.attention_norm", tokens))
    query, key, value = projected.reshape(*tokens.shape[:2], 3, heads, -1).transpose(2, 0, 3, 1, 4)
    scores = np.where(present[:, None, None], query @ key.swapaxes(2, 3) / key.shape[3] ** 0.5, -np.inf)
    shares = np.exp(scores - scores.max(axis=3, keepdims=True))
    attended = shares @ value / shares.sum(axis=3, keepdims=True)
    return _linear(weights, f"{layer}.attention_out", attended.swapaxes(1, 2).reshape(tokens.shape))


def _linear(weights: _Weights, name: str, values: Singles) -> Singles:
    return np.asarray(values @ weights[f"{name}.weight"].T + weights[f"{name}.bias"], np.float32)


def _norm(weights: _Weights, name: str, values: Singles) -> Singles:
    centred = values - values.mean(axis=-1, keepdims=True)
    scaled = centred / np.sqrt((centred**2).mean(axis=-1, keepdims=True) + _EPSILON)
    return np.asarray(scaled * weights[f"{name}.weight"] + weights[f"{name}.bias"], np.float32)
