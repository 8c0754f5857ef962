"""Finds the small cells that sums and differences of 0/1 columns single out, from their cross counts.

For columns X and whole numbers v, at most v'(X'X)v rows of Xv are not 0, and exactly so many if Xv is the
indicator of a cell. So a small cell is a short vector of the lattice with the Gram matrix X'X, whichever
columns span it. Short vectors are enumerated as by Fincke and Pohst.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from math import ceil, floor, sqrt
from typing import Final

import numpy as np
from numpy.typing import NDArray

Numbers = NDArray[np.float64]
_LEAST_PIVOT: Final = 1e-4
_MOST_STEPS: Final = 100_000


def in_short_combinations(
    counts: Numbers, least: int, columns: list[int], rows: Numbers | None = None
) -> set[int]:
    """Return those of the `columns` that are in any short vector; with `rows`, only in one that is a cell."""
    kept, found = [*columns], set[int]()

    def note(vector: Numbers) -> bool:
        """Whole numbers add up to the sum of their squares only if each is 0 or 1."""
        if rows is None or vector @ rows[np.ix_(kept, kept)] @ vector == vector @ rows[0, kept]:
            found.update(kept[at] for at in np.flatnonzero(vector))
        return False

    while kept and (doubtful := short_combination(counts[np.ix_(kept, kept)], least, note)):
        found.update(kept[at] for at in doubtful)
        kept = [column for at, column in enumerate(kept) if at not in doubtful]
    return found


def short_combination(
    counts: Numbers, least: int, matters: Callable[[Numbers], bool] = lambda _: True
) -> list[int] | None:
    """Return the columns of a whole vector v that `matters`, with v' `counts` v < `least`; None without one.

    Where the search cannot rule one out, as with dependent columns, it returns those that are in doubt.
    """
    width, reduced = len(counts), counts.copy()
    for at in range(width):
        if reduced[at, at] < _LEAST_PIVOT:
            return [at]
        reduced[at + 1 :] -= np.outer(reduced[at + 1 :, at] / reduced[at, at], reduced[at])
    # Norms are whole numbers, so the half keeps rounding errors from deciding.
    waiting, steps = [(width - 1, np.zeros(width), least - 0.5)], 0
    while waiting and steps < _MOST_STEPS:
        at, vector, room = waiting.pop()
        if at < 0:
            if vector.any() and matters(vector):
                return [*map(int, np.flatnonzero(vector))]
            continue
        pivot = reduced[at, at]
        centre, reach = -(reduced[at] @ vector) / pivot, sqrt(max(0, room) / pivot)
        for number in range(ceil(centre - reach), floor(centre + reach) + 1):
            longer, steps = vector.copy(), steps + 1
            longer[at] = number
            waiting.append((at - 1, longer, room - pivot * (number - centre) ** 2))
    return [*range(width)] if waiting else None
