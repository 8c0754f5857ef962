"""Measures what a validation loses at tiny sites, and by taking the weights as known.

    python benchmarks/statistics/statistics_censoring.py

Generated patients have true risks for the horizon 1, and a uniform follow-up up to a longest time.
"""

from __future__ import annotations

import sys

import numpy as np
from scipy.special import expit

from ledgerfed.consensus.totals.statistics.validation.strata import Stratum
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.site_performance import site_performance
from ledgerfed.tasks.statistics.site_sums.validation_cases import StratumRows, ValidationCases

PLAN = make_plan(
    [{"kind": "validate", "outcome": "dead", "risk": "risk", "time": "time", "horizon": 1}],
    {"dead": {"levels": [0, 1]}, "risk": {"range": [0, 1]}, "time": {"range": [0, 5]}},
)
PATIENTS, DRAWS = 50_000, 1000


def generate_site(patients: int, longest: float, random: np.random.Generator) -> StratumRows:
    risk = expit(random.normal(-1, 1, patients))
    death, loss = random.exponential(-1 / np.log1p(-risk)), random.uniform(0, longest, patients)
    rows = Rows({"dead": (death <= loss).astype(float), "risk": risk, "time": np.minimum(death, loss)})
    return StratumRows(PLAN, PLAN.validations[0], Stratum(), rows)


def weighted(sites: list[StratumRows]) -> list[ValidationCases]:
    """Return each site's cases, with the weights of all sites if one lacks usable weights of its own."""
    if not any(any(site.outcomes.follow_up_counts()[1:]) for site in sites):
        return [site.own_cases for site in sites]
    life_table = np.sum([site.outcomes.life_table() for site in sites], axis=0).tolist()
    return [site.pooled_cases(life_table) for site in sites]


def main() -> None:
    random = np.random.default_rng(0)
    for longest in (5, 2, 1.25):
        sys.stdout.write(f"follow-up ends before the horizon for {1 / longest:.0%}\n")
        for size in (5, 10, 20, 50):
            sites = weighted([generate_site(size, longest, random) for _ in range(PATIENTS // size)])
            kept = sum(map(len, sites))
            observed = sum(site.weights @ site.y for site in sites) / kept
            sys.stdout.write(
                f"  sites of {size}: observed {observed:.2f}, left out {1 - kept / PATIENTS:.0%}\n"
            )
        draws = [
            site_performance(generate_site(1000, longest, random).own_cases, robust=True)
            for _ in range(DRAWS)
        ]
        values, variances = np.array(draws).T
        ratios = np.sqrt(variances.mean(axis=1) / values.var(axis=1))
        sys.stdout.write(f"  SE over SD of AUROC, intercept and slope: {ratios.round(2)}\n")


if __name__ == "__main__":
    main()
