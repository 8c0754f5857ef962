"""The two partitioners of Flower's examples; `dealt` returns each member's rows of a shuffled data set."""

import os
from dataclasses import dataclass

import numpy as np


@dataclass(frozen=True)
class IidPartitioner:
    num_partitions: int

    def dealt(self, dataset):
        return np.array_split(np.arange(len(dataset)), self.num_partitions)


@dataclass(frozen=True)
class DirichletPartitioner:
    num_partitions: int
    partition_by: str
    alpha: float
    seed: int

    def dealt(self, dataset):
        rng = np.random.default_rng([self.seed, int(os.environ["EXAMPLES_SEED"])])
        labels = np.array(dataset.columns[self.partition_by])
        owners = np.empty(len(labels), int)
        for label in np.unique(labels):
            shares = rng.dirichlet([self.alpha] * self.num_partitions)
            owners[labels == label] = rng.choice(self.num_partitions, (labels == label).sum(), p=shares)
        return [np.flatnonzero(owners == member) for member in range(self.num_partitions)]
