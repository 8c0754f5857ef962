"""Measures what Chronos-2 adds to the default forecasts, on the report parts of public sets.

    python -m benchmarks.forecast.pretrained DIRECTORY

It needs `ledgerfed pretrained`. `accuracy_data.py` and `sales.py` name the files of the directory, and
`accuracy_report.py` defines the figures. Chronos-2 may have been trained on these series.
"""

from __future__ import annotations

import argparse
import os
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.forecast.accuracy import histories
from benchmarks.forecast.accuracy_data import Case, federations
from benchmarks.forecast.accuracy_report import Scored, bias, coverage, errors, geometric_ratio
from benchmarks.forecast.sales import LEVEL, pasta
from benchmarks.limits import head, say
from ledgerfed.tasks.forecast.model.parallel import one_thread
from ledgerfed.tasks.forecast.model.zero_shot import VARIABLE, installed

EVERY = {"pasta": 5, "groceries": 2, "spare-parts": 2, "m1-monthly": 4, "consultations": 1, "railway": 1}
"""Of each set, every so many federations are measured."""
WITHOUT, ALONE, MIXED = "without", "alone", "mixed"


def tables(name: str, directory: Path) -> Iterator[tuple[pd.DataFrame, pd.DataFrame]]:
    """Yield the known rows of each federation, and those to forecast."""
    if name == "pasta":
        yield from pasta(directory, "report")
        return
    for members in federations(name, directory, "report"):
        coming = ({"unique_id": case.name, "ds": case.future, "y": case.truth} for case in members)
        yield histories(members), pd.concat(map(pd.DataFrame, coming))


def scored(past: pd.DataFrame, future: pd.DataFrame) -> Iterator[Scored]:
    """Yield each series' forecasts WITHOUT Chronos-2, by it ALONE, and MIXED half and half."""
    known = future.drop(columns="y") if "promo" in future else None
    steps = future["ds"].nunique()
    with mock.patch.dict(os.environ, {VARIABLE: ""}):
        plain = lf.simulate(past, steps, X_df=known, privacy="open").forecasts().found
    mixed = lf.simulate(past, steps, X_df=known, privacy="open").forecasts(level=[LEVEL]).found
    for without, made in zip(plain, mixed, strict=True):
        y, truth = (rows[rows["unique_id"] == made.series].set_index("ds")["y"] for rows in (past, future))
        is_open, (lower, upper) = np.isin(made.times, truth.index), made.bands[LEVEL]
        times = made.times[is_open]
        means = {WITHOUT: without.mean, ALONE: 2 * made.mean - without.mean, MIXED: made.mean}
        case = Case(made.series, y.index, y.to_numpy(float), times, truth[times].to_numpy(float), ())
        forecasts = {name: mean[is_open] for name, mean in means.items()}
        yield Scored(case, f"{plain[0].series} {made.after}", forecasts, (lower[is_open], upper[is_open]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    directory = parser.parse_args().directory
    if installed() is None:
        sys.exit("the weights are not on this machine; run `ledgerfed pretrained`")
    warnings.simplefilter("ignore", UserWarning)  # notes on single forecasts
    head(
        "set", "cases", "Chronos-2 alone", "the mix", "bias without / alone / mix, %", "80 % interval covers"
    )
    for name, every in EVERY.items():
        cases = [one for rows in [*tables(name, directory)][::every] for one in scored(*rows)]
        without, clusters = errors(cases, WITHOUT), [one.federation for one in cases]
        ratios = (geometric_ratio(errors(cases, way), without, clusters) for way in (ALONE, MIXED))
        biases = " / ".join(f"{100 * bias(cases, way).value:+.0f}" for way in (WITHOUT, ALONE, MIXED))
        say(name, len(cases), *(one.text(".2f") for one in ratios), biases, f"{coverage(cases).value:.0%}")


if __name__ == "__main__":
    with one_thread():
        main()
