"""Finds updates that show the same data, and updates with the same coefficients (gate V6).

Rules:
- two updates show the same data when they are aligned (the squared cosine of their R exceeds
  1 - 2^-`copy_alignment_bits`), whatever else was changed or scaled; or when they are aligned to
  `twin_alignment_bits` and their coefficients agree up to `twin_distance` of whitened distance per
  coefficient. The second case is a copied R with noise added, whether z is copied or computed from the copied
  coefficients;
- two updates have the same coefficients when the whitened distance between them is below a limit;
- both tests are exact. Most pairs are clearly apart, so proven bounds (`aggregation.bounds`) rule those out
  at once, and only the rest is compared in long integers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache
from typing import Any

from ledgerfed.consensus.aggregation import predictions
from ledgerfed.consensus.aggregation.bounds import Flags, directions
from ledgerfed.consensus.aggregation.information import (
    PRODUCT_SCALE,
    ExactInformation,
    aligned,
    alone,
    distance,
    least_distances,
)
from ledgerfed.consensus.aggregation.predictions import ExactPredictions
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.score import ONE

Many = Sequence[ExactInformation]
Alike = Callable[[Sequence[Any], Sequence[Any]], Sequence[Sequence[int]]]
"""Returns for each of `ours` the positions in `theirs` of the updates like it, ascending."""


class Likeness:
    """Compares updates by the limits of a federation.

    `same_data` and `same_coefficients` compare two; `alike_data` and `alike_coefficients` find the same pairs
    among many.
    """

    def __init__(self, config: FederationConfig) -> None:
        self._gates = config.gates
        self._nothing = FixedVector((0,) * config.width, config.theta_scale)

        @cache
        def own(information: ExactInformation) -> FixedVector | None:
            try:
                return alone(information, ONE, 0, config.theta_scale)
            except InvalidValueError:  # it has no coefficients on the grid of the model
                return None

        self._own = own

    def same_data(self, ours: ExactInformation, theirs: ExactInformation) -> bool:
        """Return whether `ours` shows the data of `theirs`."""
        if aligned(ours, theirs, self._gates.copy_alignment_bits):
            return True
        if not aligned(ours, theirs, self._gates.twin_alignment_bits):
            return False
        limit = self._gates.twin_distance
        return is_stretched(ours.z, theirs.z, limit) or self._has_coefficients(ours, theirs, limit)

    def same_coefficients(self, ours: ExactInformation, theirs: ExactInformation) -> bool:
        """Return whether the coefficients of `ours` are within `ring_distance` of those of `theirs`."""
        return self._has_coefficients(ours, theirs, self._gates.ring_distance)

    def alike_data(self, ours: Many, theirs: Many) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` of those whose data it shows, ascending."""
        if not (ours and theirs):
            return [()] * len(ours)
        heads, ends = (directions([item.direction for item in side]) for side in (ours, theirs))
        copy = heads.reach(1, 1 << self._gates.copy_alignment_bits)
        twin = heads.reach(1, 1 << self._gates.twin_alignment_bits)
        possible = (
            (chords <= copy) | (chords <= twin) & agree
            for chords, agree in zip(heads.chords(ends), self._may_agree(ours, theirs), strict=True)
        )
        return _settled(ours, theirs, possible, self.same_data)

    def alike_coefficients(self, ours: Many, theirs: Many) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` with the same coefficients, ascending."""
        if not (self._gates.ring_distance and ours and theirs):
            return [()] * len(ours)
        return _settled(
            ours,
            theirs,
            self._may_have_coefficients(ours, theirs, self._gates.ring_distance),
            self.same_coefficients,
        )

    def _has_coefficients(self, ours: ExactInformation, theirs: ExactInformation, limit: int) -> bool:
        theta = self._own(theirs)
        return theta is not None and distance(ours, theta) < limit

    def _may_have_coefficients(self, ours: Many, theirs: Many, limit: int) -> Iterator[Flags]:
        thetas = [self._own(item) or self._nothing for item in theirs]
        return (least < limit for least in least_distances(ours, thetas))

    def _may_agree(self, ours: Many, theirs: Many) -> Iterator[Flags]:
        """Yield for each of `ours` which of `theirs` may be a noisy copy."""
        limit = self._gates.twin_distance
        turned = directions([item.turn for item in ours])
        chords = turned.chords(directions([item.turn for item in theirs]))
        for item, chord, said in zip(
            ours, chords, self._may_have_coefficients(ours, theirs, limit), strict=True
        ):
            reach = turned.reach(limit * item.width << PRODUCT_SCALE - 16, max(1, item.energy))
            yield (chord <= reach) | said


class ProbeLikeness:
    """Compares predictions on a probe as `Likeness` compares information.

    Two show the same data when they differ from the `base` model in the same direction.
    """

    def __init__(self, config: FederationConfig, base: FixedVector) -> None:
        self._config, self._base = config, base

    def alike_data(
        self, ours: Sequence[ExactPredictions], theirs: Sequence[ExactPredictions]
    ) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` of those whose data it shows, ascending."""
        seen = self._base, self._config.gates.copy_alignment_bits
        return [[k for k, other in enumerate(theirs) if predictions.aligned(a, other, *seen)] for a in ours]

    def alike_coefficients(
        self, ours: Sequence[ExactPredictions], theirs: Sequence[ExactPredictions]
    ) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` with the same predictions, ascending."""
        limit = self._config.gates.ring_distance
        models = [(place, theta) for place, other in enumerate(theirs) if (theta := self._own(other))]
        return [[k for k, theta in models if predictions.distance(a, theta) < limit] for a in ours]

    def _own(self, update: ExactPredictions) -> FixedVector | None:
        try:
            return predictions.alone(update, ONE, 0, self._config.theta_scale)
        except InvalidValueError:  # it has no values on the grid of the model
            return None


def is_stretched(left: Sequence[int], right: Sequence[int], limit: int) -> bool:
    """Return whether `left` is close to a positive multiple of `right`, both a z at scale 2^-40.

    `limit` is the largest squared distance per coefficient, Q16.
    """
    product = sum(a * b for a, b in zip(left, right, strict=True))
    if product <= 0:
        return False
    ours, theirs = sum(a * a for a in left), sum(b * b for b in right)
    off = ours * theirs - product * product
    return off << 16 < limit * len(left) * theirs << PRODUCT_SCALE


def _settled(
    ours: Many,
    theirs: Many,
    possible: Iterable[Flags],
    same: Callable[[ExactInformation, ExactInformation], bool],
) -> Sequence[Sequence[int]]:
    """Return for each of `ours` the positions in `theirs` that are `possible` and that `same` confirms."""
    return [
        [place for place in flags.nonzero()[0].tolist() if same(item, theirs[place])]
        for item, flags in zip(ours, possible, strict=True)
    ]
