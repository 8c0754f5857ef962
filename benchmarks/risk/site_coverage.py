"""Counts how often a risk model's 95 % intervals cover the true odds ratios, among generated unlike sites.

    python -m benchmarks.risk.site_coverage [LAYOUT ...] [--draws 400] [--jobs 2]

An assay has no effect, but reads higher where events are common. A marker has an effect. A layout such as
6x300 has 6 sites of 300 patients. The command prints the table of docs/measurements/risk.md, and ends with 1
if a coverage is too low. A refused study shows no odds ratio, and neither does a withheld one.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from typing import Final

import numpy as np
import pandas as pd
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_least
from benchmarks.limits import Check, exit_status, head, say

LAYOUTS: Final = {
    "6x300": (6, 300),
    "3x300": (3, 300),
    "40x40": (40, 40),
    "40x20": (40, 20),
    "40x10": (40, 10),
    "100x4": (100, 4),
}
EFFECTS: Final = {"assay": 0.0, "marker": 0.6}
LEAST_COVERED: Final = 0.92
FIRST_SEED: Final = 70_000
"""The method was designed on seeds below it."""


def unlike_sites(seed: int, sites: int, patients: int) -> pd.DataFrame:
    """Return so many patients of each site, with the columns member, assay, marker, age and y."""
    rng = np.random.default_rng([seed, sites])
    sickness = rng.normal(size=sites)
    offset = 0.8 * sickness + rng.normal(0, 0.4, sites)
    site = np.repeat(np.arange(sites), patients)
    assay, marker, age = rng.normal(size=(3, len(site)))
    log_odds = -1 + 0.7 * sickness[site] + EFFECTS["marker"] * marker + 0.5 * age
    table = pd.DataFrame({"assay": assay + offset[site], "marker": marker, "age": 60 + 10 * age}).round(2)
    return table.assign(member=[f"site-{number}" for number in site], y=rng.binomial(1, expit(log_odds)))


def draw(layout: str, privacy: str, seed: int) -> dict[str, tuple[bool, float]]:
    """Return for each odds ratio that is shown whether its interval covers, and its coefficient's error."""
    try:
        with warnings.catch_warnings(action="ignore", category=UserWarning):
            fed = lf.simulate_risk(unlike_sites(seed, *LAYOUTS[layout]), privacy=privacy)
    except lf.InvalidValueError:  # too few sites have events enough, or the founder too few patients
        return {}
    terms = fed.coefficients().dropna(subset="odds_ratio")
    return {
        term.feature: (
            bool(term.lower <= np.exp(EFFECTS[term.feature] * term.per) <= term.upper),
            term.coefficient - EFFECTS[term.feature],
        )
        for term in terms.itertuples()
        if term.feature in EFFECTS
    }


def checks(layouts: list[str], draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print each coverage, and yield the checks."""
    head("sites x patients", "updates", "predictor", "shown", "covered", "bias")
    for layout in layouts:
        for privacy in ("secure-sum", "open"):
            studies = [*mapper(partial(draw, layout, privacy), range(FIRST_SEED, FIRST_SEED + draws))]
            for feature in EFFECTS:
                shown = [study[feature] for study in studies if feature in study]
                if not shown:
                    say(layout, privacy, feature, "0", "", "")
                    continue
                hits, errors = zip(*shown, strict=True)
                say(layout, privacy, feature, str(len(hits)), str(sum(hits)), f"{np.mean(errors):+.3f}")
                yield share_at_least(f"{layout}, {privacy}, {feature}: the coverage", hits, LEAST_COVERED)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("layouts", nargs="*", help=f"default: {', '.join(LAYOUTS)}")
    parser.add_argument("--draws", type=int, default=400, help="studies of each layout and mode")
    parser.add_argument("--jobs", type=int, default=1, help="how many processes")
    arguments = parser.parse_args()
    if unknown := set(arguments.layouts) - set(LAYOUTS):
        parser.error(f"there is no layout {min(unknown)!r}; choose from {', '.join(LAYOUTS)}")
    with ProcessPoolExecutor(arguments.jobs) as pool:
        found = [*checks(arguments.layouts or [*LAYOUTS], arguments.draws, pool.map)]
    sys.exit(exit_status(found, {}))


if __name__ == "__main__":
    main()
