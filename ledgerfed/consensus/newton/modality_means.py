"""Where a case without a modality counts, in a fit by descent with site intercepts.

The members that lack a modality are fitted with its columns at their centres. These come from few patients,
and the cases that have the modality lie elsewhere on average. Site intercepts absorb that difference, so the
common intercept would be wrong for both kinds of case. Rules:
- in the last sum, a member sends three numbers for each modality. If it has the modality, they are its
  information, the same times its mean position along the modality's coefficients, and 0. If it lacks it, they
  are 0, 0 and its information. None follows from its outcomes, but through the model;
- a modality's *mean* is that position over the members that have it, in scales, and at most FARTHEST_MEAN. A
  case without the modality counts as being there, as it would under the precision of an open fit;
- that raises the log odds of the members that lack it, so the common intercept is lowered by their share.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import batched
from math import isqrt
from typing import Final

from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import FARTHEST_MEAN
from ledgerfed.protocol.score import ONE

NUMBERS: Final = 3
"""So many are sent for each modality."""
_LARGEST_RADIUS: Final = 1 << 30
"""A larger one could not be proved."""


def means_block(basis: RiskBasis, most_information: int) -> Block:
    """Return the bound of a member's numbers, from that of its information as it is sent."""
    modalities = len(basis.modalities)
    return Block(NUMBERS * modalities, min(_LARGEST_RADIUS, modalities * most_information))


def means_and_shift(
    basis: RiskBasis, total: Sequence[int], theta: Sequence[int]
) -> tuple[tuple[int, ...], int]:
    """Return each modality's mean, Q16, and what to add to the common intercept, at the scale of `theta`."""
    means = []
    shift = 0
    for modality, (having, positions, lacking) in zip(
        basis.modalities, batched(total, NUMBERS, strict=True), strict=True
    ):
        # Noise, or a liar, can make an information negative.
        if having <= 0:
            means.append(0)
            continue
        lacking = max(0, lacking)
        mean = min(max(positions * ONE // having, -FARTHEST_MEAN), FARTHEST_MEAN)
        means.append(mean)

        coefficients = [theta[j] for j, column in enumerate(basis.columns) if column.modality == modality]
        length = isqrt(sum(coefficient * coefficient for coefficient in coefficients))
        shift -= mean * length * lacking // (ONE * (having + lacking))
    return tuple(means), shift
