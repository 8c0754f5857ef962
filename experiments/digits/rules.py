"""The rules of `consensus.aggregation` on rows of the study's grid, which are short and have 17 bits."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from experiments.digits.grid import Stack, Values
from ledgerfed.consensus.aggregation import stack as shards
from ledgerfed.consensus.aggregation.integers import Integers, factor
from ledgerfed.consensus.aggregation.rules.mixing import nearest_neighbour_mixing
from ledgerfed.consensus.aggregation.rules.weighing import WEIGHING, weigh
from ledgerfed.protocol.rule import Rule, require_bound


def gram(values: Values) -> Integers:
    """Return the exact Gram matrix, int64 [n, n], of rows with at most 2^18 columns."""
    return factor(values.astype(np.int64)).gram()


def combine(values: Values | Integers, weights: Sequence[int]) -> Integers:
    """Return the weighted mean of the rows, rounded half to even; the weights add up to less than 2^45."""
    return shards.divide_rounded(np.array(weights, np.int64) @ values, sum(weights))


def aggregate(
    rule: Rule, stack: Stack, hostile: int, ranks: Sequence[int], *, mixing: bool = False
) -> Integers:
    """Return the aggregate by `rule`, int64 [d]; InvalidValueError: it does not allow this n and f."""
    values, n, parts = stack.values, len(stack.values), 1
    require_bound(rule, n, hostile)
    if rule in WEIGHING:
        return combine(values, weigh(rule, gram(values), hostile, ranks, mixing=mixing))
    if mixing:
        mix, parts = nearest_neighbour_mixing(gram(values), hostile, ranks), n - hostile
        values = factor(values.astype(np.int64)).weighted(mix).astype(np.int32)
    one_block = shards.Stack(values[:, None], np.zeros((n, 1), np.int64), np.zeros(0, np.int64))
    trim = (n - 1) // 2 if rule is Rule.MEDIAN else hostile
    return shards.divide_rounded(one_block.trimmed_mean(np.full(n, shards.FACTOR_ONE), trim), parts)
