"""Measures CPU time and peak memory for thousands of generated daily series, beside statsforecast.

    python benchmarks/many_series.py [--series 5000] [--rival-series 5000] [--jobs 1] [--command]

ledgerfed trains a federation on the table and forecasts a week with an 80 % interval; statsforecast forecasts
the same with AutoETS, AutoTheta and MSTL. Each runs in a process of its own, without a pretrained model. CPU
time includes imports and child processes, and memory is the largest sum over the processes at one time.
statsforecast fits each series alone, so with fewer `--rival-series` its time is scaled up to all of them.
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
    found = lf.simulate(df, h=7, member_col="member", executor=executor).forecast(level=[80])
found.to_parquet(sys.argv[3])
"""
STATSFORECAST = """
import sys, pandas as pd
from statsforecast import StatsForecast
from statsforecast.models import MSTL, AutoETS, AutoTheta
df = pd.read_parquet(sys.argv[1], columns=["unique_id", "ds", "y"])
models = StatsForecast([AutoETS(7), AutoTheta(7), MSTL(7)], freq="D", verbose=sys.stderr.isatty())
if len(df):
    models.forecast(df=df, h=7, level=[80]).to_parquet(sys.argv[2])
"""
COMMAND = "from ledgerfed.cli import main; main()"


@dataclass(frozen=True, slots=True)
class Cost:
    """What a program took, with its child processes."""

    cpu_seconds: float
    gigabytes: float

    def __str__(self) -> str:
        return f"{self.cpu_seconds:,.0f} s of CPU, {self.gigabytes:.2f} GB"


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
    """Return each model's mean absolute percentage error on the week that follows."""
    both = forecasts.merge(truth[["unique_id", "ds", "y"]])
    return ", ".join(f"{model} {100 * (both[model] / both.y - 1).abs().mean():.2f} %" for model in models)


def measure(options: argparse.Namespace, folder: Path) -> None:
    """Print the costs, their ratio, and the errors."""
    whole = generated(options.series, options.days + 7, options.members)
    known = whole.ds < whole.ds.min() + pd.Timedelta(days=options.days)
    table, truth, asked = (
        whole[known],
        whole[~known],
        min(options.rival_series or options.series, options.series),
    )
    every, some, none, ours, theirs = (folder / f"{n}.parquet" for n in ("all", "some", "none", "lf", "sf"))
    for path, series in ((every, options.series), (some, asked), (none, 0)):
        table[: series * options.days].to_parquet(path, index=False)
    say(f"{options.series:,} generated series of {options.days} days in {options.members} members")
    own = cost(LEDGERFED, every, options.jobs, ours)
    if len(found := pd.read_parquet(ours)) != len(truth):
        raise SystemExit(f"ledgerfed made {len(found):,} of {len(truth):,} forecasts")
    say(f"lf.simulate and forecast, jobs={options.jobs}: {own}")
    start, rival = cost(STATSFORECAST, none, theirs), cost(STATSFORECAST, some, theirs)
    scaled = start.cpu_seconds + (rival.cpu_seconds - start.cpu_seconds) * options.series / asked
    say(
        f"statsforecast on {asked:,} series: {rival}"
        + f"; scaled to all, {scaled:,.0f} s" * (asked < options.series)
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
    for option, default in (("series", 5_000), ("days", 365), ("members", 20), ("jobs", 1)):
        parser.add_argument(f"--{option}", type=int, default=default)
    parser.add_argument("--rival-series", type=int, help="how many statsforecast gets; default: all")
    parser.add_argument("--command", action="store_true", help="measure the command line, too")
    with tempfile.TemporaryDirectory() as scratch:
        measure(parser.parse_args(), Path(scratch))
