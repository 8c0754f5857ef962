"""Chooses the regime: the one variable on whose operating points the other features' effects may depend.

Unless the founder names it, it is known in half of the cases, and needs one of two kinds of evidence in the
founder's cases:
- it has distinct points, and several measurements *follow* them, as a rig's sensors follow its load;
- a score test finds a clear and sizeable product of it with a feature.

A simulation also searches all members' cases together, for a regime that a real founder would have to name.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from statistics import NormalDist
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags, Texts
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import Point
from ledgerfed.tasks.risk.model.data_checks.checks import Variable
from ledgerfed.tasks.risk.model.features.operating_points import FEWEST_CASES, Candidate
from ledgerfed.tasks.risk.model.features.options import MOST_POINTS
from ledgerfed.tasks.risk.model.features.product_scores import ScoreTest

FOLLOWERS: Final = 3
"""So many variables must follow a candidate's points."""
FOLLOWS: Final = 0.75
"""A measurement follows the points if they explain this share of its variance."""
CHANCE: Final = 0.002
"""How often the score tests of all pairs together find a product where there is none."""
SIZEABLE: Final = 0.2
"""The least correlation of a product with the residuals; many cases make any small one clear."""
EVIDENT: Final = 0.8
"""Beside a clear product, others count from this share of its least score."""
HINTED: Final = 2.5
"""Once the regime is chosen, a score of so many standard errors speaks for a product."""
MOST_CASES: Final = 1500
MOST_TRIED: Final = 256
"""The search reads at most so many cases, and tries so many candidates and features."""
_MOST_LISTED: Final = 8
"""An error lists so many of the variables that could be named."""
_AGREEMENT: Final = 0.9
"""Two regimes are alike if they put this share of the cases at the same points."""
_LEAST_UNEXPLAINED: Final = 1e-4
"""A smaller unexplained share of a variance counts as this one, so that its logarithm is finite."""
_LEAST_DIVISOR: Final = 1e-9
"""It gives a constant feature an explained share of 0."""


@dataclass(frozen=True, slots=True, eq=False)
class Regime:
    """The variable that was chosen, with its operating points.

    Attributes:
        candidate: the variable.
        points: its operating points.
        why: the reason for the choice, in words.
        hinted: the positions of the sample's features whose products the score test speaks for, best first.
        is_tested: whether these are its only evidence.
        is_founders: whether the founder's cases show it, and not only those of other members.
    """

    candidate: Candidate
    points: tuple[Point, ...]
    why: str
    hinted: tuple[int, ...] = ()
    is_tested: bool = False
    is_founders: bool = True


@dataclass(frozen=True, slots=True, eq=False)
class Sample:
    """The cases of all members, in which the regime is sought.

    Attributes:
        Z: the features [n, p] in shared units, NaN if unknown.
        variables: each feature's modality and variable [p].
        y: the outcomes [n].
        units: each case's subject [n].
        doubted: the variables that some member may have in other units; they count as no followers.
    """

    Z: Floats
    variables: Sequence[Variable]
    y: Floats
    units: Texts
    doubted: Collection[Variable]


def named_regime(
    name: str,
    numbers: Sequence[float],
    candidates: Sequence[Candidate],
    sources: Sequence[Flags],
    *,
    coarse: bool,
) -> Regime:
    """Return the regime that the founder names; without `numbers`, its points are those of the `sources`.

    Raises:
        InvalidValueError: there is no such variable, or it has no points.
    """
    fitting = [
        candidate
        for candidate in candidates
        if name in (candidate.variable, f"{candidate.modality}/{candidate.variable}")
    ]
    if len(fitting) != 1:
        if fitting:
            names = [f"{candidate.modality}/{candidate.variable}" for candidate in fitting]
        else:
            names = [candidate.variable for candidate in candidates]
        what = "is in several modalities" if fitting else "is no number or category of the model"
        shown = ", ".join(map(repr, names[:_MOST_LISTED]))
        if len(names) > _MOST_LISTED:
            shown += ", …"
        raise InvalidValueError(f"regime: {name!r} {what}; name one of {shown}")
    (chosen,) = fitting
    if chosen.levels and (numbers or len(chosen.levels) > MOST_POINTS):
        raise InvalidValueError(
            f"regime: {name!r} is a category of {len(chosen.levels)} levels; name one of up to "
            f"{MOST_POINTS}, without numbers"
        )

    points = chosen.level_points() if chosen.levels else chosen.points_at(numbers)
    if not points and sources:
        everybody = np.any(sources, 0)
        points = chosen.distinct_points(everybody, coarse=coarse)
        if not points:
            points = chosen.decile_points(everybody, coarse=coarse)
    if not points:
        raise InvalidValueError(
            f"regime: the published cases show no operating points of {name!r}; name them, as in "
            f'"{name}: 20, 60, 100"'
        )

    if numbers or chosen.levels:
        return Regime(chosen, points, "as named")
    # The points come from all sources. A real founder would find them only if it has cases at each.
    founder_cases_by_point = chosen.weights(points)[sources[0]].sum(0)
    return Regime(chosen, points, "as named", is_founders=bool(founder_cases_by_point.min() >= FEWEST_CASES))


def find_regime(
    sample: Sample, candidates: Sequence[Candidate], sources: Sequence[Flags], *, coarse: bool
) -> Regime | None:
    """Return the regime that the cases give evidence of; the first of the `sources` is the founder."""
    candidates = candidates[:MOST_TRIED]
    of_everybody = _search_cases(sample, _subsample_cases(np.any(sources, 0)), candidates, coarse=coarse)
    if len(sources) == 1:
        return of_everybody

    # Real nodes would get the founder's regime, so it stands unless all cases together show another.
    of_founder = _search_cases(sample, _subsample_cases(sources[0]), candidates, coarse=coarse)
    if of_everybody is None:
        return of_founder
    if of_founder is not None and _are_alike(of_founder, of_everybody):
        return of_founder
    return replace(of_everybody, is_founders=False)


def _are_alike(first: Regime, second: Regime) -> bool:
    """Return whether two regimes put nine in ten cases at the same points."""
    first_weights = first.candidate.weights(first.points)
    second_weights = second.candidate.weights(second.points)
    if first_weights.shape != second_weights.shape:
        return False
    # Each point of the first is matched with that of the second with which it shares most cases.
    shared_cases = (first_weights.T @ second_weights).max(1).sum()
    return bool(shared_cases > _AGREEMENT * (second_weights**2).sum())


def _subsample_cases(cases: Flags) -> Flags:
    """Return at most MOST_CASES of the cases, drawn with a fixed seed: a stride could meet a period."""
    shuffled = np.random.default_rng(0).permutation(np.flatnonzero(cases))
    return np.isin(np.arange(len(cases)), shuffled[:MOST_CASES])


def _search_cases(
    sample: Sample, cases: Flags, candidates: Sequence[Candidate], *, coarse: bool
) -> Regime | None:
    """Return the candidate that others follow best, unless only an unrelated one has a clear product."""
    Z = sample.Z[cases, :MOST_TRIED]
    variables = sample.variables[:MOST_TRIED]
    trials = [*_make_trials(candidates, cases, variables, coarse=coarse)]

    # 1. Find the variables that follow each candidate with distinct points. Only measurements can.
    can_follow = np.array([len(np.unique(values[~np.isnan(values)])) >= FEWEST_CASES for values in Z.T])
    can_follow &= [variable not in sample.doubted for variable in variables]
    explained: dict[_Trial, Floats] = {}
    followers: dict[_Trial, set[Variable]] = {}
    for trial in trials:
        if trial.is_distinct:
            explained[trial] = _compute_explained_shares(Z, trial.weights) * can_follow
            follows = trial.others & (explained[trial] >= FOLLOWS)
            followers[trial] = {variables[position] for position in np.flatnonzero(follows).tolist()}

    # 2. Of the variables that follow each other, the leader is the one that leaves least of them unexplained.
    def sum_log_unexplained(trial: _Trial) -> float:
        return float(np.log(np.maximum(1 - explained[trial], _LEAST_UNEXPLAINED)).sum())

    followed = [trial for trial in followers if len(followers[trial]) >= FOLLOWERS]
    leader = min(followed, key=sum_log_unexplained, default=None)

    # 3. Find the candidate whose products have the strongest evidence.
    test = ScoreTest.of(Z, sample.y[cases], sample.units[cases])
    evidence = _weigh_evidence(test, trials)
    clearest = max(evidence, key=evidence.__getitem__, default=None)

    # 4. The leader wins, unless it has no clear product, and a variable that does not follow it has one.
    if leader and (clearest is None or leader in evidence or clearest.variable in followers[leader]):
        why = f"as {len(followers[leader])} variables follow it"
        return Regime(leader.candidate, leader.points, why, hinted=leader.hinted(test))
    if clearest is None:
        return None
    hinted = clearest.hinted(test)
    _, affected_variable = variables[hinted[0]]
    why = f"as the effect of {affected_variable!r} depends on it"
    return Regime(clearest.candidate, clearest.points, why, hinted=hinted, is_tested=True)


@dataclass(frozen=True, slots=True, eq=False)
class _Trial:
    """A candidate with the points at which it is tried.

    Attributes:
        candidate: the variable.
        points: its operating points among the searched cases.
        is_distinct: whether they are levels or clusters, and not deciles.
        weights: how far each of these cases is at each point, [n, points].
        others: which features [p] are of other variables.
    """

    candidate: Candidate
    points: tuple[Point, ...]
    is_distinct: bool
    weights: Floats
    others: Flags

    @property
    def variable(self) -> Variable:
        return self.candidate.modality, self.candidate.variable

    def hinted(self, test: ScoreTest) -> tuple[int, ...]:
        """Return the positions of the features whose products the test speaks for, best first."""
        scores = np.where(self.others, test.scores(self.weights, HINTED), 0.0)
        return tuple(np.argsort(-scores)[: np.count_nonzero(scores)].tolist())


def _make_trials(
    candidates: Sequence[Candidate], cases: Flags, variables: Sequence[Variable], *, coarse: bool
) -> Iterator[_Trial]:
    """Yield each candidate that has operating points among these cases."""
    for candidate in candidates:
        # One that is mostly unknown may be known of a few units only, and all else they have would follow it.
        unknown_share = np.isnan(candidate.values[cases]).any(1).mean()
        if unknown_share > 1 / 2:
            continue
        distinct_points = candidate.distinct_points(cases, coarse=coarse)
        points = distinct_points or candidate.decile_points(cases, coarse=coarse)
        if points:
            yield _Trial(
                candidate=candidate,
                points=points,
                is_distinct=bool(distinct_points),
                weights=candidate.weights(points)[cases],
                others=np.array(
                    [variable != (candidate.modality, candidate.variable) for variable in variables]
                ),
            )


def _weigh_evidence(test: ScoreTest, trials: Sequence[_Trial]) -> dict[_Trial, float]:
    """Return the candidates that have a clear product, with the sum of their large squared scores."""
    # A clear product is significant by Bonferroni's two-sided bound over all products, and sizeable too.
    products = sum(int(trial.others.sum()) * len(trial.points) for trial in trials)
    significant_score = -NormalDist().inv_cdf(CHANCE / 2 / max(1, products))
    clear_score = max(significant_score, SIZEABLE * np.sqrt(test.units))

    evidence = {}
    for trial in trials:
        scores = np.where(trial.others, test.scores(trial.weights, EVIDENT * clear_score), 0.0)
        if scores.max() > clear_score:
            evidence[trial] = float(scores @ scores)
            # A product reads both ways, and distinct points are the likelier regime.
            if trial.is_distinct:
                evidence[trial] *= 2
    return evidence


def _compute_explained_shares(Z: Floats, weights: Floats) -> Floats:
    """Return the share [p] of each feature's variance that lies between the points; 0 with too few cases."""
    known = ~np.isnan(Z) & weights.any(1, keepdims=True)
    values = np.where(known, Z, 0)
    counts = np.maximum(known.sum(0), 1)
    centred = (values - values.sum(0) / counts) * known
    between = ((weights.T @ centred) ** 2 / np.maximum(weights.T @ known, 1)).sum(0)
    total = np.maximum((centred**2).sum(0), _LEAST_DIVISOR)
    has_enough_cases = counts >= 2 * FEWEST_CASES
    return np.asarray(between / total * has_enough_cases)
