"""A site's derivatives of a Cox model whose baseline hazard all members share.

Nobody has the pooled risk sets. So the baseline is the hazard of the pooled life table, times a free factor
in each of a few bins, and the likelihood is that of a Poisson model of each row's exposure in each bin (Laird
and Olivier 1981). Tied events are exposed to their own time as in Efron's method. θ begins with the bins'
logarithms.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.life_tables import Cell, at_risk, baseline_bins
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.likelihoods import LARGEST_EXPONENT


class PooledTimes:
    """A life table in blocks: the inside of each cell, and its end. Counts are [groups, blocks].

    `weighted` has, for each block with events, the total weight of these and of its exposure.
    """

    def __init__(self, cells: Sequence[Cell], weighted: Sequence[int] = ()) -> None:
        self.cells, self._weighted = cells, np.array(weighted, np.float64).reshape(-1, 2)
        self._starts, self._ends = np.array([(cell.start / MILLION, cell.end / MILLION) for cell in cells]).T
        self._is_tied = np.array([(cell.is_tied, True) for cell in cells]).ravel()
        fates = np.array([cell.groups for cell in cells], np.float64).transpose(2, 1, 0)
        events, censored, last_events, _, entries, _ = fates
        rows = np.array([at_risk(cells, group) for group in range(len(events))], np.float64)
        inside = rows + ~self._is_tied[::2] * (entries - censored) / 2
        self.events = np.stack([events, last_events], axis=2).reshape(len(rows), -1)
        self._exposed = np.stack([inside, rows - events - censored + entries], axis=2).reshape(len(rows), -1)
        self._exposed = np.maximum(self._exposed, np.maximum(self.events, 1))

    @property
    def hazard(self) -> Floats:
        """Each block's events over the rows at risk of an average one."""
        found: Floats = self.events / (self._exposed - np.maximum(self.events - 1, 0) / 2)
        if len(self._weighted):
            events, exposure = np.maximum(self._weighted, 0).T
            found[self.events > 0] = events / np.maximum(exposure, np.maximum(events / 2, 1))
        return found

    @property
    def middles(self) -> Floats:
        """The time in the middle of each block."""
        return np.column_stack([(self._starts + self._ends) / 2, self._ends]).ravel()

    def located(self, times: Floats) -> tuple[NDArray[np.intp], Floats, NDArray[np.bool_]]:
        """Return each time's block, the share of the cell before it, and whether the block is tied."""
        cell = np.minimum(np.searchsorted(self._ends, times), len(self._ends) - 1)
        block = 2 * cell + (times >= self._ends[cell])
        share = (times - self._starts[cell]) / np.maximum(self._ends - self._starts, 1e-300)[cell]
        return block, np.clip(share, 0, 1), self._is_tied[block]

    def failed_before(self, times: Floats) -> Floats:
        """Return one less the Kaplan-Meier estimate of all groups just before each time."""
        events = self.events.sum(axis=0)
        exposed = np.maximum(np.where(self._exposed > 1, self._exposed, self.events).sum(axis=0), 1)
        before = np.append(1, np.cumprod(1 - events / exposed))
        block, share, is_tied = self.located(times)
        earlier = np.where(is_tied, 0, share * np.maximum(events[block] - 1, 0))
        found: Floats = 1 - before[block] * (1 - earlier / exposed[block])
        return found


class Exposures:
    """A site's rows on the scale of the pooled hazard."""

    def __init__(self, cases: Cases, times: PooledTimes, *, is_weighted: bool) -> None:
        self.cases, self.times = cases, times
        block, share, is_tied = times.located(cases.design.outcome)
        tied = np.maximum(times.events[cases.strata, block], 1)
        of_event = (np.where(is_tied, 0.5, share) * (tied - 1) + 1) / tied
        self.block = block
        self._exits = block + np.where(cases.design.y > 0, of_event, np.where(is_tied, 1, share))
        block, share, is_tied = times.located(cases.entry)
        self._entries = np.where(cases.entry < 0, 0, block + np.where(is_tied, 1, share))
        self._bins = [
            (group, 2 * first, 2 * end)
            for group, firsts in enumerate(baseline_bins(times.cells, is_weighted=is_weighted))
            for first, end in zip(firsts, [*firsts[1:], len(times.cells)], strict=False)
        ]
        self.plain = self.integrals(np.ones(times.events.shape[1]))
        within = [
            (cases.strata == group) & (first <= self.block) & (self.block < end)
            for group, first, end in self._bins
        ]
        self.events = np.array(within).reshape(len(within), len(cases)).T * cases.design.y[:, None]

    def weighted(self) -> Floats:
        """Return [blocks with events, 2]: the site's part of what `PooledTimes` has as `weighted`."""
        cases, (groups, blocks) = self.cases, self.times.events.shape
        events, changes = np.zeros((groups, blocks)), np.zeros((groups, blocks + 2))
        np.add.at(events, (cases.strata, self.block), cases.weights * cases.design.y)
        for places, weights in ((self._entries, cases.weights), (self._exits, -cases.weights)):
            share, whole = np.modf(places)
            np.add.at(changes, (cases.strata, whole.astype(np.intp)), weights * (1 - share))
            np.add.at(changes, (cases.strata, whole.astype(np.intp) + 1), weights * share)
        return np.stack([events, changes.cumsum(axis=1)[:, :blocks]], axis=2)[self.times.events > 0]

    def integrals(self, factors: Floats) -> Floats:
        """Return [rows, bins]: the integrals of the hazard times a factor for each block."""
        integrals = np.pad(np.cumsum(self.times.hazard * factors, axis=1), ((0, 0), (1, 0)))
        found = np.zeros((len(self.cases), len(self._bins)))
        for at, (group, first, end) in enumerate(self._bins):
            start, stop = (
                np.interp(np.clip(one, first, end), np.arange(integrals.shape[1]), integrals[group])
                for one in (self._entries, self._exits)
            )
            found[:, at] = np.maximum(stop - start, 0) * (self.cases.strata == group)
        return found


class CommonBaseline:
    """The derivatives at θ."""

    def __init__(self, exposures: Exposures, theta: Floats) -> None:
        cases, bins = exposures.cases, exposures.plain.shape[1]
        self._exposures, self._z = exposures, cases.design.z
        predictor = (self._z @ theta[bins:] + cases.offset)[:, None] + theta[:bins]
        self._rates = cases.weights[:, None] * np.exp(np.minimum(predictor, LARGEST_EXPONENT))
        self._events, self._expected = (
            cases.weights[:, None] * exposures.events,
            self._rates * exposures.plain,
        )

    def gradient(self) -> Floats:
        found: Floats = self.scores().sum(axis=0)
        return found

    def information(self) -> Floats:
        across = self._expected.T @ self._z
        of_terms = (self._z.T * self._expected.sum(axis=1)) @ self._z
        return np.block([[np.diag(self._expected.sum(axis=0)), across], [across.T, of_terms]])

    def scores(self) -> Floats:
        residuals = self._events - self._expected
        return np.hstack([residuals, self._z * residuals.sum(axis=1)[:, None]])

    def with_time(self, g: Floats) -> tuple[Floats, Floats]:
        """Return gradient and information of θ, and then of g [blocks] times 1 and the terms."""
        once, twice = (self._rates * self._exposures.integrals(g**power) for power in (1, 2))
        tested = np.column_stack([np.ones(len(self._z)), self._z])
        residuals = self._events.sum(axis=1) * g[self._exposures.block] - once.sum(axis=1)
        across = np.vstack([once.T @ tested, (self._z.T * once.sum(axis=1)) @ tested])
        matrix = np.block([[self.information(), across], [across.T, (tested.T * twice.sum(axis=1)) @ tested]])
        return np.append(self.gradient(), residuals @ tested), matrix
