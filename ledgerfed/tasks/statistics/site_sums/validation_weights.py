"""A site's outcomes at the horizon of a validation, and their censoring weights.

Rules:
- the outcome is an event up to and at the horizon. A row that is censored before it has the weight 0, and
  other rows of its stratum stand for it;
- those are the site's own (`data.censoring`). If rows are censored and none was followed to the horizon, the
  site is short, and has no weights of its own;
- given a life table of all sites (`consensus.totals.statistics.validation.follow_up`), they are all sites';
- where cases recur, only a site's earliest are in that table, and all of a short site. Later ones keep the
  site's own weights, since their censoring differs.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.validation.follow_up import CELLS, TIME_BINS
from ledgerfed.data.censoring import censoring_weights, runs_by_entry
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.tasks.statistics.rows import Rows

HEAVY_WEIGHT: Final = 10
"""Cases that stand for more than so many are counted, since a few of them can decide a figure."""
_DIGITS: Final = 9
"""A time at a bin's edge stays there, whatever the error of its float."""
_FOLLOWED_CELL: Final = CELLS - 1
"""The life table's cell of the rows that were followed to the horizon."""


@dataclass(frozen=True, eq=False)
class WeightedOutcomes:
    """The outcomes of n complete rows.

    Attributes:
        y: 1 for an event, else 0 [n].
        weights: the censoring weights [n].
        is_used: which rows [n] the weights stand for.
        in_table: which rows [n] belong in a life table of all sites.
        cell: each row's cell [n] in such a table.
        is_short: whether the site followed nobody to the horizon, and lost somebody before it.
    """

    y: Floats
    weights: Floats
    is_used: Booleans
    in_table: Booleans
    cell: NDArray[np.intp]
    is_short: bool = False

    def follow_up_counts(self) -> list[int]:
        """Return 1 if the site has rows, its rows if it is short, and its heavy ones."""
        heavy = self.is_used & self.in_table & (self.weights > HEAVY_WEIGHT)
        return [int(len(self.y) > 0), len(self.y) if self.is_short else 0, int(heavy.sum())]

    def life_table(self) -> list[int]:
        """Return the site's rows in each cell."""
        return [*map(int, np.bincount(self.cell[self.in_table], minlength=CELLS))]

    def pooled(self, life_table: Sequence[int]) -> WeightedOutcomes:
        """Return the outcomes with the weights of all sites' Kaplan-Meier estimate of the censoring."""
        rows = np.array(life_table, np.float64)
        if not rows[-1]:  # no site followed anybody to the horizon
            return replace(self, is_used=self.is_used & ~self.in_table)
        is_censored = np.arange(CELLS) % 2 == 1
        remaining = rows[::-1].cumsum()[::-1]
        staying = np.cumprod(1 - np.where(is_censored, rows / remaining, 0))
        weights = np.where(is_censored, 0, 1 / staying)[self.cell]
        return replace(
            self, weights=np.where(self.in_table, weights, self.weights), is_used=self.is_used | self.in_table
        )


def weigh_outcomes(plan: AnalysisPlan, analysis: Validation, rows: Rows) -> WeightedOutcomes:
    """Return the outcomes of complete rows, with the site's own weights."""
    event = rows.values[analysis.outcome]
    if analysis.time is None or analysis.horizon is None:  # nobody is censored
        every_row = np.ones(len(rows), np.bool_)
        return WeightedOutcomes(
            y=event,
            weights=np.ones(len(rows)),
            is_used=every_row,
            in_table=every_row,
            cell=np.full(len(rows), _FOLLOWED_CELL),
        )

    time = numbers_of(rows.values[analysis.time], plan.variable(analysis.time))
    followed = time / (analysis.horizon / MILLION)  # as a share of the horizon
    # After a competing event the outcome is known, so such a row is not censored.
    any_event = event
    if analysis.competing is not None:
        any_event = np.maximum(event, rows.values[analysis.competing])
    has_ended = np.where(followed <= 1, any_event, 0)
    since_entry: Floats = np.zeros(len(rows))
    if analysis.since_entry is not None:
        since_entry = numbers_of(rows.values[analysis.since_entry], plan.variable(analysis.since_entry))

    weights, is_used = censoring_weights(has_ended, np.minimum(followed, 1), since_entry)
    is_short = bool((followed < 1).all() and not has_ended.all())
    if is_short:  # it has no weights of its own, so all its rows need those of the life table
        is_used = np.zeros(len(rows), np.bool_)
    in_table = np.full(len(rows), is_short)
    earliest_rows = next(runs_by_entry(since_entry), np.zeros(0, np.intp))
    in_table[earliest_rows] = True

    time_bin = np.clip(np.ceil(np.round(followed * TIME_BINS, _DIGITS)), 1, TIME_BINS).astype(np.intp) - 1
    # Each bin has a cell for the rows that ended in it, and then one for those that were censored.
    cell = np.select([has_ended == 1, followed < 1], [2 * time_bin, 2 * time_bin + 1], _FOLLOWED_CELL)
    return WeightedOutcomes(
        y=np.where(followed <= 1, event, 0),
        weights=weights,
        is_used=is_used,
        in_table=in_table,
        cell=cell,
        is_short=is_short,
    )
