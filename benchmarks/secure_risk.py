"""Measures risk federations under secure sums, with the defaults and on the seeds of benchmarks/risk.py.

    python benchmarks/secure_risk.py FOLDER [STUDY ...] [--seeds 0 1 2 3 4]

Each figure is a mean over the seeds, with its range. docs/risk-results.md has the last results.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import numpy as np
import risk_data as data
from risk import Figures, by_member, main, trained
from secure_attacks import crafted

import ledgerfed as lf
from ledgerfed.measures.metrics import auroc, log_loss
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.shared_model import in_floats
from ledgerfed.risk.totals import in_units
from ledgerfed.tasks.risk.simulation.federation import RiskFederation, flip_labels

POISONERS = ("m02", "m12")


def secure(scenario: data.Scenario, **options: object) -> Figures:
    fed = trained(scenario, privacy=SECURE_SUM, **options)
    found = by_member(fed, scenario)
    for measure in ("auroc", "log_loss", "calibration_slope"):
        yield from ((f"{model}: {measure}", found[measure, model].mean()) for model in ("local", "federated"))
    yield "rounds", len(fed.rounds())
    yield "standard errors over those of the whole matrix", widths(fed.trained)


def widths(federation: RiskFederation) -> float:
    """Return the standard errors of log odds over those that the true information gives, as a median."""
    basis, shared = federation.basis, in_floats(federation.rounds.model)
    rows = [cohort.rows(basis) for cohort in federation.cohorts.values()]
    whole = sum(own.information(own.residuals(own.log_odds(shared.theta))[1]) for own in rows)
    whole += np.diag([federation.rounds.fit.ridge[0] / 65536] * len(basis.columns) + [0] * basis.intervals)
    X = rows[0].by_case(np.eye(basis.parts)[[0] * len(rows[0].X)])
    ours, theirs = (
        np.sum(X @ covariance * X, 1) for covariance in (shared.covariance, np.linalg.pinv(whole))
    )
    return float(np.median(np.sqrt(ours / theirs)))


def poisoned(scenario: data.Scenario) -> Figures:
    """Yield the measures of the global model under each attack by a tenth of the members, and the worst."""
    fed = trained(scenario, privacy=SECURE_SUM)
    clean, test, found = fed.trained, first_test(fed, scenario), []
    for name, attack in {"flipped labels": flip_labels, **crafted(test)}.items():
        attacks = dict.fromkeys(POISONERS, attack)
        hit = RiskFederation.train(clean.basis, clean.cohorts, attacks, lambda _: None, secure=clean.secure)
        risk = hit.predictor(None).risk(in_units(test, hit.basis).design)
        found.append((auroc(test.y, risk), log_loss(test.y, risk)))
        yield from zip((f"{name}: auroc", f"{name}: log_loss"), found[-1], strict=True)
    yield "worst: auroc", min(area for area, _ in found)
    yield "worst: log_loss", max(loss for _, loss in found)


def first_test(fed: lf.RiskSimulation, scenario: data.Scenario) -> Cohort:
    return fed.held_out(scenario.test).tests[fed.members[0]]


def liver(seed: int) -> Figures:
    """Yield the cross-validated measures of the tutorial's patients, dealt out to seven clinics."""
    outcomes, modalities = lf.load_liver()
    ids = np.random.default_rng(seed).permutation(outcomes.unique_id.unique())
    outcomes = outcomes.assign(clinic=outcomes.unique_id.map({u: f"c{k % 7}" for k, u in enumerate(ids)}))
    for privacy in (OPEN, SECURE_SUM):
        found = lf.simulate_risk(outcomes, modalities, "clinic", privacy=privacy).compare()
        means = found.groupby("model")[["auroc", "log_loss"]].mean()
        yield from ((f"{privacy}: {measure}", value) for measure, value in means.loc["federated"].items())
    yield from ((f"local: {measure}", value) for measure, value in means.loc["local"].items())


def without_labs(folder: Path, seed: int) -> Figures:
    scenario, lacking = data.icu(folder, seed), [f"m{k:02}" for k in range(1, 20, 2)]
    found = by_member(trained(scenario.lacking("labs", lacking), privacy=SECURE_SUM), scenario)["auroc"]
    yield "without labs: auroc", found.federated[lacking].mean()
    yield "with labs: auroc", found.federated.drop(lacking).mean()


STUDIES: dict[str, Callable[[Path, int], Figures]] = {
    "icu": lambda folder, seed: secure(data.icu(folder, seed)),
    "poison": lambda folder, seed: poisoned(data.icu(folder, seed)),
    "labs": without_labs,
    "liver": lambda _, seed: liver(seed),
    "heart": lambda folder, seed: secure(data.heart(folder, seed)),
    "engines": lambda folder, seed: secure(data.engines(folder, seed)),
    "engine-log": lambda folder, seed: secure(
        data.engine_log(folder, seed), horizon=data.HORIZON, publish_units=True
    ),
}

if __name__ == "__main__":
    main(STUDIES, __doc__)
