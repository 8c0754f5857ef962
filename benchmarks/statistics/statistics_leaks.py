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


def _run_two_models(frame: pd.DataFrame, *, keep_patients: bool) -> Run:
    formulas = {"crude": "dead ~ age", "adjusted": "dead ~ age + weight"}
    analyses = [
        {"name": name, "kind": "glm", "family": "binomial", "formula": formula, "site_effects": "none"}
        for name, formula in formulas.items()
    ]
    return run_plan(make_plan(analyses, CODEBOOK, keep_patients=keep_patients), frame)


def _products(run: Run, analysis: int) -> Floats:
    return next(one.totals[0] for one in run.opened(analysis) if one.ask.step == "first")


def subtract_models(frame: pd.DataFrame, *, keep_patients: bool) -> tuple[float, float, float]:
    """Return the number, total age and deaths of the patients who are in one model and not in another."""
    run = _run_two_models(frame, keep_patients=keep_patients)
    crude, adjusted = _products(run, 0), _products(run, 1)
    rows, scaled_age, dead = crude[:3] - adjusted[[0, 1, 3]]
    return rows, 60 * (rows + scaled_age), dead


def differences(seeds: int) -> Iterator[str]:
    """Yield what exact totals show by subtraction."""
    frames = [*map(generated, range(seeds))]
    largest = np.abs([subtract_models(frame, keep_patients=False) for frame in frames]).max()
    yield f"by default, the totals of two models that are one patient apart differ by at most {largest:.0e}"
    found = [subtract_models(frame, keep_patients=True) for frame in frames]
    _, age, dead = np.abs(np.subtract(found, [(1, frame.age[0], frame.dead[0]) for frame in frames])).max(0)
    yield f"with keep_patients, they give that patient's age within {age:.0e}, and outcome within {dead:.0e}"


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
