"""Exponential smoothing: a level, a fading trend, and the patterns of a day and a week, all of which drift.

The error of each one-step forecast moves level, trend and patterns by a share each, and a further part of it
carries over to the next rows and fades (Taylor 2010, International Journal of Forecasting 26).

Rules:
- the shares are not searched for: all combinations of a fixed grid run over the rows at once, and the mean of
  the best few is the forecast. That takes some hundredths of a second, and cannot fail to converge;
- the best have the least errors a third of a season and a whole season ahead: judged one row ahead, the best
  often follow every accident of the newest row;
- a missing value moves nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import product
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError, InvalidValueError

MOST_ROWS: Final = 2_000
"""How many of the newest rows are smoothed: older ones change little but the time that it takes."""
_TOGETHER: Final = 5
_NO_SEASON: Final = 7
"""How far ahead a series without a season is tried."""
_DRAWN: Final = 2
"""As many values of 0 are added to those of each phase of the longer cycle."""
_TREND_STAYS: Final = 0.9
_TREND_SHARES: Final = (0.1, 1.0)
"""How much of a change of level also changes the trend. A series with a pattern takes the first: the other
gained nothing there."""
_LEVEL_SHARES: Final = (0.003, 0.01, 0.03, 0.1, 0.25, 0.5, 0.9)
_ERROR_STAYS: Final = (0.0, 0.4, 0.7, 0.9)
_PATTERN_SHARES: Final = {
    0: ((),),
    1: ((0.0,), (0.05,), (0.15,), (0.3,)),
    2: ((0.0, 0.0), (0.03, 0.05), (0.12, 0.05), (0.0, 0.2)),
}


@dataclass(frozen=True, slots=True, eq=False)
class Smoothing:
    """A fitted model: the combinations of shares whose mean is the forecast, and the state they start from.

    `shares` float64 [3 + cycles, k] holds for each combination the level's share, how much of an error
    remains a row later, the trend's share, and each pattern's. `level` and `patterns` are those at the row
    `first`.
    `fitted` is the number of fitted numbers per value: below 1, and small for a long series.
    """

    shares: Floats
    level: float
    patterns: tuple[Floats, ...]
    first: int
    fitted: float

    def paths(self, values: Floats, steps: int) -> Floats:
        """Return forecasts of every row made 1 to `steps` rows before it, float64 [steps, T].

        `values` must begin at the same row as in the fit. NaN where the forecast would come from before the
        row `first`.
        """
        course = self._course(values)
        found = np.full((steps, len(values)), np.nan)
        for step in range(1, min(steps, len(values) - self.first - 1) + 1):
            found[step - 1, self.first + step :] = self._ahead(course, step).mean(axis=1)
        return found

    def errors(self, values: Floats, steps: Sequence[int]) -> Floats:
        """Return each combination's mean squared error so many rows ahead, float64 [horizons, k].

        The first quarter of the rows does not count, since it depends on the start.
        """
        course, truth = self._course(values), values[self.first :, None]
        settled = len(truth) // 4
        found = []
        for step in steps:
            missed = (truth[step:] - self._ahead(course, step))[settled:]
            known = missed[~np.isnan(missed[:, 0])]
            found.append((known**2).sum(axis=0) / max(1, len(known)))
        return np.array(found)

    def _ahead(self, course: _Course, step: int) -> Floats:
        """Return the forecasts that each row from `first` on makes for `step` rows later, [rows, k]."""
        rows = len(course.level) - step
        trend = _TREND_STAYS * (1 - _TREND_STAYS**step) / (1 - _TREND_STAYS)
        found = (
            course.level[:rows] + trend * course.trend[:rows] + self.shares[1] ** step * course.error[:rows]
        )
        for pattern, known in zip(self.patterns, course.patterns, strict=True):
            cycle = len(pattern)
            newest = cycle + step - cycle * -(-step // cycle)  # `known` begins a cycle before `first`
            found += known[newest : newest + rows]
        return np.asarray(found)

    def _course(self, values: Floats) -> _Course:
        """Return level, trend and patterns after each row, each moved by the row's forecast error."""
        level_share, stays, trend_share = self.shares[:3]
        pattern_shares = self.shares[3:]
        passing = 1 - level_share - pattern_shares.sum(axis=0)
        rows, k = len(values) - self.first, len(stays)
        fading = np.array([np.ones(k), np.full(k, _TREND_STAYS), stays])
        gains = np.array([level_share, trend_share * level_share, passing])
        before, states = np.array([np.full(k, self.level), np.zeros(k), np.zeros(k)]), np.empty((rows, 3, k))
        levels, trends, errors = states.swapaxes(0, 1)
        patterns = [np.empty((len(pattern) + rows, k)) for pattern in self.patterns]
        for known, pattern in zip(patterns, self.patterns, strict=True):
            known[: len(pattern)] = pattern[:, None]
        moving = [*zip(map(list, patterns), map(len, self.patterns), pattern_shares, strict=True)]
        nothing = np.zeros(k)
        each_row = zip(values[self.first :].tolist(), states, levels, trends, errors, strict=True)
        for row, (value, state, level, trend, error) in enumerate(each_row):  # in place: calls take the time
            before = np.multiply(fading, before, state)
            np.add(level, trend, level)
            news = nothing
            if value == value:  # not missing
                news = value - level - error
                for lines, _, _ in moving:
                    news -= lines[row]
                np.add(state, gains * news, state)
            for lines, cycle, share in moving:
                np.add(lines[row], share * news, lines[cycle + row])
        return _Course(levels, trends, errors, tuple(patterns))


@dataclass(frozen=True, slots=True, eq=False)
class _Course:
    """Level, trend and fading error after each row from `first` on, float64 [rows, k].

    `patterns` float64 [cycle + rows, k] hold the usual distance of a row from the level at its place in the
    cycle, as estimated after that row; they begin one cycle before `first`.
    """

    level: Floats
    trend: Floats
    error: Floats
    patterns: tuple[Floats, ...]


@dataclass(frozen=True, slots=True, eq=False)
class FittedSmoothing:
    """A `Smoothing` as the fitted model of a family."""

    model: Smoothing
    family: ClassVar[str] = "smoothing"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The mean of each share over the combinations."""
        return tuple(self.model.shares.mean(axis=1).tolist())

    def described(self) -> dict[str, float]:
        """Return the mean shares by name."""
        names = ("level", "error", "trend", *(f"season {len(pattern)}" for pattern in self.model.patterns))
        return dict(zip(names, self.parameters, strict=True))

    def one_step(self, design: Design) -> Floats:
        """Return the forecasts one row ahead, float64 [T]; older rows than a fit reads are smoothed, too."""
        model = self.model
        patterns = tuple(np.roll(pattern, model.first) for pattern in model.patterns)
        found = replace(model, patterns=patterns, first=0).paths(design.y, 1)[0]
        return np.asarray(np.concatenate([[model.level], found[1:]]))

    def paths(self, design: Design, steps: int) -> Floats:
        """Return `Smoothing.paths` of the target."""
        return self.model.paths(design.y, steps)


@dataclass(frozen=True, slots=True)
class ExponentialSmoothing:
    """Exponential smoothing: a level, a damped trend, and up to two seasons."""

    name: ClassVar[str] = "smoothing"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def work(self, design: Design) -> float:
        """Return the expected work of a fit, which grows with the rows."""
        return 2 + min(len(design.y), MOST_ROWS) / 40

    def fit(self, design: Design) -> FittedSmoothing:
        """Return the best combinations of shares; FitError: the newest rows have no value."""
        further = len(design.for_form.y) - len(design.y)
        try:
            return FittedSmoothing(fit_smoothing(design.y, design.basis.frequency.cycles, further))
        except InvalidValueError as error:
            raise FitError(f"{self.name!r} cannot be fitted: {error}") from error


def fit_smoothing(values: Floats, cycles: Sequence[int] = (), further: int = 0) -> Smoothing:
    """Return the model fitted to a series, float64 [T]; NaN marks missing values.

    Args:
        values: the series, ending with the newest value that may be known.
        cycles: after how many rows its patterns repeat, the shortest first, two at most. A cycle that the
            series does not cover twice is left out.
        further: how many more rows the final fit has, in a fit for validation; they count as covered.
    Raises:
        InvalidValueError: none of the newest MOST_ROWS has a value.
    """
    first = max(0, len(values) - MOST_ROWS)
    known = values[first:]
    if np.isnan(known).all():
        raise InvalidValueError(f"none of the newest {len(known):,} rows has a value to smooth")
    cycles = [cycle for cycle in cycles if 2 * cycle <= min(len(known) + further, MOST_ROWS)]
    patterns, numbers = _patterns(known, cycles)
    plain = known - sum((_repeated(pattern, len(known)) for pattern in patterns), np.zeros(len(known)))
    start = plain[: max(cycles[0] if cycles else 1, _NO_SEASON)]
    level = float(np.nanmean(plain if np.isnan(start).all() else start))
    trends = _TREND_SHARES[:1] if cycles else _TREND_SHARES
    kinds = product(_LEVEL_SHARES, _ERROR_STAYS, trends, _PATTERN_SHARES[len(cycles)])
    grid = [(level_share, stays, trend, *of_patterns) for level_share, stays, trend, of_patterns in kinds]
    fitted = (numbers + len(grid[0])) / int((~np.isnan(known)).sum())
    tried = Smoothing(np.array(grid).T, level, patterns, first, fitted)
    season = cycles[0] if cycles else min(_NO_SEASON, max(1, len(known) // 3))
    errors = tried.errors(values, sorted({-(-season // 3), season}))
    order = np.argsort(np.log(errors + np.finfo(float).tiny).sum(axis=0), kind="stable")
    return replace(tried, shares=tried.shares[:, order[:_TOGETHER]])


def _patterns(values: Floats, cycles: Sequence[int]) -> tuple[tuple[Floats, ...], float]:
    """Return the usual distance of each phase of each cycle from the level, and how many numbers were fitted.

    A longer cycle is shrunk towards 0 where it has few repetitions; a number shrunk by half counts half.
    """
    if not cycles:
        return (), 0.0
    rest, found, numbers = values - _level_around(values, cycles[-1]), list[Floats](), 0.0
    for cycle in cycles:
        phase, there = np.arange(len(rest)) % cycle, ~np.isnan(rest)
        counts = np.bincount(phase[there], minlength=cycle)
        sums = np.bincount(phase[there], rest[there], minlength=cycle)
        weights = np.maximum(counts + (_DRAWN if found else 0), 1)
        numbers += float((counts / weights).sum())
        found.append(sums / weights - (sums / weights).mean())
        rest = rest - _repeated(found[-1], len(rest))
    return tuple(found), numbers


def _level_around(values: Floats, rows: int) -> Floats:
    """Return the mean of `rows` rows around each row; missing values do not count."""
    padded = np.pad(values, (rows // 2, (rows - 1) // 2), mode="reflect")
    there = ~np.isnan(padded)
    sums, counts = (np.convolve(kind, np.ones(rows), "valid") for kind in (np.nan_to_num(padded), there))
    return np.asarray(sums / np.where(counts > 0, counts, np.nan))


def _repeated(pattern: Floats, rows: int) -> Floats:
    return np.resize(pattern, rows)
