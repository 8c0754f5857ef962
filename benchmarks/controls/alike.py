"""Sites that are drawn at random from one table are seldom called unlike the others."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

import numpy as np
import pandas as pd
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_most
from benchmarks.limits import Check, head, say

MOST_UNLIKE: Final = 0.05
SLOPES: Final = np.array([1.0, -0.7, 0.5, 0.3, 0, 0])
CONSORTIA: Final = ((4, 100), (8, 40), (8, 200), (20, 60))
"""Numbers of sites, each with that of a site's patients."""


def draw(sites: int, patients: int, seed: int) -> pd.DataFrame:
    """Return `cases()` of a federation whose sites have one logistic model."""
    rng = np.random.default_rng([seed, sites, patients])
    x = rng.normal(size=(sites * patients, len(SLOPES))).round(2)
    table = pd.DataFrame(x).add_prefix("x")
    table = table.assign(y=rng.binomial(1, expit(x @ SLOPES - 0.5)), member=table.index % sites)
    return lf.simulate_risk(table).cases()


def checks(draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print how many sites are called unlike, and yield the checks."""
    head("sites × patients", "called unlike", "counts for under half", "cases that count")
    for sites, patients in CONSORTIA:
        members = pd.concat(mapper(partial(draw, sites, patients), range(draws)))
        is_unlike, kept = members.why.str.contains("unlike"), members.counted / members.cases.astype(float)
        shares = is_unlike.mean(), (kept < 0.5).mean(), kept.mean()
        say(f"{sites} × {patients}", *(f"{share:.1%}" for share in shares))
        yield share_at_most(f"{sites} × {patients}: the share called unlike", [*is_unlike], MOST_UNLIKE)
