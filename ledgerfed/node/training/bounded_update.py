"""Turns a member's gradient and information matrix into bounded integers, for a secure sum.

Under secure aggregation nobody can inspect an update, so each member proves that its norm is bounded. The
update of a Newton step has two blocks, each with a radius of its own. With d coefficients:

1. Whiten. The public metric [d, d] gives W with W metric W' = I. After it all directions have the same scale,
   so one radius fits them all. The first block is W g, for the gradient g.
2. The second block describes D = H - weight * centre: the information H, less the public *centre* that is
   expected of so much data. It is the upper triangle of W D W'. If the sum has probes [d, k], it is a shorter
   sketch instead: D times each probe, and the diagonal of D.
3. Clip each block to its radius, and round towards zero, which cannot raise its norm (`integers`).

Validators undo steps 1 and 2 on the total, in exact integers, by `consensus.aggregation.bounded_step`. That
module defines block, radius, metric and probe.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.bounded_step import RADIUS, ROOT_TWO, Bounds
from ledgerfed.consensus.aggregation.cholesky import BITS, SCALE, Exact
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.protocol.score import ONE

MARGIN: Final = 1 - 1e-9
"""Keeps the rounding of a norm in floats from taking a block over its radius."""


@dataclass(frozen=True, eq=False)
class Whitening:
    """Makes a member's two blocks in floats, in units of their radius: a norm of up to 1 is sent unclipped.

    Attributes:
        bounds: the sum's public metric, centre, probes and radii, as fixed-point integers.
    """

    bounds: Bounds

    @cached_property
    def whitener(self) -> Floats:
        """W [d, d], with W metric W' = I."""
        from scipy.linalg import solve_triangular  # slow to import, and an open node needs none of it

        root = self.bounds.root  # the metric's Cholesky factor in integers, with a power of two for each row
        lower = np.ldexp(root.lower.astype(np.float64), root.shifts.astype(np.int64)[:, None] - SCALE - BITS)
        return np.asarray(solve_triangular(lower, np.eye(len(lower)), lower=True))

    @cached_property
    def metric(self) -> Floats:
        """The metric, [d, d]."""
        return floats(self.bounds.metric)

    def blocks(self, gradient: Floats, information: Floats, weight: float = 1.0) -> tuple[Floats, Floats]:
        """Return the unclipped blocks of a gradient [d] and an information [d, d] that have this weight."""
        W, difference = self.whitener, information - weight * self._centre
        if self.bounds.probes is None:
            return self.whitened_blocks(W @ gradient, W @ difference @ W.T)
        probes = self.bounds.probes.astype(np.float64)
        # Each probe v is scaled to the length 1 in the metric, by sqrt(v' metric v).
        along_probes = W @ (difference @ probes) / np.sqrt(np.sum(self.metric @ probes * probes, 0))
        sketch = np.column_stack([along_probes, np.diag(difference) / np.diag(self.metric)])
        return self._in_radii(W @ gradient, sketch.ravel())

    def whitened_blocks(self, gradient: Floats, difference: Floats) -> tuple[Floats, Floats]:
        """Return the unclipped blocks of Wg [d] and of W (H - weight * centre) W' [d, d], without probes."""
        # An entry off the diagonal stands for two. Times sqrt(2), the triangle has the whole matrix's norm.
        factors = np.where(np.eye(len(gradient), dtype=np.bool_), 1, ROOT_TWO / ONE)
        return self._in_radii(gradient, (factors * difference)[np.triu_indices(len(gradient))])

    @cached_property
    def _centre(self) -> Floats:
        return floats(self.bounds.expected)

    def _in_radii(self, gradient: Floats, information: Floats) -> tuple[Floats, Floats]:
        """Return both blocks divided by their radii, which are fixed-point numbers in which ONE is 1."""
        return gradient * (ONE / self.bounds.gradient), information * (ONE / self.bounds.information)


def floats(values: Exact) -> Floats:
    """Return fixed-point integers with SCALE fraction bits as floats."""
    return np.ldexp(values.astype(np.float64), -SCALE)


def integers(*blocks: Floats) -> tuple[int, ...]:
    """Return the integers to send for blocks in units of their radius (step 3); a norm of 1 becomes RADIUS.

    Raises:
        FitError: a number is not finite.
    """
    norms = [float(np.linalg.norm(block)) for block in blocks]
    if not np.isfinite(norms).all():
        raise FitError("the batch gives numbers that are not finite; check it for extreme values")
    scaled = [block * (MARGIN * RADIUS / max(1.0, norm)) for block, norm in zip(blocks, norms, strict=True)]
    return tuple(np.concatenate(scaled).astype(np.int64).tolist())
