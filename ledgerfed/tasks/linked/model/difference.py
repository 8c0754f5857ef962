"""The difference between the mean rows of patients with and without the event, and its error."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from math import hypot
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.linked.model.totals import NoiseLevels, NoisyTotals

PRIOR_STRENGTH: Final = 1.5
"""The squared Mahalanobis distance between the two means that is expected beforehand; it gives an AUROC of
0.81, and was chosen on set A of the ICU data."""
_JITTER: Final = 1e-9
"""It keeps the covariance of rows in the unit ball invertible."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Population:
    """What the service knows without any outcome.

    Attributes:
        covariance: that of the users' rows [directions, directions].
        prior: that of the difference of means; larger directions are expected to show more of the outcome.
    """

    covariance: Floats
    prior: Floats

    @classmethod
    def of(cls, rows: Floats, shares: Floats) -> Population:
        """Return it for the users' rows [users, directions], and the directions' shares of the variance."""
        covariance = np.atleast_2d(np.cov(rows.T)) + _JITTER * np.eye(len(shares))
        return cls(covariance=covariance, prior=np.diag(PRIOR_STRENGTH * np.diag(covariance) * shares))


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class MeanDifference:
    """The mean row with the event less that without.

    Attributes:
        value: as the totals give it [directions].
        error: its covariance, from sampling and from the hospitals' noise [directions, directions].
        shrinkage: the matrix that takes `value` to its posterior mean under the prior.
    """

    value: Floats
    error: Floats
    shrinkage: Floats

    @classmethod
    def of(cls, totals: NoisyTotals, population: Population) -> MeanDifference:
        """Return the difference in the population's directions."""
        size, noise = len(population.prior), totals.noise
        events, others = class_sizes(totals)
        sampling = population.covariance * (1 / events + 1 / others)
        added = (noise.with_event / events) ** 2 + (noise.without_event / others) ** 2
        error = sampling + added * np.eye(size)
        return cls(
            value=totals.with_event[:size] / events - totals.without_event[:size] / others,
            error=error,
            shrinkage=population.prior @ np.linalg.inv(population.prior + error),
        )

    @property
    def shrunk(self) -> Floats:
        """The posterior mean [directions]."""
        return np.asarray(self.shrinkage @ self.value)


def class_sizes(totals: NoisyTotals) -> tuple[float, float]:
    """Return the numbers of patients with and without the event; neither is below 1, or below its noise."""
    least = max(totals.noise.events, 1.0)
    events = max(totals.events, least)
    return events, max(totals.patients - events, least)


def add_totals(replies: Collection[NoisyTotals]) -> NoisyTotals:
    """Return the totals of several hospitals, whose noise is independent."""
    return NoisyTotals(
        with_event=np.sum([reply.with_event for reply in replies], axis=0),
        without_event=np.sum([reply.without_event for reply in replies], axis=0),
        events=sum(reply.events for reply in replies),
        patients=sum(reply.patients for reply in replies),
        noise=NoiseLevels(
            with_event=hypot(*(reply.noise.with_event for reply in replies)),
            without_event=hypot(*(reply.noise.without_event for reply in replies)),
            events=hypot(*(reply.noise.events for reply in replies)),
            patients=hypot(*(reply.noise.patients for reply in replies)),
        ),
    )
