"""A member's side of `aggregation.bounded_step`: whiten, clip, and round towards zero."""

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
    """The `bounds` of a sum in floats. Blocks are in units of their radius: a norm of up to 1 is sent."""

    bounds: Bounds

    @cached_property
    def whitener(self) -> Floats:
        """W [d, d], with W metric W' = I."""
        from scipy.linalg import solve_triangular  # slow to import, and an open node needs none of it

        root = self.bounds.root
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
        seen = W @ (difference @ probes) / np.sqrt(np.sum(self.metric @ probes * probes, 0))
        sketch = np.column_stack([seen, np.diag(difference) / np.diag(self.metric)])
        return self._in_radii(W @ gradient, sketch.ravel())

    def whitened_blocks(self, gradient: Floats, difference: Floats) -> tuple[Floats, Floats]:
        """Return the unclipped blocks of Wg [d] and of W (H - weight * centre) W' [d, d], without probes."""
        twice = np.where(np.eye(len(gradient), dtype=np.bool_), 1, ROOT_TWO / ONE)
        return self._in_radii(gradient, (twice * difference)[np.triu_indices(len(gradient))])

    @cached_property
    def _centre(self) -> Floats:
        return floats(self.bounds.expected)

    def _in_radii(self, gradient: Floats, information: Floats) -> tuple[Floats, Floats]:
        return gradient * (ONE / self.bounds.gradient), information * (ONE / self.bounds.information)


def floats(values: Exact) -> Floats:
    """Return exact numbers as floats."""
    return np.ldexp(values.astype(np.float64), -SCALE)


def integers(*blocks: Floats) -> tuple[int, ...]:
    """Return blocks in units of their radius as they are sent, each clipped by itself.

    Raises:
        FitError: a number is not finite.
    """
    norms = [float(np.linalg.norm(block)) for block in blocks]
    if not np.isfinite(norms).all():
        raise FitError("the batch gives numbers that are not finite; check it for extreme values")
    scaled = [block * (MARGIN * RADIUS / max(1.0, norm)) for block, norm in zip(blocks, norms, strict=True)]
    return tuple(np.concatenate(scaled).astype(np.int64).tolist())
