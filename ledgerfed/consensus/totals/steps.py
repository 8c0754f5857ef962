"""An analysis as a generator: it yields an ask, receives that ask's totals, and returns its table.

A generator never raises, whatever bounded totals it receives, because an opened sum cannot be taken back.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.protocol.totals import COUNT, Ask, DeclaredSize, FixedPlan, Quantity

SALT: Final = "salt"
SALT_BYTES: Final = 16
SCREEN: Final = "screen"
"""The step that counts patients before any value is summed (`statistics.screening`)."""
FEWEST: Final = 3
"""The fewest patients over whom a value is summed."""
MOST_WEIGHT: Final = 1 << 16
"""In the first quantity of SCREEN, a secret weight below this stands for a count of FEWEST or more."""


@dataclass(frozen=True, slots=True)
class Consent:
    """The summands that consent to be `named`, by registry index, and the number of `others`."""

    named: tuple[int, ...] = ()
    others: int = 0

    @classmethod
    def of(cls, roster: Sequence[DeclaredSize], sizes: Sequence[int]) -> Consent:
        """Return what the roster says of the members that have one of these `sizes`."""
        summands = [index for index, size in enumerate(sizes) if size]
        named = tuple(index for index in summands if roster[index].is_named)
        return cls(named, len(summands) - len(named))


NO_CONSENT: Final = Consent()


@dataclass(frozen=True, slots=True)
class Reply:
    """The decoded totals of one ask: `values` has a tuple for each quantity (`quantities.decode`).

    `declared` has, by registry index, each member's votes on the ask's pulls; none if its size is 0.
    The `largest` size of a member fixes how finely reals were rounded (`quantities.scale_of`).
    """

    values: tuple[tuple[int, ...], ...]
    declared: tuple[tuple[int, ...], ...] = ()
    largest: int = 1


Steps = Generator[Ask, Reply, dict[str, Any]]


def salt_ask(analyses: int) -> Ask:
    """Return the ask for secret bytes of each member, which belongs to none of so many analyses.

    A model's hash is public. Without their total in the model, one could try counts until the hash fits.
    """
    return Ask(analyses, SALT, (Quantity(COUNT, SALT_BYTES, 1 << 10),))


def fixed_steps(plan: FixedPlan) -> Steps:
    """Ask for the sums of a fixed plan in turn; its table is empty."""
    for number, quantities in enumerate(plan.sums):
        yield Ask(0, "fixed", quantities, (str(number),))
    return {}
