"""Compares the statistics task with R on real data, through the public API and with its defaults.

    PYTHONPATH=tests python benchmarks/statistics/statistics_conformance.py [CASE ...] [--misses]

A CASE is a name from tests/support/statistics/conformance_cases.py, or a pattern such as '*-random*'. Each
gets a line with its worst error, as a share of its limit; a table of the worst errors by method follows.
Released figures have their errors as shares of what rounding allows, and the withheld ones are counted.
The exit code is 1 if a figure misses its limit, too much of the whole suite is withheld, or other analyses
are refused than those that the screening must end. R itself is not needed.
If LEDGERFED_IST names the file of the International Stroke Trial, 17 analyses of that are added.
"""

from __future__ import annotations

import argparse
import os
import sys
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from math import inf

from support.statistics.conformance import Deviation, analyse, r_answers
from support.statistics.conformance_cases import CASES as PACKAGED
from support.statistics.conformance_cases import SCREENED, STROKE, Case, rows_of
from support.statistics.conformance_release import MOST_WITHHELD, all_deviations, withheld

from ledgerfed.errors import LedgerFedError

CASES = PACKAGED | (STROKE if "LEDGERFED_IST" in os.environ else {})


def kind_of(case: Case) -> str:
    """Return the method under which the table counts a case."""
    given = case.arguments
    kinds = {"describe": "Table 1", "kaplan_meier": "curves", "cumulative_incidence": "incidence"}
    kinds["validate"] = "censored validation" if "horizon" in given else "validation"
    kind = {**kinds, "glm": "GLM", "mmrm": "MMRM", "cox": "Fine-Gray" if "competing" in given else "Cox"}[
        case.method
    ]
    features = {
        f"{given.get('site_effects')} site effects": "site_effects" in given,
        "common baseline": given.get("baseline") == "common",
        "IPTW": "propensity" in given,
        "contrasts": "contrasts" in given,
        "spline": "rcs(" in given.get("formula", ""),
        "by patient": "cluster_col" in case.controls,
        "with terms that are not estimable": "not_estimable" in r_answers()[case.name],
        f"{case.widening} times the range": case.widening > 1,
    }
    return ", ".join([kind, *(name for name, holds in features.items() if holds)])


def worst_of(found: Sequence[Deviation]) -> Deviation:
    return max(found, key=lambda one: one.severity)


def measured(case: Case) -> tuple[list[Deviation], dict[str, bool], int, float]:
    """Return a case's errors, withheld figures, sums and seconds; a refusal or a lacking name is a miss."""
    rows, start = rows_of(case), time.perf_counter()
    try:
        result = analyse(case, rows)
        seconds = time.perf_counter() - start
        errors = [*all_deviations(case, result, r_answers()[case.name])]
        if case.label in SCREENED:
            errors.append(Deviation("not ended by the screening", SCREENED[case.label], inf, 0))
        return errors, withheld(case, result), len(result.rounds()), seconds
    except (LedgerFedError, TypeError, AttributeError, KeyError) as error:
        if case.label in SCREENED and SCREENED[case.label] in str(error):
            return [Deviation("ended by the screening", SCREENED[case.label], 0, 0)], {}, 0, 0.0
        return [Deviation("no result", repr(error), inf, 0)], {}, 0, time.perf_counter() - start


def table_lines(found: Mapping[str, Sequence[Deviation]]) -> Iterator[str]:
    """Yield each method's worst error of each quantity; what is exact and holds is left out."""
    worst: dict[tuple[str, str, float], tuple[Deviation, str]] = {}
    for label, own in found.items():
        for one in (one for one in own if one.is_miss or (one.limit and not one.quantity.startswith("p of"))):
            kind = "any" if one.quantity.startswith("released") else kind_of(CASES[label])
            key = kind, one.quantity, one.limit
            if key not in worst or one.severity > worst[key][0].severity:
                worst[key] = one, label
    yield "| method | quantity | worst error | limit | case |"
    yield "|---|---|---|---|---|"
    for (kind, quantity, limit), (one, label) in sorted(worst.items()):
        yield f"| {kind} | {quantity} | {one.error:.2g}{' MISS' * one.is_miss} | {limit:g} | {label} |"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", default=["*"])
    parser.add_argument("--misses", action="store_true", help="print every miss of a case")
    asked = parser.parse_args()
    for pattern in asked.cases:
        if not any(fnmatchcase(label, pattern) for label in CASES):
            parser.error(f"no case is named {pattern!r}; give a name such as {next(iter(CASES))!r}")
    found, by_widening = {}, defaultdict[int, list[bool]](list)
    for label in (label for label in CASES if any(fnmatchcase(label, one) for one in asked.cases)):
        found[label], figures, sums, seconds = measured(CASES[label])
        by_widening[CASES[label].widening] += figures.values()
        worst = worst_of(found[label])
        verdict = "MISS" if worst.is_miss else "ok"
        lines = [f"{verdict:4} {label:42} {sums:2} sums {seconds:5.1f} s {worst.severity:5.0%}  {worst}"]
        lines += [f"       {one}" for one in found[label] if asked.misses and one.is_miss]
        lines += [f"       withheld: {name}" for name, is_withheld in figures.items() if is_withheld]
        sys.stdout.write("\n".join(lines) + "\n")
        sys.stdout.flush()
    missed = sum(worst_of(own).is_miss for own in found.values())
    ended = sum(label in SCREENED and not worst_of(own).is_miss for label, own in found.items())
    total = f"{len(found) - missed - ended} of {len(found)} cases are within their limits"
    total += f", and the screening ends {ended}"
    sys.stdout.write("\n".join(["", *table_lines(found), "", total, ""]))
    for widening, lacks in sorted(by_widening.items()):
        counted = f"{sum(lacks)} of {len(lacks)} summaries and main terms are withheld"
        sys.stdout.write(f"{counted}, with {widening} times the ranges\n")
    withholds_much = any(sum(lacks) > MOST_WITHHELD * len(lacks) for lacks in by_widening.values())
    return int(missed > 0 or (withholds_much and len(found) == len(CASES)))


if __name__ == "__main__":
    sys.exit(main())
