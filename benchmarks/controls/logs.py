"""A machine's log is refused as a table of subjects, and the command that is printed for it can be trusted.

With unrelated sensors that command shows no AUROC above chance, and joining does not pay. It finds a sensor
that rises before the alarms.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
import pandas as pd
from numpy.random import Generator
from scipy.signal import lfilter

from benchmarks.controls.draws import Mapper, mean_at_most, share_at_least, share_at_most
from benchmarks.controls.noise import ABOVE_CHANCE, COMMAND, MOST_PAYING, PAYS, figures_of
from benchmarks.limits import Check, head, say

REFUSED, WARNED = "refused", "a sensor warns"
LOGS: Final = (("plain", 5), ("repeated timestamps", 5), ("plain", 40), (WARNED, 40))
"""Each layout, with its number of alarms."""
FOUND: Final = 0.1
"""An AUROC so far above chance has found the effect."""
_HOURS_AN_ALARM, _ALARM_HOURS, _WARNING_HOURS = 400, 48, 24


def machine_log(rng: Generator, alarms: int = 5, warning: float = 0.0) -> pd.DataFrame:
    """Return hourly rows of ten slow sensors; the first is higher by `warning` for a day before an alarm."""
    hours = alarms * _HOURS_AN_ALARM
    sensors = 50 + lfilter([1], [1, -0.99], rng.normal(size=(hours, 10)), axis=0)
    alarm = np.zeros(hours, int)
    for block in range(0, hours, _HOURS_AN_ALARM):
        start = block + rng.integers(_WARNING_HOURS, _HOURS_AN_ALARM - _ALARM_HOURS)
        alarm[start : start + _ALARM_HOURS] = 1
        sensors[start - _WARNING_HOURS : start, 0] += warning
    log = pd.DataFrame(sensors.round(2)).add_prefix("sensor_")
    return log.assign(timestamp=pd.date_range("2026-01-05", periods=hours, freq="h"), alarm=alarm)


def draw(layout: str, alarms: int, seed: int, privacy: str | None) -> dict[str, float]:
    """Return whether one generated log is refused, and the figures of the command that is then printed."""
    rng = np.random.default_rng([seed, alarms, len(layout)])
    log = machine_log(rng, alarms, warning=10.0 if layout == WARNED else 0.0)
    if layout == "repeated timestamps":
        log = pd.concat([log, log.iloc[::20]]).sort_index()
    with TemporaryDirectory() as folder:
        log.to_csv(path := Path(folder) / "log.csv", index=False)
        words = ["simulate", str(path), "--task", "risk", "--target", "alarm", "--members", "4", "--json"]
        if privacy is not None:
            words += ["--privacy", privacy]
        try:
            return {REFUSED: False} | figures_of(words)
        except RuntimeError as refusal:
            _, *printed = shlex.split(str(refusal).splitlines()[-1])
        return {REFUSED: True} | figures_of(printed)


def checks(privacy: str | None, draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print how often each log is refused, with the figures of its printed command, and yield the checks."""
    mode = privacy or "default"  # which is open where the printed command has two members
    head(f"log, {mode}", "alarms", f"{REFUSED}, of {draws}", "AUROC above chance", f'"{PAYS}"')
    for layout, alarms in LOGS:
        figures = pd.DataFrame(mapper(partial(draw, layout, alarms, privacy=privacy), range(draws)))
        say(layout, alarms, figures[REFUSED].sum(), f"{figures[COMMAND].mean():+z.3f}", figures[PAYS].sum())
        name = f"{mode}, log, {layout}, {alarms} alarms"
        yield share_at_least(f"{name}: the share that is refused", [*figures[REFUSED]], 1.0)
        if layout == WARNED:
            yield share_at_least(f"{name}: the share that finds it", [*figures[COMMAND].gt(FOUND)], 0.95)
        else:
            yield mean_at_most(f"{name}: the AUROC above chance", [*figures[COMMAND]], ABOVE_CHANCE)
            yield share_at_most(f"{name}: the share for which joining pays", [*figures[PAYS]], MOST_PAYING)
