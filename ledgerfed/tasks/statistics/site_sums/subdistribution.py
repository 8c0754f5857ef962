"""A site's derivatives of Fine and Gray's (1999) partial likelihood, with Breslow's ties.

A row with a competing event stays at risk. Its weight falls with the Kaplan-Meier curve of censoring, which
each site estimates for each of its strata. Scores take that curve as known, as R's `finegray` does.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.tasks.statistics.site_sums.cases import Cases

_LEAST_EXPONENT: Final = -300.0


class Subdistribution:
    """The derivatives at θ of the terms `z`."""

    def __init__(self, cases: Cases, z: Floats, theta: Floats) -> None:
        assert cases.competing is not None
        self._scores, self._information = np.zeros(z.shape), np.zeros((z.shape[1],) * 2)
        time, is_event = cases.design.outcome, cases.design.y > 0
        for stratum in np.unique(cases.strata[is_event]):
            own = np.flatnonzero(cases.strata == stratum)
            own = own[np.argsort(time[own], kind="stable")]
            centred = z[own] - z[own].mean(axis=0)
            predictor = centred @ theta + cases.offset[own]
            risks = cases.weights[own] * np.exp(np.maximum(predictor - predictor.max(), _LEAST_EXPONENT))
            sets = _RiskSets(time[own], is_event[own], cases.competing[own])
            self._scores[own], information = _derivatives(sets, centred, risks, cases.weights[own])
            self._information += information

    def gradient(self) -> Floats:
        found: Floats = self._scores.sum(axis=0)
        return found

    def information(self) -> Floats:
        return self._information

    def scores(self) -> Floats:
        return self._scores


class _RiskSets:
    """Who is at risk of each event, among rows in the order of their times."""

    def __init__(self, time: Floats, is_event: Booleans, is_competing: Booleans) -> None:
        ends, censored = np.unique(time[~(is_event | is_competing)], return_counts=True)
        later = len(time) - np.searchsorted(time, ends, side="right")
        uncensored = np.append(1.0, np.cumprod(later / (later + censored)))[np.searchsorted(ends, time)]
        self.events = np.flatnonzero(is_event)
        self._at_events = uncensored[self.events, None]
        self._lingering = (is_competing / uncensored)[:, None]
        self._first_at_risk = np.searchsorted(time, time[self.events])
        self._events_until = np.searchsorted(time[self.events], time, side="right")

    def at_risk(self, values: Floats) -> Floats:
        """Return for each event the sum of the rows' values [n, k] in its risk set."""
        lingering = _before(values * self._lingering)[self._first_at_risk]
        found: Floats = _from(values)[self._first_at_risk] + self._at_events * lingering
        return found

    def exposed(self, values: Floats) -> Floats:
        """Return for each row the sum of the events' values [events, k] in whose risk sets it is."""
        later = _from(values * self._at_events)[self._events_until]
        found: Floats = _before(values)[self._events_until] + self._lingering * later
        return found


def _derivatives(sets: _RiskSets, z: Floats, risks: Floats, weights: Floats) -> tuple[Floats, Floats]:
    """Return each row's score, and the information."""
    sums = sets.at_risk(risks[:, None] * np.column_stack([np.ones(len(z)), z]))
    moments, of_events = sums / sums[:, :1], weights[sets.events, None]
    exposed, means = risks[:, None] * sets.exposed(of_events / sums[:, :1] * moments), moments[:, 1:]
    scores = exposed[:, 1:] - z * exposed[:, :1]
    scores[sets.events] += of_events * (z[sets.events] - means)
    return scores, (z * exposed[:, :1]).T @ z - (means * of_events).T @ means


def _before(values: Floats) -> Floats:
    """Return the sums of the first 0, 1, ... rows."""
    return np.pad(values.cumsum(axis=0), ((1, 0), (0, 0)))


def _from(values: Floats) -> Floats:
    """Return the sums from row 0, 1, ... on."""
    return _before(values[::-1])[::-1]
