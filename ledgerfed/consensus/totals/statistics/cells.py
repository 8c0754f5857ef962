"""Which levels and bins a plan with flags merges, so that no count below the least cell size is asked for.

Rules:
- in Table 1, a level or a window of bins passes if its flag is raised in every group;
- each group of survival curves has its own cuts, which refine the common ones, so that a common bin's count
  is a sum of the group's own;
- what fails is merged with what passes, never blanked, so no margin gives its count back.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, pairwise

Window = tuple[int, int]
"""The bins from the first up to, but not including, the second."""


def windows(bins: int) -> tuple[Window, ...]:
    """Return the windows whose length is a power of two, and the whole, by length and then by start.

    A window starts at a multiple of its length. So a bin is in at most seven, too few to average out the
    noise of their flags.
    """
    lengths = sorted({bins, *(1 << power for power in range(bins.bit_length()))})
    return tuple(
        (start, start + length) for length in lengths for start in range(0, bins - length + 1, length)
    )


def passing_in_all(flags: Sequence[int], groups: int) -> tuple[bool, ...]:
    """Return for each cell whether it is raised in every group; `flags` run by group first."""
    cells = len(flags) // groups
    return tuple(all(flags[cell::cells]) for cell in range(cells))


def cuts(windows: Sequence[Window], passing: Sequence[bool], bins: int) -> tuple[int, ...]:
    """Return the cuts from 0 to `bins` between which a passing window lies; none if no window passes.

    The next cut is the first end of a passing window that starts at or after the cut before.
    """
    found = [0]
    for end, start in sorted((b, a) for (a, b), passes in zip(windows, passing, strict=True) if passes):
        if start >= found[-1]:
            found.append(end)
    return (*found[:-1], bins) if found[1:] else ()


def common_cuts(passing: Sequence[Sequence[Window]], bins: int, *, to_the_end: bool) -> tuple[int, ...]:
    """Return the cuts on which groups are compared, given each group's `passing` windows, one at least.

    The next cut is the first before which every group that has a window left has one. With `to_the_end`, they
    stop as soon as one group has none left, and the last becomes `bins`.
    """
    found = [0]
    while True:
        left = [[end for start, end in own if start >= found[-1]] for own in passing]
        if to_the_end and not all(left):
            return (*found[:-1], bins)
        if not any(left):
            return tuple(found)
        found.append(max(min(ends) for ends in left if ends))


def own_cuts(passing: Sequence[Window], common: Sequence[int]) -> tuple[int, ...]:
    """Return a group's cuts: each common bin is cut by its `passing` windows, until one holds none."""
    found = [0]
    for first, last in pairwise(common):
        within = [(start, end) for start, end in passing if first <= start and end <= last]
        found += cuts(within, [True] * len(within), last)[1:]
    return tuple(found)


def cells_of_bins(found: Sequence[int]) -> tuple[int, ...]:
    """Return the cell of each bin, given the cuts."""
    return tuple(cell for cell, (start, end) in enumerate(pairwise(found)) for _ in range(start, end))


def cells_of_levels(passing: Sequence[bool]) -> tuple[int, ...]:
    """Return the cell of each level; none if no level passes.

    A failed level joins the nearest passing one before it, or else the first, so that grades stay in order.
    """
    if not any(passing):
        return ()
    return tuple(max(passed - 1, 0) for passed in accumulate(map(int, passing)))
