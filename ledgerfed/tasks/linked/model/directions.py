"""Maps the users' columns to short rows of bounded norm: their leading principal components, clipped.

A hospital's noise is the same in each direction, and is set by the largest norm. So few directions are kept,
they are not whitened, and most rows are clipped to that norm. No outcome is used.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.intersection.layout import DIRECTIONS, RADIUS
from ledgerfed.data.series.arrays import Floats

UNCLIPPED_SHARE: Final = 0.25
"""The share of users whose rows keep their length; chosen on set A of the ICU data."""
UNCLIPPED_LESS_PER_DIRECTION: Final = 0.1
"""With few directions more rows keep their length: clipped in one direction, a row is only a sign."""
LEAST_VARIANCE: Final = 1e-6
"""Of the first direction's; a direction with less repeats the others."""
_ROUNDING: Final = 1e-12
"""Columns in shared units whose variance is below this are constant."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Directions:
    """The principal components of the users' columns; there are up to DIRECTIONS, and none if nothing varies.

    Attributes:
        centre: the users' mean [features].
        vectors: the components [features, directions], by falling variance; each one's largest entry is
            positive.
        shares: each component's share of the variance of all that are kept [directions].
        radius: the length from which a row is clipped.
    """

    centre: Floats
    vectors: Floats
    shares: Floats
    radius: float

    def __len__(self) -> int:
        return len(self.shares)

    @classmethod
    def of(cls, columns: Floats) -> Directions:
        """Return the directions of columns [users, features]."""
        users, features = columns.shape
        centre = columns.mean(axis=0) if users else np.zeros(features)
        centred = columns - centre
        variances, vectors = np.linalg.eigh(centred.T @ centred / max(users, 1))
        kept = np.flatnonzero(variances > max(LEAST_VARIANCE * variances[-1], _ROUNDING))[::-1][:DIRECTIONS]
        variances, vectors = variances[kept], vectors[:, kept]
        if not len(kept):
            return cls(centre=centre, vectors=vectors, shares=variances, radius=1.0)
        largest = np.abs(vectors).round(9).argmax(axis=0)  # rounded, so that the first of equals is taken
        vectors = np.ascontiguousarray(vectors * np.sign(vectors[largest, np.arange(len(kept))]))
        lengths = np.linalg.norm(centred @ vectors, axis=1)
        unclipped = max(UNCLIPPED_SHARE, 1 - UNCLIPPED_LESS_PER_DIRECTION * len(kept))
        radius = float(np.quantile(lengths[lengths > _ROUNDING], unclipped))
        return cls(centre=centre, vectors=vectors, shares=variances / variances.sum(), radius=radius)

    def divisors(self, columns: Floats) -> Floats:
        """Return by what each case's components [n] are divided."""
        lengths: Floats = np.linalg.norm((columns - self.centre) @ self.vectors, axis=1)
        return np.maximum(lengths, self.radius)

    def rows(self, columns: Floats) -> Floats:
        """Return the cases in the unit ball [n, directions]."""
        return np.asarray((columns - self.centre) @ self.vectors / self.divisors(columns)[:, None])

    def integer_rows(self, columns: Floats) -> npt.NDArray[np.int64]:
        """Return `rows` times RADIUS [n, DIRECTIONS], with zeros for the directions that are lacking.

        They are rounded towards zero. So a squared norm exceeds RADIUS² by a rounding error at most, which
        is far below 1; being an integer, it does not exceed it at all.
        """
        rows = np.zeros((len(columns), DIRECTIONS), np.int64)
        rows[:, : len(self)] = np.trunc(self.rows(columns) * RADIUS)
        return rows
