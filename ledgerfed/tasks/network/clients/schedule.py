"""How a member trains the built-in Transformer in a round; members need not agree on it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from math import isfinite
from typing import Any, Final, Self

from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import checked_count

FULL_RATE: Final = 5
"""After so many rounds the learning rate falls as one over the round, to LEAST_RATE of the first."""
LEAST_RATE: Final = 0.1


@dataclass(frozen=True, slots=True)
class Schedule:
    """A member's training in a round; InvalidValueError: a value is not a positive number."""

    steps: int = 20
    batch_size: int = 32
    learning_rate: float = 5e-3

    def __post_init__(self) -> None:
        checked_count("steps", self.steps)
        checked_count("batch_size", self.batch_size)
        rate = self.learning_rate
        if type(rate) not in (int, float) or not isfinite(rate) or rate <= 0:
            raise InvalidValueError(f"learning_rate is a positive number such as 0.003, got {rate!r}")

    def rate(self, round_number: int) -> float:
        """Return the learning rate of a round."""
        return self.learning_rate * max(LEAST_RATE, FULL_RATE / max(round_number, FULL_RATE))

    def chosen(self, options: Mapping[str, Any]) -> Self:
        """Return the schedule with a member's options; InvalidValueError: one is unknown or wrong."""
        known = [field.name for field in fields(self)]
        if unknown := sorted(options.keys() - {*known}):
            raise InvalidValueError(f"the Transformer has no option {unknown[0]!r}, only {', '.join(known)}")
        return replace(self, **options)
