"""Measures accuracy, bias and coverage on public series, beside statsforecast, and prints Markdown tables.

    python benchmarks/forecast/accuracy.py DIRECTORY [--part report] [--sets SET ...] [--every N] [--cache
    FILE]

ledgerfed gets only the histories, through `simulate` with its defaults and without a pretrained model.
`accuracy_data.py` names the files of the directory, with their sources and licences, and
`accuracy_report.py` defines the figures. Choose on the part `development`, and publish the part `report`.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd
from threadpoolctl import threadpool_limits

import ledgerfed as lf
from benchmarks.forecast import accuracy_rivals
from benchmarks.forecast.accuracy_data import PARTS, SETS, Federation, federations
from benchmarks.forecast.accuracy_report import ALONE, TOGETHER, Result, Rounds, Scored, report
from benchmarks.forecast.accuracy_rivals import Cache
from ledgerfed.cli.jobs import pool
from ledgerfed.tasks.forecast.model.result import Forecast

LEVEL = 80
ENVIRONMENT = {"LEDGERFED_PRETRAINED": "", "OPENBLAS_NUM_THREADS": "1", "OMP_NUM_THREADS": "1"}
Map = Callable[..., Iterable]


@dataclass(frozen=True, slots=True, eq=False)
class Outcome:
    """What ledgerfed made of a federation: its `forecasts` by series, and `notes` on those it has not."""

    forecasts: Mapping[str, Forecast]
    notes: tuple[str, ...]
    rounds: Rounds
    cpu_seconds: float


def histories(members: Federation) -> pd.DataFrame:
    return pd.concat(
        (pd.DataFrame({"unique_id": case.name, "ds": case.times, "y": case.y}) for case in members),
        ignore_index=True,
    )


def federated(members: Federation, privacy: str | None = None) -> Outcome:
    """Return ledgerfed's forecasts of the rows after the histories; a refusal is an outcome, too."""
    df, started = histories(members), time.process_time()
    try:
        simulation = lf.simulate(df, len(members[0].truth), privacy=privacy)
        made = simulation.forecasts(level=[LEVEL])
    except lf.LedgerFedError as error:
        return Outcome({}, (str(error),), Rounds(0, 0, 0, 0), time.process_time() - started)
    played = simulation._played  # the public `summary` would train a second federation
    certified = len(played.decided)
    rounds = Rounds(certified, len(played.given_up), certified * len(played.names), len(simulation.refused))
    found = {forecast.series: forecast for forecast in made.found}
    return Outcome(found, made.notes, rounds, time.process_time() - started)


def fill(cache: Cache, rivals: Sequence[str], groups: Sequence[Federation], run: Map) -> None:
    """Put the rivals' forecasts into the cache, where it lacks them."""
    cases = [case for members in groups for case in members]
    for rival in rivals:
        lacking = [case for case in cases if cache.get(rival, case) is None]
        made = run(accuracy_rivals.forecast, [rival] * len(lacking), lacking)
        for case, values in zip(lacking, made, strict=True):
            cache.put(rival, case, values)


def result(
    name: str,
    groups: Sequence[Federation],
    outcomes: Sequence[Outcome],
    cache: Cache,
    only: Sequence[str] = (),
) -> Result:
    """Return the cases of a set with all forecasts; one counts only if it is for the held-out times.

    The rivals are the set's, or `only` these.
    """
    kind, rivals = SETS[name].kind, tuple(only) or SETS[name].rivals
    scored, missing = [], []
    for members, outcome in zip(groups, outcomes, strict=True):
        # the sets of one kind may share origins, and then their federations are one cluster
        cluster = f"{members[0].name} {members[0].future[0]}"
        for case in members:
            own, label = outcome.forecasts.get(case.name), f"{case.name} from {case.future[0]}"
            if own is None:
                missing.append(f"{label}: {'; '.join(outcome.notes)}")
            elif not np.array_equal(own.times, case.future):
                missing.append(f"{label}: the forecast is for {own.times[0]} to {own.times[-1]}")
            else:
                others = {rival: cache.get(rival, case) for rival in rivals}
                forecasts = {TOGETHER: own.mean, ALONE: own.alone, **others}
                scored.append(Scored(case, cluster, forecasts, own.bands[LEVEL]))
    rounds, seconds = [one.rounds for one in outcomes], sum(one.cpu_seconds for one in outcomes)
    return Result(name, kind, rivals, scored, rounds, missing, seconds)


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is too small; give 1 or more")
    return int(text)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path, help="the public files")
    parser.add_argument("--part", choices=PARTS, default=PARTS[0])
    parser.add_argument(
        "--sets", nargs="+", choices=SETS, default=[*SETS], metavar="SET", help=" ".join(SETS)
    )
    parser.add_argument("--every", type=positive, default=1, metavar="N", help="take every N-th federation")
    parser.add_argument("--cache", type=Path, metavar="FILE", help="keeps the rivals' forecasts")
    parser.add_argument("--privacy", choices=["secure-sum", "open"], help="by default that of `simulate`")
    parser.add_argument("--rivals-only", action="store_true", help="fill the cache, and measure nothing")
    parser.add_argument("--jobs", type=positive, default=1, help="how many processes")
    return parser.parse_args()


def main() -> None:
    asked = arguments()
    os.environ.update(ENVIRONMENT)
    try:
        sets = {name: federations(name, asked.directory, asked.part, asked.every) for name in asked.sets}
    except FileNotFoundError as error:
        sys.exit(f"no file {error.filename}; benchmarks/forecast/accuracy_data.py says where it is published")
    except ImportError as error:
        sys.exit(f"{error}; `make bench-accuracy` installs the readers of the files")
    cache, results = Cache(asked.cache), []
    with threadpool_limits(1), pool(asked.jobs) as executor:
        run = map if executor is None else executor.map
        for name, groups in sets.items():
            sys.stderr.write(f"{name}: {sum(map(len, groups))} cases\n")
            fill(cache, SETS[name].rivals, groups, run)
            if not asked.rivals_only:
                outcomes = run(partial(federated, privacy=asked.privacy), groups)
                results.append(result(name, groups, [*outcomes], cache))
    if results:
        sys.stdout.write(
            f"Part `{asked.part}`; 95 % confidence intervals in brackets.\n\n{report(results)}\n"
        )


if __name__ == "__main__":
    main()
