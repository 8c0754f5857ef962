"""Narrows the ranges of a model's terms to its rows, so that a generous codebook changes no fit.

The pieces of a spline, powers and products are nearly collinear, and a range ten times too wide makes that of
a cube a thousand times so. What tells such terms apart would be lost in the rounding of the sums. Rules:
1. the sum `ranges` counts the rows of each numeric term in equal bins of its range;
2. each range shrinks to its first and last bin with rows;
3. that is repeated, a few times at most, while any range has shrunk to a quarter or less.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from dataclasses import replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.linear import Vector
from ledgerfed.consensus.totals.statistics.newton import Search
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import Regression, Term
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

BINS: Final = 32
_MOST_SUMS: Final = 3
"""Enough for the cube of a range that is 30 times too wide."""


def narrowable_terms(fit: Regression) -> list[int]:
    """Return the positions of the terms whose ranges the fit narrows."""
    return [at for at, term in enumerate(fit.terms) if fit.narrows_ranges and not term.is_indicator]


def ranges_quantity(fit: Regression) -> Quantity:
    """Return the quantity of the sum `ranges`, for a fit with such terms."""
    terms = len(narrowable_terms(fit))
    return Quantity(COUNT, terms * BINS, isqrt(terms) + 1)


def narrow_ranges(search: Search) -> Generator[Ask, Reply]:
    """Give a search the narrower terms, and add the ends of their ranges to the context of its asks."""
    fit, context = search.analysis, search.context
    if not (positions := narrowable_terms(fit)):
        return
    terms = [*fit.terms]
    for _ in range(_MOST_SUMS):
        (counts,) = (yield from search.ask("ranges", ranges_quantity(fit))).values
        has_shrunk_much = False
        for at, rows in zip(positions, pieces(counts, BINS), strict=True):
            wide, narrow = terms[at], _shrink(terms[at], rows)
            has_shrunk_much |= 4 * (narrow.high - narrow.low) <= wide.high - wide.low
            terms[at] = narrow
        search.context = (
            *context,
            *(str(end) for at in positions for end in (terms[at].low, terms[at].high)),
        )
        if not has_shrunk_much:
            break
    search.analysis = replace(fit, terms=tuple(terms))


def _shrink(term: Term, rows: Sequence[int]) -> Term:
    filled, span = [at for at, count in enumerate(rows) if count], term.high - term.low
    if not filled:
        return term
    empty_below, empty_above = filled[0], BINS - 1 - filled[-1]
    return replace(
        term, low=term.low + span * empty_below // BINS, high=term.high - span * empty_above // BINS
    )


def in_written_ranges(theta: Vector, narrow: Sequence[Term], written: Sequence[Term]) -> list[int]:
    """Return the coefficients of the `written` terms with the same predictions; the intercept is first."""
    converted = [*theta]
    for at, (value, inner, outer) in enumerate(zip(theta, narrow, written, strict=False)):
        if inner != outer:
            span = inner.high - inner.low
            converted[at] = value * (outer.high - outer.low) // span
            converted[0] += value * (outer.high + outer.low - inner.high - inner.low) // span
    return converted
