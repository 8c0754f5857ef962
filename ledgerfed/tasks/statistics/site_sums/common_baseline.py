"""A site's derivatives of a Cox model whose baseline hazard all members share.

Nobody has the pooled risk sets. So the baseline is the hazard of the pooled life table, times a free factor
in each of a few bins, and the likelihood is that of a Poisson model of each row's exposure in each bin (Laird
and Olivier 1981). Tied events are exposed to their own time as in Efron's method. θ begins with the bins'
logarithms.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.life_tables import Cell, at_risk, baseline_bins
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.likelihoods import LARGEST_EXPONENT

_SHORTEST_CELL: Final = 1e-300
"""Keeps a division by a cell's length defined."""


class PooledTimes:
    """A life table in blocks: block 2i is the inside of cell i, and block 2i + 1 is its end.

    Args:
        cells: those of the pooled life table.
        weighted: for each block with events, the total weight of these and of its exposure.

    Attributes:
        events: the pooled events [groups, blocks].
    """

    def __init__(self, cells: Sequence[Cell], weighted: Sequence[int] = ()) -> None:
        self.cells = cells
        self._weighted = np.array(weighted, np.float64).reshape(-1, 2)
        self._starts, self._ends = np.array([(cell.start / MILLION, cell.end / MILLION) for cell in cells]).T
        # A cell's end is a single time, so its rows are always tied.
        self._is_tied = np.array([(cell.is_tied, True) for cell in cells]).ravel()

        # The fields of `LifeTableCounts`, each as [groups, cells].
        counts = np.array([cell.groups for cell in cells], np.float64).transpose(2, 1, 0)
        events, censored, last_events, _, entries, _ = counts
        groups = len(events)
        self.events = np.stack([events, last_events], axis=2).reshape(groups, -1)

        at_start = np.array([at_risk(cells, group) for group in range(groups)], np.float64)
        # A row that enters or is censored inside a cell is exposed for half of it, unless its rows are tied.
        is_spread = ~self._is_tied[::2]
        inside = at_start + is_spread * (entries - censored) / 2
        at_end = at_start - events - censored + entries
        exposed = np.stack([inside, at_end], axis=2).reshape(groups, -1)
        self._exposed = np.maximum(exposed, np.maximum(self.events, 1))

    @property
    def hazard(self) -> Floats:
        """Each block's events over the rows at risk of an average one, [groups, blocks]."""
        earlier_events = np.maximum(self.events - 1, 0) / 2
        hazard: Floats = self.events / (self._exposed - earlier_events)
        if len(self._weighted):
            events, exposure = np.maximum(self._weighted, 0).T
            least_exposure = np.maximum(events / 2, 1)
            hazard[self.events > 0] = events / np.maximum(exposure, least_exposure)
        return hazard

    @property
    def middles(self) -> Floats:
        """The time in the middle of each block."""
        return np.column_stack([(self._starts + self._ends) / 2, self._ends]).ravel()

    def locate(self, times: Floats) -> tuple[NDArray[np.intp], Floats, NDArray[np.bool_]]:
        """Return each time's block, the share of the cell before it, and whether the block is tied."""
        cell = np.minimum(np.searchsorted(self._ends, times), len(self._ends) - 1)
        is_at_end = times >= self._ends[cell]
        block = 2 * cell + is_at_end
        lengths = np.maximum(self._ends - self._starts, _SHORTEST_CELL)
        share = (times - self._starts[cell]) / lengths[cell]
        return block, np.clip(share, 0, 1), self._is_tied[block]

    def failed_before(self, times: Floats) -> Floats:
        """Return one less the Kaplan-Meier estimate of all groups just before each time."""
        events = self.events.sum(axis=0)
        # `_exposed` is raised to 1 where a group has no rows left, and that 1 must not count here.
        exposed_by_group = np.where(self._exposed > 1, self._exposed, self.events)
        exposed = np.maximum(exposed_by_group.sum(axis=0), 1)
        survival_at_start = np.append(1, np.cumprod(1 - events / exposed))
        block, share, is_tied = self.locate(times)
        # The block's other events are spread evenly over it, unless they are tied.
        earlier_events = np.where(is_tied, 0, share * np.maximum(events[block] - 1, 0))
        failed: Floats = 1 - survival_at_start[block] * (1 - earlier_events / exposed[block])
        return failed


class Exposures:
    """A site's n rows on the scale of the pooled hazard.

    Entries and exits are measured in blocks: 3.5 is halfway through block 3.

    Attributes:
        block: the block in which each row leaves [n].
        baseline_hazards: each row's cumulative pooled hazard in each bin [n, bins].
        events: 1 for the bin of a row's event, and else 0 [n, bins].
    """

    def __init__(self, cases: Cases, times: PooledTimes, *, is_weighted: bool) -> None:
        self.cases = cases
        self.times = times

        # As in Efron's method, the l-th of a block's m events is exposed to the share l / m of it. A tied
        # event has the middle rank, and a tied censored row stays to the block's end.
        self.block, share, is_tied = times.locate(cases.design.outcome)
        events_in_block = np.maximum(times.events[cases.strata, self.block], 1)
        rank = np.where(is_tied, 0.5, share) * (events_in_block - 1) + 1
        share_if_censored = np.where(is_tied, 1, share)
        self._exits = self.block + np.where(cases.design.y > 0, rank / events_in_block, share_if_censored)

        entry_block, entry_share, is_entry_tied = times.locate(cases.entry)
        delayed_entries = entry_block + np.where(is_entry_tied, 1, entry_share)
        self._entries = np.where(cases.entry < 0, 0, delayed_entries)

        # Each bin is its group, its first block, and the block after its last.
        self._bins = [
            (group, 2 * first_cell, 2 * end_cell)
            for group, first_cells in enumerate(baseline_bins(times.cells, is_weighted=is_weighted))
            for first_cell, end_cell in zip(first_cells, [*first_cells[1:], len(times.cells)], strict=False)
        ]
        self.baseline_hazards = self.integrals(np.ones(times.events.shape[1]))
        leaves_in_bin = [
            (cases.strata == group) & (first <= self.block) & (self.block < end)
            for group, first, end in self._bins
        ]
        self.events = np.array(leaves_in_bin).reshape(len(self._bins), len(cases)).T * cases.design.y[:, None]

    def weighted(self) -> Floats:
        """Return [blocks with events, 2]: the site's part of what `PooledTimes` takes as `weighted`."""
        cases = self.cases
        groups, blocks = self.times.events.shape
        events = np.zeros((groups, blocks))
        np.add.at(events, (cases.strata, self.block), cases.weights * cases.design.y)

        # An entry adds a row's weight and an exit removes it: in part in its own block, and wholly from the
        # next one on. An exit can be at the very end of the last block, which needs two further places.
        changes = np.zeros((groups, blocks + 2))
        for places, weights in ((self._entries, cases.weights), (self._exits, -cases.weights)):
            share, whole = np.modf(places)
            block = whole.astype(np.intp)
            np.add.at(changes, (cases.strata, block), weights * (1 - share))
            np.add.at(changes, (cases.strata, block + 1), weights * share)
        exposure = changes.cumsum(axis=1)[:, :blocks]
        return np.stack([events, exposure], axis=2)[self.times.events > 0]

    def integrals(self, factors: Floats) -> Floats:
        """Return [n, bins]: the integrals of the hazard times the `factors` [blocks]."""
        cumulative = np.pad(np.cumsum(self.times.hazard * factors, axis=1), ((0, 0), (1, 0)))
        block_edges = np.arange(cumulative.shape[1])
        integrals = np.zeros((len(self.cases), len(self._bins)))
        for column, (group, first, end) in enumerate(self._bins):
            at_entry = np.interp(np.clip(self._entries, first, end), block_edges, cumulative[group])
            at_exit = np.interp(np.clip(self._exits, first, end), block_edges, cumulative[group])
            integrals[:, column] = np.maximum(at_exit - at_entry, 0) * (self.cases.strata == group)
        return integrals


class CommonBaseline:
    """The derivatives at θ [bins + d]."""

    def __init__(self, exposures: Exposures, theta: Floats) -> None:
        cases = exposures.cases
        bins = exposures.baseline_hazards.shape[1]
        self._exposures = exposures
        self._z = cases.design.z
        predictor = (self._z @ theta[bins:] + cases.offset)[:, None] + theta[:bins]
        # These three are [n, bins].
        self._rates = cases.weights[:, None] * np.exp(np.minimum(predictor, LARGEST_EXPONENT))
        self._events = cases.weights[:, None] * exposures.events
        self._expected = self._rates * exposures.baseline_hazards

    def gradient(self) -> Floats:
        gradient: Floats = self.scores().sum(axis=0)
        return gradient

    def information(self) -> Floats:
        across = self._expected.T @ self._z
        of_terms = (self._z.T * self._expected.sum(axis=1)) @ self._z
        of_bins = np.diag(self._expected.sum(axis=0))
        return np.block([[of_bins, across], [across.T, of_terms]])

    def scores(self) -> Floats:
        residuals = self._events - self._expected
        return np.hstack([residuals, self._z * residuals.sum(axis=1)[:, None]])

    def with_time(self, g: Floats) -> tuple[Floats, Floats]:
        """Return gradient and information of θ, and then of g [blocks] times 1 and the terms."""
        expected_g = self._rates * self._exposures.integrals(g)
        expected_g_squared = self._rates * self._exposures.integrals(g**2)
        tested = np.column_stack([np.ones(len(self._z)), self._z])
        residuals = self._events.sum(axis=1) * g[self._exposures.block] - expected_g.sum(axis=1)
        across = np.vstack([expected_g.T @ tested, (self._z.T * expected_g.sum(axis=1)) @ tested])
        of_tested = (tested.T * expected_g_squared.sum(axis=1)) @ tested
        information = np.block([[self.information(), across], [across.T, of_tested]])
        return np.append(self.gradient(), residuals @ tested), information
