"""The encoder "autoregression": the parameters of an AR(p) model of each variable's values in the window.

The estimates are those of Yule and Walker, by the recursion of Levinson and Durbin (Brockwell and Davis,
Introduction to Time Series and Forecasting, section 5.1). They always describe a stationary process, so the
coefficients stay bounded on short windows. Successive values are one step apart, whatever their times.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.modalities.durations import duration_text
from ledgerfed.data.modalities.encoder import Cases, Encoded, Feature, ModalityTable, Scale, Work
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.table_encoders.categories import pin_variables
from ledgerfed.data.modalities.table_encoders.code_settings import chosen_codes, pin_codes
from ledgerfed.data.modalities.table_encoders.history import History
from ledgerfed.data.modalities.table_encoders.ranges import Ranges
from ledgerfed.data.modalities.table_encoders.tabular import Plan, encode_variables, kept_variables
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Settings

_SETTINGS: Final = ("variables", "order", "window", "delay", "missing")
_ORDER, _HIGHEST_ORDER = 2, 16
_VALUES_A_PARAMETER: Final = 3


class Autoregression:
    """The coefficients `ar1` to `arP` and `log_variance`, the logarithm of the innovations' variance.

    They are NaN for a constant window, and for one with fewer than 3 (P + 1) values.
    """

    name = "autoregression"

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings; InvalidValueError: one is malformed, or the table has no times or numbers."""
        options = Options(self.name, _SETTINGS, chosen, table)
        _plan(options)
        found = kept_variables(table, options.names("variables"))
        variables, levels = pin_variables(found, options)
        numbers = [name for name in variables if name not in levels]
        if not numbers or (levels and "variables" in chosen):
            raise InvalidValueError(
                f"{table.origin}: {min(levels)!r} holds no numbers; for categories, take the encoder 'window'"
            )
        return {
            "variables": numbers,
            "order": options.whole("order", _ORDER, _HIGHEST_ORDER),
            **{key: duration_text(chosen.get(key, "")) for key in ("window", "delay")},
            **pin_codes(found, numbers, options),
        }

    def weights(self, settings: Settings) -> str:  # noqa: ARG002
        """Return "": there are no weights."""
        return ""

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the parameters; InvalidValueError: a variable holds something else than numbers."""
        plan = _plan(Options(self.name, _SETTINGS, settings, table))
        return encode_variables(kept_variables(table, plan.variables), cases, plan, work)


def _plan(options: Options) -> Plan:
    options.require_clock()
    order = options.whole("order", _ORDER, _HIGHEST_ORDER)
    names = [*(f"ar{lag + 1}" for lag in range(order)), "log_variance"]
    return Plan(
        options.names("variables"),
        lambda variable: [Feature(variable, name, Scale.SCORE) for name in names],
        lambda history: [history.spread(parameter) for parameter in _parameters(history, order)],
        window=options.duration("window"),
        delay=options.duration("delay", zero=True) or 0.0,
        codes=chosen_codes(options),
    )


def _parameters(history: History, order: int) -> Floats:
    """Return the coefficients and the log variance of each range, [order + 1, ranges]."""
    whole = history.ranges
    enough = whole.counts >= _VALUES_A_PARAMETER * (order + 1)
    found = np.full((order + 1, len(enough)), np.nan)
    if enough.any():
        ranges = Ranges(whole.low[enough], whole.high[enough], whole.origins)
        found[:, enough] = _levinson_durbin(_autocovariances(history.values, ranges, order))
    return found


def _autocovariances(x: Floats, ranges: Ranges, order: int) -> Floats:
    """Return the sample autocovariances [order + 1, ranges], about the mean of the whole range."""
    mean, found = ranges.mean(x), []
    for lag in range(order + 1):
        pairs, later = Ranges(ranges.low, ranges.high - lag, ranges.origins), np.roll(x, -lag)
        shift = pairs.counts * (pairs.mean(x) - mean) * (pairs.mean(later) - mean)
        found.append((pairs.comoment(x, later) + shift) / ranges.counts)
    return np.array(found)


def _levinson_durbin(covariances: Floats) -> Floats:
    variance = np.where(covariances[0] > 0, covariances[0], np.nan)
    coefficients = np.empty((0, len(variance)))
    for lag in range(1, len(covariances)):
        partial = (covariances[lag] - (coefficients * covariances[lag - 1 : 0 : -1]).sum(axis=0)) / variance
        coefficients = np.vstack([coefficients - partial * coefficients[::-1], partial])
        variance = variance * np.where(np.abs(partial) < 1, 1 - partial**2, np.nan)
    return np.vstack([coefficients, np.log(variance)])
