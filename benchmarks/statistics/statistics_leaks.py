"""Measures what the sums of a statistics plan give away to its members.

    python benchmarks/statistics/statistics_leaks.py FOLDER [members paper differences] [--seeds 8]

FOLDER has the ICU stays of `risk_data`, which `members` and `paper` read; `differences` uses generated rows.
The readers are ours, so the figures are lower bounds. docs/measurements/privacy.md has the last results.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from benchmarks.statistics.statistics_leaks_members import FIT, Trial, membership
from benchmarks.statistics.statistics_leaks_paper import PaperTrial
from benchmarks.statistics.statistics_runs import Run, run_plan
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.statistics.plans.planning import make_plan

FEDERATIONS = {20: 2, 7: 2, 4: 1}
"""The members, and how many of them may conspire."""
CODEBOOK = {
    "age": {"range": [0, 120]},
    "weight": {"range": [0, 200]},
    "dead": {"levels": ["0", "1"]},
}


def members(folder: Path, seeds: int, kind: type[Trial] = Trial) -> Iterator[str]:
    """Yield the AUROCs of membership inference."""
    for size, readers in FEDERATIONS.items():
        learnt, measured = (
            [kind.of(folder, members=size, readers=readers, seed=seed, half=half) for seed in range(seeds)]
            for half in (0, 1)
        )
        fits = [trial.run.tables[FIT] for trial in measured]
        yield f"{size} members, {readers} reading; matrices {dict(Counter(f['matrices'] for f in fits))}"
        for view, aurocs in membership(learnt, measured).items():
            (everybody, died), error = aurocs.mean(0), aurocs[:, 0].std(ddof=1) / seeds**0.5
            yield f"  {view}: {everybody:.3f} ± {error:.3f}, among those who died {died:.3f}"


def generated(seed: int) -> pd.DataFrame:
    """Return 1,400 patients at seven sites. The first has no weight."""
    rng, n = np.random.default_rng(seed), 1400
    frame = pd.DataFrame({"site": np.arange(n) % 7, "age": rng.uniform(30, 90, n)})
    frame = frame.assign(dead=rng.integers(0, 2, n), weight=rng.uniform(50, 110, n))
    frame.loc[0, "weight"] = np.nan
    return frame


def _run(frame: pd.DataFrame, *analyses: dict[str, Any]) -> Run:
    return run_plan(make_plan([{"name": f"a{k}", **one} for k, one in enumerate(analyses)], CODEBOOK), frame)


def _products(run: Run, analysis: int) -> Floats:
    return next(one.totals[0] for one in run.opened(analysis) if one.ask.step == "first")


def lone_patient(frame: pd.DataFrame) -> tuple[float, float]:
    """Return age and outcome of the one patient who is in one model and not in another."""
    logistic = {"kind": "glm", "family": "binomial"}
    run = _run(frame, logistic | {"formula": "dead ~ age"}, logistic | {"formula": "dead ~ age + weight"})
    (_, age, dead, *_), (_, age_without, _, dead_without, *_) = _products(run, 0), _products(run, 1)
    return 60 * (1 + age - age_without), dead - dead_without


def differences(seeds: int) -> Iterator[str]:
    """Yield what exact totals show by subtraction."""
    frames = [*map(generated, range(seeds))]
    errors = np.abs([np.subtract(lone_patient(one), (one.age[0], one.dead[0])) for one in frames]).max(0)
    yield f"models that differ by one patient: age within {errors[0]:.0e}, outcome within {errors[1]:.0e}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", default=["members", "paper", "differences"])
    parser.add_argument("--seeds", type=int, default=8)
    given = parser.parse_args()
    studies = {"members": members(given.folder, given.seeds), "differences": differences(given.seeds)}
    studies["paper"] = members(given.folder, given.seeds, PaperTrial)
    for name in given.studies:
        if name not in studies:
            parser.error(f"a study is one of {', '.join(studies)}, got {name!r}")
        for line in studies[name]:
            sys.stdout.write(f"{line}\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
