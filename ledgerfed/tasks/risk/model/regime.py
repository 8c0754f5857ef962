"""Chooses the regime: the one variable on whose operating points the other features' effects may depend.

Unless the founder names it, it is known in half of the cases, and needs one
of two kinds of evidence in the founder's cases:
- it has distinct points, and several measurements *follow* them, as a rig's sensors follow its load;
- a score test finds a clear and sizeable product of it with a feature.

A simulation also searches all members' cases together, for a regime that a real founder would have to name.

Internal: it may change in any release.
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
from ledgerfed.tasks.risk.model.checks import Variable
from ledgerfed.tasks.risk.model.operating_points import FEWEST_CASES, Candidate
from ledgerfed.tasks.risk.model.options import MOST_POINTS
from ledgerfed.tasks.risk.model.product_scores import ScoreTest

FOLLOWERS: Final = 3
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


@dataclass(frozen=True, slots=True, eq=False)
class Regime:
    """A variable with its operating `points`, and `why` it was chosen, in words.

    `hinted` are the positions of the sample's features whose products the score test speaks for, best first.
    It `is_tested` if these are its only evidence, and `is_founders` unless only other members' cases show it.
    """

    candidate: Candidate
    points: tuple[Point, ...]
    why: str
    hinted: tuple[int, ...] = ()
    is_tested: bool = False
    is_founders: bool = True


@dataclass(frozen=True, slots=True, eq=False)
class Sample:
    """All cases: features `Z` [n, p] in shared units, NaN if unknown, their outcomes `y` and `units` [n].

    `variables` [p] are the features' modality and variable. Some member may have the `doubted` ones in other
    units, so they count as no followers.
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
        shown = ", ".join(map(repr, names[:8]))
        if len(names) > 8:
            shown += ", …"
        raise InvalidValueError(f"regime: {name!r} {what}; name one of {shown}")
    (chosen,) = fitting
    if chosen.levels and (numbers or len(chosen.levels) > MOST_POINTS):
        raise InvalidValueError(
            f"regime: {name!r} is a category of {len(chosen.levels)} levels; name one of up to "
            f"{MOST_POINTS}, without numbers"
        )
    points = chosen.at_levels() if chosen.levels else chosen.at(numbers) if numbers else ()
    if not points and sources:
        everybody = np.any(sources, 0)
        points = chosen.distinct(everybody, coarse=coarse) or chosen.spread(everybody, coarse=coarse)
    if not points:
        raise InvalidValueError(
            f"regime: the published cases show no operating points of {name!r}; name them, as in "
            f'"{name}: 20, 60, 100"'
        )
    is_named = bool(numbers or chosen.levels)
    is_founders = is_named or chosen.weights(points)[sources[0]].sum(0).min() >= FEWEST_CASES
    return Regime(chosen, points, "as named", is_founders=bool(is_founders))


def found_regime(
    sample: Sample, candidates: Sequence[Candidate], sources: Sequence[Flags], *, coarse: bool
) -> Regime | None:
    """Return the regime that the cases give evidence of; the first of the `sources` is the founder."""
    candidates = candidates[:MOST_TRIED]
    found = _best(sample, _thinned(np.any(sources, 0)), candidates, coarse=coarse)
    if len(sources) == 1:
        return found
    own = _best(sample, _thinned(sources[0]), candidates, coarse=coarse)
    return own if found is None or (own and _are_alike(own, found)) else replace(found, is_founders=False)


def _are_alike(one: Regime, other: Regime) -> bool:
    """Return whether two regimes put nine in ten cases at the same points."""
    ours, theirs = (regime.candidate.weights(regime.points) for regime in (one, other))
    return ours.shape == theirs.shape and bool((ours.T @ theirs).max(1).sum() > 0.9 * (theirs**2).sum())


def _thinned(cases: Flags) -> Flags:
    """Return MOST_CASES of the cases at most, by a fixed lot: a stride could meet a period of the rows."""
    lots = np.random.default_rng(0).permutation(np.flatnonzero(cases))
    return np.isin(np.arange(len(cases)), lots[:MOST_CASES])


def _best(sample: Sample, cases: Flags, candidates: Sequence[Candidate], *, coarse: bool) -> Regime | None:
    """Return the candidate that others follow best, unless only an unrelated one has a clear product."""
    Z, variables = sample.Z[cases, :MOST_TRIED], sample.variables[:MOST_TRIED]
    tried = [*_trials(candidates, cases, variables, coarse=coarse)]
    is_measured = np.array([len(np.unique(z[~np.isnan(z)])) >= FEWEST_CASES for z in Z.T])
    is_measured &= [variable not in sample.doubted for variable in variables]
    shares = {one: _explained(Z, one.weights) * is_measured for one in tried if one.is_distinct}
    followers = {
        one: {variables[j] for j in np.flatnonzero(one.others & (share >= FOLLOWS)).tolist()}
        for one, share in shares.items()
    }
    # of the variables that follow each other, the one that leaves least of them unexplained
    followed = (one for one in shares if len(followers[one]) >= FOLLOWERS)
    lead = min(followed, key=lambda one: np.log(np.maximum(1 - shares[one], 1e-4)).sum(), default=None)
    test = ScoreTest.of(Z, sample.y[cases], sample.units[cases])
    evidence = _evidence(test, tried)
    clear = max(evidence, key=evidence.__getitem__, default=None)
    if lead and (clear is None or lead in evidence or clear.variable in followers[lead]):
        why = f"as {len(followers[lead])} variables follow it"
        return Regime(lead.candidate, lead.points, why, lead.hinted(test))
    if clear is None:
        return None
    hinted = clear.hinted(test)
    why = f"as the effect of {variables[hinted[0]][1]!r} depends on it"
    return Regime(clear.candidate, clear.points, why, hinted, is_tested=True)


@dataclass(frozen=True, slots=True, eq=False)
class _Trial:
    """A candidate with the cases' `weights` [n, points]; `others` [p] are the features of other variables."""

    candidate: Candidate
    points: tuple[Point, ...]
    is_distinct: bool
    weights: Floats
    others: Flags

    @property
    def variable(self) -> Variable:
        return self.candidate.modality, self.candidate.variable

    def hinted(self, test: ScoreTest) -> tuple[int, ...]:
        scores = test.scores(self.weights, HINTED) * self.others
        return tuple(np.argsort(-scores)[: np.count_nonzero(scores)].tolist())


def _trials(
    candidates: Sequence[Candidate], cases: Flags, variables: Sequence[Variable], *, coarse: bool
) -> Iterator[_Trial]:
    for one in candidates:
        if np.isnan(one.values[cases]).any(1).mean() > 1 / 2:
            continue  # it may be known of a few units only, and whatever else they have would follow it
        distinct = one.distinct(cases, coarse=coarse)
        if points := distinct or one.spread(cases, coarse=coarse):
            others = np.array([variable != (one.modality, one.variable) for variable in variables])
            yield _Trial(one, points, bool(distinct), one.weights(points)[cases], others)


def _evidence(test: ScoreTest, tried: Sequence[_Trial]) -> dict[_Trial, float]:
    """Return the candidates that have a clear product, with the sum of their large squared scores."""
    pairs = sum(int(one.others.sum()) * len(one.points) for one in tried)
    least = max(-NormalDist().inv_cdf(CHANCE / 2 / max(1, pairs)), SIZEABLE * np.sqrt(test.units))
    scores = {one: test.scores(one.weights, EVIDENT * least) * one.others for one in tried}
    # a product reads both ways, and distinct points are the likelier regime
    return {one: float(z @ z) * (1 + one.is_distinct) for one, z in scores.items() if z.max() > least}


def _explained(Z: Floats, weights: Floats) -> Floats:
    """Return the share [p] of each feature's variance that lies between the points."""
    known = ~np.isnan(Z) & weights.any(1, keepdims=True)
    values, counts = np.where(known, Z, 0), np.maximum(known.sum(0), 1)
    centred = (values - values.sum(0) / counts) * known
    between = ((weights.T @ centred) ** 2 / np.maximum(weights.T @ known, 1)).sum(0)
    return np.asarray(between / np.maximum((centred**2).sum(0), 1e-9) * (counts >= 2 * FEWEST_CASES))
