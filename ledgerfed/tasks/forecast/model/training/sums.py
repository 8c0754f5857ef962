"""A member's side of forecasting with secure sums; `consensus.information.sums` is the exact side.

Rules:
- an update has the exact statistics of one batch (`forecast.model.training.batches`). No native model shapes
  it, since that was fitted to other rows too;
- each series counts by its rows, over the base model's squared error on them;
- a member whose information exceeds the bound claims less where it has most, and keeps its own best fit.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import numpy as np

from ledgerfed.consensus.information.sums import INFORMATION, Plan, plan_of
from ledgerfed.data.modalities.same_ids import count_different
from ledgerfed.data.regression import Basis, model_to_theta
from ledgerfed.data.regression.information import RIDGE, noise_about
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.bounded_update import Whitening, integers
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.model.training.batches import Batch, next_batch, span_of

LEAST_NOISE: Final = 1e-6
"""Of a standardised series that the base model predicts exactly."""
_CAPS: Final = np.linspace(1 + INFORMATION / ONE, 1.25, 16)
"""The largest eigenvalues of a whitened information that are tried, in this order."""


class ForecastSums:
    """The `SumTask` of a member whose present series `panels` returns."""

    def __init__(self, panels: Callable[[], Sequence[Panel]]) -> None:
        self._panels = panels
        self._found: tuple[object, Batch | str] | None = None

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no batch, and when it will have one; None if it has."""
        found = self._next(start)
        if not isinstance(found, str):
            return None
        why = f"{found}. Forecasting goes on meanwhile"
        series = count_different(panel.name for panel in self._panels())
        return why if series < start.before.config.min_series else Awaited(why)

    def summand(self, start: SumStart) -> Summand:
        """Return the next batch's update; InvalidValueError: there is none."""
        if isinstance(batch := self._next(start), str):
            raise InvalidValueError(batch)
        return Summand(_bounded(batch, plan_of(start.before)), batch.cases, (batch.span,))

    def everything(self) -> tuple[Span, ...]:
        """Return the span up to the member's newest value."""
        return span_of(self._panels())

    def _next(self, start: SumStart) -> Batch | str:
        panels = tuple(self._panels())
        before = start.before
        config, opened = before.config, before.sums.opened
        asked = panels, start.spent.spans, opened, config
        if self._found is None or self._found[0] != asked:
            basis = Basis.from_bytes(config.basis)
            try:
                batch = next_batch(
                    panels, basis, before.privacy, start.spent, opened=opened, min_series=config.min_series
                )
                self._found = asked, batch
            except InvalidValueError as error:
                self._found = asked, str(error)
        return self._found[1]


def slopes(batch: Batch, theta: Floats) -> tuple[Floats, Floats]:
    """Return the mean gradient [d] and information [d, d] of a batch's rows at the coefficients [d]."""
    d, rows = len(theta), 0
    gradient, information = np.zeros(d), np.zeros((d, d))
    for series in batch.series:
        X, y = series.sample()
        noise = max(LEAST_NOISE, noise_about(X, y, theta))
        gradient += X.T @ (y - X @ theta) / noise
        information += X.T @ X / noise
        rows += len(y)
    return gradient / rows - RIDGE * theta, information / rows + RIDGE * np.eye(d)


def _bounded(batch: Batch, plan: Plan) -> tuple[int, ...]:
    whitening = Whitening(plan.bounds)
    gradient, information = slopes(batch, model_to_theta(plan.base))
    W = whitening.whitener
    values, axes = np.linalg.eigh(W @ information @ W.T)
    fitting = (cap for cap in _CAPS if np.linalg.norm(np.minimum(values, cap) - 1) <= INFORMATION / ONE)
    kept = 1 / np.maximum(1.0, values / next(fitting, _CAPS[-1]))
    gradient = (axes * kept) @ axes.T @ W @ gradient
    difference = (axes * (kept * values - 1)) @ axes.T
    return integers(*whitening.whitened_blocks(gradient, difference))
