"""The stepwise search for the order of an ARIMA (Hyndman & Khandakar 2008, J. Statistical Software 27).

Rules:
- the search begins with MA(1), MA(2) and AR(1), and moves on to the best neighbour while the AICc
  falls. Candidates are fitted roughly, and only the chosen one exactly;
- all candidates are compared on the same values: if some difference once more than others, the first value
  of every run does not count for any of them;
- an order that cannot be fitted, or has a root on the unit circle, takes no part.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

from ledgerfed.errors import FitError
from ledgerfed.models.arma_likelihood import TOLERANCE, Estimates, fit_likelihood
from ledgerfed.models.orders import ROWS_PER_COEFFICIENT, Order, aicc, near_unit_root
from ledgerfed.series.arrays import Floats

_ROUGH: Final = 0.1
"""A rough fit ends when its next step promises to lower the AICc by less than this."""


def best_order(family: str, y: Floats, candidates: Sequence[Order]) -> tuple[Order, Estimates]:
    """Return the best of the `candidates` that the search reaches for y float64 [T], and its fit.

    Raises:
        FitError: none can be fitted; the message has the first reason.
    """
    most = max(order.d for order in candidates)
    scores: dict[Order, float] = {}
    reasons: list[str] = []

    def attempt(order: Order, tolerance: float) -> Estimates | None:
        try:
            fit, scores[order] = _scored(y, order, most, tolerance)
        except FitError as error:
            reasons.append(str(error))
            scores[order] = math.inf
            return None
        return fit

    waiting = [order for order in candidates if _first(order)]
    while True:
        for order in waiting:
            attempt(order, _ROUGH / max(1, len(y)))
        best = min((order for order in candidates if order in scores), key=scores.__getitem__)
        lost = math.isinf(scores[best])
        waiting = [order for order in candidates if order not in scores and (lost or _beside(order, best))]
        if not waiting and lost:
            raise FitError(f"{family!r} finds no order for so few rows; train on more: {reasons[0]}")
        if not waiting and (fit := attempt(best, TOLERANCE)):
            return best, fit


def _scored(y: Floats, order: Order, most: int, tolerance: float) -> tuple[Estimates, float]:
    """Return the fit and its AICc among orders with up to `most` differences; FitError: it takes no part."""
    fit = fit_likelihood(y, order, tolerance)
    if near_unit_root(fit.ar, fit.ma, reverting=order.d == most):
        raise FitError(f"ARIMA{order} has a root on the unit circle")
    criterion, rows = fit.criterion, fit.rows
    if order.d < most:
        criterion, rows = criterion - fit.opening, rows - fit.runs
    if rows < ROWS_PER_COEFFICIENT * order.size:
        raise FitError(f"ARIMA{order} has too many coefficients for {rows} values")
    return fit, aicc(criterion, rows, order.size + 1)


def _beside(one: Order, other: Order) -> bool:
    """Return whether two orders differ by one term, or by a term that has become one of another kind."""
    p, d, q = one.p - other.p, one.d - other.d, one.q - other.q
    if d:  # a difference takes the place of an autoregressive root
        return p == -d and not q and not one.drift
    if one.drift != other.drift:
        return not p and not q
    return abs(p) + abs(q) == 1 or (abs(p) == 1 and p == -q)


def _first(order: Order) -> bool:
    """Return whether the search begins with an order."""
    terms = (order.p, order.q)
    return terms == (0, 1) or (terms in ((1, 0), (0, 2)) and not order.drift and not order.d)
