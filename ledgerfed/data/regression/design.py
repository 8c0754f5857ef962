"""Turns a panel into regression rows on the shared basis.

Rules:
- row t holds only what is known when t is forecast: lags of 1 and more, and lag 0 of what is known ahead;
- a row with a missing value is left out, never imputed; a padded column (`ChannelTerm.padded`) is 0 instead;
- the target and the channels are in units of the node's own training window, or in those that the basis
  fixes; where the basis says so, the target is taken in logarithms first (`series.standardise`); a padded
  channel without spread there, and without a fixed scale, has no unit and stays 0.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

import numpy as np

from ledgerfed.data.regression import short_term
from ledgerfed.data.regression.basis import (
    AGE,
    ANY,
    CYCLES,
    MEAN,
    MICRO,
    OBSERVED,
    STANDARD,
    VARIATION,
    Basis,
    ChannelTerm,
)
from ledgerfed.data.regression.direct import columns_ahead, leads, weights
from ledgerfed.data.series.arrays import Booleans, Floats, Times
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.data.series.panel import Panel
from ledgerfed.data.series.split import Window
from ledgerfed.data.series.standardise import TARGET, Standardisation, channel_column
from ledgerfed.errors import InvalidValueError

_MONDAY = np.datetime64("1970-01-05", "s")
HELD_BOUND = 4.0
"""The limit of `held`, in standard deviations: from few readings the spread is estimated badly."""
LEAST_VARIATION = 0.005
"""A smaller column would vanish beside the others when an update is rounded."""


@dataclass(frozen=True, slots=True, eq=False)
class Design:
    """A panel as regression rows: `X` float64 [T, d], `y` float64 [T], both standardised, NaN where missing.

    `rows` bool [T] marks the rows that count: complete, and inside the window; `times` datetime64[s] [T].
    `weights` float64 [T] are the rows' weights in fits and scores, by default 1. `standing` bool [T, d] is
    false where a column is missing, or padded with 0; without it, every value that is not NaN stands.
    """

    basis: Basis
    times: Times
    X: Floats
    y: Floats
    rows: Booleans
    weights: Floats | None = None
    standing: Booleans | None = None

    @property
    def present(self) -> Booleans:
        """The columns that stand in at least one row that counts, bool [d]; the others are only padding."""
        standing = ~np.isnan(self.X) if self.standing is None else self.standing
        return np.asarray(standing[self.rows].any(axis=0))

    def where_standing(self, columns: Iterable[int]) -> Design:
        """Return the design in which only those rows count that have a reading in each of the `columns`."""
        standing = ~np.isnan(self.X) if self.standing is None else self.standing
        return replace(self, rows=self.rows & standing[:, list(columns)].all(axis=1))

    def within(self, window: Window) -> Design:
        """Return the design cut at the end of `window`, counting only the rows inside it.

        Later rows are removed, so that no fit can look ahead; earlier rows stay, because lags and filters
        need them.
        Raises:
            InvalidValueError: the window ends after the design, or holds no complete row.
        """
        stop = window.stop
        if stop > len(self.times):
            raise InvalidValueError(f"the window ends at row {stop}, the design at {len(self.times)}")
        inside = np.arange(stop) >= window.start
        rows = self.rows[:stop] & inside
        if not rows.any():
            raise InvalidValueError(
                f"no complete row in {window.start}..{stop - 1}; the panel lacks values there"
            )
        return replace(
            self,
            times=self.times[:stop],
            X=self.X[:stop],
            y=self.y[:stop],
            rows=rows,
            weights=None if self.weights is None else self.weights[:stop],
            standing=None if self.standing is None else self.standing[:stop],
        )

    def sample(self) -> tuple[Floats, Floats]:
        """Return X [n, d] and y [n] of the rows that count, both multiplied by the weights."""
        return self.weighted(self.X), self.weighted(self.y)

    def weighted(self, values: Floats) -> Floats:
        """Return `values` [T] or [T, d] of the rows that count, times weights with mean square 1."""
        found = values[self.rows]
        if self.weights is None or not len(found):
            return found
        weights = self.weights[self.rows]
        weights = weights / np.sqrt(np.mean(weights**2))
        return np.asarray(found.T * weights).T


def design(panel: Panel, basis: Basis, scale: Standardisation) -> Design:
    """Return the regression rows of the whole panel, whose modalities are aligned (`series.panel`).

    A panel that lacks the modality or channel of a padded column gets zeros there.

    Raises:
        InvalidValueError: the panel has another target, unit or period than the basis, or a term would look
            ahead.
        NotFoundError: the panel lacks the modality or channel of a column that is not padded.
    """
    found, wanted = (
        (panel.target_name, panel.unit, panel.period),
        (basis.target, basis.unit, basis.period),
    )
    if found != wanted or panel.rule is not basis.rule:
        raise InvalidValueError(f"{panel.name!r} measures {found}, the basis is for {wanted}")
    y = standardised_target(panel, basis, scale)
    if basis.units:
        turns, every = short_term.leads(panel.times, basis.ahead), np.arange(len(y))
        columns = [*short_term.columns(y, panel.times, every, turns, basis.ahead, basis.units).T]
        counts = short_term.weights(turns)
    elif basis.ahead:
        turns = leads(panel.times, basis.ahead)
        counts, columns = weights(turns, basis.ahead), [*columns_ahead(y, turns, basis.ahead).T]
    else:
        held = _hold(y, basis.hold)
        counts, columns = None, [back(held, lag) for lag in basis.lags]
    columns += [back(channel_readings(panel, term, scale), term.lag) for term in basis.channels]
    columns += [
        np.full(len(y), variation(scale))
        if term == VARIATION
        else calendar_column(panel.times, term, basis.frequency)
        for term in basis.calendar
    ]
    columns += [np.ones_like(y)] * basis.intercept
    X = np.column_stack(columns)
    standing = ~np.isnan(X)
    padded = [basis.past + place for place, term in enumerate(basis.channels) if term.padded]
    X[:, padded] = np.nan_to_num(X[:, padded])
    rows = ~(np.isnan(X).any(axis=1) | np.isnan(y))
    return Design(basis, panel.times, X, y, rows, counts, standing)


def _hold(values: Floats, steps: int) -> Floats:
    place = np.arange(len(values))
    latest = np.maximum.accumulate(np.where(np.isnan(values), -1, place))
    stands = (latest >= 0) & (place - latest <= steps)
    return np.where(stands, values[latest], np.nan)


def channel_readings(panel: Panel, term: ChannelTerm, scale: Standardisation) -> Floats:
    """Return a term's column before it is lagged, float64 [T]; NaN without a reading, even if padded."""
    if term.padded and not panel.has(term.modality, term.channels[0]):
        return np.full(len(panel.times), np.nan)
    modality = panel.modality(term.modality)
    if term.lag == 0 and not modality.known_ahead:
        raise InvalidValueError(f"{term.name!r} would look ahead; {modality.name!r} needs a lag of 1 or more")
    readings = np.stack([modality.column(channel) for channel in term.channels])
    column = channel_column(term.modality, term.channels[0])
    if term.transform == ANY:
        values = (readings != 0).any(axis=0).astype(np.float64)
    elif term.transform == OBSERVED:
        values = np.ones(len(panel.times))
    elif term.transform == AGE:
        seconds = 0 if modality.age is None else modality.age[:, modality.channels.index(term.channels[0])]
        values = np.ones(len(panel.times)) / (1 + np.maximum(seconds, 0) / panel.period)
    elif term.padded and not term.scale and not scale.moments[column][1]:
        values = np.zeros(len(panel.times))  # a channel without spread has no unit
    else:
        bound = np.inf if term.transform == STANDARD else HELD_BOUND
        values = np.clip(_in_units(scale, column, readings[0], term), -bound, bound)
    found = np.where(np.isnan(readings).any(axis=0), np.nan, values)
    return _rolling(found, term) if term.span > 1 else found


def _rolling(values: Floats, term: ChannelTerm) -> Floats:
    """Return mean or deviation of the values in the term's span up to each row; NaN if there is none."""
    padded = np.concatenate([np.full(term.span - 1, np.nan), values])
    windows = np.lib.stride_tricks.sliding_window_view(padded, term.span)
    count = (~np.isnan(windows)).sum(axis=1)
    found = np.nansum(windows, axis=1) / np.maximum(count, 1)
    if term.kind != MEAN:
        found = np.sqrt(np.nansum((windows - found[:, None]) ** 2, axis=1) / np.maximum(count, 1))
    return np.where(count > 0, found, np.nan)


def variation(scale: Standardisation) -> float:
    """Return the target's standard deviation over its root mean square, from LEAST_VARIATION to 1.

    A deviation of logarithms is a relative one already, so their mean counts as 1.
    """
    mean, spread = scale.moments[TARGET]
    size = float(np.hypot(spread, mean if scale.bend is None else 1.0))
    return max(LEAST_VARIATION, spread / (size or 1.0))


def calendar_column(times: Times, term: str, frequency: Frequency | None = None) -> Floats:
    """Return a calendar term at `times` [T], float64 [T]: 1 on a weekday and else 0, or a wave.

    With a `frequency` of months, a wave is the same whichever day dates a row.
    """
    kind, *rest = term.split(":")
    since = (times - _MONDAY).astype(np.int64)
    if kind == "weekday":
        return np.asarray(since // CYCLES["day"] % 7 == int(rest[0]), dtype=np.float64)
    cycle = CYCLES[rest[0]]
    if frequency is not None and frequency.rule is Rule.MONTHS:
        since = frequency.ticks(times) // frequency.count * frequency.period
    # in integers first: the angle of a wave must not lose digits as the years go by
    angle = 2 * np.pi * ((int(rest[1]) * since) % cycle) / cycle
    return np.asarray(np.sin(angle) if kind == "sin" else np.cos(angle), dtype=np.float64)


def target_in_unit(values: Floats, basis: Basis, scale: Standardisation) -> Floats:
    """Convert values of a design's target to the unit of the panel."""
    centre, spread = _units(scale, TARGET, basis)
    found = centre + spread * values
    return np.asarray(found if scale.bend is None else scale.bend * np.sinh(found))


def standardised_target(panel: Panel, basis: Basis, scale: Standardisation) -> Floats:
    """Return the target in the standardised units of a design, float64 [T]."""
    return standardised_values(panel.target, basis, scale)


def standardised_values(values: Floats, basis: Basis, scale: Standardisation) -> Floats:
    """Convert values in the target's unit to the standardised units of a design."""
    return _in_units(scale, TARGET, values if scale.bend is None else np.arcsinh(values / scale.bend), basis)


def forecast_in_unit(values: Floats, basis: Basis, scale: Standardisation) -> Floats:
    """Convert forecasts of the target to the panel's unit; cut at 0 if the series never crossed it."""
    return np.asarray(np.clip(target_in_unit(values, basis, scale), *scale.limits))


def _in_units(scale: Standardisation, column: str, values: Floats, term: ChannelTerm | Basis) -> Floats:
    centre, spread = _units(scale, column, term)
    return np.asarray((values - centre) / spread)


def _units(scale: Standardisation, column: str, term: ChannelTerm | Basis) -> tuple[float, float]:
    """Return centre and spread of a column: those that the basis fixes, else the node's own."""
    mean, sd = scale.moments[column]
    centre = mean if term.centre is None else term.centre / MICRO
    return centre, term.scale / MICRO if term.scale else sd or 1.0


def back(values: Floats, lag: int) -> Floats:
    """Return at each row the value `lag` rows before it, float64 [T]; NaN where there is none."""
    return np.concatenate([np.full(min(lag, len(values)), np.nan), values[: max(0, len(values) - lag)]])
