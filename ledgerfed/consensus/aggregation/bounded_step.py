"""A Newton step from the sum of bounded gradients and information matrices, in integers.

Rules:
- a public metric A = GG', the information of one case, whitens an update. Its first block is G^-1 g, for the
  gradient g of the log likelihood at the base model;
- its second block describes D = H - weight * centre: the information H, less what so many cases are expected
  to have. It is the upper triangle of G^-1 D G^-T by rows, with the norm of the whole matrix;
- with probes, it is a sketch instead: by rows, G^-1 D v / sqrt(v'Av) for each probe v, and D_ii / A_ii. H is
  then the Nystrom approximation from the probes, with the rest of its diagonal;
- each block is scaled so that its radius is RADIUS;
- the opened information is raised to a floor, since a bounded update may claim a negative one;
- any total gives a valid model with a positive definite precision.

`training.bounded_update` is the members' side.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from math import isqrt
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.cholesky import (
    SCALE,
    UNIT,
    Exact,
    Root,
    at_least,
    clamped,
    diagonal_matrix,
    exact,
    root,
)
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.score import ONE

RADIUS: Final = 1 << 24
ROOT_TWO: Final = isqrt(2 * ONE * ONE)
"""An entry off the diagonal is sent times this, Q16, as it stands for two."""
LARGEST_COEFFICIENT: Final = 1 << 12
LARGEST_PRECISION: Final = 1 << 60
"""On the grid of the model's precision."""
LOADING: Final = 26
"""The diagonal of a precision grows by 2^-LOADING of itself, so that floats can invert it too."""


@dataclass(frozen=True, slots=True, eq=False)
class Slopes:
    """The `gradient` [d] of a log likelihood, and its `information` [d, d]."""

    gradient: Exact
    information: Exact


@dataclass(frozen=True, eq=False)
class Bounds:
    """The `metric` [d, d], and the radii of the whitened `gradient` and `information`, Q16 and above zero.

    `centre` [d, d] is the information that a weight of one is expected to have, by default the metric.
    `probes` [d, k] are plain integers.
    """

    metric: Exact
    gradient: int
    information: int
    centre: Exact | None = None
    probes: Exact | None = None

    @property
    def blocks(self) -> tuple[Block, Block]:
        """The blocks of the gradient and of the information."""
        d = len(self.metric)
        size = d * (d + 1) // 2 if self.probes is None else self.probes.size + d
        return Block(d, RADIUS), Block(size, RADIUS)

    @property
    def expected(self) -> Exact:
        """The centre, [d, d]."""
        return self.metric if self.centre is None else self.centre

    @cached_property
    def root(self) -> Root:
        """The factor G of the metric."""
        return root(self.metric)

    def length(self, vector: Exact) -> int:
        """Return sqrt(v'Av), above zero, for plain integers v [d]."""
        return isqrt(max(1, int(vector @ self.metric @ vector)) << SCALE)

    def opened(self, total: Sequence[int], weight: int, floor: int) -> Slopes:
        """Return the sums behind the total of the blocks, in the columns' own units.

        Args:
            total: begins with the two blocks.
            weight: the sum of the updates' weights, Q16.
            floor: the information is at least this share, Q16, of weight * centre.
        """
        d, size = (block.size for block in self.blocks)
        gradient, claimed = (
            exact(part) * (radius * UNIT) // (ONE * RADIUS)
            for part, radius in ((total[:d], self.gradient), (total[d : d + size], self.information))
        )
        expected = self.expected * weight // ONE
        if self.probes is None:
            information = self._whole(claimed, expected, floor)
        else:
            information = self._sketched(claimed.reshape(d, -1), self.probes, expected, floor)
        return Slopes(self.root.times(gradient[:, None])[:, 0], information)

    def _whole(self, claimed: Exact, expected: Exact, floor: int) -> Exact:
        difference = symmetric(claimed * ONE // ROOT_TWO)
        np.fill_diagonal(difference, np.diagonal(symmetric(claimed)))
        centre = _evened(self.root.solve(self.root.solve(expected).T))
        whitened = at_least(centre + difference, centre * floor // ONE)
        return _evened(self.root.times(self.root.times(whitened).T))

    def _sketched(self, claimed: Exact, probes: Exact, expected: Exact, floor: int) -> Exact:
        lengths, k = exact([self.length(probe) for probe in probes.T]), probes.shape[1]
        usual = expected @ probes * UNIT // lengths
        seen = usual + self.root.times(claimed[:, :k])
        core, least = (_evened(probes.T @ rows * UNIT // lengths[:, None]) for rows in (seen, usual))
        core = at_least(core, least * floor // ONE)
        diagonal = np.diagonal(expected) + (np.diagonal(self.metric) * claimed[:, k] >> SCALE)
        diagonal = np.maximum(diagonal, np.diagonal(expected) * floor // ONE)
        both = root(np.concatenate([core, seen]), np.concatenate([np.diagonal(core), diagonal]))
        information = Root(both.lower[k:], both.shifts[k:]).square()
        np.fill_diagonal(information, np.maximum(diagonal, np.diagonal(information)))
        return information


def probes_of(seed: bytes, width: int, count: int) -> Exact:
    """Return `count` probes [width, count]: the last column alone, and then signs that follow from a seed."""
    drawn = b"".join(keccak(seed + k.to_bytes(2, "big")) for k in range(width * count // 32 + 1))
    probes = exact([2 * (byte & 1) - 1 for byte in drawn[: width * count]]).reshape(width, count)
    probes[:, 0], probes[-1] = 0, 0
    probes[-1, 0] = 1
    return probes


def symmetric(upper: Sequence[int] | Exact, scale: int = SCALE) -> Exact:
    """Return the matrix [d, d] with this upper triangle by rows, whose numbers are at scale 2^-scale."""
    d = isqrt(2 * len(upper))
    matrix = np.zeros((d, d), object)
    matrix[_upper(d)] = matrix.T[_upper(d)] = (exact(upper) << SCALE) >> scale
    return matrix


def stepped(base: GlobalModel, precision: Exact, gradient: Exact, contributors: int) -> GlobalModel:
    """Return the model with this precision [d, d], at the base's coefficients plus precision^-1 gradient."""
    scale, d = base.precision.scale, base.width
    squared = root(clamped(precision, (LARGEST_PRECISION << SCALE) >> scale)).square()
    # each entry is rounded down by less than one, so d more on the diagonal keep the matrix definite
    loading = diagonal_matrix((np.diagonal(squared) >> LOADING) + (d * UNIT >> scale) + d)
    upper = ((squared + loading)[_upper(d)] << scale) >> SCALE
    move = (root(symmetric(upper, scale)).divide(gradient) << base.theta.scale) >> SCALE
    most = min(LARGEST_COEFFICIENT << base.theta.scale, 1 << 62)
    theta = clamped(exact(base.theta.values) + move, most)
    return replace(
        base,
        contributors=contributors,
        theta=FixedVector(tuple(theta.tolist()), base.theta.scale),
        precision=FixedVector(tuple(upper.tolist()), scale),
    )


def _upper(d: int) -> Exact:
    return np.arange(d)[:, None] <= np.arange(d)


def _evened(matrix: Exact) -> Exact:
    return exact((matrix + matrix.T) >> 1)
