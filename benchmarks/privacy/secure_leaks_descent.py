"""Tests whether a known patient is behind the sums of gradients that fits by descent open.

The reader has the patient's record, and `known` patients of the same population. Its test is the ratio of two
normal likelihoods of all sums at once. It models each member's clipping and noise, and it is told how many
patients any two sums share. The test is ours: a better reader may find more.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from scipy.special import expit, logsumexp

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.risk.model.likelihood import RiskRows

COMPONENTS = 4
"""So many mixtures of the sums are read, and two for each fit; successive gradients are nearly the same."""
DEPTHS = [-1, 0, 1]
"""The evidence is given for all components, for the first, and for the first two."""
SHRINKAGE = 0.005
SHADOWS = 24
"""So many members are made up of known patients, to see how much a member clips."""


@dataclass(frozen=True, eq=False)
class Opened:
    """The `total` [d] of some members' gradients at `theta` [d + 1], and the `variance` of its noise.

    `inside` says which rows of the population are behind it. A member has so many `cases`, and clips its
    gradient to the `radius`. A direction is `centred`: it is taken at each member's own event rate.
    """

    theta: Floats
    total: Floats
    variance: float
    inside: Flags
    cases: int
    radius: float = np.inf
    centred: bool = False


@dataclass(frozen=True, eq=False)
class Patients:
    """Features `X` [n, d] in the shared units, and outcomes `y` [n]."""

    X: Floats
    y: Floats

    @cached_property
    def squares(self) -> Floats:
        return np.sum(self.X**2, 1)

    def risks(self, theta: Floats) -> Floats:
        return expit(self.X @ theta[:-1] + theta[-1])

    def fitted(self, ridge: float) -> Floats:
        """Return the coefficients [d + 1] of the exact fit."""
        return RiskRows.of(self.X, self.y, np.ones(len(self.y)), 1).fit(ridge)


@dataclass(frozen=True, eq=False)
class Evidence:
    """The log `ratios` [DEPTHS, outcomes, tested], and what a patient `adds` to them in the first pattern."""

    ratios: Floats
    adds: Floats


class Reader:
    """Reads sums for the `tested` patients; `risks` are those of the `known` under the reader's own model."""

    def __init__(self, known: Patients, tested: Patients, risks: Floats) -> None:
        self.known, self.tested, self._risks = known, tested, risks
        self._centre = known.X.mean(0)
        self._known, self._tested = known.X.astype(np.float32), tested.X.astype(np.float32)
        self._factors: dict[bytes, tuple[Floats, Floats]] = {}

    def read(
        self,
        sums: Sequence[Opened],
        present: Flags,
        *,
        reversed_in: Flags | None = None,
        flipped: Flags | None = None,
    ) -> Evidence:
        """Return the evidence that a patient is `present` in the sums as one of [patients, sums] is.

        Its outcome is reversed in the sums `reversed_in`, and that of the population's `flipped` rows in all.
        """
        noise = np.sqrt([one.variance for one in sums])
        known, tested = (np.stack(parts, 2) / noise for parts in zip(*map(self._of, sums), strict=True))
        if reversed_in is not None:
            tested = np.where(reversed_in, tested[::-1], tested)
        inside = np.array([one.inside for one in sums], np.float32)
        groups = [(inside, known)]
        if flipped is not None:
            groups = [(inside * ~flipped, known), (inside * flipped, known[::-1])]
        chances = np.array([1 - self._risks, self._risks])
        overlaps = [(self._overlap(rows), factors) for rows, factors in groups]
        covariance = sum(shared * _moment(factors, chances) for shared, factors in overlaps)
        variances, axes = np.linalg.eigh(covariance)
        patterns, counts = np.unique(present, axis=0, return_counts=True)
        shares, is_centred = counts / counts.sum(), np.array([one.centred for one in sums])
        own = _moment(tested, np.full(tested.shape[:2], 0.5)) * (patterns.T * shares @ patterns)
        signal = np.sum(own @ axes * axes, 0) / (variances / 2 + 1)
        totals = np.array([one.total for one in sums]) / noise[:, None]
        ratios, adds, found = 0.0, 0.0, []
        actual = (self.known.y.astype(int), np.arange(len(self.known.y)))
        for axis in axes.T[np.argsort(-signal)[: COMPONENTS + 2 * is_centred.sum()]]:
            squares = sum(
                np.sum(chances * np.sum((factors * axis) @ shared * (factors * axis), 2), 0)
                for shared, factors in overlaps
            )
            usual = sum(factors[actual] * rows.sum(1) for rows, factors in groups)
            expected = usual @ axis @ self.known.X - np.sum(usual @ (axis * is_centred)) * self._centre
            expected /= len(usual)
            own, centred = (tested @ (patterns * weights).T for weights in (axis, axis * is_centred))
            seen, shift = self._along(axis @ totals - expected, expected, squares, own, centred)
            ratios, adds = ratios + seen - shift / 2, adds + shift[:, :, 0]
            found.append((ratios, adds))
        chosen = [found[min(depth, len(found) - 1)] for depth in DEPTHS]
        mixed = [logsumexp(ratios + np.log(shares), 2) for ratios, _ in chosen]
        return Evidence(np.array(mixed), np.array([adds for _, adds in chosen]))

    def _overlap(self, inside: Floats) -> Floats:
        """Return the patients that two sums share, plus what stands for the error of the known mean."""
        sizes = inside.sum(1)
        return inside @ inside.T + np.outer(sizes, sizes) / len(self.known.y)

    def _along(
        self, surplus: Floats, expected: Floats, squares: Floats, own: Floats, centred: Floats
    ) -> tuple[Floats, Floats]:
        """Return statistics and their shifts [outcomes, tested, patterns] for a mixture with noise of 1."""
        root = self._known * np.sqrt(np.maximum(squares, 0) / len(squares)).astype(np.float32)[:, None]
        spread = (root.T @ root).astype(float)
        spread += (1 + SHRINKAGE * np.diag(spread).mean()) * np.eye(len(spread))
        spread += 0.01 * np.outer(expected, expected)  # the members' clipping is known to a tenth
        inverse = np.linalg.inv(spread)
        white = self._tested @ inverse.astype(np.float32)
        seen = own * (white @ surplus)[:, None] - centred * (self._centre @ inverse @ surplus)
        adds = own**2 * np.sum(white * self._tested, 1)[:, None]
        adds -= 2 * own * centred * (white @ self._centre)[:, None]
        adds += centred**2 * (self._centre @ inverse @ self._centre)
        return seen, adds

    def _of(self, one: Opened) -> tuple[Floats, Floats]:
        """Return by what the features of known and tested patients count in a sum, [outcomes, patients]."""
        key = np.r_[one.theta, one.cases, one.radius, one.centred].tobytes()
        if key not in self._factors:
            self._factors[key] = self._clipped(one)
        return self._factors[key]

    def _clipped(self, one: Opened) -> tuple[Floats, Floats]:
        known, tested = (np.array([[0], [1]]) - some.risks(one.theta) for some in (self.known, self.tested))
        if one.radius == np.inf:
            return known, tested
        residuals, others = np.where(self.known.y, *known[::-1]), one.cases - 1
        count = min(SHADOWS, len(residuals) // others) * others
        by_member = residuals[:count].reshape(-1, 1, others)
        shadows = (by_member @ self.known.X[:count].reshape(len(by_member), others, -1))[:, 0]
        shadows -= one.centred * by_member.sum(2) * self._centre
        squares, mean = np.sum(shadows**2, 1), shadows.mean(0)

        def kept(own: Floats, patients: Patients) -> Floats:
            more = own**2 * patients.squares + 2 * own * (patients.X @ mean)
            grid = np.quantile(more, np.linspace(0, 1, 64))
            factors = one.radius / np.sqrt(np.maximum(squares + grid[:, None], one.radius**2))
            return own * np.interp(more, grid, factors.mean(1))

        return kept(known, self.known), kept(tested, self.tested)


def by_votes(votes: Floats, pushes: Floats, cases: int) -> Floats:
    """Return log ratios from one number of each member, to which a patient adds its `pushes` [tested]."""
    shifts = (pushes - pushes.mean()) / (pushes.std() * np.sqrt(cases))
    standard = (votes - votes.mean()) / (votes.std() + 1e-9)
    return logsumexp(np.outer(shifts, standard), 1) - np.log(len(votes)) - shifts**2 / 2


def _moment(factors: Floats, chances: Floats) -> Floats:
    weighted = (factors * np.sqrt(chances)[:, :, None]).reshape(-1, factors.shape[2])
    return weighted.T @ weighted / factors.shape[1]
