"""Applies a robust rule by its name to vectors on the grid."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from ledgerfed.aggregation.integers import Integers
from ledgerfed.aggregation.rules.mixing import nearest_neighbour_mixing
from ledgerfed.aggregation.rules.weighing import WEIGHING, weigh
from ledgerfed.protocol.rule import Rule, require_bound
from studies.vectors import coordinate
from studies.vectors.grid import Stack
from studies.vectors.products import coarsened, combine, divide_rounded, gram, mixed_rows


def aggregate(
    rule: Rule, stack: Stack, hostile: int, ranks: Sequence[int], *, mixing: bool = False
) -> Integers:
    """Return the aggregate of the updates by `rule`, int64 [d] on the scale of the stack.

    Rules that weigh updates are rounded once, half to even, and so is the trimmed mean. With mixing, a
    coordinate rule works on the sums of n - f updates, and the one division by n - f follows it.
    Args:
        rule: which rule.
        stack: the updates; with more than 2^18 columns their Gram matrix may be `coarsened`.
        hostile: f, the number of updates that may be arbitrary.
        ranks: a permutation of range(n) that breaks ties: the order of keccak(seed || node).
        mixing: whether nearest-neighbour mixing precedes the rule.
    Raises:
        InvalidValueError: the rule does not allow this n and f.
    """
    require_bound(rule, len(stack.values), hostile)
    if rule in WEIGHING:
        return combine(stack.values, weigh(rule, _products(rule, stack), hostile, ranks, mixing=mixing))
    values, parts = stack.values, 1
    if mixing:
        parts = len(values) - hostile
        values = mixed_rows(values, nearest_neighbour_mixing(coarsened(gram(values)), hostile, ranks))
    found = coordinate.median(values) if rule is Rule.MEDIAN else coordinate.trimmed_mean(values, hostile)
    return divide_rounded(found, parts)


def _products(rule: Rule, stack: Stack) -> Integers:
    """Return the Gram matrix for the rule; zeros for the mean, which needs none."""
    if rule is Rule.MEAN:
        return np.zeros((len(stack.values), len(stack.values)), np.int64)
    return coarsened(gram(stack.values))
