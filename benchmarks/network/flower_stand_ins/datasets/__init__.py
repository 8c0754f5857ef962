"""Stands in for Hugging Face's `datasets`: what Flower's examples call of it, on the benchmark's own files.

`$EXAMPLES_DATA/NAME/SPLIT.npz` has a split's columns, where NAME is the data set's name on the hub.
"""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from PIL import Image


@dataclass(frozen=True)
class Dataset:
    """Columns as lists of equal length; `transform` changes a batch of them as it is read."""

    columns: dict
    transform: object = None
    format: str | None = None

    def __len__(self):
        return len(next(iter(self.columns.values())))

    def __getitem__(self, rows):
        is_batch = isinstance(rows, slice)
        batch = {name: values[rows] if is_batch else [values[rows]] for name, values in self.columns.items()}
        if self.format == "pandas":
            import pandas as pd

            return pd.DataFrame(batch)
        batch = batch if self.transform is None else self.transform(batch)
        return batch if is_batch else {name: values[0] for name, values in batch.items()}

    def select(self, rows):
        return replace(
            self, columns={name: [values[at] for at in rows] for name, values in self.columns.items()}
        )

    def train_test_split(self, test_size, seed):
        order, held = np.random.default_rng(seed).permutation(len(self)), round(test_size * len(self))
        return DatasetDict(train=self.select(order[held:]), test=self.select(order[:held]))

    def with_format(self, name):
        return replace(self, format=name)

    def with_transform(self, transform):
        return replace(self, transform=transform)

    def map(self, function, batched):
        assert batched
        return replace(self, columns={**self.columns, **function(self.columns)})

    def remove_columns(self, name):
        return replace(self, columns={key: values for key, values in self.columns.items() if key != name})

    def rename_column(self, old, new):
        return replace(self, columns={**self.remove_columns(old).columns, new: self.columns[old]})


class DatasetDict(dict):
    """Splits by name; a method of `Dataset` is applied to each."""

    def __getattr__(self, method):
        apply = getattr(Dataset, method)
        return lambda *args, **more: DatasetDict(
            {name: apply(one, *args, **more) for name, one in self.items()}
        )


def load_dataset(name, split=None):
    if split is None:
        return DatasetDict({one: load_dataset(name, one) for one in ("train", "test")})
    with np.load(Path(os.environ["EXAMPLES_DATA"], name, f"{split}.npz")) as file:
        return Dataset({key: _column(file[key]) for key in file})


def _column(values):
    return [*map(Image.fromarray, values)] if values.ndim > 1 else values.tolist()
