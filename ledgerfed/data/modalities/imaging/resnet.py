"""ResNet (He et al. 2016, arXiv 1512.03385) in numpy, from weights under timm's and torchvision's names.

It turns an image into the mean of the last stage's activations; the classifier is left out.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import reduce
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.data.safetensors import Singles

BLOCKS: Final = {
    "resnet18": (2, 2, 2, 2),
    "resnet34": (3, 4, 6, 3),
    "resnet50": (3, 4, 6, 3),
    "resnet101": (3, 4, 23, 3),
    "resnet152": (3, 8, 36, 3),
}
"""The architectures that run here, with the number of blocks in each stage."""
_EPSILON: Final = 1e-5


@dataclass(frozen=True, slots=True, eq=False)
class _Convolution:
    """A convolution with its batch normalisation folded in: `kernel` [k, k, in, out], `bias` [out]."""

    kernel: Singles
    bias: Singles
    stride: int

    def __call__(self, x: Singles) -> Singles:
        patches = _patches(x, len(self.kernel), self.stride)
        return np.asarray(np.tensordot(patches, self.kernel, 3) + self.bias)


@dataclass(frozen=True, slots=True, eq=False)
class _Block:
    """Convolutions whose result is added to their input; `shortcut` brings that to the same shape."""

    layers: tuple[_Convolution, ...]
    shortcut: _Convolution | None

    def __call__(self, x: Singles) -> Singles:
        inner = x
        for layer in self.layers[:-1]:
            inner = np.maximum(layer(inner), 0)
        passed = x if self.shortcut is None else self.shortcut(x)
        return np.asarray(np.maximum(self.layers[-1](inner) + passed, 0))


class ResNet:
    """One of `BLOCKS` with its weights; KeyError: they are another network's."""

    def __init__(self, architecture: str, weights: Mapping[str, Singles]) -> None:
        self._stem = _folded(weights, "conv1", "bn1", 2)
        self._blocks = [
            _block(weights, f"layer{stage}.{at}", 2 if stage > 1 and not at else 1)
            for stage, blocks in enumerate(BLOCKS[architecture], 1)
            for at in range(blocks)
        ]

    def __call__(self, image: Singles) -> Singles:
        """Return the embedding [512 or 2048] of a normalised image [height, width, 3]."""
        patches = _patches(np.maximum(self._stem(image), 0), 3, 2)
        x = reduce(np.maximum, (patches[:, :, down, right] for down, right in np.ndindex(3, 3)))
        for block in self._blocks:
            x = block(x)
        return np.asarray(x.mean(axis=(0, 1)))


def _block(weights: Mapping[str, Singles], name: str, stride: int) -> _Block:
    strides = (1, stride, 1) if f"{name}.conv3.weight" in weights else (stride, 1)
    layers = (_folded(weights, f"{name}.conv{k}", f"{name}.bn{k}", step) for k, step in enumerate(strides, 1))
    shortcut = None
    if f"{name}.downsample.0.weight" in weights:
        shortcut = _folded(weights, f"{name}.downsample.0", f"{name}.downsample.1", stride)
    return _Block(tuple(layers), shortcut)


def _folded(weights: Mapping[str, Singles], convolution: str, norm: str, stride: int) -> _Convolution:
    gain = weights[f"{norm}.weight"] / np.sqrt(weights[f"{norm}.running_var"] + _EPSILON)
    kernel = np.ascontiguousarray(weights[f"{convolution}.weight"].transpose(2, 3, 1, 0) * gain)
    return _Convolution(kernel, weights[f"{norm}.bias"] - weights[f"{norm}.running_mean"] * gain, stride)


def _patches(x: Singles, size: int, stride: int) -> Singles:
    """Return the neighbourhoods [height, width, size, size, channels] in x, which is padded with zeros."""
    margin = (size // 2, size // 2)
    views = sliding_window_view(np.pad(x, (margin, margin, (0, 0))), (size, size), (0, 1))
    return views[::stride, ::stride].transpose(0, 1, 3, 4, 2)
