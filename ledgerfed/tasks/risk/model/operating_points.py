"""The operating points of a regime variable: its levels, its clusters, or low, middle and high values.

A case is at the nearest point. In the middle third between two numbers it is partly at both, so that a risk
does not jump.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Flags, Scale
from ledgerfed.data.modalities.static import Indicator
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Point
from ledgerfed.tasks.risk.model.checks import LEVELS
from ledgerfed.tasks.risk.model.options import MOST_POINTS
from ledgerfed.tasks.risk.model.units import decimal, weight_at

FEWEST_CASES: Final = 10
"""So many cases stand behind a point that is found, and behind a feature's units at a point."""
APART: Final = 4.2
"""Ashman's D of two neighbouring clusters; the halves of a uniform distribution have 3.5."""
NEAREST: Final = 0.02
"""Clusters within this share of the range are only the steps in which a sensor records."""
_QUANTILES: Final = 120


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """A variable that may be the regime, with the `values` [n, features] of its `features`.

    A category has its `levels`, and a flag for each but the first. A number has one feature.
    """

    modality: str
    variable: str
    features: tuple[str, ...]
    values: Floats
    levels: tuple[str, ...] = ()

    def at_levels(self) -> tuple[Point, ...]:
        """Return the points of a category."""
        name, ramp = (self.modality, self.variable), ("0", "1")
        flagged = zip(self.levels[1:], self.features, strict=True)
        others = (Point(*name, level, (feature,), rises=ramp) for level, feature in flagged)
        return (Point(*name, self.levels[0], self.features, falls=ramp), *others)

    def at(self, numbers: Sequence[float]) -> tuple[Point, ...]:
        """Return the points of a number at these ascending values; () for fewer than two."""
        if len(numbers) < 2:
            return ()
        ramps = [(), *(_middle_third(*pair) for pair in pairwise(numbers)), ()]
        return tuple(
            Point(self.modality, self.variable, decimal(number), self.features, rises, falls)
            for number, (rises, falls) in zip(numbers, pairwise(ramps), strict=True)
        )

    def distinct(self, cases: Flags, *, coarse: bool) -> tuple[Point, ...]:
        """Return a category's levels, or the clusters of a number among these cases; () if there are none."""
        if self.levels:
            return self.at_levels() if len(self.levels) <= MOST_POINTS else ()
        return self.at(_rounded(_clusters(self._known(cases)), coarse=coarse))

    def spread(self, cases: Flags, *, coarse: bool) -> tuple[Point, ...]:
        """Return points at a number's first, fifth and ninth decile; () if too few cases differ."""
        known = self._known(cases)
        if self.levels or len(known) < 3 * FEWEST_CASES:
            return ()
        deciles = np.unique(np.quantile(known, [0.1, 0.5, 0.9], method="nearest")).tolist()
        return self.at(_rounded(deciles, coarse=coarse))

    def weights(self, points: Sequence[Point]) -> Floats:
        """Return how far each case is at each point, [n, points]; 0 where the variable is unknown."""
        sums = (self.values[:, [*map(self.features.index, point.features)]].sum(1) for point in points)
        return np.column_stack([*map(weight_at, points, sums)])

    def _known(self, cases: Flags) -> Floats:
        values = self.values[cases, 0]
        return np.asarray(values[~np.isnan(values)])


def candidates_of(encoding: Encoding, modality: Encoded) -> Iterator[Candidate]:
    """Yield a modality's categories, and each other variable by its first feature that is a value of it."""
    places: dict[str, list[int]] = {}
    for k, feature in enumerate(modality.features):
        if feature.scale is Scale.FLAG and not isinstance(feature, Indicator):
            places.setdefault(feature.variable, []).append(k)
        elif feature.scale is not Scale.EMBEDDING and feature.statistic in LEVELS:
            places.setdefault(feature.variable, [k])
    for variable, own in places.items():
        features = [modality.features[k] for k in own]
        values = np.where(modality.present[:, None], modality.values[:, own], np.nan)
        levels = [one.statistic for one in features if one.scale is Scale.FLAG and one.statistic]
        reference = encoding.settings.get("levels", {}).get(variable, ["other"])[:1] if levels else []
        names = tuple(one.name for one in features)
        yield Candidate(encoding.name, variable, names, values, (*map(str, reference), *levels))


def _clusters(values: Floats) -> list[float]:
    """Return the centres of the most clusters that all lie APART; none if the values have no such."""
    if len(values) < 2 * FEWEST_CASES or not np.ptp(values):
        return []
    count = min(len(values), _QUANTILES)
    sample = np.sort(values)[((np.arange(count) + 0.5) * len(values) / count).astype(int)]
    # a few outliers would otherwise widen a cluster
    sample = np.clip(sample, sample[count // 50], sample[-1 - count // 50])
    sums, squares = (np.r_[0, np.cumsum((sample - sample.mean()) ** power)] for power in (1, 2))
    sizes = np.arange(count + 1) - np.arange(count + 1)[:, None]
    within = np.maximum(squares - squares[:, None] - (sums - sums[:, None]) ** 2 / np.maximum(sizes, 1), 0)
    fewest = max(count // 20, FEWEST_CASES * count // len(values))
    within[(sizes < fewest) | np.r_[False, np.diff(sample) == 0, False]] = np.inf
    found: list[float] = []
    for ends in _k_means(within):
        size = np.diff(ends)
        gaps, variances = np.diff(np.diff(sums[ends]) / size), within[ends[:-1], ends[1:]] / size
        # a few values often look like a cluster by chance
        apart = (
            APART * (1 + 2 / np.minimum(size[1:], size[:-1])) * np.sqrt((variances[1:] + variances[:-1]) / 2)
        )
        if (gaps > np.maximum(apart, NEAREST * (sample[-1] - sample[0]))).all():
            found = [float(np.median(part)) for part in np.split(sample, ends[1:-1])]
    return found


def _k_means(within: Floats) -> Iterator[list[int]]:
    """Yield the bounds of the best 2 to MOST_POINTS runs of sorted values; i to j cost `within` [i, j]."""
    best, starts = within[0], list[list[int]]()
    for _ in range(MOST_POINTS - 1):
        costs = best[:, None] + within
        starts.append(costs.argmin(0).tolist())
        if np.isinf((best := costs.min(0))[-1]):
            return
        ends = [len(within) - 1]
        for start in reversed(starts):
            ends.insert(0, start[ends[0]])
        yield [0, *ends]


def _rounded(numbers: Sequence[float], *, coarse: bool) -> list[float]:
    """Return numbers in round steps: a twentieth of their least distance at most, a quarter if `coarse`."""
    if len(numbers) < 2:
        return []
    most = float(np.diff(numbers).min()) / (4 if coarse else 20)
    power = 10 ** np.floor(np.log10(most))
    step = max(factor * power for factor in (1, 2, 5) if factor == 1 or factor * power <= most)
    return sorted({float(f"{step * round(number / step):.10g}") for number in numbers})


def _middle_third(low: float, high: float) -> tuple[str, ...]:
    digits = 2 - int(np.floor(np.log10(high - low)))
    return tuple(decimal(round(low + (high - low) * k / 3, digits)) for k in (1, 2))
