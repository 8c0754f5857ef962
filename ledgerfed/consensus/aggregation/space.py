"""The space in which updates of one kind are summed and compared: all that a decision knows of a kind.

Whitened by the update's own claim, the distance of the true model is about 1.0 in every space.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.consensus.aggregation import information, predictions
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.predictions import PredictionsUpdate
from ledgerfed.protocol.update import AnyUpdate, Exchange
from ledgerfed.protocol.vector import VectorUpdate

Contribution = information.ExactInformation | predictions.ExactPredictions
"""An update expanded to integers."""


@dataclass(frozen=True, slots=True)
class Space:
    """The functions of `aggregation.information`, or their counterparts for another kind of update."""

    pool: Callable[[Iterable[tuple[Any, int]], int, int], Any]
    solve: Callable[[Any, int], FixedVector]
    alone: Callable[[Any, int, int, int], FixedVector]
    precision: Callable[[Any, int], FixedVector]
    distance: Callable[[Any, FixedVector], int]
    least_distances: Callable[[Sequence[Any], Sequence[FixedVector]], Iterator[Integers]]
    gram_about: Callable[[Sequence[Any], Sequence[int], int, FixedVector], Integers]


COEFFICIENTS: Final = Space(
    information.pool,
    information.solve,
    information.alone,
    information.precision_triangle,
    information.distance,
    information.least_distances,
    information.gram_about,
)
PROBE: Final = Space(
    predictions.pool,
    predictions.solve,
    predictions.alone,
    predictions.precision,
    predictions.distance,
    predictions.least_distances,
    lambda updates, _caps, _prior, base: predictions.gram_about(updates, base),
)
SPACES: Final[Mapping[str, Space]] = {
    Exchange.INFORMATION: COEFFICIENTS,
    Exchange.PREDICTIONS: PROBE,
    Exchange.NEWTON: COEFFICIENTS,
}


def expand(update: AnyUpdate) -> Contribution:
    """Return an update in integers; InvalidValueError: it is a network's, which only names its shards."""
    if isinstance(update, VectorUpdate):
        raise InvalidValueError("the update of a network holds no information; read its shards")
    if isinstance(update, PredictionsUpdate):
        return predictions.ExactPredictions(update)
    return information.ExactInformation(update)
