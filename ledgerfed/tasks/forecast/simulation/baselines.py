"""Forecasts a series without ledgerfed, by the best models that a member could use alone.

Rules:
- a member's own models are AutoETS, AutoARIMA, AutoTheta and MSTL of statsforecast, LightGBM on lags and the
  calendar, and the last season repeated. The one that was best on earlier rows is fitted again for each
  forecast;
- one LightGBM on the rows of all series together shows what a trusted server could achieve;
- both need the extra `compare`. Nothing else in ledgerfed does.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.series import Panel, align
from ledgerfed.data.series.arrays import Floats, Times
from ledgerfed.data.series.closed_hours import weekdays
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.data.tables.public_holidays import CALENDAR
from ledgerfed.errors import ConfigurationError, InvalidValueError

LIGHTGBM: Final = "LightGBM"
AGAIN: Final = "the last season again"
TRIALS: Final = 4
"""The number of earlier windows on which a member's own models are compared."""
MOST_ROWS: Final = 2_000
"""The most rows that statsforecast's models are fitted to; with more, some take minutes."""
_LONGEST_SEASON: Final = 24
"""AutoETS knows no longer season, and AutoARIMA takes hours with one."""
_TREES: Final = 200
_FEWEST_ROWS: Final = 3
"""With fewer before a trial, no model can be fitted for it."""

Model = Callable[["Rows", int], Floats]


@dataclass(frozen=True, slots=True, eq=False)
class Rows:
    """The known part of a series: `values` float64 [n] without gaps, and `times` [n + ahead].

    `known` float64 [n + ahead, columns] are the columns that are known ahead; `step` and `rule` are a
    panel's `period` and `rule`.
    """

    values: Floats
    times: Times
    known: Floats
    step: int
    rule: Rule = Rule.SECONDS

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of the rows."""
        return Frequency.of(self.step, self.rule)

    def until(self, row: int) -> Rows:
        """Return the rows as known before `row`; columns that are known ahead stay."""
        return replace(self, values=self.values[:row])


def known_rows(panel: Panel, after: np.datetime64, horizon: int) -> Rows:
    """Return the part of a series that was known at the instant `after`, to forecast the horizon."""
    known = int(panel.rows_at([after])[0]) + 1
    first = int(np.flatnonzero(~np.isnan(panel.target))[0])
    beyond = (0, max(0, known + horizon - len(panel)))  # a series that reports late ends sooner
    columns = [m.values for m in align(panel).modalities if m.name in (KNOWN, CALENDAR)]
    channels = np.pad(np.nan_to_num(np.hstack([np.empty((len(panel), 0)), *columns])), (beyond, (0, 0)))
    target = np.pad(panel.target, beyond, constant_values=np.nan)
    values = _without_gaps(target[first:known], panel.frequency.season)
    times = panel.grid(range(first, known + horizon))
    return Rows(values, times, channels[first : known + horizon], panel.period, panel.rule)


def _without_gaps(values: Floats, cycle: int) -> Floats:
    """Fill each gap with the value one season earlier; in the first season, with the row before."""
    filled = values.copy()
    for row in np.flatnonzero(np.isnan(filled)):
        filled[row] = filled[row - cycle if row >= cycle else row - 1]
    return filled


def own_models() -> Mapping[str, Model]:
    """Return the models that a member can use alone, by name.

    Raises:
        ConfigurationError: statsforecast or LightGBM is not installed.
    """
    try:
        import lightgbm  # noqa: F401
        from statsforecast.models import MSTL, AutoARIMA, AutoETS, AutoTheta
    except ImportError as error:
        raise ConfigurationError(
            f"comparing needs {error.name}: pip install statsforecast lightgbm"
        ) from error

    def arima(rows: Rows) -> Any:
        longest = max((c for c in rows.frequency.cycles if c <= _LONGEST_SEASON), default=1)
        return AutoARIMA(
            season_length=longest, max_p=3, max_q=3, max_P=1, max_Q=1, nmodels=15, approximation=True
        )

    def mstl(rows: Rows) -> Any:
        repeated = [cycle for cycle in rows.frequency.cycles if 2 * cycle < len(rows.values)]
        if not repeated:
            raise InvalidValueError("no season has come twice")
        return MSTL(repeated)

    return {
        "AutoETS": _of_statsforecast(lambda rows: AutoETS(rows.frequency.season)),
        "AutoARIMA": _of_statsforecast(arima),
        "AutoTheta": _of_statsforecast(lambda rows: AutoTheta(rows.frequency.season)),
        "MSTL": _of_statsforecast(mstl),
        LIGHTGBM: lambda rows, horizon: pooled([rows], horizon)[0],
        AGAIN: _last_season,
    }


def choose(models: Mapping[str, Model], rows: Rows, horizon: int) -> str:
    """Return the name of the model with the smallest error on the newest TRIALS windows of the horizon."""
    cuts = [len(rows.values) - horizon * trial for trial in range(TRIALS, 0, -1)]
    cuts = [cut for cut in cuts if cut >= len(rows.values) // 2] or cuts[-1:]
    if cuts[0] < _FEWEST_ROWS:
        return AGAIN

    def missed(model: Model) -> float:
        errors = [model(rows.until(cut), horizon) - rows.values[cut : cut + horizon] for cut in cuts]
        total = float(np.square(errors).sum())
        return total if np.isfinite(total) else np.inf

    return min(models, key=lambda name: missed(models[name]))


def by_best_own(asked: tuple[Rows, str | None], horizon: int) -> tuple[str, Floats]:
    """Return the name of a series' best own model, which is chosen now unless it is given, and its forecast.

    Where the model cannot be fitted, the last season stands in.
    """
    rows, name = asked
    models = own_models()
    name = name or choose(models, rows, horizon)
    found = models[name](rows, horizon)
    return name, found if np.isfinite(found).all() else models[AGAIN](rows, horizon)


def pooled(series: Sequence[Rows], horizon: int) -> list[Floats]:
    """Return forecasts of all series by one LightGBM trained on all of them, float64 [horizon] each.

    Each series is standardised on its own. The forecast of a row is used as its value in the rows that
    follow.
    """
    import lightgbm

    scales = [(float(rows.values.mean()), float(rows.values.std()) or 1.0) for rows in series]
    standard = [(rows.values - mean) / sd for rows, (mean, sd) in zip(series, scales, strict=True)]
    first = [min(max(_lags(rows.frequency)), len(rows.values) // 3) for rows in series]
    X = np.concatenate(
        [
            _features(values, rows, np.arange(start, len(values)))
            for values, rows, start in zip(standard, series, first, strict=True)
        ]
    )
    y = np.concatenate([values[start:] for values, start in zip(standard, first, strict=True)])
    options = {
        "learning_rate": 0.05,
        "num_leaves": int(np.clip(len(y) // 20, 4, 31)),
        "min_data_in_leaf": int(np.clip(len(y) // 50, 5, 20)),
        "feature_fraction": 0.8,
        "num_threads": 1,
        "seed": 1,
        "verbose": -1,
    }
    model = lightgbm.train(options, lightgbm.Dataset(X, y), _TREES)
    longer = [np.concatenate([values, np.zeros(horizon)]) for values in standard]
    for step in range(horizon):
        places = [len(values) + step for values in standard]
        now = [
            _features(values, rows, np.array([place]))
            for values, rows, place in zip(longer, series, places, strict=True)
        ]
        for values, place, found in zip(longer, places, model.predict(np.concatenate(now)), strict=True):
            values[place] = found
    return [mean + sd * values[-horizon:] for values, (mean, sd) in zip(longer, scales, strict=True)]


def _of_statsforecast(made: Callable[[Rows], Any]) -> Model:
    """Return a model that returns NaN where statsforecast's cannot be fitted, as some cannot to few rows."""

    def forecast(rows: Rows, horizon: int) -> Floats:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            try:
                found = made(rows).forecast(y=rows.values[-MOST_ROWS:], h=horizon, **_columns(rows, horizon))[
                    "mean"
                ]
            except Exception:  # noqa: BLE001  whatever it fails of, the member would take another model
                return np.full(horizon, np.nan)
        return np.asarray(found, dtype=np.float64)

    return forecast


def _columns(rows: Rows, horizon: int) -> dict[str, Floats]:
    """Return the columns that are known ahead as statsforecast's arguments; only AutoARIMA uses them."""
    now = len(rows.values)
    seen = rows.known[max(0, now - MOST_ROWS) : now]
    ahead = rows.known[now : now + horizon]
    moving = np.ptp(seen, axis=0) > 0
    return {"X": seen[:, moving], "X_future": ahead[:, moving]} if moving.any() else {}


def _last_season(rows: Rows, horizon: int) -> Floats:
    return np.resize(rows.values[-rows.frequency.season :], horizon)


def _lags(frequency: Frequency) -> list[int]:
    """Return the lags that LightGBM uses."""
    near = [1, 2, 3] if frequency.within_day else list(range(1, 8))
    far = [cycle + by for cycle in frequency.cycles for by in (-1, 0, 1)]
    more = [2 * cycle for cycle in frequency.cycles] + ([21, 28] if frequency == Frequency(DAY) else [])
    return sorted({*near, *far, *more})


def _features(values: Floats, rows: Rows, places: np.ndarray[Any, np.dtype[np.int64]]) -> Floats:
    """Return LightGBM's columns for the rows at `places`, float64 [places, columns]."""
    lagged = [
        np.where(places >= lag, values[np.maximum(places - lag, 0)], np.nan) for lag in _lags(rows.frequency)
    ]
    if rows.rule is Rule.STEPS:  # they have no calendar
        return np.column_stack([*lagged, rows.known[places]])
    times = rows.times[places]
    since_midnight = (times - times.astype("datetime64[D]")).astype("timedelta64[s]").astype(np.int64)
    month = times.astype("datetime64[M]").astype(np.int64) % 12
    return np.column_stack([*lagged, weekdays(times), since_midnight, month, rows.known[places]])
