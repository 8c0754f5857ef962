"""The results of an evaluation as a long table: a row for each line of the results and each method.

Rules:
- `ratio` is the RMSE relative to the seasonal naive forecast, and `to_own` relative to the member's own
  models (`alone`); both are geometric means over the series, which `nodes` lists;
- `no_worse`, `worst`, `p90`, `gini` and `jain` describe how `to_own` is distributed over the series;
- errors are over all horizons from 1 to `horizon`. Nothing is drawn at random, so `seed` is 0.
"""

from __future__ import annotations

import csv
import io
from collections.abc import Mapping, Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.cli.evaluation.ratios import NO_WORSE, RIVALS, by_line
from ledgerfed.cli.evaluation.tables import CASES
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, NAIVE, TOGETHER

COLUMNS: Final = (
    *("case", "seed", "horizon", "method", "ratio", "to_own"),
    *("no_worse", "worst", "p90", "gini", "jain", "line"),
)
_DIGITS: Final = 6


def methods(series: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the names of the methods that were measured on all series."""
    return [method for method in (*RIVALS, TOGETHER) if all(method in one for one in series)]


def rows(series: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the rows of the table, each with COLUMNS and `nodes`."""
    return [_row(of_line, method) for of_line in by_line(series).values() for method in methods(series)]


def as_csv(table: Sequence[Mapping[str, Any]]) -> str:
    """Return the rows as comma-separated values (RFC 4180), a header first."""
    out = io.StringIO()
    writer = csv.DictWriter(out, COLUMNS, extrasaction="ignore")
    writer.writeheader()
    writer.writerows(table)
    return out.getvalue()


def _row(series: Sequence[Mapping[str, Any]], method: str) -> dict[str, Any]:
    (case,) = (case for case in CASES if series[0]["trial"].startswith(f"{case.name}-"))
    ratio, to_own = (np.array([one[method] / one[other] for one in series]) for other in (NAIVE, ALONE))
    figures = {
        "ratio": np.exp(np.log(ratio).mean()),
        "to_own": np.exp(np.log(to_own).mean()),
        "no_worse": np.mean(to_own <= NO_WORSE),
        "worst": to_own.max(),
        "p90": np.quantile(to_own, 0.9),
        "gini": np.abs(to_own[:, None] - to_own).mean() / (2 * to_own.mean()),
        "jain": to_own.mean() ** 2 / np.mean(to_own**2),
    }
    nodes = [
        {
            "node": one["series"],
            "trial": one["trial"],
            "ratio": round(r, _DIGITS),
            "to_own": round(o, _DIGITS),
        }
        for one, r, o in zip(series, ratio.tolist(), to_own.tolist(), strict=True)
    ]
    return {
        **{"case": case.name, "line": series[0]["line"], "method": method, "seed": 0, "horizon": case.h},
        **{name: round(float(value), _DIGITS) for name, value in figures.items()},
        "nodes": nodes,
    }
