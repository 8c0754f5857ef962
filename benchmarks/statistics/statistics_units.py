"""How often a site is told to check a unit: on the rows of the conformance suite, and with a wrong unit.

    PYTHONPATH=tests python benchmarks/statistics/statistics_units.py

Each data set gets one Table 1 of its measurements, and curves of each of its times. Then its largest site's
values are multiplied, one column at a time. If LEDGERFED_IST names the file of the International Stroke
Trial, its countries follow.
"""

from __future__ import annotations

import os
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping

import numpy as np
import pandas as pd
from support.statistics.conformance_cases import CURVES, DATA

import ledgerfed as lf
from ledgerfed.tasks.statistics.unit_check import MeanComparison

FACTORS = (2.2, 10, 1 / 38.67)
FEWEST_VALUES = 6


def noted(name: str, rows: pd.DataFrame, columns: list[str]) -> Iterator[tuple[str, str]]:
    """Yield site and column of each note."""
    study = lf.simulate_statistics(rows, "site", id_col="")
    times = {(one.arguments["time"], one.arguments["event"]) for one in CURVES if one.data == name}
    results = [study.kaplan_meier(*own) for own in sorted(times) if {*own} <= {*rows}]
    for result in (*results, *([study.describe(columns)] if columns else ())):
        yield from re.findall(r"(?m)^at (.+), the mean of (\S+) is", "\n".join(result.notes))


def countries() -> pd.DataFrame:
    rows = pd.read_csv(os.environ["LEDGERFED_IST"], encoding="latin-1", low_memory=False)
    return rows[["AGE", "RSBP", "RDELAY", "ONDRUG", "TD"]].assign(site=rows.COUNTRY)


def report(sets: Mapping[str, Callable[[], pd.DataFrame]]) -> None:
    found = Counter[str]()
    for name, load in sets.items():
        rows = load().reset_index(drop=True)
        numbers = rows.drop(columns=["site", "patient"], errors="ignore").select_dtypes("number")
        columns = [column for column in numbers if numbers[column].nunique() >= FEWEST_VALUES]
        notes = {*noted(name, rows, columns)}
        found.update(sites=rows.site.nunique(), noted=len({site for site, _ in notes}))
        sys.stdout.write(f"{name}: {rows.site.nunique()} sites; {sorted(notes)}\n" * bool(notes))
        is_own = rows.site == rows.site.mode()[0]
        for column, factor in ((column, factor) for column in columns for factor in FACTORS):
            values = (rows[column] * np.where(is_own, factor, 1)).dropna()
            compared = MeanComparison(column, values[is_own].to_numpy(), values.mean(), len(values))
            found[f"found at the factor {factor:.3g}"] += compared.find_discrepant_mean() is not None
        found.update(columns=len(columns))
    sys.stdout.write(f"{dict(found)}\n")


if __name__ == "__main__":
    report({name: load for name, load in DATA.items() if not name.endswith(("stroke", "_risks"))})
    if "LEDGERFED_IST" in os.environ:
        report({"IST": countries})
