"""Nearest-neighbour mixing, a step before a rule (Allouah et al., "Fixing by mixing", AISTATS 2023).

Of n updates, f may be hostile. Before a robust rule weighs them, every update is replaced by the mean of its
n - f nearest, itself among them. That brings the updates of members with unlike data closer together. It does
not always help: before a trimmed mean it raises the worst error that can be found.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import squared_distances


def nearest_neighbour_mixing(gram: Integers, hostile: int, ranks: Sequence[int]) -> Integers:
    """Return the 0/1 matrix M, int64 [n, n]: row i marks the n - f updates nearest to i, with i itself.

    The mixed updates are M @ updates / (n - f). `gram` holds the updates' inner products, and `hostile` is f.
    Of equally distant updates, the one with the lower entry in `ranks` is taken.
    """
    count = len(gram) - hostile
    by_rank = np.argsort(np.array(ranks, np.int64))
    distances = squared_distances(gram)
    np.fill_diagonal(distances, -1)  # an update comes before any that equals it
    distances = distances[:, by_rank]

    # Each row takes all that are nearer than its last neighbour, and then the first of those that tie.
    furthest = np.partition(distances, count - 1, axis=1)[:, count - 1 : count]
    is_nearer, is_tied = distances < furthest, distances == furthest
    places_left = count - is_nearer.sum(axis=1, keepdims=True)
    mixing = np.empty(distances.shape, np.int64)
    mixing[:, by_rank] = is_nearer | (is_tied & (np.cumsum(is_tied, axis=1) <= places_left))
    return mixing
