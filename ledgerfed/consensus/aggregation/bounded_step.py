"""Makes a Newton step from the secure sum of the members' gradients and information matrices, in integers.

Under secure aggregation nobody sees a single update. Each member proves only that each *block* of its update
has a bounded norm, a *radius*. So that one radius suits all columns, updates are *whitened* by a public
*metric* A = GG', the information (negative Hessian of the log likelihood) of one case or row. This file turns
the total of such blocks back into a gradient and a matrix; `node.training.bounded_update` is the members'
side.

Rules:
1. The first block is G^-1 g, for the gradient g of the log likelihood at the current global model.
2. The second describes D = H - weight * centre: the member's information H, less what so many cases are
   expected to have. It is the upper triangle of G^-1 D G^-T by rows, with the norm of the whole matrix.
3. With *probes*, a few public vectors v, it is a sketch instead: by rows, G^-1 D v / sqrt(v'Av) for each
   probe, and D_ii / A_ii. H is then the Nystrom approximation from the probes, with the rest of its diagonal.
4. Each block is scaled so that its radius is the integer RADIUS.
5. The summed information is raised to a floor, since a bounded update may claim a negative one.
6. Any total gives a valid model with a positive definite precision.

Matrices and gradients are `Exact`: arrays of Python integers in which UNIT, 2^SCALE, stands for 1. Weights
and radii are Q16 integers, in which ONE, 65536, does.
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
"""The largest norm of a block, in the integers that a member sends (rule 4)."""
ROOT_TWO: Final = isqrt(2 * ONE * ONE)
"""An entry off the diagonal is sent times this, Q16, as it stands for two."""
LARGEST_COEFFICIENT: Final = 1 << 12
"""A step cuts each coefficient to this size (rule 6)."""
LARGEST_PRECISION: Final = 1 << 60
"""A step cuts the entries of the precision to this integer, at the model's scale, so that they fit int64."""
LOADING: Final = 26
"""The diagonal of a precision grows by 2^-LOADING of itself, so that floats can invert it too."""


@dataclass(frozen=True, slots=True, eq=False)
class Slopes:
    """The first two derivatives of a log likelihood with d coefficients.

    Attributes:
        gradient: [d].
        information: the negative Hessian, [d, d].
    """

    gradient: Exact
    information: Exact


@dataclass(frozen=True, eq=False)
class Bounds:
    """How the updates of one sum are whitened and bounded.

    Attributes:
        metric: A, [d, d].
        gradient: the radius of the whitened gradient, Q16 and above zero.
        information: the radius of the second block, likewise.
        centre: the information [d, d] that a weight of one is expected to have; None for the metric.
        probes: k vectors of plain integers, [d, k]; None if members send the whole matrix.
    """

    metric: Exact
    gradient: int
    information: int
    centre: Exact | None = None
    probes: Exact | None = None

    @property
    def blocks(self) -> tuple[Block, Block]:
        """The length and the radius of each block: the gradient's, and the information's."""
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
        # Undo rule 4. Both blocks are still whitened.
        gradient = exact(total[:d]) * (self.gradient * UNIT) // (ONE * RADIUS)
        claimed = exact(total[d : d + size]) * (self.information * UNIT) // (ONE * RADIUS)
        expected = self.expected * weight // ONE
        if self.probes is None:
            information = self._restore_whole(claimed, expected, floor)
        else:
            information = self._restore_from_sketch(claimed.reshape(d, -1), self.probes, expected, floor)
        return Slopes(self.root.times(gradient[:, None])[:, 0], information)

    def _restore_whole(self, claimed: Exact, expected: Exact, floor: int) -> Exact:
        """Return the information H from the `claimed` triangle, and what is `expected` (rule 2)."""
        difference = symmetric(claimed * ONE // ROOT_TWO)  # only the diagonal was sent without that factor
        np.fill_diagonal(difference, np.diagonal(symmetric(claimed)))
        centre = _symmetrise(self.root.solve(self.root.solve(expected).T))
        whitened = at_least(centre + difference, centre * floor // ONE)  # rule 5
        return _symmetrise(self.root.times(self.root.times(whitened).T))

    def _restore_from_sketch(self, claimed: Exact, probes: Exact, expected: Exact, floor: int) -> Exact:
        """Return the information H from the `claimed` sketch [d, k + 1], and what is `expected` (rule 3)."""
        # V are the probes, each divided by its length in the metric. The first k columns give H V.
        lengths, k = exact([self.length(probe) for probe in probes.T]), probes.shape[1]
        expected_products = expected @ probes * UNIT // lengths
        products = expected_products + self.root.times(claimed[:, :k])

        # The core V'H V and the diagonal of H, each raised to its floor (rule 5).
        core = _symmetrise(probes.T @ products * UNIT // lengths[:, None])
        expected_core = _symmetrise(probes.T @ expected_products * UNIT // lengths[:, None])
        core = at_least(core, expected_core * floor // ONE)
        diagonal = np.diagonal(expected) + (np.diagonal(self.metric) * claimed[:, k] >> SCALE)
        diagonal = np.maximum(diagonal, np.diagonal(expected) * floor // ONE)

        # In the Cholesky factor of the core stacked on H V, the lower rows are a root of H V core^-1 V'H.
        stacked = root(np.concatenate([core, products]), np.concatenate([np.diagonal(core), diagonal]))
        information = Root(stacked.lower[k:], stacked.shifts[k:]).square()
        np.fill_diagonal(information, np.maximum(diagonal, np.diagonal(information)))
        return information


def probes_of(seed: bytes, width: int, count: int) -> Exact:
    """Return `count` probes as the columns of a matrix [width, count].

    The first has a 1 for the last coefficient only. The others have a 0 there, and elsewhere 1 or -1 by the
    hashes of the `seed`.
    """
    random_bytes = b"".join(keccak(seed + k.to_bytes(2, "big")) for k in range(width * count // 32 + 1))
    probes = exact([2 * (byte & 1) - 1 for byte in random_bytes[: width * count]]).reshape(width, count)
    probes[:, 0], probes[-1] = 0, 0
    probes[-1, 0] = 1
    return probes


def symmetric(upper: Sequence[int] | Exact, scale: int = SCALE) -> Exact:
    """Return the matrix [d, d] with this upper triangle by rows, whose numbers are at scale 2^-scale."""
    d = isqrt(2 * len(upper))
    matrix = np.zeros((d, d), object)
    matrix[_mask_upper_triangle(d)] = matrix.T[_mask_upper_triangle(d)] = (exact(upper) << SCALE) >> scale
    return matrix


def stepped(base: GlobalModel, precision: Exact, gradient: Exact, contributors: int) -> GlobalModel:
    """Return the model with this precision [d, d], at the base's coefficients plus precision^-1 gradient."""
    scale, d = base.precision.scale, base.width

    # The square of a Cholesky factor is positive definite, whatever the sum was (rule 6).
    definite = root(clamped(precision, (LARGEST_PRECISION << SCALE) >> scale)).square()
    # Each entry is rounded down by less than one, so d more on the diagonal keep the matrix definite.
    loading = diagonal_matrix((np.diagonal(definite) >> LOADING) + (d * UNIT >> scale) + d)
    upper = ((definite + loading)[_mask_upper_triangle(d)] << scale) >> SCALE

    # The Newton step uses the precision as it is stored, after the rounding.
    move = (root(symmetric(upper, scale)).divide(gradient) << base.theta.scale) >> SCALE
    largest = min(LARGEST_COEFFICIENT << base.theta.scale, 1 << 62)
    theta = clamped(exact(base.theta.values) + move, largest)
    return replace(
        base,
        contributors=contributors,
        theta=FixedVector(tuple(theta.tolist()), base.theta.scale),
        precision=FixedVector(tuple(upper.tolist()), scale),
    )


def _mask_upper_triangle(d: int) -> Exact:
    """Return a Boolean matrix [d, d] that is true on and above the diagonal."""
    return np.arange(d)[:, None] <= np.arange(d)


def _symmetrise(matrix: Exact) -> Exact:
    """Return the mean of a matrix and its transpose, which removes the asymmetry of rounding."""
    return exact((matrix + matrix.T) >> 1)
