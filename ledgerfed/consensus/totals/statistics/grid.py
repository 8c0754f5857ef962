"""The sum `grid`, from which a result computes a model's adjusted means, as R's emmeans does.

Rules:
- each numeric term is held at its mean over the rows, by any frequencies; one of 0 and 1 at one half;
- where each member has its own intercept, the means are over the members, who count alike. A member with
  fewer than `min_cell` patients counts in proportion, so that no patient weighs much;
- beside the pooled sums, such a mean would show the own figures of fewer than `min_sites` members. Then each
  counts by its information, as in a pooled mean;
- an intercept that is infinite, or that a conditional fit has not estimated, has no mean.

The table's `level` is the mean linear predictor of the members at their `centre`, a value of each term.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import Table, figure, pieces
from ledgerfed.consensus.totals.statistics.linear import ONE, Matrix, Vector, applied, over, times
from ledgerfed.consensus.totals.statistics.user_units import UserUnits
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Regression, Term

_ROUNDING_BITS: Final = 20
"""A mean and a mean square count as equal within a share of 2 to the minus this."""


def grid_sizes(fit: Regression, *, has_level: bool, directions: int) -> dict[str, int]:
    """Return how many real numbers each part has; a model for repeated measures has `directions`."""
    width = len(fit.terms)
    return {
        "moments": 2 * sum(not term.is_indicator for term in fit.terms),
        "level": (2 + width) * has_level,
        "spreads": (1 + directions) * (1 + width) * has_level,
    }


@dataclass(frozen=True, slots=True, kw_only=True)
class Grid:
    """Reads the totals of a `fit` on so many `rows`.

    `inverse` is the coefficients' covariance at the members' weights, and `factor` that of the `spreads`.
    `scale` takes the moments to a mean weight of 1.
    """

    fit: Regression
    units: UserUnits
    rows: int
    scale: int
    inverse: Matrix
    factor: int

    def table(self, parts: Mapping[str, Vector]) -> Table:
        """Return the table's key `grid`."""
        numeric = [term for term in self.fit.terms if not term.is_indicator]
        values = []
        for term, (total, squares) in zip(numeric, pieces(parts.get("moments", ()), 2), strict=True):
            mean, mean_square = (times(self.scale, moment) // self.rows for moment in (total, squares))
            values.append(figure(1, 2) if _is_zero_or_one(term, mean, mean_square) else _in_range(term, mean))
        table: Table = {"values": values}

        weight, level, *centre = parts.get("level", (0, 0))
        if weight > 0:
            table["level"] = self.units.level(over(level, weight))
            table["centre"] = [
                _in_range(term, over(total, weight))
                for term, total in zip(self.fit.terms, centre, strict=True)
            ]
            table["spreads"] = [
                self._spread(own, weight) for own in pieces(parts["spreads"], 1 + len(centre))
            ]
        return table

    def _spread(self, totals: Vector, weight: int) -> list[str]:
        """Return the level's variance and its covariance with each coefficient, or a derivative of these."""
        variance = over(over(times(self.factor, totals[0]), weight), weight)
        covariances = (over(times(self.factor, value), weight) for value in applied(self.inverse, totals[1:]))
        return [self.units.square(variance), *map(self.units.with_level, range(len(totals) - 1), covariances)]


def _is_zero_or_one(term: Term, mean: int, mean_square: int) -> bool:
    """Return whether a term's mean equals that of its square, given both for its scaled values."""
    span, ends = term.high - term.low, term.high + term.low
    first = 2 * MILLION * (span * mean + ends * ONE)
    second = span * span * mean_square + 2 * span * ends * mean + ends * ends * ONE
    return abs(second - first) << _ROUNDING_BITS < first


def _in_range(term: Term, scaled: int) -> str:
    """Return a term's value in the user's units."""
    if term.is_indicator:
        return figure(scaled, ONE)
    return figure(scaled * (term.high - term.low) + ONE * (term.high + term.low), 2 * MILLION * ONE)
