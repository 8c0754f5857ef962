"""What the same updates give under two rules that have no gates, no scores and no reputations.

Both aggregate the coefficients that the members' updates imply, so each member has trained to convergence.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final

import numpy as np

from ledgerfed.data.regression import Information
from ledgerfed.data.series.arrays import Floats


def federated_average(sent: Sequence[Information]) -> Floats:
    """Return the mean of the coefficients weighted by rows, float64 [d]: FedAvg (McMahan et al. 2017)."""
    return np.asarray(np.average([info.theta() for info in sent], axis=0, weights=[info.n for info in sent]))


def weighted_median(sent: Sequence[Information]) -> Floats:
    """Return the median of each coefficient, weighted by one over the stated noise variance; float64 [d]."""
    thetas, weights = np.array([info.theta() for info in sent]), np.array([1 / info.s2 for info in sent])
    order = np.argsort(thetas, axis=0, kind="stable")
    middle = (np.cumsum(weights[order], axis=0) < weights.sum() / 2).sum(axis=0)
    return np.asarray(np.take_along_axis(thetas, order, axis=0)[middle, np.arange(thetas.shape[1])])


BASELINES: Final[Mapping[str, Callable[[Sequence[Information]], Floats]]] = {
    "FedAvg": federated_average,
    "median": weighted_median,
}
