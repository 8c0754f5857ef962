"""Holds networks to limits when the largest, the median or the smallest site is faulty.

    make bench-network BENCH=faults ARGS="DIRECTORY [--parts tables images] [--cache CACHE]"

`network_faults_sites.py`, `network_faults_further.py` and `network_faults_held_out.py` name the files of the
directory, and `network_faults_members.py` the faults. The arms are FedAvg, rules 9, and the newest rules with
a plain and with a refitted loss. Points are 100 times the AUROC, the accuracy or R², and are lost to FedAvg
without the faulty site. The exit status is 1 if a figure is beyond its limit, unless it is a known miss.
FedAvg and rules 9 are references, and have no limits.
"""

from __future__ import annotations

import argparse
import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from statistics import fmean
from typing import Final

from network_conformance import MEAN_LOST, MOST_EVALUATIONS
from network_conformance_members import PLACES
from network_faults_members import HONEST, REVERSED, Case
from network_faults_parts import KNOWN_MISSES, LEAST_NAMED, MOST_WARNED, PARTS, Row
from network_faults_runs import ARMS, FEDAVG, PLAIN, REFITTED, Runs

from benchmarks.limits import Check, exit_status, head, say

HEADINGS: Final = (
    *("sites", "fault", "arm", "points lost, worst place", " / ".join(PLACES), "worst set"),
    *("loss over FedAvg's", "honest rejected, %", "honest without weight, %"),
    *("named, % of runs", "lowest reputation, % of runs", "honest warned of, % of runs"),
    *("most evaluations", "aborted"),
)


class Summary:
    """The figures of one arm over some cases, with the names of `Run`; shares of runs are in %."""

    def __init__(self, results: Runs, arm: str, cases: Sequence[Case]) -> None:
        runs = [results[arm, case] for case in cases]
        references = [results[FEDAVG, case.reference()] for case in cases]
        lost = defaultdict(list)
        for case, run, reference in zip(cases, runs, references, strict=True):
            lost[case.name].append(reference.points - run.points)
        self.lost_by_set = {name: fmean(points) for name, points in lost.items()}
        self.lost = fmean(self.lost_by_set.values())
        self.loss_ratio = fmean(run.loss for run in runs) / fmean(run.loss for run in references)
        self.rejected = fmean(run.rejected for run in runs)
        self.unweighted = fmean(run.unweighted for run in runs)
        self.named = fmean(100 * run.is_named for run in runs)
        self.lowest = fmean(100 * run.is_lowest for run in runs)
        self.honest_warned = fmean(100 * run.is_honest_warned for run in runs)
        self.evaluations = max(run.evaluations for run in runs)
        self.aborted = sum(run.aborted for run in runs)


def report_row(results: Runs, arm: str, row: Row) -> list[Check]:
    """Write a row's figures under one arm, and return its checks; each takes its worst place."""
    places = [Summary(results, arm, row.cases(place)) for place in row.places]
    lost = max(place.lost for place in places)
    loss_ratio = max(place.loss_ratio for place in places)
    rejected = max(place.rejected for place in places)
    unweighted = max(place.unweighted for place in places)
    most, worst_set = max((points, name) for place in places for name, points in place.lost_by_set.items())
    cells = [
        row.name,
        row.fault if row.fault == HONEST or len(places) > 1 else f"{row.fault}, {row.places[0]}",
        arm,
        f"{lost:.1f}",
        " / ".join(f"{place.lost:.1f}" for place in places) if len(places) > 1 else "",
        f"{most:.1f} ({worst_set})" if worst_set != row.name else "",
        f"{loss_ratio:.4g}",
    ]
    if arm != FEDAVG:
        faulty = [] if row.fault == HONEST else places
        cells += [
            f"{rejected:.1f}",
            f"{unweighted:.1f}",
            " / ".join(f"{place.named:.0f}" for place in faulty),
            " / ".join(f"{place.lowest:.0f}" for place in faulty),
            " / ".join(f"{place.honest_warned:.0f}" for place in places),
            max(place.evaluations for place in places),
            sum(place.aborted for place in places),
        ]
    say(*cells, *[""] * (len(HEADINGS) - len(cells)))
    limits = {
        PLAIN: [
            ("points lost", lost, row.limits.lost_plain),
            ("honest rejected", rejected, row.limits.rejected),
        ],
        REFITTED: [
            ("points lost", lost, row.limits.lost),
            ("loss over FedAvg's", loss_ratio, row.limits.loss_ratio),
            ("honest rejected", rejected, row.limits.rejected),
            ("honest without weight", unweighted, row.limits.unweighted),
        ],
    }
    title = row.name if row.fault == HONEST else f"{row.name}, {row.fault}"
    return [
        Check(f"{arm}: {title}: {name}", figure, limit)
        for name, figure, limit in limits.get(arm, [])
        if limit is not None
    ]


def part_checks(results: Runs, arm: str, part: str, cases: Sequence[Case]) -> Iterator[Check]:
    """Yield the checks over all runs of a part: cost and aborts, and with a refitted loss whom it blames."""
    title, overall = f"{arm}: {part}", Summary(results, arm, cases)
    honest = [case for case in cases if case.fault == HONEST]
    yield Check(f"{title}: most evaluations", overall.evaluations, MOST_EVALUATIONS)
    if honest:
        yield Check(f"{title}: aborts among honest sites", Summary(results, arm, honest).aborted, 0)
    if arm != REFITTED or part == "misses":
        return
    yield Check(f"{title}: honest warned of, % of runs", overall.honest_warned, MOST_WARNED)
    if honest:
        clean = Summary(results, arm, honest)
        yield Check(f"{title}: honest warned of, % of runs without a fault", clean.honest_warned, MOST_WARNED)
        if part == "conformance":
            yield Check(f"{title}: points lost on average", clean.lost, MEAN_LOST)
    for place in PLACES:
        if reversals := [case for case in cases if (case.fault, case.place) == (REVERSED, place)]:
            blamed, site = Summary(results, arm, reversals), f"{title}: reversed {place} site"
            yield Check(f"{site} named, % of runs", blamed.named, LEAST_NAMED, is_least=True)
            yield Check(f"{site} ends lowest, % of runs", blamed.lowest, LEAST_NAMED, is_least=True)


def _selected_rows(part: str, asked: argparse.Namespace) -> Iterator[Row]:
    for row in PARTS[part]:
        places = [place for place in row.places if place in asked.places or row.fault == HONEST]
        if places:
            yield replace(row, seeds=asked.seeds or row.seeds, places=places)


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    usual = [part for part in PARTS if part != "held-out"]
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=usual, help="default: all but held-out")
    parser.add_argument("--arms", nargs="+", choices=ARMS, default=ARMS)
    parser.add_argument("--places", nargs="+", choices=PLACES, default=PLACES)
    parser.add_argument("--seeds", nargs="+", type=int, help="instead of each row's three")
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    parser.add_argument(
        "--cache", type=Path, help="keeps results; delete an arm's file when its code changes"
    )
    return parser.parse_args()


def main() -> int:
    """Print a table for each part, and then the misses."""
    asked = _arguments()
    results, checks = Runs(asked.directory, asked.cache, asked.jobs), []
    for part in asked.parts:
        rows = [*_selected_rows(part, asked)]
        cases = [case for row in rows for case in row.cases()]
        references = [(FEDAVG, case.reference()) for case in cases]
        try:
            results.complete([*references, *((arm, case) for arm in asked.arms for case in cases)])
        except FileNotFoundError as error:
            raise SystemExit(f"{error}; --help says which files the directory needs") from error
        sys.stdout.write(f"\n### {part}\n")
        head(*HEADINGS)
        for row in rows:
            for arm in asked.arms:
                checks += report_row(results, arm, row)
        for arm in (PLAIN, REFITTED):
            if arm in asked.arms:
                checks += part_checks(results, arm, part, cases)
    return exit_status(checks, KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
