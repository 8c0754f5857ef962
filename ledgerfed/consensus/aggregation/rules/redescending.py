"""Weighs updates by a redescending M-estimate of their centre, from their inner products alone.

*Redescending* means that an update's pull on the centre falls as it moves away (Hampel 1974, Yohai 1987).
`aggregation.whitened` does the same for regressions, in each one's own standard errors.

Rules:
1. The centre starts at the medoid: the update with the smallest lower-median distance to all.
2. STEPS times, it becomes a weighted mean. With m the lower median of the squared distances D from the
   centre, an update has the weight 1 up to D = KNEE m, and (KNEE m / D)^2 beyond.
3. An m below 1, in the integers of the inner products, counts as 1.
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import squared_distances
from ledgerfed.consensus.aggregation.rules.weights import WEIGHT_ONE, Weights, even, medoid, squared_radii
from ledgerfed.consensus.aggregation.wide import Wide
from ledgerfed.protocol.score import lower_median

STEPS = 8
"""The number of reweighted steps; fixed, so that no update can make the search longer."""
KNEE = 4
"""Up to so many times the median squared distance, an update keeps its whole weight."""


def redescending(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:  # noqa: ARG001
    """Return the weights of the centre, in which WEIGHT_ONE stands for 1.

    `gram` holds the updates' inner products, int64 [n, n], and `ranks` break ties. `hostile`, which every
    rule is given, has no effect here.
    """
    n = len(gram)
    distances = squared_distances(gram)
    long_distances = Wide.of({0: distances})  # the same matrix, for products beyond int64
    weights = even(n, [medoid(distances, (n + 1) // 2, ranks)])  # rule 1: all weight on the medoid
    for _ in range(STEPS):
        to_centre = squared_radii(long_distances, weights)  # each D, times 2 W^2 for the total weight W
        knee = KNEE * max(2 * sum(weights) ** 2, lower_median(to_centre))
        weights = tuple(
            WEIGHT_ONE if square <= knee else WEIGHT_ONE * knee**2 // square**2 for square in to_centre
        )
    return weights
