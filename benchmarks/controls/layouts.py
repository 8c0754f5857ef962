"""Generated outcomes in each layout that a risk model reads, with predictors that are pure noise."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np
import pandas as pd
from numpy.random import Generator

PATIENTS: Final = 240


@dataclass(frozen=True, slots=True)
class Study:
    """The `outcomes` with a column `member`, any `modalities`, and the `horizon` of an event log."""

    outcomes: pd.DataFrame
    modalities: dict[str, pd.DataFrame] = field(default_factory=dict)
    horizon: str | None = None


def one_row(rng: Generator, sizes: Sequence[int] = (PATIENTS // 4,) * 4, rate: float = 0.35) -> Study:
    table = _patients(rng, sizes)
    return Study(table.assign(y=rng.binomial(1, rate, len(table))))


def tiny_sites(rng: Generator) -> Study:
    return one_row(rng, sizes=(40,) * 5 + (6,) * 4)


def rare_events(rng: Generator) -> Study:
    return one_row(rng, sizes=(400,) * 4, rate=0.03)


def repeated_rows(rng: Generator) -> Study:
    """Each patient has three visits with nearly the same values, and one outcome for all."""
    patients = one_row(rng).outcomes
    visits = patients.loc[patients.index.repeat(3)].reset_index(drop=True)
    return Study(visits.assign(ds=visits.index % 3, a=(visits.a + rng.normal(0, 0.1, len(visits))).round(2)))


def early_deaths(rng: Generator, longest: Sequence[float] = (1500,) * 4) -> Study:
    """A survival time whose hazard falls steeply; each site follows up to its `longest` time."""
    table = _patients(rng, (PATIENTS // 4,) * 4)
    death = 800 * rng.weibull(0.3, len(table))
    end = rng.uniform(0.2, 1, len(table)) * np.repeat(longest, PATIENTS // 4)
    return Study(table.assign(ds=np.minimum(death, end).round(1) + 0.1, y=1 * (death < end)), horizon="190")


def unequal_follow_up(rng: Generator) -> Study:
    return early_deaths(rng, longest=(250, 400, 1500, 3000))


def event_log(rng: Generator) -> Study:
    """Patients with early deaths have a laboratory value every 150 days."""
    log = early_deaths(rng, longest=(900,) * 4).outcomes[["unique_id", "member", "ds", "y"]]
    return Study(log, {"labs": _readings(rng, log, every=150)}, horizon="190")


def machine_runs(rng: Generator) -> Study:
    """Machines wear out after about 100 cycles, of which their sensor knows nothing."""
    log = _patients(rng, (12,) * 4)[["unique_id", "member"]]
    log = log.assign(ds=np.ceil(100 * rng.weibull(4, len(log))), y=1)
    return Study(log, {"sensors": _readings(rng, log, every=10)}, horizon="20")


LAYOUTS: Final[dict[str, Callable[[Generator], Study]]] = {
    "one row": one_row,
    "tiny sites": tiny_sites,
    "rare events": rare_events,
    "repeated rows": repeated_rows,
    "early deaths": early_deaths,
    "unequal follow-up": unequal_follow_up,
    "event log": event_log,
    "machine runs": machine_runs,
}


def _patients(rng: Generator, sizes: Sequence[int]) -> pd.DataFrame:
    members = np.repeat([f"site-{number}" for number in range(len(sizes))], sizes)
    table = pd.DataFrame(rng.normal(size=(len(members), 2)).round(2), columns=["a", "b"])
    return table.assign(unique_id=[f"P{number:04}" for number in table.index], member=members)


def _readings(rng: Generator, log: pd.DataFrame, every: int) -> pd.DataFrame:
    """Return a value at regular times until each unit's end."""
    counts = np.ceil(log.ds / every).astype(int)
    readings = log.loc[log.index.repeat(counts), ["unique_id"]].reset_index(drop=True)
    times = every * readings.groupby("unique_id").cumcount()
    return readings.assign(ds=times, value=rng.normal(size=len(readings)).round(2))
