"""Measures risk federations on public data, through the public API and with its defaults.

    python benchmarks/risk/risk.py FOLDER [STUDY ...] [--seeds 0 1 2 3 4]

Each figure is a mean over the seeds, with its range. docs/measurements/risk.md has the last results.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from statsmodels.discrete.conditional_models import ConditionalLogit

import ledgerfed as lf
from benchmarks.risk import risk_data as data
from benchmarks.risk import risk_rivals as rivals
from benchmarks.risk.risk_attacks import Ring, shuffled_labels
from ledgerfed.data.metrics import auroc, log_loss
from ledgerfed.node.training.task import RoundStart
from ledgerfed.results.risk.newton_steps import Step
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.task import RiskTask

Figures = Iterator[tuple[str, float]]
BYZANTINE = [f"m{k:02}" for k in (2, 7, 12, 17)]
"""A fifth of the members, three of them on the committee."""


def trained(scenario: data.Scenario, **options: Any) -> lf.RiskSimulation:
    return lf.simulate_risk(scenario.train, scenario.modalities, "member", **options)


def by_member(fed: lf.RiskSimulation, scenario: data.Scenario) -> pd.DataFrame:
    """Return the measures with a row for each member, and columns by measure and model."""
    return fed.compare(scenario.test, scenario.tested).pivot(index="member", columns="model")


def features(fed: lf.RiskSimulation, outcomes: pd.DataFrame) -> np.ndarray:
    return fed.features(outcomes).filter(like="/").to_numpy()


def refused(fed: lf.RiskSimulation, hostile: list[str]) -> float:
    """Return the share of the honest members' updates that were refused."""
    verdicts = fed.verdicts().query("reason != 'absent'")
    return float((verdicts[~verdicts.member.isin(hostile)].reason != "admitted").mean())


def federated(fed: lf.RiskSimulation, found: pd.DataFrame) -> Figures:
    for model in ("local", "federated", "centralized"):
        for measure in ("auroc", "auprc", "log_loss", "calibration_slope"):
            yield f"{model}: {measure}", found[measure, model].mean()
    yield "rounds", len(fed.rounds())
    yield "honest updates rejected", refused(fed, [])


def against_rivals(scenario: data.Scenario, privacy: str, **options: Any) -> Figures:
    """Yield the federation's figures beside the best of 15 local models and of 6 pooled LightGBM models."""
    fed, train = trained(scenario, privacy=privacy, **options), scenario.train
    found = by_member(fed, scenario)
    yield from federated(fed, found)
    X, y, tests, truth = (
        features(fed, train),
        train.y.to_numpy(float),
        features(fed, scenario.test),
        scenario.test.y.to_numpy(float),
    )
    own = [(X[train.member == name], y[train.member == name], tests) for name in found.index]
    area, loss = np.array(
        [rivals.in_hindsight(truth, rivals.logistic(*o) + rivals.boosted(*o)) for o in own]
    ).T
    yield from (("best local: auroc", area.mean()), ("best local: log_loss", loss.mean()))
    yield "members that gain on it: auroc", np.mean(found["auroc", "federated"] > area)
    yield "members that gain on it: log_loss", np.mean(found["log_loss", "federated"] < loss)
    pooled = rivals.in_hindsight(truth, rivals.boosted(X, y, tests))
    yield from zip(("pooled LightGBM: auroc", "pooled LightGBM: log_loss"), pooled, strict=True)


def plainly(scenario: data.Scenario, **options: Any) -> Figures:
    fed = trained(scenario, **options)
    yield from federated(fed, by_member(fed, scenario))


def without_labs(folder: Path, seed: int, privacy: str) -> Figures:
    scenario, lacking = data.icu(folder, seed), [f"m{k:02}" for k in range(1, 20, 2)]
    whole = by_member(trained(scenario, privacy=privacy), scenario)["auroc", "federated"].drop(lacking)
    fed = trained(scenario.lacking("labs", lacking), privacy=privacy)
    found = by_member(fed, scenario)["auroc"]
    yield "without labs: auroc", found.federated[lacking].mean()
    yield "without labs, local: auroc", found.local[lacking].mean()
    yield "with labs: auroc", found.federated.drop(lacking).mean()
    yield "with labs: auroc lost", whole.mean() - found.federated.drop(lacking).mean()
    yield "honest updates rejected", refused(fed, [])


def attacked(folder: Path, seed: int, kinds: dict[str, Any]) -> Figures:
    scenario = data.icu(folder, seed)
    clean = (
        by_member(trained(scenario, privacy="open"), scenario)["log_loss", "federated"].drop(BYZANTINE).mean()
    )
    for name, attack in kinds.items():
        fed = trained(scenario, byzantine=dict.fromkeys(BYZANTINE, attack), privacy="open")
        loss, verdicts = (
            by_member(fed, scenario)["log_loss", "federated"].drop(BYZANTINE).mean(),
            fed.verdicts(),
        )
        yield f"{name}: log loss over clean", loss / clean
        yield f"{name}: their mean weight", verdicts[verdicts.member.isin(BYZANTINE)].weight.mean()
        yield f"{name}: honest updates rejected", refused(fed, BYZANTINE)
        yield f"{name}: rounds", len(fed.rounds())


def natural(scenario: data.Scenario, privacy: str) -> Figures:
    """Yield each site's log loss, beside that of its own cross-validated logistic model in its own units."""
    fed, train, test = trained(scenario, privacy=privacy), scenario.train, scenario.test
    found, X, tests = by_member(fed, scenario), features(fed, train), features(fed, test)
    for name, row in found.iterrows():
        ours, asked = (train.member == name).to_numpy(), (test.member == name).to_numpy()
        own = rivals.cross_validated(X[ours], train.y[ours].to_numpy(float), tests[asked])
        yield f"{name}: own model's log loss", log_loss(test.y[asked].to_numpy(float), own)
        yield from ((f"{name}: {model} log loss", value) for model, value in row["log_loss"].items())
    yield from ((f"{model}: auroc", values.mean()) for model, values in found["auroc"].items())
    yield from (("rounds", len(fed.rounds())), ("honest updates rejected", refused(fed, [])))


def like_statsmodels(folder: Path, seed: int) -> Figures:
    """Yield the largest differences from statsmodels' fit of the pooled rows, in its standard errors."""
    scenario = data.icu(folder, seed)
    table = last_values(scenario)
    fed = lf.simulate_risk(scenario.train, {"all": table}, "member", ridge=0, privacy="open")
    ours = fed.coefficients().set_index("feature").drop("intercept")
    # The conditional likelihood compares patients within members, as their intercepts do.
    train = scenario.train
    theirs = ConditionalLogit(train.y.to_numpy(), table[ours.index], groups=train.member.to_numpy()).fit(
        method="newton", disp=False
    )
    yield "coefficients", len(ours)
    yield "largest difference of a coefficient", ((ours.coefficient - theirs.params).abs() / theirs.bse).max()
    yield "largest difference of a standard error", ((ours.std_error - theirs.bse).abs() / theirs.bse).max()


def last_values(scenario: data.Scenario) -> pd.DataFrame:
    """Return age and the last value of each variable that nine stays in ten have, with gaps at the median."""
    ids = scenario.train.unique_id
    rows = pd.concat(
        table[table.unique_id.isin(ids)] for table in scenario.modalities.values() if "ds" in table
    )
    last = rows.sort_values("ds").groupby(["unique_id", "variable"]).value.last().unstack().reindex(ids)
    last = last.loc[:, (last.notna().mean() > 0.9) & (last.std() > 0)]
    last["Age"] = scenario.modalities["patients"].set_index("unique_id").Age
    return last.fillna(last.median()).rename_axis(columns=None).reset_index()


def disclosed(folder: Path, seed: int) -> Figures:
    """Yield what a partner that has a patient's record reads from a member's first update."""
    scenario, seen = data.icu(folder, seed), list[RiskTask]()
    trained(
        scenario,
        privacy="open",
        byzantine={name: lambda task: seen.append(task) or task for name in ("m01", "m02")},
    )
    ours, theirs = (task.cohort for task in seen)
    config = risk_configuration("test", seen[0].basis, 20)
    step = Step.of(seen[0].update(RoundStart(config, 1, 0, config.genesis_model())))
    X = np.c_[np.vstack([ours.design.X, theirs.design.X]), np.ones(len(ours) + len(theirs))]
    common = np.diag(step.information) > 0.5  # the others were sent as constants
    X, inverse = X[:, common], np.linalg.inv(step.information[np.ix_(common, common)])
    is_ours = np.r_[np.ones(len(ours)), np.zeros(len(theirs))]
    yield "whether the patient is behind it: auroc", auroc(is_ours, -np.sum(X @ inverse * X, 1))
    yield "the patient's outcome: auroc", auroc(ours.y, X[: len(ours)] @ inverse @ step.moment[common])


def in_both_modes(studies: dict[str, Callable[..., Figures]]) -> dict[str, Callable[[Path, int], Figures]]:
    """Return each study with hidden updates, the default, and as NAME-open with open ones."""
    return {
        name + suffix: partial(study, privacy=privacy)
        for name, study in studies.items()
        for suffix, privacy in (("", "secure-sum"), ("-open", "open"))
    }


_OF_ACCURACY: dict[str, Callable[..., Figures]] = {
    "icu": lambda folder, seed, privacy: against_rivals(data.icu(folder, seed), privacy),
    "icu-set-b": lambda folder, seed, privacy: against_rivals(data.icu(folder, seed, set_b=True), privacy),
    "labs": without_labs,
    "engines": lambda folder, seed, privacy: against_rivals(data.engines(folder, seed), privacy, min_units=2),
    "engine-log": lambda folder, seed, privacy: plainly(
        data.engine_log(folder, seed), horizon=data.HORIZON, privacy=privacy, min_units=2
    ),
    "types-200": lambda folder, seed, privacy: natural(data.icu_types(folder, seed, 200), privacy),
    "types": lambda folder, seed, privacy: natural(data.icu_types(folder, seed, None), privacy),
    "heart": lambda folder, seed, privacy: natural(data.heart(folder, seed), privacy),
}
STUDIES: dict[str, Callable[[Path, int], Figures]] = {
    **in_both_modes(_OF_ACCURACY),
    "attacks": lambda folder, seed: attacked(
        folder,
        seed,
        {"flipped": "flip", "shuffled": shuffled_labels, "ring": Ring(), "freezing ring": Ring(True)},
    ),
    "claims": lambda folder, seed: attacked(
        folder, seed, {"one is large": Ring(large=1), "all large, freezing": Ring(True, large=4)}
    ),
    "statsmodels": like_statsmodels,
    "disclosure": disclosed,
}


def main(studies: dict[str, Callable[[Path, int], Figures]], description: str) -> None:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", help=", ".join(studies))
    parser.add_argument("--seeds", nargs="+", type=int, default=range(5))
    arguments = parser.parse_args()
    if unknown := set(arguments.studies) - set(studies):
        parser.error(f"there is no study {min(unknown)!r}; choose from {', '.join(studies)}")
    warnings.simplefilter("ignore")
    for study in arguments.studies or studies:
        found = defaultdict(list)
        for seed in arguments.seeds:
            print(f"{study}, seed {seed}", file=sys.stderr)  # noqa: T201
            for label, value in studies[study](arguments.folder, seed):
                found[label].append(value)
        lines = (
            f"{label:44}{np.nanmean(v):8.4f}  {np.nanmin(v):.4f} to {np.nanmax(v):.4f}"
            for label, v in found.items()
        )
        print(f"## {study}", *lines, sep="\n", flush=True)  # noqa: T201


if __name__ == "__main__":
    main(STUDIES, __doc__)
