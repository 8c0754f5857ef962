"""Finds the running statistics among a model's tensors: the means and variances that batch norm keeps.

They are found by their names in PyTorch, Keras, Flax and Paddle. Arrays that are only numbered are found by
their order. A layer's scale, shift, mean and variance are four vectors of one length, which
- in PyTorch stand before an integer counter;
- in Keras, or without that counter, begin as 1, 0, 0 and 1.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from ledgerfed.protocol.network.basis import MEAN, VARIANCE, NetworkBasis, Tensor
from ledgerfed.tasks.network.clients.client_calls import Array

_NAMES: Final = {
    MEAN: re.compile(r"((running|moving)_mean|batch_stats[./](.*[./])?mean|\._mean)(:\d+)?$"),
    VARIANCE: re.compile(r"((running|moving)_var(iance)?|batch_stats[./](.*[./])?var|\._variance)(:\d+)?$"),
}
_NEW_LAYER: Final = (1, 0, 0, 1)


def marked(
    tensors: Sequence[Tensor], arrays: Sequence[Array] = (), labels: Sequence[str] = ()
) -> tuple[Tensor, ...]:
    """Return the tensors with `statistic` set.

    `arrays` are their first values, if these are known, and `labels` their names in a Keras model.
    """
    names = labels if len(labels) == len(tensors) else [tensor.name for tensor in tensors]
    kinds = [
        _kind_by_name(name) if one.is_trained else None for one, name in zip(tensors, names, strict=True)
    ]
    for end in range(len(_NEW_LAYER), len(tensors) + 1):
        layer = slice(end - len(_NEW_LAYER), end)
        if _are_numbered_twins(tensors[layer]) and _is_batch_norm(arrays[layer], tensors[end : end + 1]):
            kinds[end - 2], kinds[end - 1] = MEAN, VARIANCE
    return tuple(replace(tensor, statistic=kinds[at]) for at, tensor in enumerate(tensors))


@lru_cache(maxsize=16)
def as_members_see(basis: NetworkBasis) -> NetworkBasis:
    """Return a basis with its statistics marked, also if its founder marked none. It is not for deciding."""
    return basis if basis.statistics else replace(basis, tensors=marked(basis.tensors))


def _kind_by_name(name: str) -> str | None:
    return next((kind for kind, pattern in _NAMES.items() if pattern.search(name)), None)


def _is_batch_norm(values: Sequence[Array], following: Sequence[Tensor]) -> bool:
    """Return whether four vectors are a layer, by their first `values`, if known, and the next tensor."""
    if [(tensor.shape, tensor.dtype) for tensor in following] == [((), "int64")]:
        return not values or bool((values[-1] >= 0).all() and values[-1].any())
    return bool(values) and all((one == new).all() for one, new in zip(values, _NEW_LAYER, strict=True))


def _are_numbered_twins(tensors: Sequence[Tensor]) -> bool:
    """Return whether they are vectors of floats, equally long and without names."""
    shape = tensors[0].shape
    return len(shape) == 1 and all(t.name.isdigit() and t.is_trained and t.shape == shape for t in tensors)
