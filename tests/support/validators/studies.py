"""The studies on validators: besides the others, a forecast study whose generated tables keep growing."""

from __future__ import annotations

import threading
import time
from dataclasses import dataclass

import numpy as np
import pandas as pd

from support.faults.sites import POLL_SECONDS, Site
from support.faults.studies import Studies
from support.validators.machines import ValidatorConsortium

FORECAST = "visits"
BATCH_DAYS = 100
"""Under secure aggregation, a member sends an update when it has up to 96 new days."""
QUIET_SECONDS = 2
"""From a certificate to the next rows."""
LATEST_ROWS_SECONDS = 60
"""New rows come after so long, even if the last ones have led to no certificate."""


@dataclass(frozen=True, slots=True)
class Moment:
    """A `time.monotonic()`, and the number of the newest `block` then."""

    seconds: float
    block: int


class StudiesWithForecast(Studies):
    """`new_rows` says when the tables first grew after the certified round with a number."""

    def __init__(self, consortium: ValidatorConsortium) -> None:
        super().__init__(consortium)
        self.new_rows: dict[int, Moment] = {}
        self._consortium, self._days = consortium, 0
        self._is_over = threading.Event()
        self._feeder = threading.Thread(target=self._keep_adding_rows, name="new rows", daemon=True)

    def start_forecast(self) -> None:
        self._add_rows()
        self.lasting.append(FORECAST)
        self._start(FORECAST, self._sites[1], "--target", "visits")
        self._feeder.start()

    def close(self) -> None:
        """Add no more rows."""
        self._is_over.set()
        if self._feeder.is_alive():
            self._feeder.join()

    def _keep_adding_rows(self) -> None:
        last = 0
        while True:
            deadline = time.monotonic() + LATEST_ROWS_SECONDS
            while self._last_round() == last and time.monotonic() < deadline:
                if self._is_over.wait(POLL_SECONDS):
                    return
            if self._is_over.wait(QUIET_SECONDS):
                return
            last, block = self._last_round(), self._consortium.height()
            self._add_rows()
            self.new_rows.setdefault(last, Moment(time.monotonic(), block))

    def _last_round(self) -> int:
        certified = (line for site in self._sites for line in site.reported("certified", FORECAST))
        return max((line["round"] for line in certified), default=0)

    def _add_rows(self) -> None:
        self._days += BATCH_DAYS
        tables = {self._table(site, FORECAST): _visits(site, self._days) for site in self._sites}
        for path, table in tables.items():
            table.to_csv(path.with_suffix(".new"), index=False)
        for path in tables:
            path.with_suffix(".new").replace(path)


def _visits(site: Site, days: int) -> pd.DataFrame:
    """Return a site's first days: a weekly pattern with noise."""
    noise = np.random.default_rng(site.number).normal(0, 5, days)
    visits = 100 + 10 * site.number + 20 * np.sin(2 * np.pi * np.arange(days) / 7) + noise
    return pd.DataFrame({"day": pd.date_range("1980-01-01", periods=days), "visits": visits.round()})
