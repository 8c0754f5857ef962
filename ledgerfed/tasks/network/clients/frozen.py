"""The frozen weights of a model: which they are, when they stay with the members, and their hash.

A module's frozen weights travel like all others, so that the founder's count, unless its client sets
`pin_frozen` or the module is too large to travel. Then every member brings its own copy.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from typing import Any, Final

import numpy as np

MOST_VALUES: Final = 50_000_000
"""What a federation's model may hold; the protocol cannot be imported here."""


def is_pinning(module: Any, pin_frozen: bool | None) -> bool:
    """Return whether a PyTorch module's frozen weights stay with the members."""
    if pin_frozen is not None:
        return pin_frozen
    size: int = sum(one.numel() for one in module.state_dict().values() if hasattr(one, "numel"))
    return size > MOST_VALUES


def tensors_of(module: Any) -> dict[str, Any]:
    """Return the tensors of a module's `state_dict` themselves, so that tied ones are one object."""
    return {name: one for name, one in module.state_dict(keep_vars=True).items() if hasattr(one, "numel")}


def frozen_names(module: Any) -> list[str]:
    """Return the names of the parameters that need no gradient; buffers may change, and do not count."""
    frozen = {id(weight) for weight in module.parameters() if not weight.requires_grad}
    return [name for name, tensor in tensors_of(module).items() if id(tensor) in frozen]


def frozen_weights(module: Any) -> dict[str, Any]:
    """Return the frozen parameters that all members must share, tied ones once.

    peft keeps the original of a layer whose copy it trains. That is never used, and often random.
    """
    tensors = tensors_of(module)
    copied = {name.partition("modules_to_save.")[0] for name in tensors if "modules_to_save." in name}
    unused = tuple(f"{layer}original_module." for layer in copied)
    return untied({name: tensors[name] for name in frozen_names(module) if not name.startswith(unused)})


def untied(tensors: Mapping[str, Any]) -> dict[str, Any]:
    """Return each tensor under its first name only."""
    first = {id(tensor): name for name, tensor in reversed(list(tensors.items()))}
    return {name: tensor for name, tensor in tensors.items() if first[id(tensor)] == name}


def frozen_hash(arrays: Iterable[np.ndarray[Any, Any]]) -> str:
    """Return the SHA-256 of arrays in hex: of each its shape and its little-endian values, floats as float32.

    Names do not count, since members may wrap the same weights differently.
    """
    digest = hashlib.sha256()
    for array in arrays:
        kind = np.dtype("<f4") if array.dtype.kind == "f" else array.dtype.newbyteorder("<")
        digest.update(np.array([array.ndim, *array.shape], "<u8").tobytes())
        digest.update(np.ascontiguousarray(array, kind).reshape(-1).view(np.uint8).data)
    return digest.hexdigest()
