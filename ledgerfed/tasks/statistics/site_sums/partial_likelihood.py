"""A site's derivatives of Cox's partial likelihood, with strata, delayed entry, weights and Efron's ties.

A row is at risk after its entry and up to its time. The l-th of m tied events, from 0, has the risk set
without the share l/m of each of the m, and their mean weight (Therneau and Grambsch 2000, chapters 3 and 7).
"""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.statistics.site_sums.cases import Cases

_Indices = NDArray[np.intp]
_LEAST_WEIGHT: Final = 1e-300
"""Keeps the logarithm of a weight finite."""


class RiskSets:
    """Which of a site's rows are at risk at each of its event times, in all strata.

    A row's times are a run, which a few nodes of a binary tree cover. So sums take O(n log n), and since
    nothing is subtracted at an entry, no digit cancels.

    Attributes:
        event_rows: the rows with an event [events], by stratum and then by time.
        time_of_event: the number of each event's time [events]; each stratum has times of its own.
        first_events: the position of each time's first event [times].
        ties: the number of events at each time [times].
    """

    def __init__(self, cases: Cases) -> None:
        self.cases = cases

        # Entries and exits become ranks on one axis, on which the strata follow each other.
        _, stratum = np.unique(cases.strata, return_inverse=True)
        times = np.unique(cases.design.outcome)
        stratum_start = stratum * (len(times) + 1)
        exits = stratum_start + np.searchsorted(times, cases.design.outcome, side="right")
        entries = stratum_start + np.searchsorted(times, cases.entry, side="right")

        event_rows = np.flatnonzero(cases.design.y > 0)
        self.event_rows = event_rows[np.argsort(exits[event_rows], kind="stable")]
        event_times, self.first_events, self.time_of_event = np.unique(
            exits[self.event_rows], return_index=True, return_inverse=True
        )
        self.ties = np.bincount(self.time_of_event)
        rank_among_ties = np.arange(len(self.event_rows)) - self.first_events[self.time_of_event]
        self._efron_shares = rank_among_ties / self.ties[self.time_of_event]

        starts = np.searchsorted(event_times, entries, side="right")
        ends = np.searchsorted(event_times, exits, side="right")
        self._row_nodes = _cover_runs(starts, ends, len(event_times))
        self._time_nodes = _find_ancestors(len(event_times))
        self._event_risks = np.ones((len(self.event_rows), 1))

    def with_risks(self, log_risks: Floats) -> RiskSets:
        """Return the sets in which a row counts with its risk [n], as a share of the largest in each set."""
        row_nodes = self._row_nodes
        time_nodes = self._time_nodes
        largest_at_node = np.full(row_nodes.shape[1], -np.inf)
        np.maximum.at(largest_at_node, row_nodes.col, log_risks[row_nodes.row])
        largest_at_time = np.full(time_nodes.shape[0], -np.inf)
        np.maximum.at(largest_at_time, time_nodes.row, largest_at_node[time_nodes.col])

        # No exponent is positive, so nothing overflows at any θ.
        sets = copy(self)
        sets._row_nodes = row_nodes.copy()
        sets._row_nodes.data = np.exp(log_risks[row_nodes.row] - largest_at_node[row_nodes.col])
        sets._time_nodes = time_nodes.copy()
        sets._time_nodes.data = np.exp(largest_at_node[time_nodes.col] - largest_at_time[time_nodes.row])
        sets._event_risks = np.exp(log_risks[self.event_rows] - largest_at_time[self.time_of_event])[:, None]
        return sets

    def at_risk(self, values: Floats) -> Floats:
        """Return for each event the sum of the rows' values [n, k] in its risk set."""
        of_ties = np.add.reduceat(self._event_risks * values[self.event_rows], self.first_events)
        of_whole_set = (self._time_nodes @ (self._row_nodes.T @ values))[self.time_of_event]
        sums: Floats = of_whole_set - self._efron_shares[:, None] * of_ties[self.time_of_event]
        return sums

    def exposed(self, values: Floats) -> Floats:
        """Return for each row the sum of the events' values [events, k] in whose risk sets it is."""
        by_time = np.add.reduceat(values, self.first_events)
        sums: Floats = self._row_nodes @ (self._time_nodes.T @ by_time)
        # A tied event is only in part in the risk sets of its own time.
        missed_by_time = np.add.reduceat(values * self._efron_shares[:, None], self.first_events)
        sums[self.event_rows] -= self._event_risks * missed_by_time[self.time_of_event]
        return sums


class PartialLikelihood:
    """The derivatives at θ [d] of the terms `z` [n, d]."""

    def __init__(self, sets: RiskSets, z: Floats, theta: Floats) -> None:
        cases = sets.cases
        self._sets = sets
        self._has_no_events = not len(sets.event_rows)
        if self._has_no_events:
            self._z = z * 0
            return
        self._z = z - z.mean(axis=0)  # or digits cancel
        log_risks = self._z @ theta + cases.offset + np.log(np.maximum(cases.weights, _LEAST_WEIGHT))
        self._sets = sets.with_risks(log_risks)

        # For each event: the terms' means in its risk set, the mean weight of its ties, and its hazard.
        sums = self._sets.at_risk(np.column_stack([np.ones(len(z)), self._z]))
        self._means = sums[:, 1:] / sums[:, :1]
        weight_by_time = np.bincount(sets.time_of_event, cases.weights[sets.event_rows])
        self._weights = (weight_by_time / sets.ties)[sets.time_of_event]
        self._hazard = self._weights / sums[:, 0]

    def gradient(self) -> Floats:
        return self._weigh_gradient(1.0)

    def information(self) -> Floats:
        return self._weigh_information(1.0)

    def scores(self) -> Floats:
        if self._has_no_events:
            return self._z
        sets = self._sets
        moments = np.column_stack([np.ones(len(self._means)), self._means])
        exposed = sets.exposed(self._hazard[:, None] * moments)
        scores: Floats = exposed[:, 1:] - self._z * exposed[:, :1]
        scores[sets.event_rows] += sets.cases.weights[sets.event_rows, None] * self._compare_events()
        return scores

    def event_residuals(self) -> Floats:
        """Return each event's Schoenfeld residuals [events, d], times the root of its weight."""
        events = self._sets.event_rows
        if self._has_no_events:
            return self._z[events]
        return np.sqrt(self._sets.cases.weights[events, None]) * self._compare_events()

    def _compare_events(self) -> Floats:
        # Tied events have no order, so each is compared with the average of their risk sets' means.
        sets = self._sets
        means = (np.add.reduceat(self._means, sets.first_events) / sets.ties[:, None])[sets.time_of_event]
        residuals: Floats = self._z[sets.event_rows] - means
        return residuals

    def with_time(self, transform: Callable[[Floats], Floats]) -> tuple[Floats, Floats]:
        """Return gradient and information of the terms, and then of them times a function of time."""
        g = transform(self._sets.cases.design.outcome[self._sets.event_rows])
        plain, mixed, squared = (self._weigh_information(g**power) for power in range(3))
        gradient = np.append(self._weigh_gradient(1.0), self._weigh_gradient(g))
        return gradient, np.block([[plain, mixed], [mixed, squared]])

    def _weigh_gradient(self, g: Floats | float) -> Floats:
        """Return the gradient in which each event's part is multiplied by g [events]."""
        if self._has_no_events:
            return np.zeros(self._z.shape[1])
        events = self._sets.event_rows
        return np.asarray(
            (g * self._sets.cases.weights[events]) @ self._z[events] - (g * self._weights) @ self._means
        )

    def _weigh_information(self, g: Floats | float) -> Floats:
        """Return the information in which each event's part is multiplied by g [events]."""
        if self._has_no_events:
            return np.zeros((self._z.shape[1],) * 2)
        expected = self._sets.exposed((g * self._hazard)[:, None])[:, 0]
        second_moments = (self._z.T * expected) @ self._z
        squared_means = (self._means.T * (g * self._weights)) @ self._means
        information: Floats = second_moments - squared_means
        return information


def _cover_runs(starts: _Indices, ends: _Indices, leaves: int) -> Any:
    """Return the sparse matrix [runs, nodes] of the nodes that cover each run; leaf t is node leaves + t."""
    runs = np.arange(len(starts))
    low, high = starts + leaves, ends + leaves
    places = [(runs[:0], runs[:0])]  # so that there is something to concatenate without any event
    # This climbs a segment tree, in which node i has the children 2i and 2i + 1.
    while (low < high).any():
        is_open = low < high
        runs, low, high = runs[is_open], low[is_open], high[is_open]
        # The parent of a node at an odd end reaches beyond the run, so the node itself is taken.
        is_low_odd = low % 2 == 1
        is_high_odd = high % 2 == 1
        places.append((runs[is_low_odd], low[is_low_odd]))
        places.append((runs[is_high_odd], high[is_high_odd] - 1))
        low, high = (low + 1) // 2, high // 2
    return _mark_places(places, (len(starts), 2 * leaves))


def _find_ancestors(leaves: int) -> Any:
    """Return the sparse matrix [leaves, nodes] of each leaf's node and of those above it."""
    times = np.arange(leaves)
    levels = ((times + leaves) >> level for level in range(leaves.bit_length() + 1))
    return _mark_places([(times[nodes > 0], nodes[nodes > 0]) for nodes in levels], (leaves, 2 * leaves))


def _mark_places(places: list[tuple[_Indices, _Indices]], shape: tuple[int, int]) -> Any:
    """Return a sparse matrix with a 1 at each pair of row and column."""
    from scipy.sparse import coo_array

    rows, columns = map(np.concatenate, zip(*places, strict=True))
    return coo_array((np.ones(len(rows)), (rows, columns)), shape)
