"""Sums and compares the updates of the retired scheme `predictions` exactly, so that audits can replay it.

Such an update holds a member's predictions for the m inputs of the probe (`protocol.predictions`), and one
precision (an inverse variance) that it claims for all of them. The global model is the mean of the
predictions, weighted by precision and rounded once; no system of equations is solved. The functions mirror
those that `aggregation.information` has for regressions.

All numbers are integers in fixed point (`protocol.fixedpoint`). Predictions are at the scale 2^-40
(ROW_SCALE), precisions at 2^-80 (PRODUCT_SCALE), weights and distances at 2^-16 (Q16).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from ledgerfed.consensus.aggregation.information import PRODUCT_SCALE, ROW_SCALE, WEIGHT_SCALE, on_common_grid
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.fixedpoint import FixedVector, divide_half_even
from ledgerfed.protocol.predictions import PRECISION_SCALE, PredictionsUpdate


@dataclass(frozen=True, eq=False)
class ExactPredictions:
    """An update with its numbers at the common scales.

    Attributes:
        update: the update as it was sent: short values, with one exponent for all.
    """

    update: PredictionsUpdate

    @cached_property
    def values(self) -> tuple[int, ...]:
        """The predictions at scale 2^-40."""
        return tuple(value << ROW_SCALE - self.update.exponent for value in self.update.values)

    @property
    def precision(self) -> int:
        """The precision that is claimed for each, at scale 2^-80."""
        return self.update.precision << PRODUCT_SCALE - PRECISION_SCALE

    @property
    def width(self) -> int:
        """The number of predictions m."""
        return len(self.values)

    @property
    def trace(self) -> int:
        """The claimed information m * precision, at scale 2^-80."""
        return self.width * self.precision


@dataclass(frozen=True, slots=True)
class PooledPredictions:
    """A weighted sum of updates.

    Attributes:
        moments: for each input, the sum of weight * precision * prediction, at scale 2^-136.
        precision: the sum of weight * precision, and the prior, at scale 2^-96.
    """

    moments: tuple[int, ...]
    precision: int


def pool(updates: Iterable[tuple[ExactPredictions, int]], prior: int, width: int) -> PooledPredictions:
    """Return the sum of weight * precision and of its product with the predictions, about the prior zero.

    Args:
        updates: pairs of predictions and their Q16 weight.
        prior: the precision of a further update that predicts zeros, at scale 2^-96.
        width: m.
    """
    moments, precision = [0] * width, prior
    for predictions, weight in updates:
        factor = weight * predictions.precision
        precision += factor
        moments = [moment + factor * value for moment, value in zip(moments, predictions.values, strict=True)]
    return PooledPredictions(tuple(moments), precision)


def solve(pooled: PooledPredictions, theta_scale: int) -> FixedVector:
    """Return the weighted means, rounded half to even.

    Raises:
        InvalidValueError: there is no precision at all, or a mean does not fit int64 on the grid.
    """
    if pooled.precision <= 0:
        raise InvalidValueError("predictions without precision have no mean")
    denominator = pooled.precision << ROW_SCALE
    return FixedVector(
        tuple(divide_half_even(moment << theta_scale, denominator) for moment in pooled.moments), theta_scale
    )


def alone(predictions: ExactPredictions, weight: int, prior: int, theta_scale: int) -> FixedVector:
    """Return the model of a single update with a Q16 weight; it raises what `solve` raises."""
    return solve(pool([(predictions, weight)], prior, predictions.width), theta_scale)


def precision(pooled: PooledPredictions, scale: int) -> FixedVector:
    """Return the pooled precision as a vector of one component, rounded half to even to 2^-scale."""
    shift = PRODUCT_SCALE + WEIGHT_SCALE - scale
    return FixedVector((divide_half_even(pooled.precision, 1 << shift),), scale)


def distance(predictions: ExactPredictions, theta: FixedVector) -> int:
    """Return precision * mean squared difference in Q16: about 1.0 for the truth."""
    total = sum(error * error for error in _differences(predictions, theta)) * predictions.precision
    scale = PRODUCT_SCALE + 2 * (ROW_SCALE + theta.scale)
    return divide_half_even(total << 16, predictions.width << scale)


def least_distances(updates: Sequence[ExactPredictions], thetas: Sequence[FixedVector]) -> Iterator[Integers]:
    """Yield for each update a lower bound of its `distance` to every theta: zero, as distances are cheap."""
    return (np.zeros(len(thetas), np.int64) for _ in updates)


def gram_about(updates: Sequence[ExactPredictions], base: FixedVector) -> Integers:
    """Return the inner products of the predictions' differences from the base model, n by n.

    Predictions have one metric for everybody, whatever precision they claim.
    """
    moves = [_differences(update, base) for update in updates]
    return on_common_grid([[sum(a * b for a, b in zip(x, y, strict=True)) for y in moves] for x in moves])


def aligned(left: ExactPredictions, right: ExactPredictions, base: FixedVector, bits: int) -> bool:
    """Return whether both differ from the base in the same direction: squared cosine above 1 - 2^-bits.

    An update that equals the base has no direction; it is aligned only with others that equal the base.
    """
    ours, theirs = _differences(left, base), _differences(right, base)
    our_square, their_square = sum(a * a for a in ours), sum(b * b for b in theirs)
    if our_square == 0 or their_square == 0:
        return our_square == their_square
    product = sum(a * b for a, b in zip(ours, theirs, strict=True))
    return product > 0 and (product * product) << bits > ((1 << bits) - 1) * our_square * their_square


def _differences(predictions: ExactPredictions, theta: FixedVector) -> list[int]:
    """Return prediction - theta, at scale 2^-(40 + theta.scale)."""
    pairs = zip(predictions.values, theta.values, strict=True)
    return [(value << theta.scale) - (of_model << ROW_SCALE) for value, of_model in pairs]
