"""Measures what a member rebuilds from its own cases under a fit by descent: intervals and own validation.

    python benchmarks/privacy/secure_intervals.py FOLDER [STUDY ...] [--seeds 0 1 2 3 4]

Each figure is a mean over the seeds, with its range.
docs/measurements/privacy.md has the last results.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.risk import risk_data as data
from benchmarks.risk.risk import Figures, main, trained
from ledgerfed.data.metrics import auroc, expit
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.tasks.risk.model.personalisation.own_information import with_estimated_precision
from ledgerfed.tasks.risk.model.personalisation.own_weight import own_weight
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison
from ledgerfed.tasks.risk.simulation.comparison import cross_validated
from ledgerfed.tasks.risk.simulation.federation import FEDERATED, MODELS, RiskFederation

TRUE = np.array([0.8, 1.0, 0.4, 0.7, 0.0, 0.0])
MEMBERS, ASKED = 6, 500


def coverage(seed: int, each: int, spread: float = 0.0, **options: object) -> Figures:
    """Yield how often 95 % intervals hold the truth of generated members, whose log odds `spread`."""
    random, cases = np.random.default_rng([seed, each]), MEMBERS * each
    X, site = random.normal(size=(cases, len(TRUE))), np.arange(cases) % MEMBERS
    X[:, 2] = 0.6 * X[:, 1] + 0.8 * X[:, 2]
    true = expit(X @ TRUE - 1.5 + np.linspace(-spread, spread, MEMBERS)[site])
    table = pd.DataFrame(X).add_prefix("x").assign(unique_id=range(cases))
    outcomes = table[["unique_id"]].assign(y=random.random(cases) < true, member=site)
    fed = lf.simulate_risk(outcomes, {"x": table}, privacy=SECURE_SUM, nonlinear=False, **options)
    found, asked = fed.predict(outcomes[["unique_id", "member"]][:ASKED]), true[:ASKED]
    terms = fed.coefficients()[: len(TRUE)]
    ratios = np.exp(TRUE * terms.per)
    yield "risks covered", np.mean((found["risk-lo-95"] <= asked) & (asked <= found["risk-hi-95"]))
    yield "odds ratios covered", np.mean((terms.lower <= ratios) & (ratios <= terms.upper))
    yield "coefficients over the true ones", terms.coefficient @ TRUE / (TRUE @ TRUE)


def widths(federation: RiskFederation) -> Figures:
    """Yield members' standard errors over those that everybody's rows would give them, as medians."""
    basis, rounds = federation.basis, federation.rounds
    seen = [
        with_estimated_precision(basis, rounds.model, rounds.fit, own) for own in federation.cohorts.values()
    ]
    whole = sum(own.rows.information(own.weights) for own in seen)
    pooled = np.linalg.inv(whole * seen[0].information[-1, -1] / whole[-1, -1] + np.diag(seen[0].penalty))
    cases = [own.rows.by_case(np.ones_like(own.weights)) for own in seen]
    of_risks = [
        np.median(np.sum(X @ own.covariance * X, 1) / np.sum(X @ pooled * X, 1))
        for own, X in zip(seen, [*cases[1:], cases[0]], strict=True)
    ]
    of_ratios = [np.diag(own.covariance) / np.diag(pooled) for own in seen]
    yield "width for another member's risks", float(np.median(of_risks)) ** 0.5
    yield "width for odds ratios", float(np.median(of_ratios)) ** 0.5


def own_validation(federation: RiskFederation) -> Figures:
    """Yield the members' mean AUROC by their own validation, less that of five real refits.

    Members with too few events or non-events for an AUROC are left out.
    """
    basis, rounds, errors = federation.basis, federation.rounds, []
    refitted = cross_validated(federation, {}, lambda _: None).risks
    for index, (name, own) in enumerate(federation.cohorts.items()):
        if min(own.events, len(own) - own.events) < basis.min_events:
            continue
        weight = own_weight(rounds.decided[::-1], index, federation.secure.privacy)
        said = own_comparison(own, basis, rounds.model, weight, rounds.fit).auroc[1]
        errors.append(said - auroc(own.y, refitted[name][MODELS.index(FEDERATED)]))
    yield "own validation less cross-validation: auroc", np.mean(errors)


def on_real_data(scenario: data.Scenario) -> Figures:
    federation = trained(scenario, privacy=SECURE_SUM).trained
    yield from widths(federation)
    yield from own_validation(federation)


STUDIES: dict[str, Callable[[Path, int], Figures]] = {
    "small": lambda _, seed: coverage(seed, 120),
    "no-ridge": lambda _, seed: coverage(seed, 120, ridge=0),
    "site-intercepts": lambda _, seed: coverage(seed, 500, 2.0, site_intercepts=True),
    "large": lambda _, seed: coverage(seed, 3000),
    "icu": lambda folder, seed: on_real_data(data.icu(folder, seed, set_b=True)),
    "heart": lambda folder, seed: on_real_data(data.heart(folder, seed)),
}

if __name__ == "__main__":
    main(STUDIES, __doc__)
