"""The rivals' point forecasts: statsforecast's models with their defaults, and the median of four weeks.

They are told the seasons, which ledgerfed has to find. A forecast is cached under the hash of everything it
depends on, so a cache serves every part and sample, and never returns the forecast of another history.
"""

from __future__ import annotations

import hashlib
import json
import warnings
from importlib.metadata import version
from pathlib import Path
from typing import Any

import numpy as np

from benchmarks.forecast.accuracy_data import Case
from ledgerfed.data.series.arrays import Floats

MEDIAN = "four-week median"
STATSFORECAST = version("statsforecast")
LONGEST_ETS_SEASON = 24
"""AutoETS estimates a state for each row of the season: with 288 rows, a fit takes over ten seconds."""


def model(rival: str, seasons: tuple[int, ...]) -> Any:
    """Return a model of statsforecast; only MSTL takes more than the shortest season."""
    from statsforecast import models

    if rival == "ADIDA":
        return models.ADIDA()
    if rival == "AutoETS" and seasons[0] > LONGEST_ETS_SEASON:
        return models.AutoETS()
    return models.MSTL(list(seasons)) if rival == "MSTL" else getattr(models, rival)(seasons[0])


def four_week_median(y: Floats, week: int, h: int) -> Floats:
    """Return for each of `h` rows the median of the same time of the week in the last four weeks."""
    return np.resize(np.median(y[-4 * week :].reshape(4, week), axis=0), h)


def forecast(rival: str, case: Case) -> Floats:
    h = len(case.truth)
    if rival == MEDIAN:
        return four_week_median(case.y, case.seasons[-1], h)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # of candidates that the automatic models try and discard
        return np.asarray(model(rival, case.seasons).forecast(y=case.y.copy(), h=h)["mean"], float)


class Cache:
    """Forecasts by rival and history, added to a file of JSON lines as they come, if there is a `file`."""

    def __init__(self, file: Path | None) -> None:
        self._file = file
        lines = file.read_text().splitlines() if file is not None and file.exists() else []
        self._found: dict[str, list[float]] = dict(map(json.loads, lines))

    def get(self, rival: str, case: Case) -> Floats | None:
        """Return the forecast, which may be the start of a longer one; None if there is none."""
        found, h = self._found.get(_key(rival, case), []), len(case.truth)
        return np.array(found[:h]) if len(found) >= h else None

    def put(self, rival: str, case: Case, values: Floats) -> None:
        key = _key(rival, case)
        self._found[key] = values.tolist()
        if self._file is not None:
            with self._file.open("a") as file:
                file.write(json.dumps([key, self._found[key]]) + "\n")


def _key(rival: str, case: Case) -> str:
    return hashlib.sha256(f"{STATSFORECAST} {rival} {case.seasons}".encode() + case.y.tobytes()).hexdigest()
