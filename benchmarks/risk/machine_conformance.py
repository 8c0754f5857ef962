"""Holds `simulate_risk`, with its defaults, to pooled models on public data of machines and signals.

    python benchmarks/risk/machine_conformance.py FOLDER [SET ...] [--seeds 0] [--privacy open secure-sum]

For each set and seed it prints AUROCs and these checks, and it exits with 1 if one is missed:

- The global model, open and hidden (`secure-sum`), is at most .02 below pooled logistic regression.
- The hidden one is at most .02 below the open one.
- The personal models are not below members alone, as a mean over members, each on its own test cases.
- The global model is not below the best federation with a single modality. That one is picked on the test
  cases, and trained in the first privacy mode only.

"Not below" is missed where the whole 95 % bootstrap interval of the difference, by unit, is under zero. A
refusal is a miss. Pooled boosting and `converged` are only shown.

The references use obvious features (machine_data.py) and none of ledgerfed's fitting. Five folds by unit
choose the ridge and the number of trees; a member alone is that logistic regression on its own cases. Their
risks are kept in FOLDER/references/; delete it after changing a reference or its features.

FOLDER holds these files. None ships with ledgerfed, and the labels are their publishers' work.

engines: `cmapss/train_FD002.txt.gz`
    260 simulated engines that run to failure in six operating conditions: NASA C-MAPSS FD002 (Saxena, Goebel,
    Simon, Eklund 2008), from `data/` of github.com/oluies/tedsds. NASA's readme states no terms.
gas: `gas/batch1.dat` to `batch6.dat`, `batch8.dat`, `batch9.dat`
    16 chemical sensors over three years: UCI Gas Sensor Array Drift (Vergara, Vembu, Ayhan, Ryan, Homer,
    Huerta 2012), from `Dataset/` of github.com/miltongneto/Gas-Sensor-Array-Drift. UCI's description allows
    research only, and excludes commercial use.
pump: `skab/valve1/`, `skab/valve2/`, `skab/other/`
    34 experiments on a water circuit, with eight sensors: the Skoltech Anomaly Benchmark (Katser, Kozitsin
    2020), `data/` of github.com/waico/SKAB. The repository is under GPL-3.0.
steel: `steel/Faults.NNA`, `steel/Faults27x7_var`
    1,941 surface faults and the columns' names: UCI Steel Plates Faults (Semeion Research Center, Rome), from
    commit e3db5ab of github.com/Akshay9705/adapting-digital-tools-and-lean-six-sigma, without that copy's
    quotation marks. Semeion asks to be cited; the licence was not checked.
bearings: `cwru/1730_B_7_DE12.npz` and so on, for SPEEDS and BEARING_FAULTS of machine_data.py
    Vibration at 12 kHz of bearings with seeded faults: Case Western Reserve University Bearing Data Center,
    from the folders in `Data/` of github.com/srigas/CWRU_Bearing_NumPy. That copy states no terms.
"""

from __future__ import annotations

import argparse
import hashlib
import sys
import time
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import lightgbm
import numpy as np
import numpy.typing as npt
import pandas as pd
from scipy.special import expit

import ledgerfed as lf
from benchmarks.risk.machine_data import KEYS, SETS, MachineSet
from ledgerfed.data.metrics import auroc, log_loss
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import LedgerFedError

MARGIN = 0.02
MODES = {"open": "open", "secure-sum": "hidden"}
LOGISTIC, BOOSTING, ALONE = "pooled logistic regression", "pooled boosting", "a member alone (mean)"
RIDGES = np.logspace(3, -3, 13)
FOLDS, RESAMPLES = 5, 500

Integers = npt.NDArray[np.int64]
Measure = Callable[[pd.DataFrame, Floats, Floats], float]
"""Test cases, their risks and how often each counts give an AUROC."""


@dataclass(frozen=True, slots=True, eq=False)
class Federated:
    """The test cases' risks under the global model and under their members' personal models."""

    shared: Floats
    personal: Floats
    rounds: int
    converged: bool


@dataclass(frozen=True, slots=True)
class Check:
    """A claim, whether it holds, and the figures that decide it."""

    claim: str
    holds: bool
    evidence: str

    def __str__(self) -> str:
        return f"{'holds' if self.holds else 'MISS':7}{self.claim}: {self.evidence}"


def ridge_path(X: Floats, y: Floats, tests: Floats) -> Floats:
    """Return the risks [RIDGES, tests] of logistic regression on standardised columns, cut at four SDs."""
    centre, scale = X.mean(0), X.std(0)
    scale = np.where(scale > 1e-9, scale, np.inf)
    design, asked = (
        np.c_[np.ones(len(rows)), np.clip((rows - centre) / scale, -4, 4)] for rows in (X, tests)
    )
    theta, risks = np.zeros(design.shape[1]), []
    for ridge in RIDGES:
        theta = newton(design, y, np.r_[1e-6, np.full(X.shape[1], ridge)], theta)
        risks.append(expit(asked @ theta))
    return np.array(risks)


def newton(design: Floats, y: Floats, penalty: Floats, theta: Floats) -> Floats:
    """Return the penalised maximum likelihood estimate, by Newton steps from `theta` with step halving."""

    def loss(at: Floats) -> float:
        odds = design @ at
        return float(np.sum(np.logaddexp(0, odds) - y * odds) + penalty @ at**2 / 2)

    for _ in range(100):
        risk = expit(design @ theta)
        gradient = design.T @ (y - risk) - penalty * theta
        step = np.linalg.solve(design.T * (risk * (1 - risk)) @ design + np.diag(penalty), gradient)
        if gradient @ step < 1e-6:
            break
        while loss(theta + step) > loss(theta):
            step /= 2
        theta = theta + step
    return theta


def folds_of(cases: pd.DataFrame) -> Integers:
    """Return each case's fold; whole groups take turns in the order of their event rates."""
    turn = cases.groupby("group").y.mean().rank(method="first") - 1
    return cases.group.map(turn % FOLDS).to_numpy(np.int64)


def logistic(X: Floats, cases: pd.DataFrame, tests: Floats) -> Floats:
    """Return the tests' risks under the ridge with the least cross-validated log loss."""
    y, fold = cases.y.to_numpy(float), folds_of(cases)
    held_out = np.zeros((len(RIDGES), len(y)))
    for k in np.unique(fold):
        held_out[:, fold == k] = ridge_path(X[fold != k], y[fold != k], X[fold == k])
    return np.asarray(ridge_path(X, y, tests)[np.argmin([log_loss(y, risk) for risk in held_out])])


def boosting(X: Floats, cases: pd.DataFrame, tests: Floats) -> Floats:
    """Return the tests' risks from LightGBM, with as many trees as cross-validation chooses, 400 at most."""
    y, fold = cases.y.to_numpy(float), folds_of(cases)
    settings = {"objective": "binary", "num_leaves": 12, "feature_fraction": 0.3, "lambda_l2": 3}
    settings |= {"verbose": -1, "num_threads": 1}
    folds = [(np.flatnonzero(fold != k), np.flatnonzero(fold == k)) for k in np.unique(fold)]
    stop = lightgbm.early_stopping(20, verbose=False)
    losses = lightgbm.cv(settings, lightgbm.Dataset(X, y), 400, folds, callbacks=[stop])
    model = lightgbm.train(settings, lightgbm.Dataset(X, y), len(losses["valid binary_logloss-mean"]))
    return np.asarray(model.predict(tests, num_threads=1))


def references(data: MachineSet) -> dict[str, Floats]:
    """Return the test cases' risks under the pooled models, and under their members' own."""
    X, tests, alone = data.features(data.train), data.features(data.test), np.zeros(len(data.test))
    for member in data.test.member.unique():
        own, asked = (data.train.member == member).to_numpy(), (data.test.member == member).to_numpy()
        alone[asked] = logistic(X[own], data.train[own], tests[asked])
    return {LOGISTIC: logistic(X, data.train, tests), BOOSTING: boosting(X, data.train, tests), ALONE: alone}


def cached_references(data: MachineSet, stem: Path) -> dict[str, Floats]:
    """Return the references from a file whose name ends in a hash of the cases, and write it if need be."""
    cases = hashlib.sha256((data.train.to_csv() + data.test.to_csv()).encode()).hexdigest()[:8]
    path = stem.with_name(f"{stem.name}-{cases}.csv")
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        pd.DataFrame(references(data)).to_csv(path.with_suffix(".part"), index=False)
        path.with_suffix(".part").replace(path)
    return {name: risk.to_numpy() for name, risk in pd.read_csv(path, float_precision="round_trip").items()}


def federated(data: MachineSet, privacy: str, modalities: Sequence[str]) -> Federated | LedgerFedError:
    """Return what a federation with these modalities predicts, or its refusal."""
    tables = {name: data.modalities[name] for name in modalities}
    try:
        fed = lf.simulate_risk(data.train.drop(columns="group"), tables, privacy=privacy)
        shared = fed.predict(data.test.filter(KEYS)).risk.to_numpy()
        personal = fed.predict(data.test.filter([*KEYS, "member"])).risk.to_numpy()
    except LedgerFedError as refusal:
        return refusal
    rounds = fed.rounds()
    return Federated(shared, personal, len(rounds), bool(rounds.converged.iloc[-1]))


def overall(test: pd.DataFrame, risk: Floats, counts: Floats) -> float:
    """Return the AUROC of all test cases."""
    drawn = counts > 0
    return auroc(test.y.to_numpy(float)[drawn], risk[drawn], counts[drawn])


def by_member(test: pd.DataFrame, risk: Floats, counts: Floats) -> float:
    """Return the mean AUROC of the members whose test cases have both outcomes."""
    owners, members = pd.factorize(test.member)
    return float(np.nanmean([overall(test, risk, counts * (owners == k)) for k in range(len(members))]))


def area(test: pd.DataFrame, risk: Floats, measure: Measure = overall) -> float:
    """Return the AUROC with every test case counted once."""
    return measure(test, risk, np.ones(len(test)))


def within_margin(claim: str, test: pd.DataFrame, ours: Floats, theirs: Floats) -> Check:
    """Return whether our AUROC is at most MARGIN below theirs."""
    difference = area(test, ours) - area(test, theirs)
    return Check(claim, difference >= -MARGIN, f"{difference:+.3f}")


def not_below(claim: str, test: pd.DataFrame, ours: Floats, theirs: Floats, measure: Measure) -> Check:
    """Return whether the paired bootstrap's 95 % interval of our AUROC less theirs reaches zero."""
    group, groups = pd.factorize(test.group)
    evenly = np.full(len(groups), 1 / len(groups))
    samples = np.random.default_rng(0).multinomial(len(groups), evenly, RESAMPLES)[:, group].astype(float)
    differences = [measure(test, ours, counts) - measure(test, theirs, counts) for counts in samples]
    low, high = np.nanpercentile(differences, [2.5, 97.5])
    difference = area(test, ours, measure) - area(test, theirs, measure)
    return Check(claim, bool(high >= -1e-9), f"{difference:+.3f} ({low:+.3f} to {high:+.3f})")


def figures(
    test: pd.DataFrame,
    theirs: Mapping[str, Floats],
    ours: Mapping[str, Federated],
    single: Mapping[str, Floats],
) -> Iterator[str]:
    """Yield a line for each model: those measured on all test cases, then the means over members."""
    for name in (LOGISTIC, BOOSTING):
        yield f"{area(test, theirs[name]):<7.3f}{name}"
    for mode, fit in ours.items():
        yield f"{area(test, fit.shared):<7.3f}{mode} global; {fit.rounds} rounds, converged: {fit.converged}"
    for place, (name, risk) in enumerate(single.items()):
        yield f"{area(test, risk):<7.3f}{'' if place else 'best single modality: '}{name}"
    for mode, fit in ours.items():
        yield f"{area(test, fit.personal, by_member):<7.3f}{mode} personal (mean)"
    yield f"{area(test, theirs[ALONE], by_member):<7.3f}{ALONE}"


def checks(
    test: pd.DataFrame,
    theirs: Mapping[str, Floats],
    ours: Mapping[str, Federated],
    single: Mapping[str, Floats],
) -> Iterator[Check]:
    """Yield the checks of the federations that were not refused; `single` begins with the best modality."""
    for mode, fit in ours.items():
        yield within_margin(f"{mode} within .02 of {LOGISTIC}", test, fit.shared, theirs[LOGISTIC])
        yield not_below(f"{mode} personal not below alone", test, fit.personal, theirs[ALONE], by_member)
        if single:
            best = next(iter(single.values()))
            yield not_below(f"{mode} not below the best single modality", test, fit.shared, best, overall)
    if {"open", "hidden"} <= ours.keys():
        yield within_margin("hidden within .02 of open", test, ours["hidden"].shared, ours["open"].shared)


def report(data: MachineSet, theirs: Mapping[str, Floats], modes: Sequence[str]) -> tuple[list[str], int]:
    """Return the lines of one set and seed, and its number of misses."""
    whole = {MODES[privacy]: federated(data, privacy, [*data.modalities]) for privacy in modes}
    several = len(data.modalities) > 1
    parts = {f"only {name}": federated(data, modes[0], [name]) for name in data.modalities if several}
    ours = {mode: fit for mode, fit in whole.items() if isinstance(fit, Federated)}
    risks = {name: fit.shared for name, fit in parts.items() if isinstance(fit, Federated)}
    single = dict(sorted(risks.items(), key=lambda item: -area(data.test, item[1])))
    refusals = [
        Check(f"{name} is not refused", False, str(fit))
        for name, fit in (whole | parts).items()
        if not isinstance(fit, Federated)
    ]
    verdicts = [*refusals, *checks(data.test, theirs, ours, single)]
    lines = [*figures(data.test, theirs, ours, single), *map(str, verdicts)]
    return lines, sum(not verdict.holds for verdict in verdicts)


def run(folder: Path, name: str, seed: int, modes: Sequence[str]) -> int:
    """Print one set and seed, and return its number of misses."""
    began = time.process_time()
    data = SETS[name](folder, seed)
    theirs = cached_references(data, folder / f"references/{name}-{seed}")
    prepared = time.process_time()
    lines, misses = report(data, theirs, modes)
    sizes = [
        f"{len(cases):,} cases ({cases.y.sum()} events, {cases.group.nunique()} units)"
        for cases in (data.train, data.test)
    ]
    heading = f"## {name}, seed {seed}: {data.train.member.nunique()} members, {sizes[0]}; test: {sizes[1]}"
    took = f"{time.process_time() - prepared:.0f} s of CPU, after {prepared - began:.0f} s for the references"
    print(heading, *lines, took, "", sep="\n", flush=True)  # noqa: T201
    return misses


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("sets", nargs="*", help=", ".join(SETS))
    parser.add_argument("--seeds", nargs="+", type=int, default=[0])
    parser.add_argument("--privacy", nargs="+", choices=MODES, default=[*MODES])
    arguments = parser.parse_args()
    if unknown := set(arguments.sets) - set(SETS):
        parser.error(f"there is no set {min(unknown)!r}; choose from {', '.join(SETS)}")
    warnings.simplefilter("ignore")
    try:
        misses = sum(
            run(arguments.folder, name, seed, arguments.privacy)
            for name in arguments.sets or SETS
            for seed in arguments.seeds
        )
    except FileNotFoundError as error:
        parser.error(f"{error}; --help lists the files and their sources")
    print(f"misses: {misses}")  # noqa: T201
    return int(misses > 0)


if __name__ == "__main__":
    sys.exit(main())
