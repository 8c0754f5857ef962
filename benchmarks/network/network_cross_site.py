"""Counts how often cross-site evaluation names a faulty site, and how often it warns of an honest one.

    make bench-network BENCH=cross_site ARGS="DIRECTORY [--faults 'another order']"

`network_faults_sites.py` names the files of the directory. Nine in ten faulty sites must be named, reversed
ones at each place, and at most one in twenty studies may warn of an honest site. The exit status is 1 if a
figure is beyond its limit, unless it is among the KNOWN_MISSES.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

import numpy as np
from network_accuracy_clients import Rows
from network_conformance_members import PLACES
from network_faults_members import HONEST, REVERSED, Case
from network_faults_sites import LAYOUTS, TABLES

import ledgerfed as lf
from benchmarks.limits import Check, exit_status
from ledgerfed.tasks.network.clients.scoring_metrics import CROSS_SITE_ROWS

LEAST_NAMED, MOST_WARNED = 0.9, 0.05
FIRST_SEED: Final = 101
KNOWN_MISSES: Final = {"another order: share named": 3 / 60, "raw inputs: share named": 4 / 60}
"""The worst figure with which each check that is known to miss its limit still passes; with `--seeds 5`."""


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


def checks(fault: str, by_place: Mapping[str, Counter[str]]) -> Iterator[Check]:
    """Yield the checks of one fault, or of honest studies, from the counts at each place."""
    total = sum(by_place.values(), Counter[str]())
    yield Check(f"{fault}: share of false alarms", total["false alarms"] / total["studies"], MOST_WARNED)
    if fault == HONEST:
        return
    groups = {fault: total}
    if fault == REVERSED:
        groups = {f"{fault}, {place} site": counts for place, counts in by_place.items()}
    for name, counts in groups.items():
        named = counts["faulty disagrees"] / counts["faulty"]
        yield Check(f"{name}: share named", named, LEAST_NAMED, is_least=True)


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
    totals: dict[str, dict[str, Counter[str]]] = {}
    for fault, place in rows:
        heading, total = fault if fault == HONEST else f"{fault}, {place} site", Counter[str]()
        for name in arguments.sets:
            counts = Counter[str]()
            for seed in seeds:
                counts += count_verdicts(Case(name, seed, fault, place), arguments.directory)
            print_row(f"{heading} | {name}", counts)
            total += counts
        print_row(f"{heading} | all", total)
        totals.setdefault(fault, {})[place] = total
    return exit_status((check for fault in totals for check in checks(fault, totals[fault])), KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
