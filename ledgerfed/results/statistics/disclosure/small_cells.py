"""Finds the small cells that sums and differences of 0/1 columns single out, from their cross counts.

A model can single out few rows although each of its columns has many: if nearly all smokers are men, then
`smoker - smoker:man` marks the few others, and the coefficients describe these.

For columns X and whole numbers v, at most v'(X'X)v rows of Xv are not 0, and exactly so many if Xv is the
indicator of a cell. So a small cell is a short vector of the lattice with the Gram matrix X'X, the *cross
counts*, whichever columns span it. Short vectors are enumerated as by Fincke and Pohst. Wherever the search
cannot rule one out, it errs towards reporting the columns.
"""

from __future__ import annotations

from collections.abc import Callable
from math import ceil, floor, sqrt
from typing import Final

import numpy as np
from numpy.typing import NDArray

Numbers = NDArray[np.float64]
_LEAST_PIVOT: Final = 1e-4
"""A column with a smaller pivot counts as dependent on the earlier ones, and the search would not end."""
_MOST_STEPS: Final = 100_000
"""After so many partial vectors, the search gives up, and all columns are in doubt."""


def in_short_combinations(
    counts: Numbers, least: int, columns: list[int], rows: Numbers | None = None
) -> set[int]:
    """Return those of the `columns` that are in any whole vector v with v' `counts` v < `least`.

    If `counts` are of some rows only, such as those with an event, `rows` has the cross counts of all, with
    the constant as its first column. Then only a vector that is the indicator of a cell counts.
    """
    remaining = list(columns)
    small_columns: set[int] = set()

    def is_cell(vector: Numbers) -> bool:
        """Whole numbers add up to the sum of their squares only if each is 0 or 1."""
        if rows is None:
            return True
        sum_of_squares = vector @ rows[np.ix_(remaining, remaining)] @ vector
        return bool(sum_of_squares == vector @ rows[0, remaining])

    def collect(vector: Numbers) -> bool:
        if is_cell(vector):
            small_columns.update(remaining[position] for position in np.flatnonzero(vector))
        return False  # so that the search goes on through all short vectors

    # Since `collect` accepts no vector, a search returns only columns in doubt. It is repeated without them.
    while remaining and (doubtful := short_combination(counts[np.ix_(remaining, remaining)], least, collect)):
        small_columns.update(remaining[position] for position in doubtful)
        remaining = [column for position, column in enumerate(remaining) if position not in doubtful]
    return small_columns


def short_combination(
    counts: Numbers, least: int, matters: Callable[[Numbers], bool] = lambda _: True
) -> list[int] | None:
    """Return the columns of a whole vector v that `matters`, with v' `counts` v < `least`; None without one.

    Where the search cannot rule one out, as with dependent columns, it returns those that are in doubt.
    """
    # Gaussian elimination writes v' counts v as a sum of squares, each of one entry and the later ones.
    width, reduced = len(counts), counts.copy()
    for column in range(width):
        pivot = reduced[column, column]
        if pivot < _LEAST_PIVOT:
            return [column]
        reduced[column + 1 :] -= np.outer(reduced[column + 1 :, column] / pivot, reduced[column])

    # Choose the entries from the last to the first, depth first. `room` is what the squares so far leave of
    # the bound. Norms are whole numbers, so the half keeps rounding errors from deciding.
    stack = [(width - 1, np.zeros(width), least - 0.5)]
    steps = 0
    while stack and steps < _MOST_STEPS:
        column, vector, room = stack.pop()
        if column < 0:  # all entries are chosen
            if vector.any() and matters(vector):
                return [int(position) for position in np.flatnonzero(vector)]
            continue
        pivot = reduced[column, column]
        centre = -(reduced[column] @ vector) / pivot
        radius = sqrt(max(0, room) / pivot)
        for entry in range(ceil(centre - radius), floor(centre + radius) + 1):
            extended = vector.copy()
            extended[column] = entry
            stack.append((column - 1, extended, room - pivot * (entry - centre) ** 2))
            steps += 1
    return list(range(width)) if stack else None
