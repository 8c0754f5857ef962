"""The conformance suite of the task `linked`: prints the tables of docs/measurements/linked.md.

    python -m benchmarks.linked.conformance ICU_FOLDER [--nhanes FILE] [--first-seed 0] [--draws 10]

It ends with status 1 if a figure misses its limit, unless conformance_checks.py lists it as a known miss.
ICU_FOLDER has the files that benchmarks/risk/risk.py reads in `icu`. FILE is data/nhanesdat.rdata of
github.com/stratosida/ida-regression at commit 05862224, and needs the package rdata. Seeds from 100 on are
for trying changes; those from 0 to 9 are reported, and the known misses are theirs.
"""

from __future__ import annotations

import argparse
import sys
import time
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
from threadpoolctl import threadpool_limits

import ledgerfed as lf
from benchmarks.limits import exit_status
from benchmarks.linked import conformance_measures as measures
from benchmarks.linked.conformance_checks import KNOWN_MISSES, checks_of
from benchmarks.linked.conformance_data import DataSet, Draw, draws_of, icu, nhanes
from benchmarks.linked.conformance_measures import Table, Tables
from ledgerfed.data.metrics import auroc, calibration


def measure(data: DataSet, seeds: range) -> Tables:
    """Return the tables of a data set."""
    tables = Tables(
        service=Table("the service, by linked patients"),
        hospital=Table("a hospital's AUROC, by linked patients"),
        optimism=Table("cross-validated less held-out AUROC"),
        hospitals=Table("hospitals"),
        few_events=Table("linked patients"),
        disclosure=Table("events named, by linked patients"),
        whole_run=Table(f"one encrypted run, 3 hospitals of {data.sizes[-1] // 3:,}"),
    )
    for draw in draws_of(data, seeds):
        measures.measure_service(draw, tables.service)
        measures.measure_hospital(draw, tables.hospital, tables.optimism)
        measures.measure_hospitals(draw, tables.hospitals)
        measures.measure_few_events(draw, tables.few_events)
        measures.measure_disclosure(draw, tables.disclosure)
    measure_whole_run(next(draws_of(data, seeds)), tables.whole_run)
    return tables


def measure_whole_run(draw: Draw, table: Table) -> None:
    """Run `simulate_linked` from the tables on, and then the hospitals' `simulate_risk` with its scores."""
    data = draw.data
    users, test = data.outcomes.iloc[draw.people], data.outcomes.iloc[draw.test]
    linked = users.iloc[: data.sizes[-1]].assign(
        member=lambda rows: [f"h{row % 3}" for row in range(len(rows))]
    )
    cases, y = test[["unique_id", "ds"]], test.y.to_numpy(np.float64)
    with warnings.catch_warnings(action="ignore"):  # the tables have the test cases' rows too
        study = lf.simulate_linked(linked, users=users[["unique_id", "ds"]], modalities=data.signals)
        predicted = study.predict(cases)
        risks = predicted.risk.fillna(predicted.risk.mean()).to_numpy()
        table.add("the service", "AUROC", auroc(y, risks))
        table.add("the service", "calibration slope", calibration(y, risks)[1])

        scores = pd.concat(study.scores.values())
        new_scores = predicted.drop(columns="risk").dropna()
        studies = {
            "the hospitals' risk study": ({}, {}),
            "the same with scores": ({"score": scores}, {"score": new_scores}),
        }
        for row, (trained, tested) in studies.items():
            federation = lf.simulate_risk(linked, {**data.own, **trained}, privacy="open")
            risks = federation.predict(cases, {**data.own, **tested}).risk.to_numpy()
            table.add(row, "AUROC", auroc(y, risks))
            table.add(row, "calibration slope", calibration(y, risks)[1])


def main() -> int:
    """Print all tables and misses; return the exit status."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("icu", type=Path)
    parser.add_argument("--nhanes", type=Path)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--draws", type=int, default=10)
    arguments = parser.parse_args()
    data_sets = [icu(arguments.icu)]
    if arguments.nhanes:
        data_sets.append(nhanes(arguments.nhanes))

    checks = []
    for data in data_sets:
        began = time.process_time()
        with threadpool_limits(1):
            tables = measure(data, range(arguments.first_seed, arguments.first_seed + arguments.draws))
        lines = [
            f"## {data.name}\n\n{len(data.y):,} people, {data.y.sum():,.0f} events; {len(data.users):,} have "
            f"signals, in {data.signal_columns.shape[1]} columns, and a hospital has "
            f"{data.own_columns.shape[1]}. It took {time.process_time() - began:.0f} CPU seconds.\n"
        ]
        for table in vars(tables).values():
            lines += [*table.lines(), ""]
        checks += checks_of(data.name, data.sizes, tables)
        sys.stdout.write("\n".join(lines) + "\n\n")
        sys.stdout.flush()
    return exit_status(checks, KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
