"""The terms of differential privacy for a risk federation's secure sums.

Rules:
- two cohorts are neighbours if one has a patient, with all its cases, that the other lacks;
- a patient changes one sum, ever, by a vector of integers whose norm is at most SENSITIVITY;
- any `min_updates` - f members together add noise with a standard deviation of `scale` to each number. Here
  f is at least 1, since a member knows its own noise: each of two members adds all of it.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import isqrt
from typing import Annotated, ClassVar, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.risk.basis import is_positive, require_decimal

CLIP: Final = 1 << 18
"""The largest norm of a patient's contribution."""
SENSITIVITY: Final = CLIP + (1 << 9)
"""A member's sum is shortened to its bound and rounded, which moves each of up to 2^16 numbers by under 2."""
LEAST_SCALE: Final = 1 << 14
MOST_SCALE: Final = 1 << 25
TAIL: Final = 14
"""Noise of d numbers is longer than sqrt(d) + TAIL standard deviations with a chance below exp(-TAIL^2 / 2)
(Hsu, Kakade and Zhang 2012)."""


@dataclass(frozen=True, slots=True)
class Noise(Record):
    """The `noise` of a configuration's `privacy`: (`epsilon`, `delta`)-differential privacy for each patient.

    Both are decimal texts. A member checks that `scale` gives them before it sends anything.
    """

    CONSTANTS: ClassVar = {"mechanism": "discrete-gaussian"}
    epsilon: str
    delta: str
    scale: Annotated[int, LEAST_SCALE, MOST_SCALE]

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        for name in ("epsilon", "delta"):
            if not is_positive(require_decimal(name, text := getattr(self, name))):
                raise InvalidValueError(f"{name} is above zero, got {text}")

    def member_scale(self, honest: int) -> int:
        """Return the standard deviation of each member's noise, if so many must give the `scale` together."""
        return isqrt(self.scale**2 // honest) + 1

    def longest(self, honest: int, size: int) -> int:
        """Return the norm that a member's noise of so many numbers keeps within."""
        return self.member_scale(honest) * (isqrt(size) + 1 + TAIL)
