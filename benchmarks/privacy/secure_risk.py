"""Measures risk federations under secure sums, with the defaults, beside open updates and the one-pass fit.

    python benchmarks/privacy/secure_risk.py FOLDER [STUDY ...] [--seeds 0 1 2 3 4]

Each figure is a mean over the seeds, with its range.
docs/measurements/privacy.md has the last results.
Encoding is slow, so the one-pass fit and the attacks are played on the cases that `simulate_risk` has read.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.privacy.secure_attacks import crafted
from benchmarks.risk import risk_data as data
from benchmarks.risk import risk_rivals as rivals
from benchmarks.risk.risk import BYZANTINE, Figures, by_member, features, main, trained
from benchmarks.risk.risk_sites import MID_SIZED, sites, split
from ledgerfed.data.metrics import all_measures, auroc, log_loss
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import risk_of
from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
from ledgerfed.tasks.risk.model.secure.totals import in_units
from ledgerfed.tasks.risk.simulation.comparison import HeldOut, on_test_cases
from ledgerfed.tasks.risk.simulation.federation import Attack, RiskFederation, flip_labels
from ledgerfed.tasks.risk.simulation.sums import Hidden

MEASURES = ("auroc", "log_loss", "calibration_slope")
FITS = {"descent": False, "one pass": True}
"""Whether a fit takes one pass."""


@dataclass(frozen=True)
class Trial:
    """A scenario under secure sums; `options` are further arguments of `simulate_risk`."""

    scenario: data.Scenario
    options: Mapping[str, Any]

    @cached_property
    def fed(self) -> lf.RiskSimulation:
        return trained(self.scenario, privacy=SECURE_SUM, **self.options)

    @cached_property
    def held_out(self) -> HeldOut:
        return self.fed.held_out(self.scenario.test, self.scenario.tested)

    @cached_property
    def test(self) -> Cohort:
        """The test cases, where all members have the same."""
        first = self.fed.members[0]
        return self.fed.held_out(self.scenario.test.assign(member=first), self.scenario.tested).tests[first]

    def again(
        self,
        attacks: Mapping[str, Attack],
        *,
        one_pass: bool = False,
        stated: Mapping[str, int] | None = None,
    ) -> RiskFederation:
        """Return the federation of the same cases under these attacks, with any falsely `stated` sizes."""
        basis, cohorts = self.fed.trained.secure.risk, self.fed.trained.cohorts
        if one_pass:  # as its founder gets it
            basis = replace(basis, site_intercepts=False)
        config = Hidden(one_pass=one_pass).configuration(basis, cohorts)
        if stated:
            config = replace(config, sizes=tuple(map(stated.get, cohorts, config.sizes)))
        return RiskFederation.train(basis, cohorts, attacks, lambda _: None, secure=config)

    def of_global(self, federation: RiskFederation) -> dict[str, float]:
        """Return the global model's measures."""
        test = in_units(self.test, federation.basis)
        return all_measures(test.y, federation.predictor(None).risk(test.design, test.cases.since_entry))


@cache
def icu(folder: Path, seed: int, members: int) -> Trial:
    return Trial(data.icu(folder, seed, set_b=True).first(members), {})


def failed(federation: RiskFederation) -> tuple[set[str], set[str]]:
    """Return the members that the test has rejected, and those that failed it but had to stay."""
    names, descent = [*federation.cohorts], federation.rounds.decided[-1].sums.descent
    return {names[k] for k in descent.rejected}, {names[k] for k in descent.opposed}


def honest_failures(label: str, federation: RiskFederation, hostile: Sequence[str] = ()) -> Figures:
    for how, names in zip(("rejected", "opposed"), failed(federation), strict=True):
        yield f"{label}honest {how}", len(names - {*hostile}) / (len(federation.cohorts) - len(hostile))


def mean_measures(label: str, table: pd.DataFrame, model: str = "federated") -> Figures:
    """Yield the means over the members whose test cases have both outcomes."""
    rows = table[(table.model == model) & table.auroc.notna()]
    yield from ((f"{label}: {measure}", rows[measure].mean()) for measure in MEASURES)


def compared(trial: Trial, *, with_open: bool = True) -> Figures:
    """Yield the measures of the models that members predict with, for each fit."""
    table, one_pass = trial.held_out.table(), trial.again({}, one_pass=True)
    tests = {name: in_units(test, one_pass.basis) for name, test in trial.held_out.tests.items()}
    yield from mean_measures("local", table, "local")
    yield from mean_measures("descent", table)
    yield from mean_measures("one pass", on_test_cases(one_pass, tests).table())
    if with_open:
        scenario = trial.scenario
        fed = trained(scenario, privacy="open", **trial.options)
        yield from mean_measures("open", fed.compare(scenario.test, scenario.tested))
    yield from honest_failures("", trial.fed.trained)
    yield "sums", len(trial.fed.rounds())


def on_icu(folder: Path, seed: int, members: int) -> Figures:
    trial = icu(folder, seed, members)
    found = dict(compared(trial))
    yield from found.items()
    yield "auroc below open", found["open: auroc"] - found["descent: auroc"]
    shared = trial.of_global(trial.fed.trained)
    yield from ((f"descent, global: {measure}", shared[measure]) for measure in MEASURES)


def flipped(trial: Trial, flippers: Sequence[str]) -> tuple[RiskFederation, list[tuple[str, float]]]:
    """Return the federation in which these members flip their labels, and whom its test names."""
    hit = trial.again(dict.fromkeys(flippers, flip_labels))
    named = len({*flippers} & set.union(*failed(hit))) / len(flippers)
    return hit, [("flippers named", named), *honest_failures("beside flippers, ", hit, flippers)]


def flipping(folder: Path, seed: int, members: int) -> Figures:
    """Yield what a fifth of the members, or one, achieve by flipping their labels."""
    trial, flippers = icu(folder, seed, members), BYZANTINE[: max(1, members // 5)]
    hit, named = flipped(trial, flippers)
    yield from named
    clean = trial.of_global(trial.fed.trained)["log_loss"]
    yield "log loss over clean", trial.of_global(hit)["log_loss"] / clean


def poisoned(trial: Trial, poisoners: Sequence[str]) -> Figures:
    """Yield the global model's measures under each attack, for both fits."""
    for fit, one_pass in FITS.items():
        for name, attack in {"flipped labels": flip_labels, **crafted(trial.test, one_pass=one_pass)}.items():
            hit = trial.again(dict.fromkeys(poisoners, attack), one_pass=one_pass)
            found = trial.of_global(hit)
            yield from ((f"{fit}, {name}: {measure}", found[measure]) for measure in MEASURES[:2])
            if not one_pass:
                yield f"{fit}, {name}: rejected", len(failed(hit)[0])


def shuffled(honest: DescentSums, seed: int) -> DescentSums:
    """Return a member whose outcomes have nothing to do with its features."""
    cohort = honest.read()
    noise = replace(cohort, y=np.random.default_rng([seed, *honest.secret]).permutation(cohort.y))
    return replace(honest, read=lambda: noise)


def without_signal(trial: Trial, seed: int) -> Figures:
    attacks = dict.fromkeys(trial.fed.members, partial(shuffled, seed=seed))
    yield from honest_failures("all outcomes shuffled, ", trial.again(attacks))


def tested(scenario: data.Scenario, seed: int) -> Figures:
    """Yield whom the test names among natural sites: as they are, without signal, and with flippers."""
    trial = Trial(scenario, {})
    members = trial.fed.members
    yield from honest_failures("", trial.fed.trained)
    yield from without_signal(trial, seed)
    yield from flipped(trial, np.random.default_rng(seed).permutation(members)[: max(1, len(members) // 5)])[
        1
    ]


def best_local(trial: Trial) -> Figures:
    """Yield the best of 15 local models in hindsight: for each member its own, and one setting for all."""
    train, test, found = trial.scenario.train, trial.scenario.test, []
    X, tests = features(trial.fed, train), features(trial.fed, test)
    for name in trial.fed.members:
        ours = (train.member == name).to_numpy()
        asked = (test.member == name).to_numpy() if "member" in test else np.ones(len(test), bool)
        own, truth = (X[ours], train.y[ours].to_numpy(float), tests[asked]), test.y[asked].to_numpy(float)
        if np.ptp(truth):
            risks = rivals.logistic(*own) + rivals.boosted(*own)
            found.append([(auroc(truth, risk), log_loss(truth, risk)) for risk in risks])
    yield from in_hindsight(np.array(found))


def best_hazard(trial: Trial) -> Figures:
    """Yield the same for the nine penalties of a member's own hazard model."""
    basis, test, found = trial.fed.basis, trial.test, []
    tests = test.rows(basis)
    for cohort in trial.fed.trained.cohorts.values():
        rows, theta, own = cohort.rows(basis), None, []
        for ridge in rivals.RIDGES:
            theta = rows.fit(ridge, theta)
            risk = risk_of(tests.log_odds(theta))
            own.append((auroc(test.y, risk), log_loss(test.y, risk)))
        found.append(own)
    yield from in_hindsight(np.array(found))


def in_hindsight(found: np.ndarray) -> Figures:
    """Yield the best of the measures [members, models, AUROC and log loss]."""
    areas, losses = found[..., 0], found[..., 1]
    yield from (("best local: auroc", areas.max(1).mean()), ("best local: log_loss", losses.min(1).mean()))
    yield "best local setting: auroc", areas.mean(0).max()
    yield "best local setting: log_loss", losses.mean(0).min()


def with_rivals(scenario: data.Scenario, **options: Any) -> Figures:
    """Yield the fits beside the best local models; the benchmarks of risk have the open one."""
    trial = Trial(scenario, options)
    yield from compared(trial, with_open=False)
    yield from best_hazard(trial) if "horizon" in options else best_local(trial)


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
    **{f"icu-{members}": partial(on_icu, members=members) for members in (20, 7, 4)},
    **{f"flip-{members}": partial(flipping, members=members) for members in (20, 7, 4)},
    "poison-tenth": lambda folder, seed: poisoned(icu(folder, seed, 20), BYZANTINE[::2]),
    "poison-fifth": lambda folder, seed: poisoned(icu(folder, seed, 20), BYZANTINE),
    "test-icu": lambda folder, seed: without_signal(icu(folder, seed, 20), seed),
    "test-heart": lambda folder, seed: tested(data.heart(folder, seed), seed),
    "test-countries": lambda folder, seed: tested(split(sites(folder, "COUNTRY"), seed), seed),
    "test-indomethacin": lambda folder, seed: tested(data.indomethacin(folder, seed), seed),
    "labs": without_labs,
    "liver": lambda _, seed: liver(seed),
    "heart": lambda folder, seed: compared(Trial(data.heart(folder, seed), {})),
    "countries": lambda folder, seed: compared(
        Trial(split(sites(folder, "COUNTRY"), seed), {}), with_open=False
    ),
    "hospitals": lambda folder, seed: with_rivals(split(sites(folder, "HOSPNUM", MID_SIZED), seed)),
    "engines": lambda folder, seed: with_rivals(data.engines(folder, seed)),
    "engine-log": lambda folder, seed: with_rivals(data.engine_log(folder, seed), horizon=data.HORIZON),
}

if __name__ == "__main__":
    main(STUDIES, __doc__)
