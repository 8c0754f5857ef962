"""Fits the three built-in models to one series of a member, and forecasts with each.

They are the global model adapted to the member's rows, the member's own autoregression, and exponential
smoothing. `forecasting.ensemble` weighs them. They are fitted to the series without its yearly season
(`forecasting.yearly`). Nothing here leaves the member's machine.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Final, cast

import numpy as np

from ledgerfed.consensus.stability import stabilise
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.exchange import Basis, information
from ledgerfed.exchange.design import Design, back, forecast_in_unit, target_in_unit
from ledgerfed.exchange.features import lagged_columns
from ledgerfed.exchange.imputation import bridged_design
from ledgerfed.forecasting.damping import ERROR_FADES, damped, faded
from ledgerfed.forecasting.ensemble import Model, average_built_in
from ledgerfed.forecasting.multistep import observed_effect, paths, response
from ledgerfed.forecasting.narrowing import narrowed
from ledgerfed.forecasting.personalisation import personalise
from ledgerfed.forecasting.readings import Readings, readings_of
from ledgerfed.forecasting.residuals import corrected
from ledgerfed.forecasting.yearly import Adjusted, adjusted
from ledgerfed.models import Fitted
from ledgerfed.models.least_squares import Linear, Staying, stay
from ledgerfed.models.smoothing import Smoothing, fit_smoothing
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Booleans, Floats
from ledgerfed.series.closed_days import still_closed
from ledgerfed.training.local import LocalModel, PreparedSeries, own_family, prepare_and_fit, windows

_LAG_SCALE: Final = 40
_LARGEST_ROOT: Final = 1 << 16
"""As large as a root can be without growth, in units of 2^-16."""
_TRACE: Final = 1e-6


@dataclass(frozen=True, slots=True, eq=False)
class Forecaster:
    """A member's models for one series after a round.

    `shared` are the member's coefficients with the shared model as prior, float64 [d]; `unaided` are those
    that its rows alone give on the same columns. `alone` are the coefficients of its own autoregression on
    the rows `lagged`, `staying` are those of the same with a unit root, `smoothing` is its exponential
    smoothing. `trained` counts the grid rows trained on, from the first. `closed` marks the rows that never
    get a value, bool [T]; None if there are none (`still_closed`). `readings` are the observed covariates,
    if the series uses any, and `blind` marks the rows whose errors say nothing, since they lacked one.

    The rows are those of the series less its yearly `profile`, float64 [T]. Where the federation had a part
    in the profile, `by_itself` are the models of the series as its own years adjust it.
    """

    name: str
    prepared: PreparedSeries
    shared: Floats
    unaided: Floats
    lagged: Design
    alone: Floats
    staying: Staying
    smoothing: Smoothing
    trained: int
    closed: Booleans | None = None
    readings: Readings | None = None
    blind: Booleans | None = None
    profile: Floats | float = 0.0
    by_itself: Forecaster | None = None

    @property
    def _target(self) -> Floats:
        return self.prepared.whole.y + self.profile

    @property
    def values(self) -> Floats:
        """The target in its own unit, float64 [T]; NaN where it is missing or still to come."""
        return target_in_unit(self._target, self.prepared.whole.basis, self.prepared.scale)

    def standard_paths(self, steps: int) -> tuple[Floats, Floats]:
        """Return forecasts made 1 to `steps` rows before each row: with the shared model, and without it.

        Both are float64 [steps, T], in the design's standardised units (`in_unit`).
        """
        together, alone = self._adjusted_paths(steps)
        if self.by_itself is not None:
            return together + self.profile, self.by_itself.standard_paths(steps)[1]
        return together + self.profile, alone + self.profile

    def _adjusted_paths(self, steps: int) -> tuple[Floats, Floats]:
        whole = self.prepared.whole
        expected = None if self.readings is None else self.readings.expected(steps)
        own = {
            Model.AUTOREGRESSION: self._by_lags(steps, expected),
            Model.SMOOTHING: self._smoothed(steps, expected),
        }
        if whole.basis.ahead:
            together = {Model.GLOBAL: paths(whole, self.shared, steps, expected=expected), **own}
            alone = {Model.GLOBAL: paths(whole, self.unaided, steps, expected=expected), **own}
        else:
            together, alone = {Model.GLOBAL: self._iterated(whole, self.shared, steps, expected), **own}, own
        return average_built_in(together, whole), average_built_in(alone, whole)

    def _iterated(self, rows: Design, theta: Floats, steps: int, expected: Floats | None) -> Floats:
        """Return an autoregression's forecasts, with its newest errors corrected."""
        found, lasting = self._damped(rows, theta, steps, expected), response(rows.basis, theta, steps)
        return corrected(found, _unless(self.blind, rows.y), faded(lasting, ERROR_FADES), self.trained)

    def _damped(self, rows: Design, theta: Floats, steps: int, expected: Floats | None) -> Floats:
        return damped(paths(rows, theta, steps, self.closed, expected), rows, theta, self.trained)

    def observed_effect(self, steps: int) -> Floats | None:
        """Return what observed covariates add to each row, float64 [T], forecast for the last `steps`."""
        if self.readings is None:
            return None
        effect, to_come = observed_effect(self.lagged, self.alone, self.readings.expected(steps))
        return np.concatenate([effect[: self.trained], self.after_training(to_come)])

    def errors(self, paths: Floats) -> Floats:
        """Return the errors of `standard_paths`; NaN where a forecast lacked readings that the next has."""
        missed = self._target - paths
        if self.blind is not None:
            for before, errors in enumerate(missed):
                errors[back(self.blind.astype(np.float64), before) > 0] = np.nan
        return missed

    def after_training(self, paths: Floats) -> Floats:
        """Return the forecasts of the first rows after the training rows, float64 [steps]."""
        rows = np.arange(len(paths))
        return np.asarray(paths[rows, self.trained + rows])

    @property
    def fitted(self) -> float:
        """The number of fitted parameters per row, averaged over the models."""
        linear = len(self.shared) + int(np.count_nonzero(self.alone))
        return (linear / int(self.prepared.train.rows.sum()) + self.smoothing.fitted) / 3

    def _smoothed(self, steps: int, expected: Floats | None) -> Floats:
        effect, to_come = _effects((self.prepared.whole, self.shared), (self.lagged, self.alone), expected)
        return self.smoothing.paths(_unless(self.blind, self.prepared.whole.y - effect), steps) + to_come

    def _by_lags(self, steps: int, expected: Floats | None) -> Floats:
        share, staying = self.staying.share, self._damped(self.lagged, self.staying.theta, steps, expected)
        return (1 - share) * self._iterated(self.lagged, self.alone, steps, expected) + share * staying

    def tried_alone(self, steps: int, level: float) -> Iterator[tuple[Floats, float]]:
        """Yield the own autoregression's forecasts of every row, made 1 to `steps` rows before, float64 [T].

        With each comes the error that a share `level` of the training rows stays within. Both are in the
        design's standardised units.
        """
        for found in paths(self.lagged, self.alone, steps, self.closed):
            missed = np.abs(self.prepared.whole.y - found)[: self.trained]
            yield found + self.profile, float(np.nanquantile(missed, level))

    def in_unit(self, values: Floats) -> Floats:
        """Convert forecasts from standardised units to the target's unit."""
        return forecast_in_unit(values, self.prepared.whole.basis, self.prepared.scale)


def trained(panel: Panel, basis: Basis, ahead: int, model: GlobalModel, family: str = "auto") -> Forecaster:
    """Return a member's models, trained on all but the last `ahead` rows of its panel, and the shared model.

    InvalidValueError: the panel does not fit the basis, or has too few rows.
    """
    return trained_on(*adjusted(panel, *narrowed(panel, basis, model, ahead), ahead), ahead)


def trained_on(together: Adjusted, alone: Adjusted, ahead: int) -> Forecaster:
    """Return the models of a series, as the federation adjusts it and as it does alone; see `trained`."""
    found = _fitted(together, ahead)
    return found if alone is together else replace(found, by_itself=_fitted(alone, ahead))


def _fitted(series: Adjusted, ahead: int) -> Forecaster:
    """Return the models of an adjusted series.

    Fits weigh rows by their noise, so a series without any, such as a straight line, is given a trace of it.
    """
    panel = series.panel
    try:
        fits = prepare_and_fit(panel, series.basis, ahead, series.scale, sent=False)
    except InvalidValueError as error:
        if not isinstance(error.__cause__, FitError):
            raise
        noise = _TRACE * np.nanstd(panel.target) * np.random.default_rng(0).standard_normal(len(panel))
        panel = replace(panel, target=panel.target + noise)
        fits = prepare_and_fit(panel, series.basis, ahead, series.scale, sent=False)
    return replace(forecaster(panel, *fits, ahead, series.model), profile=series.profile)


def forecaster(
    panel: Panel, prepared: PreparedSeries, local: LocalModel, ahead: int, model: GlobalModel
) -> Forecaster:
    """Return a member's models; before the first certified round, `shared` comes from its own rows."""
    unaided = information(*prepared.train.sample(), local.predictions, 1.0).theta()
    shared = personalise(prepared, local, model) if model.contributors else unaided
    lagged, own = prepared.whole, local.fitted
    if lagged.basis.ahead:
        lagged, own = on_lags(panel, prepared, ahead)
    own = cast(Linear, own)  # which AR and ARX fit
    alone = np.zeros(lagged.basis.width)
    alone[list(own.columns)] = own.parameters
    seen = len(panel) - ahead
    staying = stay(lagged, alone, seen)
    staying = replace(staying, theta=without_explosion(lagged, staying.theta, seen))
    alone = without_explosion(lagged, alone, seen)
    if not prepared.whole.basis.ahead:
        shared = without_explosion(prepared.whole, shared, seen)
    readings = readings_of(panel, lagged, prepared.scale, seen)
    blind = ~readings.complete() if readings is not None and prepared.only_informed else None
    expected = None if readings is None else readings.expected(1)
    effect, _ = _effects((prepared.whole, shared), (lagged, alone), expected)
    smoothing = fit_smoothing(_unless(blind, lagged.y - effect)[:seen], panel.frequency.cycles)
    models = shared, unaided, lagged, alone, staying, smoothing
    return Forecaster(panel.name, prepared, *models, seen, still_closed(panel), readings, blind)


def _unless(blind: Booleans | None, values: Floats) -> Floats:
    return values if blind is None else np.where(blind, np.nan, values)


def _effects(
    shared: tuple[Design, Floats], own: tuple[Design, Floats], expected: Floats | None
) -> tuple[Floats, Floats]:
    """Return what all covariates add to each row, float64 [T], and forecasts of that, [T] or [steps, T]."""
    known = known_effect(shared, own)
    if expected is None:
        return known, known
    effect, to_come = observed_effect(*own, expected)
    return known + effect, known + to_come


def on_lags(panel: Panel, prepared: PreparedSeries, ahead: int) -> tuple[Design, Fitted]:
    """Return a member's rows as lags of the target, and its own autoregression without the last `ahead` rows.

    For a federation whose shared model uses other columns than lags; both use the same standardised units.
    """
    train = windows(panel, prepared.whole.basis, ahead).train
    basis = lagged_columns(prepared.whole.basis, int((~np.isnan(panel.target[train.rows])).sum()))
    rows = bridged_design(panel, basis, prepared.scale)
    rows = rows.where_standing(basis.observed) if prepared.only_informed else rows
    try:
        return rows, own_family(basis).fit(rows.within(train))
    except FitError:  # its values repeat exactly, as in a timetable: there is no error to weigh rows by
        X, y = rows.within(train).sample()
        found, _, rank, _ = np.linalg.lstsq(X, y, rcond=None)
        if len(y) <= rank:  # too few rows, which any columns would repeat
            raise
        return rows, Linear(tuple(range(basis.width)), tuple(found.tolist()))


def known_effect(*models: tuple[Design, Floats]) -> Floats:
    """Return what columns that are known ahead, such as holidays, add to each row, float64 [T].

    It is the average over the linear models, given as (rows, coefficients). Smoothing uses no columns, so it
    gets the series with this effect subtracted.
    """
    effects = []
    for rows, theta in models:
        first, terms = rows.basis.past, rows.basis.channels
        known = [first + place for place, term in enumerate(terms) if not term.lag]
        effects.append(rows.X[:, known] @ theta[known])
    return np.asarray(np.mean(effects, axis=0))


def without_explosion(rows: Design, theta: Floats, trained: int) -> Floats:
    """Return the coefficients, changed if their forecasts of `rows` would explode.

    Fitted to a series that has just risen, an autoregression may expect each value to exceed the last, so
    that its forecasts grow without end. Its lags are contracted until that stops, as those of the shared
    model are (`consensus.stability`), and its other columns explain what is left of the first `trained` rows.
    """
    lags = rows.basis.lags
    own = FixedVector(tuple(round(float(value) * 2**_LAG_SCALE) for value in theta[: len(lags)]), _LAG_SCALE)
    contracted, factor = stabilise(own, lags, _LARGEST_ROOT)
    if factor is None:
        return theta
    X = rows.X[:trained][rows.rows[:trained]]
    past, rest = X[:, : len(lags)], X[:, len(lags) :]
    found = np.array(contracted.values) * 2.0**-_LAG_SCALE
    left = past @ (theta[: len(lags)] - found)
    return np.concatenate([found, theta[len(lags) :] + np.linalg.lstsq(rest, left, rcond=None)[0]])
