"""A validator's scores of Newton steps: the share of its weight that each should keep.

Every step is held against the other members' steps, which stand for their held-out rows. So a score
discloses nothing about the validator's own, and honest validators agree. In this order:
1. a step that claims far more information or a far larger gradient than the median one is scaled down;
2. a step **contradicts** the others, and scores -1, if their model has a calibration slope below zero on it,
   and further from 1 than chance and the members' usual disagreement explain: flipped labels do that;
3. steps that together pull the model in one direction, further than independent ones would, lose weight until
   they do not (the spectral filter of Diakonikolas et al., ICML 2017).

Without a ridge only the second applies, so that honest members get the pooled maximum likelihood estimate.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.consensus import RoundInput, pass_gates
from ledgerfed.consensus.risk import votes
from ledgerfed.consensus.risk_gates import step_of
from ledgerfed.consensus.weights import earned_by_samples
from ledgerfed.modalities.encoder import Flags
from ledgerfed.protocol.risk_basis import RiskBasis, read_risk_basis
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.risk.shared_model import Step, along, in_floats, penalty_matrix
from ledgerfed.series.arrays import Floats

INFORMATION: float = 3.0
GRADIENT: float = 8.0
"""The largest Frobenius norm of the information, and norm of the gradient, in units of their medians."""
SIGMAS: float = 3.5
SPECTRAL: float = 1.5
"""By how much the largest eigenvalue may exceed the edge of the Marchenko-Pastur law for independent steps."""
REFITS: Final = 4


@lru_cache(maxsize=2)
def score_steps(given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
    """Return the score of every registry position, Q16; cached, since a simulation's validators all ask."""
    candidates, scores = pass_gates(given, held), [NOT_HELD] * given.config.capacity
    for candidate in candidates:
        if candidate.opening is not None:
            scores[candidate.index] = GATED
    survivors = [c for c in candidates if c.reason is None]
    if survivors:
        basis, earned = read_risk_basis(given.config.basis), earned_by_samples(given, survivors)
        ridge, design_effect = votes(given, survivors)
        steps = [Step.of(step_of(c)[0].update) for c in survivors]
        prior = np.array([earned[c.index] / ONE for c in survivors])
        penalty = penalty_matrix(basis, np.array(ridge) / ONE)
        found = shares(steps, prior, basis, in_floats(given.base).theta, penalty, design_effect / ONE)
        for candidate, share in zip(survivors, found, strict=True):
            scores[candidate.index] = round(ONE * share)
    return tuple(scores)


def shares(
    steps: Sequence[Step],
    prior: Floats,
    basis: RiskBasis,
    base: Floats,
    penalty: Floats,
    design_effect: float,
) -> Floats:
    """Return for each step the share of its `prior` weight [m] that it keeps, or -1 if it contradicts."""
    H, moments = np.array([s.information for s in steps]), np.array([s.moment for s in steps])
    claimed, pull = np.linalg.norm(H, axis=(1, 2)), np.linalg.norm(moments - H @ base, axis=1)
    clipped = np.minimum(_within(claimed, prior, INFORMATION), _within(pull, prior, GRADIENT))
    refused = _contradicting(H, moments, prior * clipped, penalty, basis.intervals, design_effect)
    kept = np.ones(len(steps))
    if basis.is_penalised:
        kept = clipped * _filtered(H, moments, np.where(refused, 0, prior * clipped), penalty)
    return np.where(refused, -1, kept)


def _within(sizes: Floats, prior: Floats, factor: float) -> Floats:
    """Return the shares [m] that bring weighted sizes within a multiple of their median."""
    weighted = np.maximum(prior * sizes, 1e-300)
    return np.minimum(1, factor * np.median(weighted[prior > 0]) / weighted)


def _contradicting(
    H: Floats, moments: Floats, weights: Floats, penalty: Floats, intervals: int, design_effect: float
) -> Flags:
    """Return which steps contradict the others: the worst first, and fewer than half of those with weight."""
    refused = np.zeros(len(H), np.bool_)
    while True:
        used = np.where(refused, 0, weights)
        precision, moment = np.tensordot(used, H, 1) + penalty, used @ moments
        others = (
            np.linalg.solve(precision - w * h, moment - w * m)
            for w, h, m in zip(used, H, moments, strict=True)
        )
        found = (along(Step(h, m), theta, intervals) for h, m, theta in zip(H, moments, others, strict=True))
        slope, certainty = np.array([*found]).T
        off = (1 - slope) * np.sqrt(certainty)
        usual = max(
            np.sqrt(design_effect), 1.48 * float(np.quantile(np.abs(off[used > 0]), 0.5, method="lower"))
        )
        suspects = np.where(~refused & (slope < 0) & (off > SIGMAS * usual), off, 0)
        worst = int(suspects.argmax())
        if not suspects[worst] or (weights[worst] and 2 * ((used > 0).sum() - 1) <= (weights > 0).sum()):
            return refused
        refused[worst] = True


def _filtered(H: Floats, moments: Floats, weights: Floats, penalty: Floats) -> Floats:
    """Return the shares [m] after the spectral filter, each time about the model that the last ones give."""
    kept, voters = np.ones(len(H)), weights > 0
    for _ in range(REFITS):
        information = np.tensordot(weights * kept, H, 1)
        covariance = np.linalg.inv(information + penalty)
        theta = covariance @ ((weights * kept) @ moments)
        moves = weights[:, None] * (moments - H @ theta) @ covariance
        moves[voters] -= np.average(moves[voters], 0, kept[voters])
        gram = moves @ information @ moves.T  # of what each step does to the log odds of all members' rows
        shrunk = covariance @ information
        squared = shrunk @ shrunk
        dimensions = np.trace(squared) ** 2 / np.sum(squared * squared.T)
        edge = np.median(np.diag(gram)[voters]) * (1 + np.sqrt(voters.sum() / dimensions)) ** 2
        before, kept = kept, _filter(gram, SPECTRAL * edge)
        if np.allclose(before, kept):
            break
    return kept


def _filter(gram: Floats, limit: float) -> Floats:
    """Return shares [m] under which the largest eigenvalue of the steps' Gram matrix is within the limit."""
    kept = np.ones(len(gram))
    for _ in range(100 * len(gram)):
        values, vectors = np.linalg.eigh(kept[:, None] * gram * kept)
        if values[-1] <= limit * (1 + 1e-6):
            break
        along = (gram @ (kept * vectors[:, -1])) ** 2 * kept
        kept *= 1 - min(0.5, 1 - limit / values[-1] + 1e-3) * along / along.max()
    return kept
