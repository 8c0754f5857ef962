"""A site's derivatives of Cox's partial likelihood, with strata, delayed entry, weights and Efron's ties.

A row is at risk after its entry and up to its time. The l-th of m tied events, from 0, has the risk set
without the share l/m of each of the m, and their mean weight (Therneau and Grambsch 2000, chapters 3 and 7).
"""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.statistics.site_sums.cases import Cases

_Indices = NDArray[np.intp]


class RiskSets:
    """Which of a site's rows are at risk at each of its event times, in all strata.

    A row's times are a run, which a few nodes of a binary tree cover. So sums take O(n log n), and since
    nothing is subtracted at an entry, no digit cancels.
    """

    def __init__(self, cases: Cases) -> None:
        self.cases, self.died = cases, np.flatnonzero(cases.design.y > 0)
        self.stratum = np.unique(cases.strata, return_inverse=True)[1]
        times = np.unique(cases.design.outcome)
        exits, entries = (
            self.stratum * (len(times) + 1) + np.searchsorted(times, one, side="right")
            for one in (cases.design.outcome, cases.entry)
        )
        self.died = self.died[np.argsort(exits[self.died], kind="stable")]
        keys, self.firsts, self.when = np.unique(exits[self.died], return_index=True, return_inverse=True)
        self.ties = np.bincount(self.when)
        self.share = (np.arange(len(self.when)) - self.firsts[self.when]) / self.ties[self.when]
        starts, ends = (np.searchsorted(keys, one, side="right") for one in (entries, exits))
        self._rows = _cover(starts, ends, len(keys))
        self._times = _ancestors(len(keys))
        self._tied = np.ones((len(self.died), 1))

    def with_risks(self, logs: Floats) -> RiskSets:
        """Return the sets in which a row counts with its risk, as a share of the largest in each set."""
        rows, times, found = self._rows, self._times, copy(self)
        of_nodes, of_times = np.full(rows.shape[1], -np.inf), np.full(times.shape[0], -np.inf)
        np.maximum.at(of_nodes, rows.col, logs[rows.row])
        np.maximum.at(of_times, times.row, of_nodes[times.col])
        found._rows, found._times = rows.copy(), times.copy()
        found._rows.data = np.exp(logs[rows.row] - of_nodes[rows.col])
        found._times.data = np.exp(of_nodes[times.col] - of_times[times.row])
        found._tied = np.exp(logs[self.died] - of_times[self.when])[:, None]
        return found

    def at_risk(self, values: Floats) -> Floats:
        """Return for each event the sum of the rows' values [n, k] in its risk set."""
        tied = np.add.reduceat(self._tied * values[self.died], self.firsts)
        whole = (self._times @ (self._rows.T @ values))[self.when]
        found: Floats = whole - self.share[:, None] * tied[self.when]
        return found

    def exposed(self, values: Floats) -> Floats:
        """Return for each row the sum of the events' values [events, k] in whose risk sets it is."""
        found: Floats = self._rows @ (self._times.T @ np.add.reduceat(values, self.firsts))
        found[self.died] -= self._tied * np.add.reduceat(values * self.share[:, None], self.firsts)[self.when]
        return found


class PartialLikelihood:
    """The derivatives at θ of the terms `z`."""

    def __init__(self, sets: RiskSets, z: Floats, theta: Floats) -> None:
        cases, self._sets = sets.cases, sets
        self._is_empty = not len(sets.died)
        self._z = z * 0 if self._is_empty else z - z.mean(axis=0)  # or digits cancel
        if self._is_empty:
            return
        predictor = self._z @ theta + cases.offset + np.log(np.maximum(cases.weights, 1e-300))
        self._sets = sets.with_risks(predictor)
        sums = self._sets.at_risk(np.column_stack([np.ones(len(z)), self._z]))
        self._means = sums[:, 1:] / sums[:, :1]
        self._weights = (np.bincount(sets.when, cases.weights[sets.died]) / sets.ties)[sets.when]
        self._hazard = self._weights / sums[:, 0]

    def gradient(self) -> Floats:
        return self._gradient(1.0)

    def information(self) -> Floats:
        return self._information(1.0)

    def scores(self) -> Floats:
        if self._is_empty:
            return self._z
        sets, moments = self._sets, np.column_stack([np.ones(len(self._means)), self._means])
        exposed = sets.exposed(self._hazard[:, None] * moments)
        found: Floats = exposed[:, 1:] - self._z * exposed[:, :1]
        means = (np.add.reduceat(self._means, sets.firsts) / sets.ties[:, None])[sets.when]
        found[sets.died] += sets.cases.weights[sets.died, None] * (self._z[sets.died] - means)
        return found

    def with_time(self, transform: Callable[[Floats], Floats]) -> tuple[Floats, Floats]:
        """Return gradient and information of the terms, and then of them times a function of time."""
        g = transform(self._sets.cases.design.outcome[self._sets.died])
        plain, mixed, squared = (self._information(g**power) for power in range(3))
        return np.append(self._gradient(1.0), self._gradient(g)), np.block([[plain, mixed], [mixed, squared]])

    def _gradient(self, g: Floats | float) -> Floats:
        if self._is_empty:
            return np.zeros(self._z.shape[1])
        died = self._sets.died
        return (g * self._sets.cases.weights[died]) @ self._z[died] - (g * self._weights) @ self._means

    def _information(self, g: Floats | float) -> Floats:
        if self._is_empty:
            return np.zeros((self._z.shape[1],) * 2)
        expected = self._sets.exposed((g * self._hazard)[:, None])[:, 0]
        found: Floats = (self._z.T * expected) @ self._z - (self._means.T * (g * self._weights)) @ self._means
        return found


def _cover(starts: _Indices, ends: _Indices, leaves: int) -> Any:
    """Return the sparse matrix [runs, nodes] of the nodes that cover each run; leaf t is node leaves + t."""
    runs, low, high = np.arange(len(starts)), starts + leaves, ends + leaves
    found = [(runs[:0], runs[:0])]
    while (is_open := low < high).any():
        runs, low, high = runs[is_open], low[is_open], high[is_open]
        found += [(runs[low % 2 == 1], low[low % 2 == 1]), (runs[high % 2 == 1], high[high % 2 == 1] - 1)]
        low, high = (low + 1) // 2, high // 2
    return _ones(found, (len(starts), 2 * leaves))


def _ancestors(leaves: int) -> Any:
    """Return the sparse matrix [leaves, nodes] of each leaf's node and of those above it."""
    times = np.arange(leaves)
    levels = ((times + leaves) >> level for level in range(leaves.bit_length() + 1))
    return _ones([(times[nodes > 0], nodes[nodes > 0]) for nodes in levels], (leaves, 2 * leaves))


def _ones(places: list[tuple[_Indices, _Indices]], shape: tuple[int, int]) -> Any:
    from scipy.sparse import coo_array

    rows, columns = map(np.concatenate, zip(*places, strict=True))
    return coo_array((np.ones(len(rows)), (rows, columns)), shape)
