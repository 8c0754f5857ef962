"""Holds forecasts of sales and demand to statsforecast, and those of promoted days to their intervals.

`hierarchical_sales_data.csv` has five years of daily sales of 118 kinds of pasta in one Italian shop, with
the days of promotions (Mancuso, Piccialli and Sudoso 2021, doi 10.17632/njdkntcpc9.1), from
github.com/GonBla/Pasta_Time_Series. Even products are for development, and odd ones for the report. A
federation has ten products with 400 days each, and forecasts two weeks whose promotions are known. Days on
which the shop was closed have no row. `accuracy_data.py` names the files of the other sets.

A figure is a geometric mean over the series of a ratio of RMSE, as in `accuracy_report.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.forecast import accuracy, accuracy_rivals
from benchmarks.forecast.accuracy_data import DAY, MEMBERS, PARTS, Case, federations
from benchmarks.forecast.accuracy_report import TOGETHER, Scored, coverage, errors, geometric_ratio
from benchmarks.forecast.panels import MODES
from benchmarks.forecast.shifts import LEAST_COVERED, MOST_LOST, without_the_rule
from benchmarks.limits import Check, head, say

KNOWN, HORIZON, LEVEL = 400, 14, 80
ORIGINS = pd.date_range("2015-06-01", "2018-12-01", periods=8).floor("D")
RIVALS = {"pasta": "AutoETS", "spare-parts": "ADIDA", "groceries": "ADIDA", "m1-monthly": "AutoETS"}
MOST_ERROR = 1.02
NO_RULE, PROMOTED = "no rule", "promoted"


def pasta(directory: Path, part: str) -> Iterator[tuple[pd.DataFrame, pd.DataFrame]]:
    """Yield the known rows of each federation, and those to forecast."""
    wide = pd.read_csv(directory / "hierarchical_sales_data.csv", index_col="DATE", parse_dates=True)
    products = [name.removeprefix("QTY_") for name in wide if name.startswith("QTY_")][PARTS.index(part) :: 2]
    count = -(-len(products) // MEMBERS)
    for origin in ORIGINS:
        rows = wide[origin - KNOWN * DAY : origin + (HORIZON - 1) * DAY]
        for first in range(count):
            columns = (
                {
                    "unique_id": name,
                    "ds": rows.index,
                    "y": rows[f"QTY_{name}"],
                    "promo": rows[f"PROMO_{name}"],
                }
                for name in products[first::count]
            )
            table = pd.concat(map(pd.DataFrame, columns), ignore_index=True)
            yield table[table["ds"] < origin], table[table["ds"] >= origin]


def pasta_scored(past: pd.DataFrame, future: pd.DataFrame, privacy: str) -> Iterator[Scored]:
    """Yield each product's forecasts, among them which days are PROMOTED."""
    federation = lf.simulate(past, HORIZON, X_df=future.drop(columns="y"), privacy=privacy)
    with without_the_rule():
        plain = federation.forecasts().found
    for made, other in zip(federation.forecasts(level=[LEVEL]).found, plain, strict=True):
        known, coming = (rows[rows["unique_id"] == made.series].set_index("ds") for rows in (past, future))
        coming = coming[coming.index.isin(made.times)]
        is_open = np.isin(made.times, coming.index)
        days = pd.date_range(known.index[0], made.after)
        history = known["y"].reindex(days).ffill().to_numpy(float)
        rival = accuracy_rivals.forecast(
            RIVALS["pasta"], Case("", days, history, made.times, made.mean, (7,))
        )
        case = Case(made.series, days, history, coming.index, coming["y"].to_numpy(float), (7,))
        means = {TOGETHER: made.mean, NO_RULE: other.mean, RIVALS["pasta"]: rival}
        forecasts = {name: mean[is_open] for name, mean in means.items()} | {PROMOTED: coming["promo"].values}
        lower, upper = made.bands[LEVEL]
        yield Scored(case, str(made.after), forecasts, (lower[is_open], upper[is_open]))


def scored(name: str, directory: Path, part: str, privacy: str) -> list[Scored]:
    """Return the cases of one of the RIVALS' sets, with their forecasts."""
    if name == "pasta":
        return [one for past, future in pasta(directory, part) for one in pasta_scored(past, future, privacy)]
    groups, cache = federations(name, directory, part), accuracy_rivals.Cache(None)
    accuracy.fill(cache, [RIVALS[name]], groups, map)
    outcomes = [accuracy.federated(members, privacy) for members in groups]
    found = accuracy.result(name, groups, outcomes, cache, [RIVALS[name]])
    if found.missing:
        raise lf.LedgerFedError(f"no forecast of {found.missing[0]}")
    return [*found.scored]


def covered(cases: list[Scored], *, promoted: bool) -> float:
    """Return the share of the promoted days, or of the others, that lie within the prediction interval."""
    inside = [(one.band[0] <= one.case.truth) & (one.case.truth <= one.band[1]) for one in cases]
    is_promoted = np.concatenate([one.forecasts[PROMOTED] for one in cases]) > 0
    return float(np.concatenate(inside)[is_promoted == promoted].mean())


def judged(name: str, mode: str, cases: list[Scored]) -> Iterator[Check]:
    """Write the row of a set, and yield its checks."""
    clusters, ours, share = [one.federation for one in cases], errors(cases, TOGETHER), coverage(cases).value
    ratio, more = geometric_ratio(ours, errors(cases, RIVALS[name]), clusters), ["", ""]
    yield Check(f"{name}, {mode}, over {RIVALS[name]}", ratio.value, MOST_ERROR)
    yield Check(f"{name}, {mode}, coverage", share, LEAST_COVERED, is_least=True)
    if PROMOTED in cases[0].forecasts:
        lost, promoted = (
            geometric_ratio(ours, errors(cases, NO_RULE), clusters),
            covered(cases, promoted=True),
        )
        more = [f"{promoted:.0%}, others {covered(cases, promoted=False):.0%}", f"{lost.value:.3f}"]
        yield Check(f"{name}, {mode}, coverage of promoted days", promoted, LEAST_COVERED, is_least=True)
        yield Check(f"{name}, {mode}, over having no rule", lost.value, MOST_LOST)
    say(name, mode, len(cases), RIVALS[name], ratio.text(".3f"), f"{share:.0%}", *more)


def checks(directory: Path, part: str = "report") -> Iterator[Check]:
    """Write the table of all sets, and yield its checks."""
    head(
        "set",
        "updates",
        "cases",
        "baseline",
        "RMSE over it",
        "80 % interval covers",
        "of promoted days",
        "over no rule",
    )
    for mode, privacy in MODES.items():
        for name in RIVALS:
            yield from judged(name, mode, scored(name, directory, part, privacy))
