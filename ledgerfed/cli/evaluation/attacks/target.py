"""What a measurement holds the federation to, and whether the figures meet it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Target:
    """One line: what was measured, the limit, and which side of it is good."""

    name: str
    measured: float
    limit: float
    at_least: bool = False

    @property
    def met(self) -> bool:
        """Whether the figure is on the good side of the limit."""
        return self.measured >= self.limit if self.at_least else self.measured <= self.limit

    def document(self) -> dict[str, Any]:
        """Return the line as plain values."""
        return {
            "target": self.name,
            "measured": round(self.measured, 12),
            "limit": self.limit,
            "at_least": self.at_least,
            "met": self.met,
        }

    def line(self) -> str:
        """Return the line for a person; a miss says by how much."""
        side = ">=" if self.at_least else "<="
        verdict = "met" if self.met else f"MISSED by {abs(self.measured - self.limit):.3g}"
        return f"{self.name:58} {self.measured:10.4g}  {side} {self.limit:<8.4g} {verdict}"
