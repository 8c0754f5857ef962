"""The stepwise search for the order of an ARIMA (Hyndman & Khandakar 2008, J. Statistical Software 27).

Rules:
- the search begins with AR(1), AR(2) and the moving averages, and moves on to the best neighbour while the
  AICc falls. Candidates are fitted roughly, starting from the best so far, and only the chosen one exactly;
- all candidates are compared on the same values: if some difference once more than others, the first value
  of every run does not count for any of them;
- a drift costs what it does in the BIC: AICc gives one to every sixth random walk, and its error grows
  with the horizon;
- an order that cannot be fitted, or has a root on the unit circle, takes no part.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.arma_likelihood import TOLERANCE, Estimates, fit_likelihood
from ledgerfed.tasks.forecast.families.orders import ROWS_PER_COEFFICIENT, Order, aicc, near_unit_root

_ROUGH: Final = 0.3
"""A rough fit ends when its next step promises to lower the AICc by less than this."""


def best_order(family: str, y: Floats, candidates: Sequence[Order]) -> tuple[Order, Estimates]:
    """Return the best of the `candidates` that the search reaches for y float64 [T], and its fit.

    Raises:
        FitError: none can be fitted; the message has the first reason.
    """
    most = max(order.d for order in candidates)
    scores: dict[Order, float] = {}
    fits: dict[Order, Estimates] = {}
    reasons: list[str] = []

    def attempt(order: Order, tolerance: float) -> Estimates | None:
        near = min((other for other in fits if other.d == order.d), key=scores.__getitem__, default=None)
        try:
            fit = fit_likelihood(y, order, tolerance, fits[near] if near else None)
            scores[order], fits[order] = _score(order, fit, most), fit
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


def _score(order: Order, fit: Estimates, most: int) -> float:
    """Return the AICc of a fit among orders with up to `most` differences; FitError: it takes no part."""
    if near_unit_root(fit.ar, fit.ma, reverting=order.d == most):
        raise FitError(f"ARIMA{order} has a root on the unit circle")
    criterion, rows = fit.criterion, fit.rows
    if order.d < most:
        criterion, rows = criterion - fit.opening, rows - fit.runs
    if rows < ROWS_PER_COEFFICIENT * order.size:
        raise FitError(f"ARIMA{order} has too many coefficients for {rows} values")
    return aicc(criterion, rows, order.size + 1) + order.drift * (math.log(rows) - 2)


def _beside(one: Order, other: Order) -> bool:
    """Return whether two orders differ by one term, or by a term that has become one of another kind."""
    p, d, q = one.p - other.p, one.d - other.d, one.q - other.q
    if d:  # a difference takes the place of an autoregressive root, or a moving average all but undoes it
        return (p, q) in ((-d, 0), (0, d)) and not one.drift
    if one.drift != other.drift:
        return not p and not q
    return abs(p) + abs(q) == 1 or (abs(p) == 1 and p == -q)


def _first(order: Order) -> bool:
    """Return whether the search begins with an order."""
    terms = (order.p, order.q)
    return terms == (0, 1) or (terms in ((1, 0), (2, 0), (0, 2), (0, 3)) and not order.drift and not order.d)
