"""Whether an update of a network brings something new, which alone earns weight and reputation.

Anybody can send noise, or a mixture of the last certified steps. So these steps are projected out of every
update. What remains of an honest one is related to the remainders of other honest ones, with either sign,
since all descend from the same model. Rules:
- two remainders' **relation** is their squared cosine times the number of sampled values. Chance gives 1;
- an update's relation is its f-th largest with the other updates that have influence, for the f that those
  tolerate, and at least 1. So the hostile members cannot vouch for each other;
- the test has power if the usual relation, the weighted median, exceeds POWERFUL;
- an update with a relation above RELATED is new. With power, one below 1 / FAINT of the usual is not;
- any other gets the benefit of the doubt, unless its author has a bad name and its last update was not new;
- every update of a model with fewer than FEWEST sampled values is new: the steps explain too much of it.

An update that is made of another member's passes, so this does not prove training.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from ledgerfed.consensus.aggregation.cholesky import Exact
from ledgerfed.protocol.quorum import faults_among
from ledgerfed.protocol.score import weighted_median

RELATED: Final = 9
POWERFUL: Final = 20
FAINT: Final = 8
FEWEST: Final = 256
UNCONFIRMED, LONG_UNCONFIRMED = "unconfirmed", 8
"""From rules 8, the measure with the rounds in a row in which an author brought nothing new; and how many of
them stand for a bad name."""


def relations(remainders: Exact, influence: Mapping[int, int], sampled: int) -> Mapping[int, int]:
    """Return each update's relation by index; the Gram matrix has the order of `influence`."""
    heard = [at for at, value in enumerate(influence.values()) if value]
    rank = max(1, faults_among(len(heard)))

    def between(own: int, other: int) -> int:
        lengths = remainders[own, own] * remainders[other, other]
        return int(remainders[own, other] ** 2 * sampled // lengths) if lengths else 0

    found = {}
    for at, index in enumerate(influence):
        with_others = sorted((between(at, other) for other in heard if other != at), reverse=True)
        found[index] = with_others[rank - 1] if with_others else 0
    return found


def without_news(
    related: Mapping[int, int], influence: Mapping[int, int], sampled: int, distrusted: Collection[int]
) -> frozenset[int]:
    """Return the updates that bring nothing new; those of the `distrusted` get no benefit of the doubt."""
    if sampled < FEWEST:
        return frozenset()
    usual = weighted_median([*related.values()], [influence[index] for index in related])
    found = frozenset(
        index
        for index, relation in related.items()
        if relation <= RELATED and (index in distrusted or usual > max(POWERFUL, FAINT * relation))
    )
    is_anybody_left = any(value for index, value in influence.items() if index not in found)
    return found if is_anybody_left else frozenset()
