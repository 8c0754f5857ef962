"""Measures what the sums of a statistics plan give away, with the default least cell size of 5.

    python benchmarks/statistics_leaks.py FOLDER [members cells differences] [--seeds 8]

FOLDER has the ICU stays of `risk_data`, which only `members` reads; the other studies use generated rows.
The readers are ours, so the figures are lower bounds. docs/measurements/privacy.md has the last results.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Iterator
from itertools import accumulate, pairwise
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy.stats import nbinom
from statistics_leaks_members import FIT, Trial, membership
from statistics_runs import Run, run_plan

from ledgerfed.consensus.totals.statistics.cells import windows
from ledgerfed.series.arrays import Floats
from ledgerfed.tasks.statistics.planning import make_plan
from ledgerfed.training.flags import NOISE_SHAPE, flags_of

LEAST = 5
FEDERATIONS = {20: 2, 7: 2, 4: 1}
"""The members, and how many of them may conspire."""
DRAWS = 20_000
CODEBOOK = {
    "age": {"range": [0, 120]},
    "weight": {"range": [0, 200]},
    "tumours": {"range": [0, 2]},
    "days": {"range": [0, 400]},
    "dead": {"levels": ["0", "1"]},
    "arm": {"levels": ["a", "b"]},
    "rare": {"levels": ["0", "1"]},
}


def members(folder: Path, seeds: int) -> Iterator[str]:
    """Yield the AUROCs of membership inference, and what the bounds on pulls show."""
    for size, readers in FEDERATIONS.items():
        learnt, measured = (
            [Trial.of(folder, members=size, readers=readers, seed=seed, half=half) for seed in range(seeds)]
            for half in (0, 1)
        )
        fits = [trial.run.tables[FIT] for trial in measured]
        yield f"{size} members, {readers} reading; matrices {dict(Counter(f['matrices'] for f in fits))}"
        for view, aurocs in membership(learnt, measured).items():
            (everybody, died), error = aurocs.mean(0), aurocs[:, 0].std(ddof=1) / seeds**0.5
            yield f"  {view}: {everybody:.3f} ± {error:.3f}, among those who died {died:.3f}"
        trials = learnt + measured
        bounds = Counter(bound for trial in trials for bound in trial.run.tables[FIT]["pulls"])
        named = np.mean([trial.member_of_the_most_influential() for trial in trials])
        yield f"  bounds on pulls {dict(sorted(bounds.items()))}"
        yield f"  the largest has the most influential patient in {named:.2f}; chance {1 / size:.2f}"


def totals_of(counts: Floats, *, size: int, readers: int = 0) -> Floats:
    """Return the totals of flags on cells with these `counts`, less what the readers sent.

    The rows are spread evenly over the other members.
    """
    others = size - readers
    shares = (((counts + member) // others).astype(np.int64) for member in range(others))
    return sum(flags_of(own, least=LEAST, members=size, seed=bytes([k])) for k, own in enumerate(shares))


def guessed(*, flags: int, size: int, readers: int) -> float:
    """Return how often the likeliest count is right, if so many flags hold the same 1 to 4 rows."""
    candidates = np.arange(1, LEAST)
    counts = np.resize(candidates, DRAWS)
    totals = totals_of(np.repeat(counts, flags), size=size, readers=readers).reshape(-1, flags)
    shape = NOISE_SHAPE * (size - readers) / size
    likelihoods = nbinom.logpmf(candidates[:, None, None] - totals, shape, 1 / (LEAST + 1)).sum(2)
    return float(np.mean(candidates[likelihoods.argmax(0)] == counts))


def cells() -> Iterator[str]:
    """Yield how well a small cell is guessed, and how large a scattered cell must be to pass."""
    in_time = sum(start == 0 for start, _ in windows(64)) - 1  # the whole has the other events, too
    for what, flags in (
        ("one flag", 1),
        ("all windows about a time bin", in_time),
        ("four such analyses", 4 * in_time),
    ):
        found = [guessed(flags=flags, size=7, readers=0)]
        found += [guessed(flags=flags, size=size, readers=readers) for size, readers in FEDERATIONS.items()]
        yield f"{what}: auditor and f of 20, 7, 4 members are right in {np.round(found, 2)}; chance 0.25"
    for rows in (4, 5, 10, 15, 20, 30, 40):
        passed = np.mean(totals_of(np.full(DRAWS, rows), size=30) >= LEAST)
        yield f"{rows} rows among 30 members, of whom none has {LEAST}: raised in {passed:.3f}"


def generated(seed: int) -> pd.DataFrame:
    """Return 1,400 patients at seven sites. The first has no weight, and three have two tumours."""
    rng, n = np.random.default_rng(seed), 1400
    failure = rng.exponential(600, n)
    frame = pd.DataFrame(
        {"site": np.arange(n) % 7, "age": rng.uniform(30, 90, n), "arm": rng.choice(["a", "b"], n)}
    )
    frame = frame.assign(days=np.minimum(failure, 400), dead=(failure < 400).astype(int), rare=0)
    frame = frame.assign(weight=rng.uniform(50, 110, n), tumours=rng.integers(0, 2, n))
    frame.loc[0, "weight"], frame.loc[1:3, "tumours"] = np.nan, 2
    alive, dead = (frame.index[frame.dead == fate] for fate in (0, 1))
    frame.loc[[*alive[:60], *dead[:2]], "rare"] = 1
    return frame


def _run(frame: pd.DataFrame, *analyses: dict[str, Any]) -> Run:
    return run_plan(make_plan([{"name": f"a{k}", **one} for k, one in enumerate(analyses)], CODEBOOK), frame)


def _products(run: Run, analysis: int) -> Floats:
    return next(one.totals[0] for one in run.opened(analysis) if one.ask.step == "products")


def lone_patient(frame: pd.DataFrame) -> tuple[float, float]:
    """Return age and outcome of the one patient who is in one model and not in another."""
    logistic = {"kind": "glm", "family": "binomial"}
    run = _run(frame, logistic | {"formula": "dead ~ age"}, logistic | {"formula": "dead ~ age + weight"})
    (_, age, dead, *_), (_, age_without, _, dead_without, *_) = _products(run, 0), _products(run, 1)
    return 60 * (1 + age - age_without), dead - dead_without


def rare_value(frame: pd.DataFrame) -> float:
    """Return the patients with two tumours, from the mean and the merged cells of Table 1."""
    [column] = _run(frame, {"kind": "describe", "columns": ["tumours"]}).tables[0]["columns"]
    without, *others = column["counts"][0]
    return float(column["mean"][0]) * (without + sum(others)) - sum(others)


def events_in_a_level(frame: pd.DataFrame) -> float:
    """Return the deaths in a level that has enough rows, from a model's products."""
    return _products(_run(frame, {"kind": "glm", "family": "binomial", "formula": "dead ~ rare"}), 0)[4]


def between_cuts(frame: pd.DataFrame) -> int:
    """Return how many intervals of 1 to 4 events, in one arm or both, curves for all and by arm show."""
    curves = {"kind": "kaplan_meier", "time": "days", "event": "dead"}
    everybody, first, second = (
        dict(zip(edges, accumulate(events, initial=0), strict=True))
        for table in _run(frame, curves, curves | {"by": "arm"}).tables
        for edges, events in zip(table["edges"], table["events"], strict=True)
    )
    known = [everybody | {cut: first[cut] + second[cut] for cut in first.keys() & second.keys()}]
    for own, other in ((first, second), (second, first)):
        known.append(own | {cut: everybody[cut] - other[cut] for cut in everybody.keys() & other.keys()})
    return sum(0 < b - a < LEAST for reached in known for a, b in pairwise(sorted(reached.values())))


def differences(seeds: int) -> Iterator[str]:
    """Yield what exact totals show by subtraction."""
    frames = [*map(generated, range(seeds))]
    errors = np.abs([np.subtract(lone_patient(one), (one.age[0], one.dead[0])) for one in frames]).max(0)
    yield f"models that differ by one patient: age within {errors[0]:.0e}, outcome within {errors[1]:.0e}"
    yield f"3 rows with a column's third value are read as {np.round([*map(rare_value, frames)], 6)}"
    yield f"2 deaths in a level of 62 rows are read as {np.round([*map(events_in_a_level, frames)], 6)}"
    yield f"intervals of 1 to 4 events between two analyses' cuts: {[*map(int, map(between_cuts, frames))]}"
    uneven = [one.assign(arm=np.where(one.index % 10, one.arm.min(), one.arm.max())) for one in frames]
    yield f"the same with a tenth of the rows in one arm: {[*map(between_cuts, uneven)]}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", default=["members", "cells", "differences"])
    parser.add_argument("--seeds", type=int, default=8)
    given = parser.parse_args()
    studies = {
        "members": members(given.folder, given.seeds),
        "cells": cells(),
        "differences": differences(given.seeds),
    }
    for name in given.studies:
        if name not in studies:
            parser.error(f"a study is one of {', '.join(studies)}, got {name!r}")
        for line in studies[name]:
            sys.stdout.write(f"{line}\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
