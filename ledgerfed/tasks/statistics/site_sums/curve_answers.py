"""A site's answers for survival curves and cumulative incidence, with or without weights.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

import numpy as np

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.adjusted_curves import (
    CENSORED,
    COMPETING,
    EVENT,
    MOST_ENTRIES,
    entries_of,
)
from ledgerfed.consensus.totals.statistics.life_tables import cells_from_numbers
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves
from ledgerfed.tasks.statistics.levels import numbers_of
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cases import Cases, complete_rows, plain_cases, propensity_weights
from ledgerfed.tasks.statistics.site_sums.counts import Sums, grouped
from ledgerfed.tasks.statistics.site_sums.follow_up import FollowUp


@dataclass(frozen=True, slots=True, eq=False)
class CurveRows:
    """The `rows` that are complete for some `curves`; `left_out` others have passed the filters."""

    plan: AnalysisPlan
    curves: Curves
    rows: Rows
    left_out: int

    @classmethod
    def of(cls, plan: AnalysisPlan, curves: Curves, rows: Rows) -> CurveRows:
        """Return those among a site's rows."""
        return cls(plan, curves, *complete_rows(plan, curves, rows))

    @property
    def followed(self) -> FollowUp:
        """The rows until an event of either kind."""
        time, by = self._numbers(self.curves.time), self.curves.by
        return FollowUp(time, self._fates != CENSORED, grouped(self.rows, by)[1], self.plan.groups(by))

    @property
    def treatment(self) -> Cases:
        """The rows as cases of the propensity model."""
        assert self.curves.propensity is not None
        return plain_cases(self.plan, self.curves.propensity, self.curves.subset, self.rows, self.left_out)

    def life(self, numbers: Sequence[int]) -> Sums:
        """Return the answer to `life`."""
        followed, sizes = self.followed, [int(len(self.rows) > 0), self.rows.patients]
        counts = [self.left_out, *sizes] if self.plan.rule_set.counts_sites else [self.left_out]
        return [followed.fates(numbers), counts, *(() if self.curves.is_adjusted else followed.log_rank())]

    def fates(self, numbers: Iterator[int]) -> Sums:
        """Return the answer to `fates`; `numbers` are a propensity, the life table, and the part's number."""
        weights, capped = self._weights(numbers)
        followed = self.followed
        cells = cells_from_numbers(numbers, followed.groups)
        asked = entries_of(self.curves, cells)[next(numbers) * MOST_ENTRIES :][:MOST_ENTRIES]
        ends = np.array([cell.end / MILLION for cell in cells])
        cell = np.minimum(np.searchsorted(ends, followed.time), len(ends) - 1)
        sums = np.zeros((followed.groups, len(ends), 2, 3, 3))
        place = followed.group, cell, (followed.time == ends[cell]) * 1, self._fates
        np.add.at(sums, place, weights[:, None] ** np.arange(3))
        found = sums[tuple(np.array(asked, np.intp).T)]
        of_weights: Sums = [found[:, 1:].ravel().tolist(), [capped]] if self.curves.is_weighted else []
        return [found[:, 0].astype(np.intp).tolist(), *of_weights]

    @property
    def _fates(self) -> np.typing.NDArray[np.intp]:
        values, competing = self.rows.values, self.curves.competing
        others = CENSORED if competing is None else np.where(values[competing] == 1, COMPETING, CENSORED)
        return np.where(values[self.curves.event] == 1, EVENT, others)

    def _numbers(self, name: str) -> Floats:
        return numbers_of(self.rows.values[name], self.plan.variable(name))

    def _weights(self, numbers: Iterator[int]) -> tuple[Floats, int]:
        """Return the weights as shares of the largest possible, and how many were capped."""
        curves = self.curves
        if curves.propensity is not None:
            theta = [number / (1 << UNIT_BITS) for number in islice(numbers, len(curves.propensity.terms))]
            return propensity_weights(self.treatment, np.array(theta), curves.estimand)
        if curves.weights is not None:
            return self._numbers(curves.weights.name) / (curves.weights.high / MILLION), 0
        return np.ones(len(self.rows)), 0
