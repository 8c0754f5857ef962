"""Holds a figure of a conformance suite to its limit, and counts the misses.

A limit is on the estimate, not on its confidence interval: else fewer periods would pass more easily. A known
miss is listed as one in every run, and fails once it is worse than listed.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

HOLDS, KNOWN_MISS, FAILS = "holds", "KNOWN MISS", "FAILS"


@dataclass(frozen=True, slots=True)
class Check:
    """A `figure` that must be at most its `limit`, or with `is_least` at least that."""

    name: str
    figure: float
    limit: float
    is_least: bool = False

    def verdict(self, known: Mapping[str, float]) -> str:
        """Return HOLDS, KNOWN_MISS or FAILS; `known` has the worst figure that each known miss may have."""
        sign = -1 if self.is_least else 1
        if sign * self.figure <= sign * self.limit:
            return HOLDS
        return KNOWN_MISS if sign * self.figure <= sign * known.get(self.name, self.limit) else FAILS

    def __str__(self) -> str:
        bound = "least" if self.is_least else "most"
        return f"{self.name} is {self.figure:.3f}, and should be at {bound} {self.limit:g}"


def say(*cells: object) -> None:
    """Write a row of a Markdown table at once."""
    sys.stdout.write(f"| {' | '.join(map(str, cells))} |\n")
    sys.stdout.flush()


def head(*cells: str) -> None:
    """Begin a Markdown table."""
    sys.stdout.write("\n")
    say(*cells)
    sys.stdout.write(f"{'|---' * len(cells)}|\n")


def exit_status(checks: Iterable[Check], known: Mapping[str, float]) -> int:
    """Write each miss and the counts, and return 1 if a check fails."""
    verdicts = [(check, check.verdict(known)) for check in checks]
    sys.stdout.writelines(
        ["\n", *(f"{verdict}: {check}\n" for check, verdict in verdicts if verdict != HOLDS)]
    )
    held, missed, failed = (sum(one == kind for _, one in verdicts) for kind in (HOLDS, KNOWN_MISS, FAILS))
    sys.stdout.write(f"{held} of {len(verdicts)} checks hold; {missed} known misses, {failed} fail\n")
    return int(failed > 0)
