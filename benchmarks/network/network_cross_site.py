"""Counts how often cross-site evaluation names a faulty site, and how often it warns of an honest one.

    make bench-network BENCH=cross_site ARGS="DIRECTORY [--faults 'another order']"

`network_faults_sites.py` names the files of the directory. The exit status is 1 unless nine in ten reversed
sites are named at each place, and at most one in twenty honest studies has a warning.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections import Counter
from pathlib import Path
from typing import Final

import numpy as np
from network_accuracy_clients import Rows
from network_conformance_members import PLACES
from network_faults_members import HONEST, REVERSED, Case
from network_faults_sites import LAYOUTS, TABLES

import ledgerfed as lf
from ledgerfed.tasks.network.clients.scoring_metrics import CROSS_SITE_ROWS

LEAST_NAMED, MOST_WARNED = 0.9, 0.05
FIRST_SEED: Final = 101


def count_verdicts(case: Case, directory: Path) -> Counter[str]:
    """Return what the cross-site evaluation of one study says of its faulty and of its honest sites."""
    sites = case.federation(directory).sites
    for site in sites:  # these clients only take part in the check, which includes training rows
        held, trained = site.client.validation, site.client.training
        x, y = np.concatenate([held.x, trained.x]), np.concatenate([held.y, trained.y])
        site.client.validation = Rows(x[:CROSS_SITE_ROWS], y[:CROSS_SITE_ROWS])
    with warnings.catch_warnings(action="ignore", category=UserWarning):
        verdicts = lf.cross_site_evaluation(sites, on_progress=lambda _: None).verdicts
    counts = Counter(studies=1)
    for site, verdict in zip(sites, verdicts.values(), strict=True):
        kind = "honest" if site.fault == HONEST else "faulty"
        counts.update([kind, f"{kind} {verdict}"])
    if counts["honest disagrees"] or counts["honest disputed"]:
        counts["false alarms"] = 1
    return counts


def print_row(heading: str, counts: Counter[str]) -> None:
    """Print a row of the table."""
    sys.stdout.write(
        f"| {heading} | {counts['faulty disagrees']} of {counts['faulty']} | {counts['faulty agrees']} "
        f"| {counts['false alarms']} of {counts['studies']} "
        f"| {counts['honest not judged']} of {counts['honest']} |\n"
    )


def main() -> int:
    """Print the table, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--sets", nargs="+", choices=LAYOUTS, default=[*TABLES], metavar="NAME")
    faults = (REVERSED, "another order", "raw inputs")
    parser.add_argument("--faults", nargs="*", choices=faults, default=[REVERSED])
    parser.add_argument("--seeds", type=int, default=20, help="how many")
    arguments = parser.parse_args()
    seeds = range(FIRST_SEED, FIRST_SEED + arguments.seeds)
    rows = [(HONEST, "largest"), *((fault, place) for fault in arguments.faults for place in PLACES)]

    sys.stdout.write(
        "| fault | set | named | faulty, but agrees | warns of an honest site | honest, not judged |\n"
    )
    sys.stdout.write("|---|---|---|---|---|---|\n")
    misses = []
    for fault, place in rows:
        heading, total = fault if fault == HONEST else f"{fault}, {place} site", Counter[str]()
        for name in arguments.sets:
            counts = Counter[str]()
            for seed in seeds:
                counts += count_verdicts(Case(name, seed, fault, place), arguments.directory)
            print_row(f"{heading} | {name}", counts)
            total += counts
        print_row(f"{heading} | all", total)
        if fault == HONEST and total["false alarms"] > MOST_WARNED * total["studies"]:
            misses.append("too many honest studies have a warning")
        if fault == REVERSED and total["faulty disagrees"] < LEAST_NAMED * total["faulty"]:
            misses.append(f"too few reversed {place} sites are named")
    sys.stdout.write(("; ".join(misses) or "all figures are within their limits") + "\n")
    return 1 if misses else 0


if __name__ == "__main__":
    sys.exit(main())
