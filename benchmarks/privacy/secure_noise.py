"""Measures accuracy against epsilon on the ICU, with the defaults: 20 members of 100 stays, 7 holders.

    python benchmarks/privacy/secure_noise.py FOLDER [--seeds 0 1 2 3 4] [--draws 3] [--stays 100]

All stays are of set B; the method was chosen on set A. A seed deals out the stays, and each is run with
several draws of the noise, which no seed fixes. A figure is the mean over all runs, with its range.
docs/measurements/privacy.md has the last results.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import numpy as np

import ledgerfed as lf
from benchmarks.risk import risk_data as data
from benchmarks.risk import risk_rivals as rivals
from benchmarks.risk.risk import features, trained
from ledgerfed.data.metrics import auroc, log_loss
from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.tasks.risk.model.cases.data import encode_asked, read_tables
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.personalisation.local import own_model
from ledgerfed.tasks.risk.model.predictions.predict import Predictor
from ledgerfed.tasks.risk.simulation.federation import RiskFederation
from ledgerfed.tasks.risk.simulation.sums import Hidden

EPSILONS = (0.5, 1, 2, 4, 8, 16)


def measured(scenario: data.Scenario, draws: int) -> Iterator[tuple[str, str, float, float]]:
    """Yield each run's name, the model, and its AUROC and log loss on the test stays."""
    fed, truth = trained(scenario, epsilon=EPSILONS[0]), scenario.test.y.to_numpy(float)
    tables, cases = read_tables(scenario.modalities, "unique_id", "ds"), read_cases(scenario.test)[0]
    encoded = encode_asked(fed.basis.encodings, tables, cases, Work())
    own = {name: own_model(cohort, fed.basis) for name, cohort in fed.trained.cohorts.items()}

    def of(name: str, run: RiskFederation) -> Iterator[tuple[str, str, float, float]]:
        design, shared = (
            design_of(run.basis, encoded, len(truth)),
            (run.basis, run.rounds.model, run.rounds.fit),
        )
        yield name, "global", *scores(truth, [run.predictor(None).risk(design)])
        if run.secure is not None and run.secure.privacy.noise is not None:
            # as `run.predictor` makes them, but each member's own model is fitted once for all draws
            personal = [Predictor.of(*shared, cohort, 0.0, own[m]) for m, cohort in run.cohorts.items()]
        else:
            personal = [run.predictor(member) for member in run.cohorts]
        yield name, "personal", *scores(truth, [one.risk(design) for one in personal])

    basis, cohorts = fed.basis, fed.trained.cohorts
    for epsilon in EPSILONS:
        config = Hidden.chosen(None, epsilon, None).configuration(basis, cohorts)
        for _ in range(draws):
            run = RiskFederation.train(basis, cohorts, {}, lambda _: None, secure=config)
            yield from of(f"epsilon {epsilon}, {config.privacy.batches} sums", run)
    yield from of("secure aggregation without noise", trained(scenario, privacy="secure-sum").trained)
    yield "best local model", "personal", *best_local(fed, scenario)


def scores(truth: np.ndarray, risks: list[np.ndarray]) -> tuple[float, float]:
    return np.mean([auroc(truth, r) for r in risks]), np.mean([log_loss(truth, r) for r in risks])


def best_local(fed: lf.RiskSimulation, scenario: data.Scenario) -> tuple[float, float]:
    """Return the members' mean of the best of 15 models on their own stays, chosen on the test stays."""
    train, truth = scenario.train, scenario.test.y.to_numpy(float)
    X, y, tests = features(fed, train), train.y.to_numpy(float), features(fed, scenario.test)
    own = [(X[train.member == name], y[train.member == name], tests) for name in fed.members]
    return np.mean([rivals.in_hindsight(truth, rivals.logistic(*o) + rivals.boosted(*o)) for o in own], 0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seeds", type=int, nargs="+", default=range(5))
    parser.add_argument("--draws", type=int, default=3)
    parser.add_argument("--stays", type=int, default=100)
    given, found = parser.parse_args(), defaultdict(list)
    warnings.simplefilter("ignore")
    for seed in given.seeds:
        sys.stderr.write(f"seed {seed}\n")
        scenario = data.icu(given.folder, seed, given.stays, set_b=True)
        for name, model, *figures in measured(scenario.first(20), given.draws):
            found[name, model].append(figures)
    sys.stdout.write("| run | model | AUROC | log loss |\n|---|---|---|---|\n")
    for (name, model), runs in found.items():
        cells = (f"{one.mean():.3f} ({one.min():.3f} to {one.max():.3f})" for one in np.array(runs).T)
        sys.stdout.write(f"| {name} | {model} | {' | '.join(cells)} |\n")


if __name__ == "__main__":
    main()
