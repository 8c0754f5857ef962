"""Multiple seasonal decomposition by loess (Bandara et al. 2021, arXiv 2107.13462), with statsmodels' STL.

STL splits off one season for each cycle of the frequency, such as the day and the week. The rest is forecast
by a smoothed level, a damped trend, and an error that fades.

Rules:
- only the newest cycles are decomposed, and loess skips rows, so that five-minute rows stay cheap;
- STL looks both ways. So a fitted origin forecasts with the seasons that STL's window gives if it ends there,
  and a later origin with those of the last fitted cycle;
- a season is shrunk towards 0 by the share of noise in it; one that the rows do not cover twice is left out;
- gaps are filled for STL only.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise, product
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.univariate import (
    MOST_ORIGINS,
    TINY,
    FromOrigins,
    by_cycle,
    counted,
    lagged,
    likelihood_weights,
    newest,
    repeated,
    rounded,
    smoothed,
    span,
    weighted_mean,
)

_MOST_ROWS: Final = 6_100
"""The most rows that are decomposed, unless three of the longest cycles are more."""
_WINDOWS: Final = (11, 15)
"""The cycles in the seasonal smoother's window, for the shorter and the longer cycle, as in the paper."""
_ALPHAS: Final = (0.005, 0.02, 0.06, 0.15, 0.3, 0.55, 0.9)
_BETAS: Final = (0.0, 0.01, 0.1)
_ERROR_STAYS: Final = (0.0, 0.5, 0.8, 0.95)
_GRID: Final = np.array([*product(_ALPHAS, _BETAS, _ERROR_STAYS)])
_DAMPING: Final = 0.97
_TOGETHER: Final = 6
_NO_SEASON: Final = 4
"""How far ahead a series without a season is tried."""


@dataclass(frozen=True, slots=True)
class Season:
    """`known` is the season at each fitted row's phase, as estimated after that row."""

    cycle: int
    known: tuple[float, ...] = field(repr=False)

    def course(self, rows: int) -> Floats:
        """Return `known` for so many rows, float64 [rows]; the last fitted cycle repeats."""
        known = np.array(self.known)
        return np.concatenate([known, np.resize(known[-self.cycle :], max(0, rows - len(known)))])[:rows]


@dataclass(frozen=True, slots=True)
class FittedMSTL(FromOrigins):
    """The seasons, and the models of the rest: each a weight, α, β, and how much of an error stays."""

    seasons: tuple[Season, ...]
    smoothers: tuple[tuple[float, ...], ...]
    family: ClassVar[str] = "mstl"

    def described(self) -> dict[str, float]:
        """Return the rows in each season, and the weighted means of the smoothing parameters."""
        table = np.array(self.smoothers)
        means = zip(("alpha", "beta", "error_stays"), rounded(table[:, 0] @ table[:, 1:]), strict=True)
        return {f"season_{n}": float(s.cycle) for n, s in enumerate(self.seasons, 1)} | dict(means)

    def from_origins(self, values: Floats, steps: int, first: int) -> Floats:
        """Return the forecasts that each row from `first` on makes, float64 [steps, T - first]."""
        rest, horizons = _adjusted(values, self.seasons), np.arange(1.0, steps + 1)
        states = np.concatenate(_states(rest, [(alpha, beta) for _, alpha, beta, _ in self.smoothers]))
        loadings = np.hstack([weight * _loadings(horizons, stays) for weight, *_, stays in self.smoothers])
        found = loadings @ states[:, first:]
        for season in self.seasons:
            found += repeated(season.course(len(values)), season.cycle, steps, first)
        return np.asarray(found)


@dataclass(frozen=True, slots=True)
class MSTL:
    """Daily, weekly or yearly seasons by STL, and a damped trend."""

    name: ClassVar[str] = "mstl"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def work(self, design: Design) -> float:
        """Return the expected milliseconds of a fit and its paths; infinite without two cycles of rows."""
        cycles = _cycles(design)
        return 4 + len(cycles) * _decomposed_rows(span(design), cycles) / 170 if cycles else np.inf

    def fit(self, design: Design) -> FittedMSTL:
        """Return the fitted model; raises FitError when there are too few rows."""
        values, cycles = counted(design, self.name), _cycles(design.for_form)
        if cycles and span(design) <= cycles[-1]:  # in a fit for validation, of a series with long gaps
            raise FitError(f"'mstl' needs over {cycles[-1]} rows, found {span(design)}; train on more rows")
        seasons = _seasons(values, cycles, _decomposed_rows(span(design), cycles)) if cycles else ()
        return FittedMSTL(len(values), seasons, _smoothers(values, seasons))


def _cycles(design: Design) -> tuple[int, ...]:
    return tuple(cycle for cycle in design.basis.frequency.cycles if 2 * cycle <= span(design))


def _decomposed_rows(rows: int, cycles: tuple[int, ...]) -> int:
    wanted = MOST_ORIGINS + _WINDOWS[-1] // 2 * cycles[-1]
    return min(rows, max(min(wanted, _MOST_ROWS), 3 * cycles[-1]))


def _seasons(values: Floats, cycles: tuple[int, ...], rows: int) -> tuple[Season, ...]:
    """Return the seasons of the newest `rows` values; older rows get those of the first cycle."""
    recent, found = values[-rows:], []
    parts, remainder = _decomposed(_filled(recent, cycles[-1]), cycles)
    noise = np.mean(remainder[~np.isnan(recent)] ** 2)
    for cycle, window, part in zip(cycles, _WINDOWS, parts, strict=False):
        tricube = (1 - (np.arange(window) / window) ** 3) ** 3
        known = weighted_mean(lagged(part + remainder, cycle, window), tricube[:, None])
        repeats = min(rows / cycle, tricube.sum() ** 2 / (tricube**2).sum())
        share = max(0.0, 1 - noise / (repeats - 1) / (np.var(known[-cycle:]) + TINY))
        older = part[np.arange(rows - len(values), 0) % cycle]
        found.append(Season(cycle, rounded(share * np.concatenate([older, known]))))
    return tuple(found)


def _filled(values: Floats, cycle: int) -> Floats:
    """Return the values with each gap at the mean of its phase, plus the distance from it around the gap."""
    rows, there = np.arange(len(values)), ~np.isnan(values)
    usual = np.resize(weighted_mean(by_cycle(values, cycle)), len(values))
    usual = np.interp(rows, rows[~np.isnan(usual)], usual[~np.isnan(usual)])
    return np.asarray(usual + np.interp(rows, rows[there], (values - usual)[there]))


def _decomposed(values: Floats, cycles: tuple[int, ...]) -> tuple[Floats, Floats]:
    """Return the seasons [cycles, T] and the remainder [T].

    statsmodels' own MSTL gives every cycle the same jumps, which is slow for a week or coarse for a day.
    """
    from statsmodels.tsa.seasonal import STL

    parts = np.zeros((len(cycles), len(values)))
    for place in [*range(len(cycles))] * 2:
        cycle, rest = cycles[place], values - parts.sum(axis=0) + parts[place]
        jump = -(-cycle // 6)
        stl = STL(rest, cycle, _WINDOWS[place], seasonal_deg=0, trend_jump=jump, low_pass_jump=jump)
        found = stl.fit(inner_iter=1)
        parts[place] = found.seasonal
    return parts, found.resid


def _adjusted(values: Floats, seasons: tuple[Season, ...]) -> Floats:
    return values - sum((season.course(len(values)) for season in seasons), np.zeros(len(values)))


def _states(rest: Floats, shares: Sequence[tuple[float, float]]) -> Floats:
    """Return level, trend and error after each row for each α and β, float64 [shares, 3, T].

    A β of 0 means no trend.
    """
    (alphas, betas), found = np.array(shares).T, np.zeros((len(shares), 3, len(rest)))
    by_alpha = {alpha: smoothed(rest, alpha) for alpha in set(alphas.tolist())}
    levels = np.array([by_alpha[alpha] for alpha in alphas.tolist()])
    changes = np.where(np.isnan(rest[1:]), np.nan, levels[:, 1:] - levels[:, :-1])
    for beta in set(betas.tolist()) - {0.0}:
        trends = smoothed(changes[betas == beta], beta)
        found[betas == beta, 1, 1:] = np.where(np.isnan(trends), 0.0, trends)
    found[:, 0] = levels + found[:, 1] * _damped(1 / alphas - 1)[:, None]  # a level lags behind a trend
    errors = rest - found[:, 0]
    found[:, 2] = errors[:, newest(rest)] if np.isnan(rest).any() else errors
    return found


def _damped(rows: Floats | float) -> Floats:
    return np.asarray(_DAMPING * (1 - _DAMPING**rows) / (1 - _DAMPING))


def _loadings(horizons: Floats, stays: float) -> Floats:
    """Return what level, trend and error add to a forecast at each horizon, float64 [horizons, 3]."""
    return np.column_stack([np.ones(len(horizons)), _damped(horizons), stays**horizons])


def _smoothers(values: Floats, seasons: tuple[Season, ...]) -> tuple[tuple[float, ...], ...]:
    """Return the best few models of the rest, judged one row, a third of a season and a season ahead."""
    reach = seasons[0].cycle if seasons else _NO_SEASON
    rest = _adjusted(values, seasons)[-MOST_ORIGINS:]
    rest = rest[np.argmax(~np.isnan(rest)) :]
    states = _states(rest, [*product(_ALPHAS, _BETAS)])
    errors = [_squared_errors(states, rest, step) for step in sorted({1, -(-reach // 3), reach})]
    logs = np.log(np.array(errors) + TINY).mean(axis=0).ravel()
    best = np.argsort(np.round(logs, 6), kind="stable")[:_TOGETHER]
    weights = likelihood_weights(np.exp(logs[best]), len(rest) / reach)
    return tuple(map(rounded, np.column_stack([weights, _GRID[best]])))


def _squared_errors(states: Floats, rest: Floats, step: int) -> Floats:
    """Return the squared errors `step` rows ahead of `states` [k, 3, T], float64 [k, error stays]."""
    there = ~np.isnan(rest[step:])
    before, truth = states[:, :, :-step], rest[step:][there]
    level, trend, error = (before if there.all() else before[:, :, there]).swapaxes(0, 1)
    missed, stays = truth - level - _damped(step) * trend, np.array(_ERROR_STAYS) ** step
    own, both, other = (
        np.einsum("kt,kt->k", a, b)[:, None] for a, b in pairwise((missed, missed, error, error))
    )
    return np.asarray(np.maximum(own - 2 * stays * both + stays**2 * other, 0.0))
