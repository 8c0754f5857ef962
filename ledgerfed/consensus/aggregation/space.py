"""The functions that sum, solve and compare updates, in one table for each kind of update.

The code that weighs updates and finds outliers calls only these, so it serves both kinds: the sufficient
statistics of a regression (forecasts and risk models), and the retired predictions on a probe
(`protocol.predictions`). Distances are whitened by the precision that an update itself claims, so the true
model has a distance of about 1 in every space.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.consensus.aggregation import information, predictions
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.predictions import PredictionsUpdate
from ledgerfed.protocol.update import AnyUpdate, Exchange

Contribution = information.ExactInformation | predictions.ExactPredictions
"""An update whose short mantissas are expanded to integers at one common scale, so that they can be added."""


@dataclass(frozen=True, slots=True)
class Space:
    """The operations on one kind of update. Weights and distances are Q16: 65536 stands for 1.

    A *prior* is the ridge penalty. A scale (`protocol.fixedpoint`) says how finely a result is rounded.

    Attributes:
        pool: (updates with weights, prior, columns) to their weighted sum.
        solve: (sum, scale) to the coefficients of the sum.
        alone: (update, weight, prior, scale) to the coefficients of that one update.
        precision: (sum, scale) to the precision that the global model carries.
        distance: (update, coefficients) to their whitened distance.
        least_distances: (updates, several coefficients) to quick lower bounds of all those distances.
        gram_about: (updates, weights, prior, base coefficients) to the inner products of the updates' moves
            from the base, for robust rules such as Krum.
    """

    pool: Callable[[Iterable[tuple[Any, int]], int, int], Any]
    solve: Callable[[Any, int], FixedVector]
    alone: Callable[[Any, int, int, int], FixedVector]
    precision: Callable[[Any, int], FixedVector]
    distance: Callable[[Any, FixedVector], int]
    least_distances: Callable[[Sequence[Any], Sequence[FixedVector]], Iterator[Integers]]
    gram_about: Callable[[Sequence[Any], Sequence[int], int, FixedVector], Integers]


COEFFICIENTS: Final = Space(
    pool=information.pool,
    solve=information.solve,
    alone=information.alone,
    precision=information.precision_triangle,
    distance=information.distance,
    least_distances=information.least_distances,
    gram_about=information.gram_about,
)
PROBE: Final = Space(
    pool=predictions.pool,
    solve=predictions.solve,
    alone=predictions.alone,
    precision=predictions.precision,
    distance=predictions.distance,
    least_distances=predictions.least_distances,
    gram_about=lambda updates, _caps, _prior, base: predictions.gram_about(updates, base),
)
SPACES: Final[Mapping[str, Space]] = {
    Exchange.INFORMATION: COEFFICIENTS,
    Exchange.PREDICTIONS: PROBE,
    Exchange.NEWTON: COEFFICIENTS,
}
"""By a configuration's `exchange`, its kind of update: forecasts, the retired predictions, risk models."""


def expand(update: AnyUpdate) -> Contribution:
    """Return an update as a `Contribution`.

    Raises:
        InvalidValueError: it is a neural network's, which holds only the hashes of its parts.
    """
    if isinstance(update, VectorUpdate):
        raise InvalidValueError("the update of a network holds no information; read its shards")
    if isinstance(update, PredictionsUpdate):
        return predictions.ExactPredictions(update)
    return information.ExactInformation(update)
