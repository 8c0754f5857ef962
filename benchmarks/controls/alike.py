"""Sites that are drawn at random from one table are seldom called unlike the others."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

import numpy as np
import pandas as pd
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_most
from benchmarks.limits import Check, head, say

MOST_UNLIKE: Final = 0.05
DRAWS_EACH: Final = 3
"""A share of sites needs this many times the draws of a mean."""
SLOPES: Final = np.array([1.0, -0.7, 0.5, 0.3, 0, 0])


def generated(sites: int, patients: int, seed: int, privacy: str) -> pd.DataFrame:
    """Return `cases()` of a federation whose sites have one logistic model."""
    rng = np.random.default_rng([seed, sites, patients])
    x = rng.normal(size=(sites * patients, len(SLOPES))).round(2)
    table = pd.DataFrame(x).add_prefix("x")
    table = table.assign(y=rng.binomial(1, expit(x @ SLOPES - 0.5)), member=table.index % sites)
    return lf.simulate_risk(table, privacy=privacy).cases()


def liver_trial(seed: int, privacy: str) -> pd.DataFrame:
    """Return the same for the shipped trial's patients at eight sites; real rows have heavier tails."""
    log, modalities = lf.load_liver(event_log=True)
    labs = modalities["labs"].query("ds == 0").pivot(index="unique_id", columns="variable", values="value")
    signs = modalities["signs"].query("ds == 0").drop(columns="ds")
    table = modalities["patients"].join(labs, on="unique_id").merge(signs).merge(log.drop(columns="clinic"))
    members = np.random.default_rng(seed).permutation(len(table)) % 8
    return lf.simulate_risk(table.assign(member=members), horizon=1826, privacy=privacy).cases()


CONSORTIA: Final[dict[str, Callable[..., pd.DataFrame]]] = {
    "4 × 100": partial(generated, 4, 100),
    "8 × 40": partial(generated, 8, 40),
    "8 × 200": partial(generated, 8, 200),
    "20 × 60": partial(generated, 20, 60),
    "8 × 39, of the liver trial": liver_trial,
}


def checks(privacy: str, draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print how many sites are called unlike, and yield the checks."""
    head(f"sites × patients, {privacy}", "called unlike", "lose any weight", "cases that count")
    for name, draw in CONSORTIA.items():
        members = pd.concat(mapper(partial(draw, privacy=privacy), range(DRAWS_EACH * draws)))
        is_unlike, kept = members.why.str.contains("unlike"), members.counted / members.sent.astype(float)
        say(name, *(f"{share:.1%}" for share in (is_unlike.mean(), (kept < 1).mean(), kept.mean())))
        yield share_at_most(f"{privacy}, {name}: the share called unlike", [*is_unlike], MOST_UNLIKE)
