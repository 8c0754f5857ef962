"""The shipped panels as tables of the kind that people hand to `ledgerfed compare`.

Rules:
- a line of the results is about series of one kind that know equally much;
- the tables of a line have no row in common, so that each is a trial of its own;
- series end together. Batches of a dryer and stays of patients have no dates: they are put side by side.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.data.datasets.episodes import episodes
from ledgerfed.data.datasets.health import load_health_patients
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.series import Panel
from ledgerfed.errors import NotFoundError

Table = Mapping[str, list[Panel]]
"""The series of a table by the line of the results that they count for."""
DATES: Final = 12
DAYS_APART: Final = 430
"""More than a table has, and so that tables end in every season."""
PATIENTS: Final = 8
"""How many patients make a table."""
BATCHES: Final = 5
"""How many batches every dryer has at least."""
LONGEST_BATCH: Final = 201
RISK: Final = "risk"
"""The name of the risk task's data, which has no tables to forecast."""


@dataclass(frozen=True, slots=True)
class Case:
    """One kind of data: its tables, and how many rows ahead to forecast."""

    name: str
    h: int
    tables: Callable[[], Iterator[Table]]


def find_cases(name: str) -> tuple[Case, ...]:
    """Return the case of that name, or all, and for RISK none; raises NotFoundError for another."""
    found = tuple(case for case in CASES if name in ("all", case.name))
    if not found and name != RISK:
        raise NotFoundError(f"no data {name!r}; one of all, {', '.join(case.name for case in CASES)}, {RISK}")
    return found


def _short_histories() -> Iterator[Table]:
    for stations in _stations():
        yield {"railway stations, 11 weeks known": [panel.newest(90) for panel in stations[:4]]}


def _newcomers() -> Iterator[Table]:
    for stations in _stations():
        yield {
            "railway stations, a year known": [panel.newest(425) for panel in stations[:4]],
            "new among them, 3 to 9 weeks known": [panel.newest(68) for panel in stations[4:7]],
        }


def _stations() -> Iterator[list[Panel]]:
    """Yield the stations as they were known at each date; others come first each time."""
    panels = load_transit()
    for date in range(DATES):
        known = [panel.head(len(panel) - DAYS_APART * date) for panel in panels]
        yield known[date:] + known[:date]


def _patients() -> Iterator[Table]:
    """Yield the patients with a heart rate in at least 40 of 48 hours, the last one among them."""
    known = [~np.isnan(panel.target) for panel in load_health_patients()]
    enough = [p for p, k in zip(load_health_patients(), known, strict=True) if k.sum() >= 40 and k[-1]]
    for first in range(0, len(enough) - PATIENTS + 1, PATIENTS):
        yield {"heart rates of patients, 37 hours known": enough[first : first + PATIENTS]}


def _batches(tag: str, line: str) -> Iterator[Table]:
    dryers = load_industry(tag)
    for number in range(BATCHES):
        yield {line: [_batch(dryer, number) for dryer in dryers]}


def _batch(dryer: Panel, number: int) -> Panel:
    batch = episodes(dryer)[number]
    values = dryer.target[batch.start : batch.stop]
    return replace(dryer, times=dryer.times[:LONGEST_BATCH][-len(values) :], target=values, modalities=())


CASES: Final = (
    Case("riders", 7, _short_histories),
    Case("newcomers", 7, _newcomers),
    Case("heart-rates", 6, _patients),
    Case("dryer-power", 10, partial(_batches, "AgitatorPower", "power of dryers, a batch known")),
    Case("dryer-temperature", 10, partial(_batches, "DryerTemp", "temperature of dryers, a batch known")),
)
