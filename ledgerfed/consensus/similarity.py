"""Tests whether two forecast updates show the same data, or have the same coefficients (gate V6, no copy).

An update is a regression in square-root information form: a triangular R, which depends only on the rows'
features and noise, and a vector z, with coefficients theta that solve R theta = z. So two members with rows
of their own have different R. A distance is whitened (`aggregation.whitened`), and is a Q16 integer, in which
65536 stands for 1. The limits are the configuration's `gates`.

Rules:
1. Two updates show the same data when they are *aligned*: the squared cosine of their R exceeds
   1 - 2^-`copy_alignment_bits`, whatever else was changed or scaled.
2. They also do when they are aligned to `twin_alignment_bits` only, and their coefficients agree to within
   `twin_distance`. That is a copied R with noise added, whether z is copied or computed from the copied
   coefficients.
3. Two updates have the same coefficients when the distance between them is below `ring_distance`.
4. All tests are exact. Most pairs are clearly apart, so proven bounds (`aggregation.bounds`) rule those out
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
        self._zero_model = FixedVector((0,) * config.width, config.theta_scale)

        @cache
        def solve_alone(information: ExactInformation) -> FixedVector | None:
            try:
                return alone(information, weight=ONE, prior=0, theta_scale=config.theta_scale)  # R^-1 z
            except InvalidValueError:  # its coefficients do not fit the integers of a model
                return None

        self._solve_alone = solve_alone

    def same_data(self, ours: ExactInformation, theirs: ExactInformation) -> bool:
        """Return whether `ours` shows the data of `theirs`."""
        if aligned(ours, theirs, self._gates.copy_alignment_bits):
            return True
        if not aligned(ours, theirs, self._gates.twin_alignment_bits):
            return False
        # Rule 2: the vector z is a multiple of the other's, or leads to the same coefficients.
        limit = self._gates.twin_distance
        return is_stretched(ours.z, theirs.z, limit) or self._has_coefficients(ours, theirs, limit)

    def same_coefficients(self, ours: ExactInformation, theirs: ExactInformation) -> bool:
        """Return whether the coefficients of `ours` are within `ring_distance` of those of `theirs`."""
        return self._has_coefficients(ours, theirs, self._gates.ring_distance)

    def alike_data(self, ours: Many, theirs: Many) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` of those whose data it shows, ascending."""
        if not (ours and theirs):
            return [()] * len(ours)
        # Rule 4. An update's `direction` is its R as one vector of unit length. A chord is the squared
        # distance between two directions, and `reach(a, b)` the longest chord at a squared sine of a / b.
        our_directions = directions([update.direction for update in ours])
        their_directions = directions([update.direction for update in theirs])
        copy_reach = our_directions.reach(1, 1 << self._gates.copy_alignment_bits)
        twin_reach = our_directions.reach(1, 1 << self._gates.twin_alignment_bits)
        all_chords = our_directions.chords(their_directions)
        possible = (
            (chords <= copy_reach) | ((chords <= twin_reach) & may_agree)  # rules 1 and 2
            for chords, may_agree in zip(all_chords, self._may_agree(ours, theirs), strict=True)
        )
        return _confirm_matches(ours, theirs, possible, self.same_data)

    def alike_coefficients(self, ours: Many, theirs: Many) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` with the same coefficients, ascending."""
        if not (self._gates.ring_distance and ours and theirs):
            return [()] * len(ours)
        possible = self._may_have_coefficients(ours, theirs, self._gates.ring_distance)
        return _confirm_matches(ours, theirs, possible, self.same_coefficients)

    def _has_coefficients(self, ours: ExactInformation, theirs: ExactInformation, limit: int) -> bool:
        """Return whether `ours` lies within the whitened distance `limit` of the coefficients of `theirs`."""
        theta = self._solve_alone(theirs)
        return theta is not None and distance(ours, theta) < limit

    def _may_have_coefficients(self, ours: Many, theirs: Many, limit: int) -> Iterator[Flags]:
        """Yield for each of `ours` which of `theirs` a lower bound of the distance does not rule out."""
        thetas = [self._solve_alone(item) or self._zero_model for item in theirs]
        return (least < limit for least in least_distances(ours, thetas))

    def _may_agree(self, ours: Many, theirs: Many) -> Iterator[Flags]:
        """Yield for each of `ours` which of `theirs` may have about its z or its coefficients (rule 2)."""
        limit = self._gates.twin_distance
        # An update's `turn` is the direction of its z, and its `energy` is |z|^2 with PRODUCT_SCALE
        # fractional bits.
        our_z = directions([update.turn for update in ours])
        all_chords = our_z.chords(directions([update.turn for update in theirs]))
        by_coefficients = self._may_have_coefficients(ours, theirs, limit)
        for update, chords, may_share_coefficients in zip(ours, all_chords, by_coefficients, strict=True):
            # The distance from a multiple of another z is |z| times the sine of the angle between them.
            reach = our_z.reach((limit * update.width) << (PRODUCT_SCALE - 16), max(1, update.energy))
            yield (chords <= reach) | may_share_coefficients


class ProbeLikeness:
    """Compares updates of the retired scheme `predictions`: a model's predictions on agreed inputs, a probe.

    Two show the same data when they differ from the `base` model in the same direction.
    """

    def __init__(self, config: FederationConfig, base: FixedVector) -> None:
        self._config, self._base = config, base

    def alike_data(
        self, ours: Sequence[ExactPredictions], theirs: Sequence[ExactPredictions]
    ) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` of those whose data it shows, ascending."""
        base, bits = self._base, self._config.gates.copy_alignment_bits
        return [
            [place for place, other in enumerate(theirs) if predictions.aligned(update, other, base, bits)]
            for update in ours
        ]

    def alike_coefficients(
        self, ours: Sequence[ExactPredictions], theirs: Sequence[ExactPredictions]
    ) -> Sequence[Sequence[int]]:
        """Return for each of `ours` the positions in `theirs` with the same predictions, ascending."""
        limit = self._config.gates.ring_distance
        models = [(place, theta) for place, other in enumerate(theirs) if (theta := self._solve_alone(other))]
        return [
            [position for position, theta in models if predictions.distance(update, theta) < limit]
            for update in ours
        ]

    def _solve_alone(self, update: ExactPredictions) -> FixedVector | None:
        try:
            return predictions.alone(update, ONE, 0, self._config.theta_scale)
        except InvalidValueError:  # its values do not fit the integers of a model
            return None


def is_stretched(left: Sequence[int], right: Sequence[int], limit: int) -> bool:
    """Return whether `left` is close to a positive multiple of `right`, both a z at scale 2^-40.

    `limit` is the largest squared distance per coefficient, Q16.
    """
    product = sum(a * b for a, b in zip(left, right, strict=True))
    if product <= 0:
        return False
    left_square, right_square = sum(a * a for a in left), sum(b * b for b in right)
    # The squared distance of `left` from the line through `right`, times `right_square` to avoid a division.
    scaled_distance = left_square * right_square - product * product
    return scaled_distance << 16 < (limit * len(left) * right_square) << PRODUCT_SCALE


def _confirm_matches(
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
