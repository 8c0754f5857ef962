"""Measures how well a known patient is told from what a risk federation publishes, in each mode.

    python benchmarks/privacy/secure_leaks_fits.py FOLDER [STUDY ...] [--members 20 7 4] [--seeds 0 1 2 3 4]

FOLDER has the ICU stays of `risk_data`. Members have 100 stays of set B each. The readers are f members, who
subtract their own updates; they know the 4,000 stays of set A, and the tested patient's record. A blend of
their tests is learnt with the two sets exchanged. The blend or the plain test counts, whichever is better.

Each line has the AUROC among all patients and among those who died: means over the seeds, with standard
errors. `--set A` measures on the set that constants may be chosen on.
docs/measurements/privacy.md has the last results.
"""

from __future__ import annotations

import argparse
import sys
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

import numpy as np
from scipy.special import logsumexp

from benchmarks.privacy import secure_leaks_risk as risk
from benchmarks.privacy.secure_leaks import EPSILON, STAYS, icu, of_the_model
from benchmarks.privacy.secure_leaks_descent import Evidence, Opened, Patients, Reader, by_votes
from benchmarks.privacy.secure_leaks_runs import Fits, Sum
from benchmarks.privacy.secure_leaks_views import Batch, in_memory
from ledgerfed.consensus.newton.gradient_steps import ridge_of
from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.features.founding import Survey
from ledgerfed.tasks.risk.model.secure.fit_patients import MOST_FITS
from ledgerfed.tasks.risk.model.secure.noise import noise_terms
from ledgerfed.tasks.risk.model.secure.totals import in_units

STRANGERS, TESTED = 1000, 1000
LEARNING_SEEDS = (20, 21)


@dataclass(frozen=True, eq=False)
class Scores:
    """Some `tests` [patients, tests] of which the first is the plain one, the `truth`, and who `died`."""

    tests: Floats
    truth: Flags
    died: Flags

    @property
    def terms(self) -> Floats:
        """What a blend is made of."""
        tests = np.arcsinh(self.tests)
        return np.column_stack([tests, tests * self.died[:, None], self.died])

    def areas(self, score: Floats) -> tuple[float, float]:
        """Return the AUROC among all, and among those who died."""
        truth = self.truth.astype(float)
        has_both = len({*self.truth[self.died]}) == 2
        return auroc(truth, score), auroc(truth[self.died], score[self.died]) if has_both else np.nan


Figures = Iterator[tuple[str, Scores | float]]


class Trial:
    """Members with patients of one half of a population; the readers know the other half."""

    def __init__(self, found: Survey, members: int, seed: int, half: int) -> None:
        halves = np.array_split(np.argsort(found.outcomes.cases.units.astype(int)), 2)
        order, self.seed = np.random.default_rng(seed).permutation(halves[half]), seed
        self.sites = risk.Hospitals.in_order(found, order, members, STAYS, coarse=True)
        self.known, self.strangers = halves[1 - half], order[-STRANGERS:]
        self.newcomers, self.last = self.sites.others[:-STRANGERS], members - 1
        self.start = Fits(self.sites, seed)
        self.others = range(self.start.config.faults, members)
        self.ours = np.concatenate(self.sites.own[self.others.start :])[-TESTED:]

    @cached_property
    def halfway(self) -> Fits:
        return self.start.fork().play(steps=self.start.config.privacy.steps // 2)

    @cached_property
    def first(self) -> Fits:
        """The federation after its first fit."""
        return self.halfway.fork().play()

    @cached_property
    def second(self) -> Fits:
        """The federation after a refit with the same patients."""
        return self.first.fork().play()

    @cached_property
    def features(self) -> Floats:
        """The features of the whole population in the shared units."""
        return in_units(self.sites.everybody, self.halfway.basis).design.X

    def patients(self, rows: np.ndarray) -> Patients:
        return Patients(self.features[rows], self.sites.everybody.y[rows])

    @cached_property
    def own_model(self) -> Floats:
        """The coefficients that the readers get from the patients that they know."""
        return self.patients(self.known).fitted(self.features.shape[1] / 5)

    def reader(self, ours: np.ndarray) -> Reader:
        """Return a reader that tests these patients, and then the strangers."""
        known = self.patients(self.known)
        return Reader(known, self.patients(np.r_[ours, self.strangers]), known.risks(self.own_model))

    def opened(self, sums: Sequence[Sum], members: Collection[int] | None = None) -> list[Opened]:
        """Return the sums over these members; by default, over all but the readers."""
        return [one.opened(self.others if members is None else members, len(self.features)) for one in sums]

    def scores(self, ours: np.ndarray, tests: Floats) -> Scores:
        rows = np.r_[ours, self.strangers]
        return Scores(tests, np.arange(len(rows)) < len(ours), self.sites.everybody.y[rows] == 1)

    def read(self, sums: Sequence[Opened], ours: np.ndarray, **reversals: Flags) -> Scores:
        """Return the tests of patients for readers who know how many of them are in which sums."""
        reader, present = self.reader(ours), np.column_stack([one.inside[ours] for one in sums])
        return self.scores(
            ours, at_own_outcome(reader.read(sums, present, **reversals).ratios, reader.tested.y)
        )

    def planted(self, sums: Sequence[Opened], present: Flags, **reversals: Flags) -> Scores:
        """Return the tests of one patient at a time, whose modelled part is added to the real sums."""
        reader = self.reader(self.strangers[:0])
        found: Evidence = reader.read(sums, present[None], **reversals)
        tests = [
            at_own_outcome(ratios, reader.tested.y) for ratios in (found.ratios + found.adds, found.ratios)
        ]
        return self.scores(self.strangers, np.vstack(tests))

    def traced(self, batches: Sequence[Batch], members: Collection[int]) -> Floats:
        """Return log ratios [batches, outcomes, tested] for sums in which a patient is at most once."""
        known, tested = self.sites.cohort(self.known), self.sites.cohort(np.r_[self.ours, self.strangers])
        tracers = (
            risk.Tracer(self.sites.basis, known, tested, batch.of(members), _size(self.sites, batch))
            for batch in batches
        )
        return np.array([one.log_ratios(b.of(members)) for one, b in zip(tracers, batches, strict=True)])


def at_own_outcome(ratios: Floats, y: Floats) -> Floats:
    """Return the log ratios at each patient's own outcome, [tested, tests]."""
    return np.where(y, ratios[:, 1], ratios[:, 0]).T


def _size(sites: risk.Hospitals, batch: Batch) -> float:
    return np.mean([risk.size_in(sites, batch, member) for member in batch.summands])


def _with(scores: Scores, *tests: Floats) -> Scores:
    return replace(scores, tests=np.column_stack([scores.tests, *tests]))


def _outcome(trial: Trial, ratios: Floats) -> float:
    """Return the AUROC of the members' patients' outcomes, from log ratios [outcomes, tested]."""
    ours = trial.patients(trial.ours)
    prior, told = ours.X @ trial.own_model[:-1], (ratios[1] - ratios[0])[: len(ours.y)]
    return max(auroc(ours.y, prior + trust * told) for trust in (0.3, 1))


# ---- the modes ----


def descent(trial: Trial) -> Figures:
    fits, everybody = trial.first, range(trial.last + 1)
    yield "floor: the exact pooled coefficients", trial.read([_pooled(trial)], trial.ours)
    yield "this fit's final coefficients", trial.read([_final(trial)], trial.ours)
    for name, members in (("auditor", everybody), ("f members", trial.others)):
        reader = trial.reader(trial.ours)
        ratios = reader.read(trial.opened(fits.sums, members), np.ones((1, len(fits.sums)), bool)).ratios
        gradients = trial.scores(trial.ours, at_own_outcome(ratios, reader.tested.y))
        yield f"descent, {name}", _with(gradients, *_side_tests(trial, fits, members))
    yield "descent, f members, gradients alone", gradients
    yield "control: a planted patient", trial.planted(trial.opened(fits.sums), np.ones(len(fits.sums), bool))
    alone = trial.opened(fits.sums, [trial.last])
    yield "descent, f + 1 holders", trial.read(alone, trial.sites.own[trial.last])
    yield "outcome: without any sum", _outcome(trial, 0 * ratios[0])
    yield "outcome: descent, f members", _outcome(trial, ratios[0])


def _pooled(trial: Trial) -> Opened:
    """Return what exact coefficients give away: the gradient at them is the penalty times them."""
    pooled = trial.patients(np.concatenate(trial.sites.own))
    theta, like = pooled.fitted(ridge_of(trial.sites.basis) / ONE), trial.opened(trial.first.sums[:1])[0]
    others = trial.patients(like.inside)
    return Opened(theta, (others.y - others.risks(theta)) @ others.X, 1e-3, like.inside, STAYS)


def _final(trial: Trial) -> Opened:
    """Return the like for a descent's last model: about the mean gradient of the steps that it averages."""
    later, theta = trial.first.sums[len(trial.halfway.sums) :], trial.first.theta
    own = np.mean([one.total for one in trial.opened(later, range(trial.others.start))], 0)
    last, total = trial.opened(later)[-1], ridge_of(trial.sites.basis) / ONE * theta[:-1] - own
    return replace(last, theta=theta, total=total, variance=last.variance / len(later))


def _side_tests(trial: Trial, fits: Fits, members: Collection[int]) -> Iterator[Floats]:
    """Yield the log ratios from the totals of shared units, and from the votes on curvature and level."""
    tested, share = trial.patients(np.r_[trial.ours, trial.strangers]), fits.config.privacy.min_cases / STAYS
    yield np.logaddexp(np.log(1 - share), np.log(share) + trial.traced(fits.totals, members)[0, 0])
    directions, test = fits.sums[:2]
    known, rate = trial.patients(trial.known), tested.y.mean()
    steepest = np.linalg.eigh(known.X.T @ known.X)[1][:, -1]
    agreeing = (tested.y - rate) * ((tested.X - known.X.mean(0)) @ np.array(test.descent.directions, float))
    for one, pushes in ((directions, (tested.X @ steepest) ** 2), (test, agreeing)):
        yield by_votes(np.array([one.batch.summands[m].votes[0] for m in members], float), pushes, STAYS)


def one_pass(trial: Trial) -> Figures:
    for name, noise in (("one pass", None), (f"epsilon {EPSILON}", noise_terms(EPSILON))):
        config = trial.sites.configuration(noise)
        batches = in_memory(config, trial.sites.tasks(config))
        ratios, sizes = trial.traced(batches, trial.others), [_size(trial.sites, b) for b in batches]
        either = logsumexp(ratios + np.log(np.divide(sizes, STAYS))[:, None, None], 0)
        y = trial.sites.everybody.y[np.r_[trial.ours, trial.strangers]]
        tests = [np.where(y, *either[::-1]), at_own_outcome(ratios[:2], y)]
        if noise is None:
            tests += _of_one_pass(trial, of_the_model(batches))
        yield f"{name}, f members", trial.scores(trial.ours, np.column_stack(tests))
        yield f"outcome: {name}, f members", _outcome(trial, either)


def _of_one_pass(trial: Trial, batches: Sequence[Batch]) -> list[Floats]:
    """Return a patient's leverage in the last precision that a sum began with, against the population's."""
    before, rows = batches[-1].before, np.r_[trial.ours, trial.strangers]
    tested, known = (
        risk.design_at(trial.sites.cohort(r), trial.sites.basis, before) for r in (rows, trial.known)
    )
    model = risk.in_floats(before.base)
    risks = Patients(known[:, :-1], known[:, -1]).risks(model.theta)
    usual = known.T * (risks * (1 - risks)) @ known * (STAYS * len(trial.sites.own) / len(known))
    usual += ridge_of(trial.sites.basis) / ONE * np.eye(len(usual))
    ours, theirs = (np.sum(tested @ np.linalg.inv(H) * tested, 1) for H in (model.precision, usual))
    ratios = np.log(ours / theirs)
    return [(ratios - np.median(ratios)) / ratios.std()]


def open_updates(trial: Trial) -> Figures:
    ours = trial.sites.own[trial.last]
    step = risk.open_step(trial.sites.cohort(ours), trial.sites.basis)
    common = np.diag(step.information) > 0.5  # the others were sent as constants
    X = trial.sites.everybody.design.X[np.r_[ours, trial.strangers]]
    X = np.column_stack([X, np.ones(len(X))])[:, common]
    leverage = np.sum(X @ np.linalg.inv(step.information[np.ix_(common, common)]) * X, 1)
    yield "open updates", trial.scores(ours, -np.log(leverage)[:, None])


# ---- the rules for patients that are in several sums ----


def leaving(trial: Trial) -> Figures:
    """Yield what is read of the last member's patients if it leaves, is rejected, or is kept off rosters."""
    last, ours = trial.last, trial.sites.own[trial.last]
    yield "stays", trial.read(trial.opened(trial.first.sums), ours)
    yield "leaves halfway", trial.read(trial.opened(trial.halfway.fork().play(away=[last]).sums), ours)
    yield "misses a refit", trial.read(trial.opened(trial.first.fork().play(away=[last]).sums), ours)
    flipping = Fits(trial.sites, trial.seed, flipped=[last]).play()
    is_flipped, always = np.isin(np.arange(len(trial.features)), ours), np.ones(len(flipping.sums), bool)
    yield "share of flipping members rejected", flipping.rejected == (last,)
    yield "is rejected", trial.read(trial.opened(flipping.sums), ours, flipped=is_flipped, reversed_in=always)
    stalled = trial.start.fork().play(steps=2)
    while stalled.give_up(off_roster=[last][: len(stalled.sums) % 2]):
        pass
    yield "answers to sums that are given up", len(stalled.sums)
    yield "is off every second of them", trial.read(trial.opened(stalled.sums), ours)


def growth(trial: Trial) -> Figures:
    """Yield what is read of the new patients in a refit, by how many each member has."""
    for each in (10, 25, 50):
        new = trial.newcomers[: each * (trial.last + 1)].reshape(-1, each)
        fits = trial.first.refitted([*map(np.concatenate, zip(trial.sites.own, new, strict=True))])
        ours = new[trial.others.start :].ravel()
        yield f"new in a refit with {each} % more", trial.read(trial.opened(fits.sums), ours)


def changes(trial: Trial) -> Figures:
    """Yield what is read of a single patient that goes or is corrected, while all others stay."""
    sums = trial.opened(trial.first.sums)
    yield (
        "withdrawn halfway through a fit",
        trial.planted(sums, np.arange(len(sums)) < len(trial.halfway.sums)),
    )
    yield from _changed(trial, trial.second)


def _changed(trial: Trial, fits: Fits) -> Figures:
    sums, is_later = trial.opened(fits.sums), np.array([one.descent.number > 1 for one in fits.sums])
    yield "withdrawn before a refit", trial.planted(sums, ~is_later)
    yield (
        "outcome corrected before a refit",
        trial.planted(sums, np.ones_like(is_later), reversed_in=is_later),
    )


def refits(trial: Trial) -> Figures:
    """Yield what is read if the same patients are in every fit that is allowed: no new ones hide them."""
    fits = trial.second.fork()
    for _ in range(MOST_FITS - 2):
        fits.play()
    found = trial.read(trial.opened(fits.sums), trial.ours)
    yield f"in {MOST_FITS - 1} refits", _with(found, *_side_tests(trial, fits, trial.others))


STUDIES: dict[str, Callable[[Trial], Figures]] = {
    "descent": descent,
    "one-pass": one_pass,
    "open": open_updates,
    "leaving": leaving,
    "growth": growth,
    "changes": changes,
    "refits": refits,
}
BLENDED = ("descent", "one-pass", "refits")
"""The studies with several kinds of tests."""


def collected(trials: Iterator[Trial], studies: Sequence[str]) -> dict[str, list[Scores | float]]:
    found = defaultdict(list)
    for trial in trials:
        for study in studies:
            for name, figure in STUDIES[study](trial):
                found[name].append(figure)
    return found


def best_areas(learnt: Sequence[Scores], measured: Sequence[Scores]) -> Floats:
    """Return the AUROCs [trials, 2] of the plain test or of the blend, whichever has the larger mean."""
    plain = np.array([one.areas(one.tests[:, 0]) for one in measured])
    if not learnt:
        return plain
    truth = np.concatenate([one.truth for one in learnt]).astype(float)
    weights = Patients(np.vstack([one.terms for one in learnt]), truth).fitted(1.0)[:-1]
    blended = np.array([one.areas(one.terms @ weights) for one in measured])
    return np.where(np.nanmean(blended, 0) > np.nanmean(plain, 0), blended, plain)


def line(name: str, learnt: Sequence[Scores], measured: Sequence[Scores | float]) -> str:
    is_tested = isinstance(measured[0], Scores)
    columns = (best_areas(learnt, measured) if is_tested else np.array(measured, float)[:, None]).T
    cells = (
        f"{np.nanmean(one):.3f} ± {np.nanstd(one) / np.sqrt(max(1, len(one) - 1)):.3f}" for one in columns
    )
    return f"{name}: {', died '.join(cells)}\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", metavar="STUDY", help=", ".join(STUDIES))
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2, 3, 4])
    parser.add_argument(
        "--members", type=int, nargs="+", default=[20, 7, 4], choices=range(4, 21), metavar="N"
    )
    parser.add_argument("--set", choices=("A", "B"), default="B", help="on A, only the plain test is used")
    asked = parser.parse_args()
    if unknown := set(asked.studies) - STUDIES.keys():
        parser.error(f"there is no study {min(unknown)!r}; choose from {', '.join(STUDIES)}")
    found, studies, half = icu(asked.folder), asked.studies or [*STUDIES], "AB".index(asked.set)
    blended = [study for study in studies if study in BLENDED]
    for members in asked.members:
        learnt = collected((Trial(found, members, seed, 0) for seed in LEARNING_SEEDS if half), blended)
        measured = collected((Trial(found, members, seed, half) for seed in asked.seeds), studies)
        sys.stdout.write(f"## {members} members, set {asked.set}\n")
        sys.stdout.writelines(line(name, learnt[name], figures) for name, figures in measured.items())
        sys.stdout.flush()


if __name__ == "__main__":
    main()
