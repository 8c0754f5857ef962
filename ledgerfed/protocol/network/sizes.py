"""Which of the sizes that the members of a network state become the agreed ones.

A size is a number of training examples, and 0 stands for none. Rules:
- a giant has more than twice the lower median of all members' sizes. A member that states none counts as 0
  there, so fewer than half of the members cannot raise the median;
- from rules 10, a founding agrees to each stated size. Before, it leaves out a giant's;
- if no size is agreed, the configuration lists none.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.leaf import MAX_SAMPLES
from ledgerfed.protocol.score import lower_median
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.protocol.versions import RULES_9, Rules

GIANT: Final = 2
"""A giant has more than so many times the median size."""


def largest_ordinary(sizes: Sequence[int]) -> int:
    """Return the largest size that is no giant's among these."""
    return GIANT * lower_median(sizes) if sizes else 0


def founding_sizes(stakes: Iterable[DeclaredSize | None], rules: Rules = RULES_9) -> tuple[int, ...]:
    """Return the agreed sizes of founding members with these declared sizes, by registry index."""
    stated = [0 if stake is None else stake.size for stake in stakes]
    if rules.approves_sizes:
        return listed(stated)
    most = largest_ordinary(stated)
    return listed([size if size <= most else 0 for size in stated])


def listed(sizes: Sequence[int]) -> tuple[int, ...]:
    """Return sizes as a configuration lists them."""
    return tuple(sizes) if any(sizes) else ()


def require_size(what: str, size: object, *, least: int = 1) -> int:
    """Return a size that a person has given; InvalidValueError: it is none."""
    if type(size) is not int or not least <= size <= MAX_SAMPLES:
        raise InvalidValueError(
            f"{what} is a number of training examples, a whole number from {least} to {MAX_SAMPLES:,}; got "
            f"{size!r:.80}"
        )
    return size
