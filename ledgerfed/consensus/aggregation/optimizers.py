"""The server optimisers: from the rule's step d and the moments m and v to the model's move.

With the learning rate r, in the arithmetic of `aggregation.binary32`, and as in Flower 1.42:
- fedavgm:    m = momentum * m + d, and the move is r * m;
- the others: m = beta_1 * m + (1 - beta_1) * d, and the move is r * m / (sqrt(v) + tau);
- fedadagrad: v = v + d^2, and beta_1 is 0;
- fedyogi:    v = v - (1 - beta_2) * d^2 * sign(v - d^2);
- fedadam:    v = beta_2 * v + (1 - beta_2) * d^2. In round t, r is multiplied by
  sqrt(1 - beta_2^(t + 1)) / (1 - beta_1^(t + 1)); the exponent is Flower's, one more than Adam's.

Steps and moves are on the model's grid. Moments are floating-point and in the weights' own units, so they are
as precise for a step of one grid unit as for the largest that the gates admit.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final, Self

import numpy as np

from ledgerfed.consensus.aggregation.binary32 import Floats, from_integers, from_ratio, unpacked
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.protocol.optimizer import FEDADAM, FEDAVGM, FEDYOGI, UNIT, ServerOptimizer, units

POWER_BITS: Final = 128
_PART: Final = 1 << 13
"""So many values are worked on at once: their intermediate results stay in the processor's cache."""


@dataclass(frozen=True, slots=True, eq=False)
class RoundOptimizer:
    """An optimiser with its constants for one round: each moment is `kept`, and `gains` from the step."""

    name: str
    rate: Floats
    kept: tuple[Floats, Floats]
    gains: tuple[Floats, Floats]
    tau: Floats

    @classmethod
    def of(cls, optimizer: ServerOptimizer, round_number: int) -> Self:
        """Return the optimiser as it acts in this round."""
        numbers = {name: units(text) for name, text in optimizer.numbers.items()}
        first = numbers.get("server_momentum", numbers.get("beta_1", 0))
        second = numbers.get("beta_2", 0)
        above, below = _correction(first, second, round_number + 1) if optimizer.name == FEDADAM else (1, 1)
        return cls(
            name=optimizer.name,
            rate=from_ratio(numbers["server_learning_rate"] * above, UNIT * below),
            kept=(from_ratio(first, UNIT), from_ratio(second, UNIT)),
            gains=(from_ratio(UNIT - first, UNIT), from_ratio(UNIT - second, UNIT)),
            tau=from_ratio(numbers.get("tau", 0), UNIT),
        )

    def moved(self, step: Integers, moments: Sequence[Integers], scale: int) -> list[Integers]:
        """Return the move and then the new moments; all arrays are int64 [n].

        A value of the step or the move is `integer * 2^-scale`, and moments are `Floats.packed`. A step is
        below 2^54 in size, and a move at most 2^46.
        """
        parts = (slice(start, start + _PART) for start in range(0, len(step), _PART))
        found = [self._moved(step[at], [moment[at] for moment in moments], scale) for at in parts]
        return [np.concatenate(pieces) for pieces in zip(*found, strict=True)]

    def _moved(self, step: Integers, moments: Sequence[Integers], scale: int) -> list[Integers]:
        delta, kept = from_integers(step, -scale), self.kept[0] * unpacked(moments[0])
        if self.name == FEDAVGM:
            first = kept + delta
            return [(self.rate * first).integers(scale), first.packed()]
        first = kept + self.gains[0] * delta
        second = self._second(unpacked(moments[1]), delta * delta)
        move = (self.rate * first).over(second.root() + self.tau)
        return [move.integers(scale), first.packed(), second.packed()]

    def _second(self, before: Floats, square: Floats) -> Floats:
        if self.name == FEDADAM:
            return self.kept[1] * before + self.gains[1] * square
        if self.name == FEDYOGI:
            return before - (self.gains[1] * square).times_sign(before - square)
        return before + square


def _correction(beta_1: int, beta_2: int, exponent: int) -> tuple[int, int]:
    """Return Adam's bias correction as a ratio of integers; the betas are multiples of 1 / UNIT."""
    one = 1 << POWER_BITS
    return isqrt(one - _power(beta_2, exponent) << POWER_BITS), one - _power(beta_1, exponent)


def _power(beta: int, exponent: int) -> int:
    """Return a power with POWER_BITS bits after the point, by squaring; each product is rounded down."""
    found = 1 << POWER_BITS
    for bit in f"{exponent:b}":
        found = found * found >> POWER_BITS
        if bit == "1":
            found = found * beta // UNIT
    return found
