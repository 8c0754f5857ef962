"""Measures CPU time and peak memory for many generated daily or quarterly series, beside statsforecast.

    python benchmarks/forecast/many_series.py [--series 5000] [--rival-series 5000] [--jobs 1] [--command]
    python benchmarks/forecast/many_series.py --quarterly [--series 150] [--repeats 3]

ledgerfed trains a federation on the table and forecasts a week, or two years, with an 80 % interval;
statsforecast forecasts the same with AutoETS, AutoTheta and MSTL. Each runs in a process of its own, without
a pretrained model. CPU time includes imports and child processes, and memory is the largest sum over the
processes at one time. statsforecast 2.1 does without numba, so neither compiles anything. It fits each series
alone, so with fewer `--rival-series` its time is scaled up to all of them. With `--repeats` the two take
turns, and the least time of each counts.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
import psutil

WEEK = np.array([0.0, 0.05, 0.1, 0.1, 0.3, -0.3, -0.5])
LEDGERFED = """
import sys, pandas as pd, ledgerfed as lf
from ledgerfed.cli.jobs import pool
df = pd.read_parquet(sys.argv[1])
with pool(int(sys.argv[2])) as executor:
    found = lf.simulate(df, h=int(sys.argv[4]), member_col="member", executor=executor).forecast(level=[80])
found.to_parquet(sys.argv[3])
"""
STATSFORECAST = """
import sys, pandas as pd
from statsforecast import StatsForecast
from statsforecast.models import MSTL, AutoETS, AutoTheta
df = pd.read_parquet(sys.argv[1], columns=["unique_id", "ds", "y"])
h, season, freq = int(sys.argv[3]), int(sys.argv[4]), sys.argv[5]
models = StatsForecast([AutoETS(season), AutoTheta(season), MSTL(season)], freq, verbose=sys.stderr.isatty())
if len(df):
    models.forecast(df=df, h=h, level=[80]).to_parquet(sys.argv[2])
"""
COMMAND = "from ledgerfed.cli import main; main()"


@dataclass(frozen=True, slots=True, order=True)
class Cost:
    """What a program took, with its child processes."""

    cpu_seconds: float
    gigabytes: float

    def __str__(self) -> str:
        return f"{self.cpu_seconds:,.1f} s of CPU, {self.gigabytes:.2f} GB"


def generated(series: int, days: int, members: int) -> pd.DataFrame:
    """Return series with a weekly pattern, a wandering level and noise, each of its own size and strength."""
    rng = np.random.default_rng(0)
    weekly = rng.uniform(0.3, 1.0, (series, 1)) * np.resize(WEEK, days)
    level = np.exp(rng.normal(0, 0.01, (series, days)).cumsum(axis=1))
    y = rng.uniform(50, 500, (series, 1)) * level * (1 + weekly + rng.normal(0, 0.05, (series, days)))
    return pd.DataFrame(
        {
            "member": np.repeat([f"m{number % members}" for number in range(series)], days),
            "unique_id": np.repeat([f"s{number}" for number in range(series)], days),
            "ds": np.tile(pd.date_range("2024-01-01", periods=days), series),
            "y": y.ravel(),
        }
    )


def quarterly(series: int, members: int, h: int) -> pd.DataFrame:
    """Return series of 24 to 120 quarters and `h` more, which end together.

    Half have a steady trend and half a wandering one. A third each has no season, a weak or a strong one,
    which is added to the level or multiplies it.
    """
    rng, tables = np.random.default_rng(0), []
    for number in range(series):
        rows = int(rng.integers(24, 121)) + h
        slope = rng.normal(0.005, 0.008) + rng.normal(0, rng.choice([0, 0.001]), rows).cumsum()
        level = np.exp((slope + rng.normal(0, rng.uniform(0.003, 0.03), rows)).cumsum())
        season = np.resize(rng.normal(0, rng.choice([0, 0.03, 0.15]), 4), rows)
        y = level + season * (level if rng.random() < 0.5 else level.min())
        y *= rng.uniform(50, 5_000) * np.exp(rng.normal(0, rng.uniform(0.003, 0.05), rows))
        names = {"member": f"m{number % members}", "unique_id": f"s{number}"}
        tables.append(
            pd.DataFrame({**names, "ds": pd.date_range(end="2025", periods=rows, freq="QS"), "y": y})
        )
    return pd.concat(tables, ignore_index=True)


def cost(program: str, *arguments: object) -> Cost:
    """Run a Python program, whose progress bars stay visible, and return what it took."""
    environment = {
        **os.environ,
        "LEDGERFED_PRETRAINED": "",
        "OPENBLAS_NUM_THREADS": "1",
        "OMP_NUM_THREADS": "1",
    }
    command = [sys.executable, "-W", "ignore", "-c", program, *map(str, arguments)]
    before, peak = os.times(), 0
    with psutil.Popen(command, env=environment, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            with suppress(psutil.NoSuchProcess):
                peak = max(
                    peak, sum(p.memory_info().rss for p in (process, *process.children(recursive=True)))
                )
            time.sleep(0.1)
    if process.returncode:
        raise SystemExit(f"the program ended with the code {process.returncode}")
    after = os.times()
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    return Cost(seconds, peak / 1e9)


def errors(forecasts: pd.DataFrame, truth: pd.DataFrame, models: list[str]) -> str:
    """Return each model's mean absolute percentage error on the rows that follow."""
    both = forecasts.merge(truth[["unique_id", "ds", "y"]])
    return ", ".join(f"{model} {100 * (both[model] / both.y - 1).abs().mean():.2f} %" for model in models)


def measure(options: argparse.Namespace, folder: Path) -> None:
    """Print the costs, their ratio, and the errors."""
    series = options.series or (150 if options.quarterly else 5_000)
    members = options.members or (series if options.quarterly else 20)
    if options.quarterly:
        (h, *season), whole, size = (8, 4, "QS"), quarterly(series, members, 8), "24 to 120 quarters"
    else:
        (h, *season), size = (7, 7, "D"), f"{options.days} days"
        whole = generated(series, options.days + 7, members)
    known = whole.groupby("unique_id").cumcount(ascending=False) >= h
    table, truth, asked = whole[known], whole[~known], min(options.rival_series or series, series)
    every, some, none, ours, theirs = (folder / f"{n}.parquet" for n in ("all", "some", "none", "lf", "sf"))
    for path, count in ((every, series), (some, asked), (none, 0)):
        table[table.unique_id.isin(table.unique_id.unique()[:count])].to_parquet(path, index=False)
    say(f"{series:,} generated series of {size} in {members} members")
    turns = [
        (cost(LEDGERFED, every, options.jobs, ours, h), cost(STATSFORECAST, some, theirs, h, *season))
        for _ in range(options.repeats)
    ]
    own, rival = map(min, zip(*turns, strict=True))
    if len(found := pd.read_parquet(ours)) != len(truth):
        raise SystemExit(f"ledgerfed made {len(found):,} of {len(truth):,} forecasts")
    say(f"lf.simulate and forecast, jobs={options.jobs}: {own}")
    start = cost(STATSFORECAST, none, theirs, h, *season)
    scaled = start.cpu_seconds + (rival.cpu_seconds - start.cpu_seconds) * series / asked
    say(
        f"statsforecast on {asked:,} series: {rival}" + f"; scaled to all, {scaled:,.0f} s" * (asked < series)
    )
    say(f"ratio of CPU: {own.cpu_seconds / scaled:.2f}")
    both = pd.read_parquet(theirs).merge(found)
    say(f"errors on these series: {errors(both, truth, ['ledgerfed', 'AutoETS', 'AutoTheta', 'MSTL'])}")
    if options.command:
        flags = ["--member-col", "member", "--jobs", options.jobs, "-o", folder / "out.csv"]
        say(f"ledgerfed simulate, which also backtests: {cost(COMMAND, 'simulate', every, *flags)}")


def say(line: str) -> None:
    """Print a line at once."""
    print(line, flush=True)  # noqa: T201


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    for option, default in (("days", 365), ("jobs", 1), ("repeats", 1)):
        parser.add_argument(f"--{option}", type=int, default=default)
    parser.add_argument("--quarterly", action="store_true", help="quarterly series in place of daily ones")
    parser.add_argument("--series", type=int, help="default: 5,000 daily or 150 quarterly ones")
    parser.add_argument("--members", type=int, help="default: 20, or each quarterly series is one")
    parser.add_argument("--rival-series", type=int, help="how many statsforecast gets; default: all")
    parser.add_argument("--command", action="store_true", help="measure the command line, too")
    with tempfile.TemporaryDirectory() as scratch:
        measure(parser.parse_args(), Path(scratch))
