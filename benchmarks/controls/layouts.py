"""Generated outcomes in each layout that a risk model reads, with predictors that are inert within sites."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np
import pandas as pd
from numpy.random import Generator
from scipy.special import expit, logit

from benchmarks.controls.sites import ALIKE, Sites

USUAL_SIZES: Final = (60,) * 4
_EARLY_SHAPE, _WEAR_SHAPE = 0.3, 4
"""Of the Weibull times of patients and of machines."""


@dataclass(frozen=True, slots=True)
class Study:
    """The `outcomes` with a column `member`, any `modalities`, and the `horizon` of an event log."""

    outcomes: pd.DataFrame
    modalities: dict[str, pd.DataFrame] = field(default_factory=dict)
    horizon: str | None = None


def one_row(
    rng: Generator, sites: Sites = ALIKE, sizes: Sequence[int] = USUAL_SIZES, rate: float = 0.35
) -> Study:
    table = sites.patients(rng, sizes)
    y = rng.binomial(1, expit(logit(rate) + sites.risk[table.index]))
    return Study(table.assign(y=y).reset_index(drop=True))


def tiny_sites(rng: Generator, sites: Sites = ALIKE) -> Study:
    return one_row(rng, sites, sizes=(40,) * 5 + (6,) * 4)


def rare_events(rng: Generator, sites: Sites = ALIKE) -> Study:
    return one_row(rng, sites, sizes=(400,) * 4, rate=0.03)


def repeated_rows(rng: Generator, sites: Sites = ALIKE) -> Study:
    """Each patient has three visits with nearly the same values, and one outcome for all."""
    patients = one_row(rng, sites).outcomes
    visits = patients.loc[patients.index.repeat(3)].reset_index(drop=True)
    return Study(visits.assign(ds=visits.index % 3, a=(visits.a + rng.normal(0, 0.1, len(visits))).round(2)))


def patients_at_two_sites(rng: Generator, sites: Sites = ALIKE) -> Study:
    """Each patient is also at another site, under another id; forty predictors can learn them by heart."""
    patients = one_row(rng, sites).outcomes
    further = pd.DataFrame(rng.normal(size=(len(patients), 38)).round(2)).add_prefix("x")
    patients = patients.join(further)
    other = (patients.member.str[-1].astype(int) + rng.integers(1, 4, len(patients))) % 4
    again = patients.assign(member="site-" + other.astype(str), unique_id=patients.unique_id + "-b")
    return Study(pd.concat([patients, again.sample(frac=1, random_state=rng)], ignore_index=True))


def early_deaths(rng: Generator, sites: Sites = ALIKE, longest: Sequence[float] = (1500,) * 4) -> Study:
    """A survival time whose hazard falls steeply; each site follows up to its `longest` time."""
    table = sites.patients(rng, USUAL_SIZES)
    death = 800 * rng.weibull(_EARLY_SHAPE, len(table)) * np.exp(-sites.risk[table.index] / _EARLY_SHAPE)
    end = rng.uniform(0.2, 1, len(table)) * np.array(longest)[table.index]
    table = table.assign(ds=np.minimum(death, end).round(1) + 0.1, y=1 * (death < end))
    return Study(table.reset_index(drop=True), horizon="190")


def unequal_follow_up(rng: Generator, sites: Sites = ALIKE) -> Study:
    return early_deaths(rng, sites, longest=(250, 400, 1500, 3000))


def event_log(rng: Generator, sites: Sites = ALIKE) -> Study:
    """Patients with early deaths have a laboratory value every 150 days."""
    log = early_deaths(rng, sites, longest=(900,) * 4).outcomes[["unique_id", "member", "ds", "y"]]
    return Study(log, {"labs": _readings(rng, sites, log, every=150)}, horizon="190")


def machine_runs(rng: Generator, sites: Sites = ALIKE) -> Study:
    """Machines wear out after about 100 cycles, of which their sensor knows nothing."""
    log = sites.patients(rng, (12,) * 4)[["unique_id", "member"]]
    life = 100 * rng.weibull(_WEAR_SHAPE, len(log)) * np.exp(-sites.risk[log.index] / _WEAR_SHAPE)
    log = log.assign(ds=np.ceil(life), y=1).reset_index(drop=True)
    return Study(log, {"sensors": _readings(rng, sites, log, every=10)}, horizon="20")


def drifting_sensors(rng: Generator, sites: Sites = ALIKE) -> Study:
    """Ready labels say "fails within 20 cycles", and the sensor only drifts, alike in all machines."""
    runs = machine_runs(rng, sites)
    log, readings = runs.outcomes.set_index("unique_id"), runs.modalities["sensors"]
    readings = readings.assign(value=(readings.value + readings.ds / 30).round(2))
    labels = readings[["unique_id", "ds"]].assign(
        member=readings.unique_id.map(log.member), y=1 * (readings.unique_id.map(log.ds) - readings.ds <= 20)
    )
    return Study(labels, {"sensors": readings})


LAYOUTS: Final[dict[str, Callable[[Generator, Sites], Study]]] = {
    "one row": one_row,
    "tiny sites": tiny_sites,
    "rare events": rare_events,
    "repeated rows": repeated_rows,
    "early deaths": early_deaths,
    "unequal follow-up": unequal_follow_up,
    "event log": event_log,
    "machine runs": machine_runs,
    "drifting sensors": drifting_sensors,
    "patients at two sites": patients_at_two_sites,
}


def draw_studies(layout: str, seed: int) -> tuple[Study, Study]:
    """Return a study of unlike sites, and new patients or machines of the same sites.

    Sites are drawn again until three have enough of each outcome, since a federation is refused otherwise.
    """
    rng = np.random.default_rng([seed, [*LAYOUTS].index(layout)])
    while True:
        sites = Sites.draw(rng)
        study, new = LAYOUTS[layout](rng, sites), LAYOUTS[layout](rng, sites)
        if study.modalities or _count_senders(study.outcomes) >= 3:
            return study, new


def _count_senders(outcomes: pd.DataFrame) -> int:
    """Return how many sites have seven patients with the event, and as many without; a fold needs five."""
    patients = outcomes.drop_duplicates("unique_id")
    return int((pd.crosstab(patients.member, patients.y).min(axis=1) >= 7).sum())


def _readings(rng: Generator, sites: Sites, log: pd.DataFrame, every: int) -> pd.DataFrame:
    """Return a value at regular times until each unit's end; later ones may be missing."""
    counts = np.ceil(log.ds / every).astype(int)
    readings = log.loc[log.index.repeat(counts)].reset_index(drop=True)
    site = readings.member.str[-1].astype(int).to_numpy()
    times = every * readings.groupby("unique_id").cumcount()
    values = rng.normal(size=len(readings)) + sites.offsets[site, 0]
    is_taken = (times == 0) | (rng.random(len(readings)) >= sites.missing[site])
    return readings[["unique_id"]].assign(ds=times, value=values.round(2))[is_taken].reset_index(drop=True)
