"""Measures the global model of four hospitals and twelve tiny members, some of which claim a hospital's size.

    python -m benchmarks.risk.tiny_liars FOLDER [STUDY ...] [--seeds 0 1 2 3 4]

The study `event-rate` has 20 equal members instead, some of which claim an event rate of 90 %.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

import ledgerfed as lf
from benchmarks.privacy.secure_attacks import crafted
from benchmarks.privacy.secure_risk import Trial
from benchmarks.risk import risk_data as data
from benchmarks.risk.risk import BYZANTINE, Figures, main, trained
from benchmarks.risk.risk_attacks import TinyLiar, false_event_rate, tiny_ring
from ledgerfed.data.metrics import auroc, log_loss

HOSPITAL = 300
TINY = [f"tiny{k:02}" for k in range(12)]
LIARS = (0, 1, 3)
SENDABLE = 50
"""An open update needs five events, which most members with so many stays have."""


def bedside(folder: Path, seed: int) -> data.Scenario:
    whole = data.icu(folder, seed)
    return replace(whole, modalities={name: whole.modalities[name] for name in ("patients", "bedside")})


def layout(folder: Path, seed: int, stays: int) -> data.Scenario:
    whole, members = bedside(folder, seed), [*np.repeat([*"abcd"], HOSPITAL), *np.repeat(TINY, stays)]
    return replace(whole, train=whole.train[: len(members)].assign(member=members))


def of_global(label: str, fed: lf.RiskSimulation, scenario: data.Scenario) -> Figures:
    y, risk = scenario.test.y.to_numpy(float), fed.predict(scenario.test[["unique_id", "ds"]]).risk.to_numpy()
    yield from ((f"{label}: {measure.__name__}", measure(y, risk)) for measure in (auroc, log_loss))


def in_the_open(folder: Path, seed: int) -> Figures:
    scenario = layout(folder, seed, SENDABLE)
    by_events = scenario.train.groupby("member").y.sum()[TINY]
    for count in LIARS:
        attacks = dict.fromkeys(by_events.nlargest(count).index, tiny_ring(count, SENDABLE, HOSPITAL))
        yield from of_global(f"{count} liars", trained(scenario, byzantine=attacks, privacy="open"), scenario)


def hidden(folder: Path, seed: int, stays: int = 1) -> Figures:
    trial = Trial(layout(folder, seed, stays), {})
    poison = crafted(trial.test, one_pass=False)["ranks, every lie"]
    for count in LIARS:
        attacks = dict.fromkeys(TINY[:count], lambda honest: TinyLiar(poison(honest), HOSPITAL))
        for label, stated in (("liars", {}), ("liars at approval", dict.fromkeys(attacks, HOSPITAL))):
            measures = trial.of_global(trial.again(attacks, stated=stated))
            yield from ((f"{count} {label}: {name}", measures[name]) for name in ("auroc", "log_loss"))


def event_rate(folder: Path, seed: int) -> Figures:
    scenario = bedside(folder, seed)
    for count in LIARS:
        fed = trained(scenario, byzantine=dict.fromkeys(BYZANTINE[:count], false_event_rate), privacy="open")
        yield from of_global(f"{count} liars", fed, scenario)


STUDIES: dict[str, Callable[[Path, int], Figures]] = {
    "open": in_the_open,
    "secure": hidden,
    "secure-50": partial(hidden, stays=SENDABLE),
    "event-rate": event_rate,
}

if __name__ == "__main__":
    main(STUDIES, __doc__)
