"""The server optimisers, which turn a round's aggregated update d into the move of a network's weights.

The *step* d is what the aggregation has made of the round's updates. An optimiser keeps the *moments* m and
v, which hold one number for each weight. All validators must get the same bits, so the arithmetic is that of
float32, computed in integers (`Floats`). With the learning rate r, and as in Flower 1.42:
- fedavgm:    m = momentum * m + d, and the move is r * m;
- the others: m = beta_1 * m + (1 - beta_1) * d, and the move is r * m / (sqrt(v) + tau);
- fedadagrad: v = v + d^2, and beta_1 is 0;
- fedyogi:    v = v - (1 - beta_2) * d^2 * sign(v - d^2);
- fedadam:    v = beta_2 * v + (1 - beta_2) * d^2. In round t, r is multiplied by
  sqrt(1 - beta_2^(t + 1)) / (1 - beta_1^(t + 1)); the exponent is Flower's, one more than Adam's.

The step and the move are fixed-point integers, like the weights. Moments are floating-point, so they are as
precise for the smallest step as for the largest that a round admits.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final, Self

import numpy as np

from ledgerfed.consensus.aggregation.binary32 import Floats, from_integers, from_ratio, unpacked
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.protocol.network.optimizer import FEDADAM, FEDAVGM, FEDYOGI, UNIT, ServerOptimizer, units

POWER_BITS: Final = 128
"""The fractional bits of the powers of the betas in Adam's bias correction."""
_PART: Final = 1 << 13
"""So many values are worked on at once: their intermediate results stay in the processor's cache."""


@dataclass(frozen=True, slots=True, eq=False)
class RoundOptimizer:
    """An optimiser with its constants for one round.

    Attributes:
        name: which of the optimisers it is.
        rate: r, with FedAdam's bias correction.
        kept: the shares that m and v keep: beta_1 (or the momentum) and beta_2.
        gains: 1 less each of those.
        tau: what is added to sqrt(v).
    """

    name: str
    rate: Floats
    kept: tuple[Floats, Floats]
    gains: tuple[Floats, Floats]
    tau: Floats

    @classmethod
    def of(cls, optimizer: ServerOptimizer, round_number: int) -> Self:
        """Return the optimiser as it acts in this round."""
        # The settings are decimal texts; here they become integers in which UNIT stands for 1.
        numbers = {name: units(text) for name, text in optimizer.numbers.items()}
        beta_1 = numbers.get("server_momentum", numbers.get("beta_1", 0))
        beta_2 = numbers.get("beta_2", 0)
        numerator, denominator = 1, 1
        if optimizer.name == FEDADAM:
            numerator, denominator = _compute_bias_correction(beta_1, beta_2, round_number + 1)
        return cls(
            name=optimizer.name,
            rate=from_ratio(numbers["server_learning_rate"] * numerator, UNIT * denominator),
            kept=(from_ratio(beta_1, UNIT), from_ratio(beta_2, UNIT)),
            gains=(from_ratio(UNIT - beta_1, UNIT), from_ratio(UNIT - beta_2, UNIT)),
            tau=from_ratio(numbers.get("tau", 0), UNIT),
        )

    def moved(self, step: Integers, moments: Sequence[Integers], scale: int) -> list[Integers]:
        """Return the move and then the new moments; all arrays are int64 [n].

        A value of the step or the move is `integer * 2^-scale`, and a moment is the bits of a float32 with
        its sign (`Floats.packed`). A step is below 2^54 in size, and a move at most 2^46.
        """
        parts = (slice(start, start + _PART) for start in range(0, len(step), _PART))
        results = [self._move_part(step[part], [moment[part] for moment in moments], scale) for part in parts]
        return [np.concatenate(pieces) for pieces in zip(*results, strict=True)]

    def _move_part(self, step: Integers, moments: Sequence[Integers], scale: int) -> list[Integers]:
        """Return what `moved` does, for at most _PART values."""
        d = from_integers(step, -scale)
        decayed_m = self.kept[0] * unpacked(moments[0])
        if self.name == FEDAVGM:
            m = decayed_m + d
            return [(self.rate * m).integers(scale), m.packed()]
        m = decayed_m + self.gains[0] * d
        v = self._update_second_moment(unpacked(moments[1]), d * d)
        move = (self.rate * m).over(v.root() + self.tau)
        return [move.integers(scale), m.packed(), v.packed()]

    def _update_second_moment(self, before: Floats, square: Floats) -> Floats:
        """Return the new v, from v `before` and the `square` of the step."""
        if self.name == FEDADAM:
            return self.kept[1] * before + self.gains[1] * square
        if self.name == FEDYOGI:
            return before - (self.gains[1] * square).times_sign(before - square)
        return before + square  # fedadagrad


def _compute_bias_correction(beta_1: int, beta_2: int, exponent: int) -> tuple[int, int]:
    """Return Adam's bias correction as a ratio of integers; the betas are multiples of 1 / UNIT."""
    one = 1 << POWER_BITS
    return isqrt(one - _raise_to_power(beta_2, exponent) << POWER_BITS), one - _raise_to_power(
        beta_1, exponent
    )


def _raise_to_power(beta: int, exponent: int) -> int:
    """Return a power with POWER_BITS bits after the point, by squaring; each product is rounded down."""
    power = 1 << POWER_BITS
    for bit in f"{exponent:b}":
        power = power * power >> POWER_BITS
        if bit == "1":
            power = power * beta // UNIT
    return power
