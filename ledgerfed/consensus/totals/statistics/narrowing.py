"""Narrows the ranges of a model's terms to its rows, so that a generous codebook changes no fit.

The pieces of a spline, powers and products are nearly collinear, and a range ten times too wide makes that of
a cube a thousand times so. What tells such terms apart would be lost in the rounding of the sums. Rules:
1. a term's *anchor* is the value of its range that is nearest to 0, and its *reach* the greatest distance
   from there;
2. the sum `ranges` counts the rows of each numeric term by how often the reach can be halved and hold them;
3. the fit goes on with each reach halved as often as all rows allow.

Internal: it may change in any release.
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
from ledgerfed.protocol.analysis_plan import Regression, Term
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

HALVINGS: Final = 16
"""A reach is halved fewer times than this, which suffices for the cube of a range 30 times too wide."""


def narrowable_terms(fit: Regression) -> list[int]:
    """Return the positions of the terms whose ranges the fit narrows."""
    return [at for at, term in enumerate(fit.terms) if fit.narrows_ranges and not term.is_indicator]


def ranges_quantity(fit: Regression) -> Quantity:
    """Return the quantity of the sum `ranges`, for a fit with such terms."""
    terms = len(narrowable_terms(fit))
    return Quantity(COUNT, terms * HALVINGS, isqrt(terms) + 1)


def narrow_term(term: Term, halvings: int) -> Term:
    """Return the term with its reach halved so often, rounded up."""
    anchor = min(max(0, term.low), term.high)
    reach = -(-max(term.high - anchor, anchor - term.low) >> halvings)
    return replace(term, low=max(term.low, anchor - reach), high=min(term.high, anchor + reach))


def narrow_ranges(search: Search) -> Generator[Ask, Reply, None]:
    """Give a search the narrower terms, and add their halvings to the context of its asks."""
    fit = search.analysis
    if not (positions := narrowable_terms(fit)):
        return
    (counts,) = (yield from search.ask("ranges", ranges_quantity(fit))).values
    terms = [*fit.terms]
    for at, rows in zip(positions, pieces(counts, HALVINGS), strict=True):
        halvings = next((times for times, count in enumerate(rows) if count), 0)
        terms[at] = narrow_term(terms[at], halvings)
        search.context += (str(halvings),)
    search.analysis = replace(fit, terms=tuple(terms))


def in_written_ranges(theta: Vector, narrow: Sequence[Term], written: Sequence[Term]) -> list[int]:
    """Return the coefficients of the `written` terms with the same predictions; the intercept is first."""
    converted = [*theta]
    for at, (value, inner, outer) in enumerate(zip(theta, narrow, written, strict=False)):
        if inner != outer:
            span = inner.high - inner.low
            converted[at] = value * (outer.high - outer.low) // span
            converted[0] += value * (outer.high + outer.low - inner.high - inner.low) // span
    return converted
