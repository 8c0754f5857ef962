"""The data that a `TorchClient` takes: tensors, a `Dataset`, or batches such as those of a `DataLoader`.

A worker imports this under the member's interpreter, so it needs PyTorch and numpy only.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sized
from contextlib import suppress
from typing import Any, Final

import numpy as np

from ledgerfed.errors import FitError, InvalidValueError

with suppress(ImportError):  # TorchClient's constructor reports it
    import torch

_TARGET_KEYS: Final = ("label", "labels", "target", "y")


def read_data(name: str, data: Any) -> Any:
    """Return data as a tuple of tensors, a `Dataset`, or batches that can be read again and again."""
    if isinstance(data, tuple | list) and all(hasattr(part, "shape") for part in data):
        parts = tuple(map(to_tensor, data))
        lengths = [len(part) for part in parts]
        if len(parts) < 2 or len(set(lengths)) > 1 or not lengths[0]:
            raise InvalidValueError(f"{name} has arrays of {lengths} examples; give x and y, equally long")
        return parts
    is_batches = isinstance(data, Iterable) and not isinstance(data, Iterator | str | Mapping)
    if hasattr(data, "shape") or not (is_batches or isinstance(data, torch.utils.data.Dataset)):
        raise InvalidValueError(f"{name} is a {type(data).__name__}; give (x, y), a Dataset or a DataLoader")
    return list(data) if isinstance(data, tuple) else data


def split_batch(batch: Any) -> tuple[Any, Any]:
    """Return the inputs of a batch, as a list or by keyword, and its targets."""
    if isinstance(batch, tuple | list) and len(batch) > 1:
        return batch[:-1], batch[-1]
    key = next((key for key in _TARGET_KEYS if key in batch), None) if isinstance(batch, Mapping) else None
    if key is None:
        raise FitError(
            f"a batch, a {type(batch).__name__}, has no targets; make it (x, y), or a dict with one of the "
            f"keys {', '.join(_TARGET_KEYS)}"
        )
    inputs = {name: part for name, part in batch.items() if name != key}
    return inputs if len(inputs) > 1 else list(inputs.values()), batch[key]


def to_tensor(values: Any) -> Any:
    """Return an array as a tensor, and a tensor as it is."""
    return (
        values if torch.is_tensor(values) else torch.from_numpy(np.require(values, requirements=("C", "W")))
    )


def is_indexed(data: Any) -> bool:
    """Return whether single rows can be taken from the data."""
    kinds = torch.utils.data
    return isinstance(data, tuple | kinds.Dataset) and not isinstance(data, kinds.IterableDataset)


def take_rows(data: Any, rows: list[int]) -> Any:
    """Return these rows of data that `is_indexed`."""
    return (
        tuple(part[rows] for part in data) if isinstance(data, tuple) else torch.utils.data.Subset(data, rows)
    )


def count_rows(data: Any) -> int | None:
    """Return the number of rows in an epoch; None if only reading the data would tell."""
    kinds = torch.utils.data
    if isinstance(data, tuple):
        return len(data[0])
    if is_indexed(data):
        return len(data) if isinstance(data, Sized) else None
    if not isinstance(data, kinds.DataLoader):
        return None
    batches = data.batch_sampler
    if hasattr(batches, "sample_rate"):  # Opacus's Poisson sampling
        return len(data.dataset)
    is_usual = type(batches) is kinds.BatchSampler and data.collate_fn is kinds.default_collate
    if not is_usual or not isinstance(batches.sampler, Sized):
        return None
    return int(len(batches) * batches.batch_size) if batches.drop_last else len(batches.sampler)
