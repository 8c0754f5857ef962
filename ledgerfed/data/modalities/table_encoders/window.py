"""The encoder "window": statistics of each variable's values up to a case's time."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.data.modalities.durations import DAY, duration_text
from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, Feature, ModalityTable, Scale, Work
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.table_encoders.categories import pin_variables
from ledgerfed.data.modalities.table_encoders.code_settings import chosen_bounds, chosen_codes, pin_codes
from ledgerfed.data.modalities.table_encoders.history import History
from ledgerfed.data.modalities.table_encoders.ranges import Ranges
from ledgerfed.data.modalities.table_encoders.tabular import Plan, encode_variables, kept_variables
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import BOUNDS, Settings

DEFAULT_STATISTICS: Final = ("last", "recent", "change", "count", "recent_std", "std")
_SETTINGS: Final = (
    "variables",
    "statistics",
    "window",
    "recent",
    "delay",
    "categories",
    "levels",
    "missing",
    BOUNDS,
)
RECENT: Final = 10
_MOST_RECENT: Final = 1_000_000


@dataclass(frozen=True, eq=False)
class _Window:
    """A history with its `size` of recent values, and the `unit` of time: a day, or 1 for numbers."""

    history: History
    size: int
    unit: float

    @property
    def values(self) -> Floats:
        return self.history.values

    @property
    def whole(self) -> Ranges:
        return self.history.ranges

    @property
    def recent(self) -> Ranges:
        return Ranges(np.maximum(self.whole.low, self.whole.high - self.size), self.whole.high)

    @property
    def initial(self) -> Ranges:
        return replace(self.whole, high=np.minimum(self.whole.high, self.whole.low + self.size))

    @cached_property
    def recent_mean(self) -> Floats:
        return self.recent.mean(self.values)

    def std(self, ranges: Ranges) -> Floats:
        squares = np.maximum(ranges.comoment(self.values, self.values), 0.0)
        return np.sqrt(_ratio(squares, (ranges.counts - 1).astype(np.float64)))

    def slope(self) -> Floats:
        times = self.history.times
        return self.unit * _ratio(self.whole.comoment(times, self.values), self.whole.comoment(times, times))


_STATISTICS: Final[dict[str, Callable[[_Window], Floats]]] = {
    "last": lambda w: w.history.last(),
    "first": lambda w: w.values[w.whole.low],
    "recent": lambda w: w.recent_mean,
    "initial": lambda w: w.initial.mean(w.values),
    # Both means by the same arithmetic, so that a short history has changed by exactly 0.
    "change": lambda w: w.recent_mean - replace(w.initial, origins=None).mean(w.values),
    "mean": lambda w: w.whole.mean(w.values),
    "min": lambda w: w.whole.least(w.values),
    "max": lambda w: -w.whole.least(-w.values),
    "std": lambda w: w.std(w.whole),
    "recent_std": lambda w: w.std(w.recent),
    "slope": lambda w: w.slope(),
    "count": lambda w: np.log1p(w.whole.counts),
    "age": lambda w: (w.history.now - w.history.times[w.whole.high - 1]) / w.unit,
}


class WindowStatistics:
    """Statistics of each variable with numbers, and flags of each category's newest level."""

    name = "window"

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings; InvalidValueError: one is malformed, or the table has no times or values."""
        options = Options(self.name, _SETTINGS, chosen, table)
        window_plan(options)
        found = kept_variables(
            table, [*options.names("variables"), *options.names("categories"), *options.levels()]
        )
        variables, levels = pin_variables(found, options)
        return {
            "variables": variables,
            "levels": levels,
            **window_settings(options),
            **{key: duration_text(chosen.get(key, "")) for key in ("window", "delay")},
            **pin_codes(found, [name for name in variables if name not in levels], options),
        }

    def weights(self, settings: Settings) -> str:  # noqa: ARG002
        """Return "": there are no weights."""
        return ""

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the statistics; InvalidValueError: a variable of numbers holds something else."""
        plan = window_plan(Options(self.name, _SETTINGS, settings, table))
        return encode_variables(kept_variables(table, plan.variables), cases, plan, work)


def window_settings(options: Options) -> Settings:
    """Return the settings that say which statistics a variable gets."""
    return {
        "statistics": options.names("statistics", DEFAULT_STATISTICS),
        "recent": options.whole("recent", RECENT, _MOST_RECENT),
    }


def window_plan(options: Options) -> Plan:
    """Return what the settings ask for; InvalidValueError: one is malformed, or the table has no times."""
    options.require_clock()
    names = options.names("statistics", DEFAULT_STATISTICS)
    if not names or not set(names) <= set(_STATISTICS):
        options.refuse("statistics", f"some of {', '.join(_STATISTICS)}", names)
    size = options.whole("recent", RECENT, _MOST_RECENT)
    unit = DAY if options.table.clock is Clock.DATES else 1.0

    def features(variable: str) -> list[Feature]:
        return [Feature(variable, n, Scale.SCORE if n == "count" else Scale.MEASUREMENT) for n in names]

    def statistics(history: History) -> list[Floats]:
        window = _Window(history, size, unit)
        return [history.spread(_STATISTICS[n](window), 0.0 if n == "count" else np.nan) for n in names]

    window, delay = options.duration("window"), options.duration("delay", zero=True) or 0.0
    variables, levels = options.names("variables"), options.levels()
    codes, bounds = chosen_codes(options), chosen_bounds(options)
    return Plan(variables, features, statistics, levels, window, delay, codes=codes, bounds=bounds)


def _ratio(above: Floats, below: Floats) -> Floats:
    return above / np.where(below > 0, below, np.nan)
