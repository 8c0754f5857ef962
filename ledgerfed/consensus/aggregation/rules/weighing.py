"""The table of the Byzantine-robust rules that give each update a weight, and the function that applies one.

The aggregate is the mean of the updates under these weights. A rule sees only their Gram matrix
(`rules.distances`). The median and the trimmed mean work on each coordinate and give no weights, so they are
not here.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.clipping import centered_clipping
from ledgerfed.consensus.aggregation.rules.covariance_filter import covariance_filter
from ledgerfed.consensus.aggregation.rules.diameter import minimum_diameter
from ledgerfed.consensus.aggregation.rules.distances import mixed_gram
from ledgerfed.consensus.aggregation.rules.geometric_median import geometric_median
from ledgerfed.consensus.aggregation.rules.krum import krum, multi_krum
from ledgerfed.consensus.aggregation.rules.mixing import nearest_neighbour_mixing
from ledgerfed.consensus.aggregation.rules.redescending import redescending
from ledgerfed.consensus.aggregation.rules.weights import Weights, bounded, even
from ledgerfed.protocol.rule import Rule

WEIGHING: Mapping[Rule, Callable[[Integers, int, Sequence[int]], Weights]] = {
    Rule.MEAN: lambda gram, _hostile, _ranks: even(len(gram), range(len(gram))),
    Rule.REDESCENDING: redescending,
    Rule.GEOMETRIC_MEDIAN: geometric_median,
    Rule.KRUM: krum,
    Rule.MULTI_KRUM: multi_krum,
    Rule.MINIMUM_DIAMETER: minimum_diameter,
    Rule.CENTERED_CLIPPING: centered_clipping,
    Rule.COVARIANCE_FILTER: covariance_filter,
}
"""Each rule's function, which takes `gram`, `hostile` and `ranks` as `weigh` does."""


def weigh(rule: Rule, gram: Integers, hostile: int, ranks: Sequence[int], *, mixing: bool = False) -> Weights:
    """Return the weights that the rule gives the updates, integers with a positive total; 2^32 is 1.

    Args:
        rule: a rule that weighs updates, and allows this n and f (`protocol.rule.require_bound`).
        gram: int64 [n, n], |entries| <= 2^52, of any inner product of the updates.
        hostile: f, the number of updates that may be arbitrary.
        ranks: a permutation of range(n) that breaks ties.
        mixing: whether each update is first replaced by the mean of its n - f nearest.
    """
    if not mixing:
        return WEIGHING[rule](gram, hostile, ranks)
    neighbours = nearest_neighbour_mixing(gram, hostile, ranks)  # row i has a 1 for each update in mean i
    weights_of_means = WEIGHING[rule](mixed_gram(gram, neighbours), hostile, ranks)
    # An update gets the weights of all means that hold it; `bounded` scales a large total down.
    return bounded((np.array(weights_of_means, np.int64) @ neighbours).tolist())
