"""What a model with an intercept for each member must know of the members, from rules 13 on.

Rules:
- estimating K intercepts from N rows makes logistic slopes too large by about K / N of themselves, and so by
  about K / sqrt(N) standard errors. Below 25 K² rows, members use the conditional likelihood instead;
- weighted rows have no such likelihood. With fewer than 20 K of them, or K² / 4, the fit ends;
- a term that is constant at every member, and differs between them, ends the fit.
"""

from __future__ import annotations

from collections.abc import Generator
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.linear import ONE, Matrix, widened
from ledgerfed.consensus.totals.statistics.newton import Search
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, Regression
from ledgerfed.protocol.statistics.fit_methods import FIXED
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity
from ledgerfed.protocol.versions import Rules

_ROWS_FOR_PLAIN_FIT: Final = 25
_FEWEST_WEIGHTED_ROWS: Final = 20
_ROUNDING_BITS: Final = 28
"""A term's variance over all rows, in scaled units, counts as 0 up to 2 to the minus this."""


def is_logistic_within_sites(fit: Regression, rules: Rules) -> bool:
    """Return whether the size of the members decides how a model is fitted."""
    return rules.compares_within_sites and fit.family == BINOMIAL and fit.methods.site_effects == FIXED


def may_be_conditional(fit: Regression, rules: Rules) -> bool:
    """Return whether a model's asks have a number, after the ranges, that is 1 for the conditional fit."""
    return is_logistic_within_sites(fit, rules) and not fit.is_weighted


def needs_conditional_fit(rows: int, members: int) -> bool:
    """Return whether members are too small to estimate their intercepts."""
    return members > 1 and rows < _ROWS_FOR_PLAIN_FIT * members * members


def has_too_few_weighted_rows(cases: int, members: int) -> bool:
    """Return whether a weighted logistic model would be too far off; the `cases` have 128 places."""
    return members > 1 and 4 * cases < members * max(4 * _FEWEST_WEIGHTED_ROWS, members) * ONE


def find_term_of_sites(search: Search, matrix: Matrix, rows: int) -> Generator[Ask, Reply, int | None]:
    """Return the first term that differs only between members; `matrix` is the first, within members."""
    if not (search.rules.compares_within_sites and search.analysis.methods.site_effects == FIXED):
        return None
    # A term without information may also be constant in all rows, or vary only at members without events.
    flat = [term for term in range(len(search.analysis.terms)) if matrix[term][term] <= search.floor().least]
    if not flat:
        return None
    size = len(flat)
    quantities = Quantity(COUNT, size, isqrt(size) + 1), Quantity(REAL, 2 * size, isqrt(2 * size) + 1)
    reply = yield from search.ask("constant", *quantities, at=[term * ONE for term in flat])
    members_where_it_varies, moments = reply.values[0], pieces(widened(reply.values[1]), 2)
    for term, members, (total, squares) in zip(flat, members_where_it_varies, moments, strict=True):
        variance = (squares - total * total // (rows * ONE)) // rows
        if not members and variance > ONE >> _ROUNDING_BITS:
            return term
    return None
