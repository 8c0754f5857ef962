"""Chooses the window of a new event-log model, so that no feature depends on where a long log begins.

Rules:
- the window is a whole number of horizons, HORIZONS at least, that holds about SPANS times `recent` values of
  the rarest variable. So `change` compares values that lie well apart, and `last` is seldom unknown;
- it is pinned only if most of the founder's logs are longer. Shorter ones, such as a stay in hospital or a
  few visits, are read whole.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.durations import length_text, parse_duration
from ledgerfed.data.modalities.encode import variables_read
from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.outcomes import observed
from ledgerfed.data.modalities.variables import Variable
from ledgerfed.protocol.encoding import Encoding

HORIZONS: Final = 2
SPANS: Final = 6


def with_window(
    encoding: Encoding, table: ModalityTable, chosen: Mapping[str, Any] | None, horizon: str
) -> Encoding:
    """Return the encoding with a window, if it is of window statistics and the founder has chosen none."""
    if encoding.encoder != "window" or (chosen or {}).get("window") is not None:
        return encoding
    settings, found, seen = encoding.settings, variables_read(encoding, table), observed([table]).dropna()
    spans, reach = (seen["max"] - seen["min"]).to_numpy(), parse_duration(horizon, table.clock, "the horizon")
    variables = {name: found.find(name) for name in settings["variables"]}
    fewest = min(_values(one, name in settings["levels"]) if one else 0 for name, one in variables.items())
    step = spans.sum() / max(fewest - len(spans), 1)
    window = reach * max(HORIZONS, round(SPANS * settings["recent"] * step / reach))
    if window >= np.median(spans):
        return encoding
    return replace(encoding, settings={**settings, "window": length_text(window, table.clock)})


def _values(variable: Variable, is_category: bool) -> int:
    if not is_category:
        return int((~np.isnan(variable.numbers())).sum())
    codes, levels = variable.levels()
    return int((levels != "")[codes].sum())
