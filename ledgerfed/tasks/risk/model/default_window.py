"""Chooses the window of a new risk model, so that no feature depends on where a long log begins.

Rules:
- the window is a whole number of horizons, HORIZONS at least, that holds about SPANS times `recent` values of
  the rarest variable. So `change` compares values that lie well apart, and `last` is seldom unknown;
- it is pinned only if most of the founder's logs are longer. Shorter ones, such as a stay in hospital or a
  few visits, are read whole;
- without a horizon, no baseline hazard accounts for a unit's age, and statistics of a stretch would stand in
  for it. Where the cases lie at different places of long or regular logs, these get the STEADY statistics,
  and the long ones such a window.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.beginnings import Beginnings
from ledgerfed.data.modalities.durations import DAY, length_text, parse_duration
from ledgerfed.data.modalities.encode import variables_read
from ledgerfed.data.modalities.encoder import Cases, Clock, ModalityTable
from ledgerfed.data.modalities.outcomes import observed
from ledgerfed.data.modalities.variables import Variable
from ledgerfed.protocol.encoding import Encoding

HORIZONS: Final = 2
SPANS: Final = 6
STEADY: Final = ("last", "recent", "mean", "recent_std", "std")


def with_window(
    encoding: Encoding, table: ModalityTable, chosen: Mapping[str, Any] | None, horizon: str
) -> Encoding:
    """Return the encoding with a window, if it is of window statistics and the founder has chosen none."""
    if not _is_left_open(encoding, chosen):
        return encoding
    recent, span = _lengths(encoding, table)
    reach = parse_duration(horizon, table.clock, "the horizon")
    window = reach * max(HORIZONS, round(SPANS * recent / reach))
    if window >= span:
        return encoding
    return replace(encoding, settings={**encoding.settings, "window": length_text(window, table.clock)})


def with_steady_statistics(
    encoding: Encoding, table: ModalityTable, chosen: Mapping[str, Any] | None, cases: Cases
) -> Encoding:
    """Return the encoding for a model without a horizon; a chosen window or list of statistics stays."""
    if (
        not _is_left_open(encoding, chosen)
        or (chosen or {}).get("statistics")
        or cases.clock is not table.clock
    ):
        return encoding
    recent, span = _lengths(encoding, table)
    window = _rounded(SPANS * recent, table.clock)
    if not 0 < recent < span:
        return encoding
    rows = Beginnings.of(table[np.isfinite(table.times)], cases, 0)
    ages, is_long = cases.times - rows.first, window < span
    ages_differ = not np.isnan(ages).all() and np.ptp(np.nanquantile(ages, [0.1, 0.9])) > recent
    if not ages_differ or not (is_long or np.median(rows.is_regular)):
        return encoding
    steady = {"window": length_text(window, table.clock) if is_long else "", "statistics": [*STEADY]}
    return replace(encoding, settings={**encoding.settings, **steady})


def _rounded(length: float, clock: Clock) -> float:
    """Return a length with two significant digits; for dates, in days, hours, minutes or seconds."""
    unit = next((one for one in (DAY, 3600, 60) if clock is Clock.DATES and length >= 10 * one), 1)
    return unit * float(f"{length / unit:.2g}")


def _is_left_open(encoding: Encoding, chosen: Mapping[str, Any] | None) -> bool:
    return encoding.encoder == "window" and (chosen or {}).get("window") is None


def _lengths(encoding: Encoding, table: ModalityTable) -> tuple[float, float]:
    """Return how long the `recent` values of the rarest variable take, and how long the median log is."""
    settings, found, seen = encoding.settings, variables_read(encoding, table), observed([table]).dropna()
    spans = (seen["max"] - seen["min"]).to_numpy()
    variables = {name: found.find(name) for name in settings["variables"]}
    fewest = min(_values(one, name in settings["levels"]) if one else 0 for name, one in variables.items())
    return settings["recent"] * spans.sum() / max(fewest - len(spans), 1), float(np.median(spans))


def _values(variable: Variable, is_category: bool) -> int:
    if not is_category:
        return int((~np.isnan(variable.numbers())).sum())
    codes, levels = variable.levels()
    return int((levels != "")[codes].sum())
