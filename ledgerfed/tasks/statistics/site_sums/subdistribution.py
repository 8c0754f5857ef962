"""A site's derivatives of Fine and Gray's (1999) partial likelihood, with Breslow's ties.

A row with a competing event stays at risk. Its weight falls with the Kaplan-Meier curve of censoring, which
each site estimates for each of its strata. Scores take that curve as known, as R's `finegray` does.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.tasks.statistics.site_sums.cases import Cases

_LEAST_EXPONENT: Final = -300.0
"""Keeps every risk above 0, so that no risk set adds up to 0."""


class Subdistribution:
    """The derivatives at θ [d] of the terms `z` [n, d]."""

    def __init__(self, cases: Cases, z: Floats, theta: Floats) -> None:
        assert cases.competing is not None
        self._scores = np.zeros(z.shape)
        self._information = np.zeros((z.shape[1],) * 2)
        self._event_residuals = [z[:0]]
        time = cases.design.outcome
        is_event = cases.design.y > 0
        for stratum in np.unique(cases.strata[is_event]):
            rows = np.flatnonzero(cases.strata == stratum)
            rows = rows[np.argsort(time[rows], kind="stable")]
            centred = z[rows] - z[rows].mean(axis=0)
            predictor = centred @ theta + cases.offset[rows]
            # Only ratios of risks matter, and as shares of the largest none overflows.
            risks = cases.weights[rows] * np.exp(np.maximum(predictor - predictor.max(), _LEAST_EXPONENT))
            sets = _RiskSets(time[rows], is_event[rows], cases.competing[rows])
            self._scores[rows], information, residuals = _differentiate_stratum(
                sets, centred, risks, cases.weights[rows]
            )
            self._information += information
            self._event_residuals.append(residuals)

    def gradient(self) -> Floats:
        return np.asarray(self._scores.sum(axis=0))

    def information(self) -> Floats:
        return self._information

    def scores(self) -> Floats:
        return self._scores

    def event_residuals(self) -> Floats:
        """Return each event's Schoenfeld residuals [events, d], times the root of its weight."""
        return np.concatenate(self._event_residuals)


class _RiskSets:
    """Who is at risk of each event, among rows in the order of their times.

    With G for the curve of censoring, a row whose competing event was at s has the weight G(t) / G(s) at t.
    """

    def __init__(self, time: Floats, is_event: Booleans, is_competing: Booleans) -> None:
        is_censored = ~(is_event | is_competing)
        censoring_times, censored = np.unique(time[is_censored], return_counts=True)
        later = len(time) - np.searchsorted(time, censoring_times, side="right")
        curve = np.append(1.0, np.cumprod(later / (later + censored)))
        uncensored = curve[np.searchsorted(censoring_times, time)]  # G just before each row's time

        self.events = np.flatnonzero(is_event)
        self._uncensored_at_events = uncensored[self.events, None]
        self._competing_weights = (is_competing / uncensored)[:, None]
        self._first_at_risk = np.searchsorted(time, time[self.events])
        self._events_until = np.searchsorted(time[self.events], time, side="right")

    def at_risk(self, values: Floats) -> Floats:
        """Return for each event the sum of the rows' values [n, k] in its risk set."""
        of_competing = _sum_before(values * self._competing_weights)[self._first_at_risk]
        sums: Floats = _sum_from(values)[self._first_at_risk] + self._uncensored_at_events * of_competing
        return sums

    def exposed(self, values: Floats) -> Floats:
        """Return for each row the sum of the events' values [events, k] in whose risk sets it is."""
        of_later_events = _sum_from(values * self._uncensored_at_events)[self._events_until]
        sums: Floats = _sum_before(values)[self._events_until] + self._competing_weights * of_later_events
        return sums


def _differentiate_stratum(
    sets: _RiskSets, z: Floats, risks: Floats, weights: Floats
) -> tuple[Floats, Floats, Floats]:
    """Return each row's score [n, d], the information [d, d], and the `event_residuals`."""
    # Column 0 of `sums`, `moments` and `exposed` is for the constant 1, and the others are for the terms.
    sums = sets.at_risk(risks[:, None] * np.column_stack([np.ones(len(z)), z]))
    moments = sums / sums[:, :1]
    means = moments[:, 1:]
    event_weights = weights[sets.events, None]
    hazard = event_weights / sums[:, :1]
    exposed = risks[:, None] * sets.exposed(hazard * moments)
    scores = exposed[:, 1:] - z * exposed[:, :1]
    scores[sets.events] += event_weights * (z[sets.events] - means)
    information = (z * exposed[:, :1]).T @ z - (means * event_weights).T @ means
    return scores, information, np.sqrt(event_weights) * (z[sets.events] - means)


def _sum_before(values: Floats) -> Floats:
    """Return the sums of the first 0, 1, ... rows."""
    return np.pad(values.cumsum(axis=0), ((1, 0), (0, 0)))


def _sum_from(values: Floats) -> Floats:
    """Return the sums from row 0, 1, ... on."""
    return _sum_before(values[::-1])[::-1]
