"""Chooses the window of a new risk model, so that no feature depends on where a long log begins.

Rules:
- the window is a whole number of horizons, HORIZONS at least, that holds about SPANS times `recent` values of
  the rarest variable. So `change` compares values that lie well apart, and `last` is seldom unknown;
- it is pinned only if most of the founder's logs are longer. Shorter ones, such as a stay in hospital or a
  few visits, are read whole;
- without a horizon, no baseline hazard accounts for a unit's age, and statistics of a stretch would stand in
  for it. Where the cases lie at different places of long or regular logs, these get the STEADY statistics,
  and the long ones such a window.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.cases.outcomes import observed
from ledgerfed.data.modalities.durations import DAY, length_text, parse_duration
from ledgerfed.data.modalities.encode import variables_read
from ledgerfed.data.modalities.encoder import Cases, Clock, ModalityTable
from ledgerfed.data.modalities.table_encoders.beginnings import Beginnings
from ledgerfed.data.modalities.table_encoders.variables import Variable
from ledgerfed.protocol.encoding import Encoding

HORIZONS: Final = 2
SPANS: Final = 6
STEADY: Final = ("last", "recent", "mean", "recent_std", "std")
_TIME_UNITS: Final = (DAY, 3600, 60)
"""A day, an hour and a minute, in seconds."""
_LEAST_TWO_DIGITS: Final = 10
"""A length is given in the largest unit of which it has so many."""


def with_window(
    encoding: Encoding, table: ModalityTable, chosen: Mapping[str, Any] | None, horizon: str
) -> Encoding:
    """Return the encoding with a window, if it is of window statistics and the founder has chosen none."""
    if not _is_left_open(encoding, chosen):
        return encoding
    recent_length, log_length = _measure_lengths(encoding, table)
    horizon_length = parse_duration(horizon, table.clock, "the horizon")
    horizons = max(HORIZONS, round(SPANS * recent_length / horizon_length))
    window = horizon_length * horizons
    if window >= log_length:
        return encoding
    return replace(encoding, settings={**encoding.settings, "window": length_text(window, table.clock)})


def with_steady_statistics(
    encoding: Encoding, table: ModalityTable, chosen: Mapping[str, Any] | None, cases: Cases
) -> Encoding:
    """Return the encoding for a model without a horizon; a chosen window or list of statistics stays."""
    if not _is_left_open(encoding, chosen) or (chosen or {}).get("statistics"):
        return encoding
    # On another clock, a case has no place in its log.
    if cases.clock is not table.clock:
        return encoding
    recent_length, log_length = _measure_lengths(encoding, table)
    window = _round_length(SPANS * recent_length, table.clock)
    if not 0 < recent_length < log_length:
        return encoding

    # A statistic can stand in for a unit's age only if the cases differ in age.
    beginnings = Beginnings.of(table[np.isfinite(table.times)], cases, delay=0)
    ages = cases.times - beginnings.first
    ages_differ = not np.isnan(ages).all() and np.ptp(np.nanquantile(ages, [0.1, 0.9])) > recent_length
    if not ages_differ:
        return encoding

    if window < log_length:
        window_text = length_text(window, table.clock)
    elif np.median(beginnings.is_regular):  # at least half of the logs are regular
        window_text = ""
    else:
        return encoding
    return replace(encoding, settings={**encoding.settings, "window": window_text, "statistics": [*STEADY]})


def _round_length(length: float, clock: Clock) -> float:
    """Return a length with two significant digits; for dates, in days, hours, minutes or seconds."""
    fitting_units = [unit for unit in _TIME_UNITS if length >= _LEAST_TWO_DIGITS * unit]
    unit = fitting_units[0] if clock is Clock.DATES and fitting_units else 1
    return unit * float(f"{length / unit:.2g}")


def _is_left_open(encoding: Encoding, chosen: Mapping[str, Any] | None) -> bool:
    return encoding.encoder == "window" and (chosen or {}).get("window") is None


def _measure_lengths(encoding: Encoding, table: ModalityTable) -> tuple[float, float]:
    """Return how long the `recent` values of the rarest variable take, and how long the median log is."""
    settings = encoding.settings
    recorded = variables_read(encoding, table)
    periods = observed([table]).dropna()
    log_lengths = (periods["max"] - periods["min"]).to_numpy()

    counts = []
    for name in settings["variables"]:
        variable = recorded.find(name)
        counts.append(_count_values(variable, is_category=name in settings["levels"]) if variable else 0)
    # Each log has one gap fewer than it has values.
    gaps = max(min(counts) - len(log_lengths), 1)
    return settings["recent"] * log_lengths.sum() / gaps, float(np.median(log_lengths))


def _count_values(variable: Variable, *, is_category: bool) -> int:
    if not is_category:
        return int((~np.isnan(variable.numbers())).sum())
    codes, levels = variable.levels()
    return int((levels != "")[codes].sum())
