"""The operating points of a regime variable: its levels, its clusters, or low, middle and high values.

A case is at the nearest point. In the middle third between two numbers it is partly at both, so that a risk
does not jump.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Flags, Scale
from ledgerfed.data.modalities.table_encoders.static import Indicator
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Point
from ledgerfed.tasks.risk.model.cases.units import decimal, weight_at
from ledgerfed.tasks.risk.model.data_checks.checks import LEVELS
from ledgerfed.tasks.risk.model.features.options import MOST_POINTS

FEWEST_CASES: Final = 10
"""So many cases stand behind a point that is found, and behind a feature's units at a point."""
APART: Final = 4.2
"""Ashman's D of two neighbouring clusters; the halves of a uniform distribution have 3.5."""
NEAREST: Final = 0.02
"""Clusters within this share of the range are only the steps in which a sensor records."""
_QUANTILES: Final = 120
"""Clusters are sought among so many quantiles, since the search grows with the square of their number."""
_DECILES: Final = (0.1, 0.5, 0.9)
_OUTLIERS_ONE_IN: Final = 50
"""One value in so many is winsorised at each end."""
_SMALLEST_CLUSTER_ONE_IN: Final = 20
"""A cluster has at least one value in so many."""
_FINE_STEPS: Final = 20
_COARSE_STEPS: Final = 4
"""Points are rounded so that at least so many steps lie between two; a public range tells less."""


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """A variable that may be the regime.

    Attributes:
        modality: the name of its modality.
        variable: its own name.
        features: a number's one feature, or a category's flags: one for each level but the first.
        values: those of the features [n, features], NaN where unknown.
        levels: a category's levels; a number has none.
    """

    modality: str
    variable: str
    features: tuple[str, ...]
    values: Floats
    levels: tuple[str, ...] = ()

    def level_points(self) -> tuple[Point, ...]:
        """Return the points of a category."""
        ramp = ("0", "1")
        # A case is at the first level where none of the flags is set.
        points = [Point(self.modality, self.variable, self.levels[0], self.features, falls=ramp)]
        for level, flag in zip(self.levels[1:], self.features, strict=True):
            points.append(Point(self.modality, self.variable, level, (flag,), rises=ramp))
        return tuple(points)

    def points_at(self, numbers: Sequence[float]) -> tuple[Point, ...]:
        """Return the points of a number at these ascending values; () for fewer than two."""
        if len(numbers) < 2:
            return ()
        # One point falls where the next rises. The first does not rise, and the last does not fall.
        ramps = [(), *(_find_middle_third(low, high) for low, high in pairwise(numbers)), ()]
        return tuple(
            Point(self.modality, self.variable, decimal(number), self.features, rises, falls)
            for number, (rises, falls) in zip(numbers, pairwise(ramps), strict=True)
        )

    def distinct_points(self, cases: Flags, *, coarse: bool) -> tuple[Point, ...]:
        """Return a category's levels, or the clusters of a number among these cases; () if there are none."""
        if self.levels:
            return self.level_points() if len(self.levels) <= MOST_POINTS else ()
        centres = _find_clusters(self._select_known(cases))
        return self.points_at(_round_points(centres, coarse=coarse))

    def decile_points(self, cases: Flags, *, coarse: bool) -> tuple[Point, ...]:
        """Return points at a number's first, fifth and ninth decile; () if too few cases differ."""
        known = self._select_known(cases)
        if self.levels or len(known) < len(_DECILES) * FEWEST_CASES:
            return ()
        deciles = np.unique(np.quantile(known, _DECILES, method="nearest")).tolist()
        return self.points_at(_round_points(deciles, coarse=coarse))

    def weights(self, points: Sequence[Point]) -> Floats:
        """Return how far each case is at each point, [n, points]; 0 where the variable is unknown."""
        weights = []
        for point in points:
            positions = [self.features.index(feature) for feature in point.features]
            weights.append(weight_at(point, self.values[:, positions].sum(1)))
        return np.column_stack(weights)

    def _select_known(self, cases: Flags) -> Floats:
        values = self.values[cases, 0]
        return np.asarray(values[~np.isnan(values)])


def candidates_of(encoding: Encoding, modality: Encoded) -> Iterator[Candidate]:
    """Yield a modality's categories, and each other variable by its first feature that is a value of it."""
    positions_by_variable: dict[str, list[int]] = {}
    for position, feature in enumerate(modality.features):
        if feature.scale is Scale.FLAG and not isinstance(feature, Indicator):
            positions_by_variable.setdefault(feature.variable, []).append(position)
        elif feature.scale is not Scale.EMBEDDING and feature.statistic in LEVELS:
            positions_by_variable.setdefault(feature.variable, [position])

    for variable, positions in positions_by_variable.items():
        features = [modality.features[position] for position in positions]
        # The `statistic` of a flag is its level. The first level has no flag, so the settings must name it.
        levels = [flag.statistic for flag in features if flag.scale is Scale.FLAG and flag.statistic]
        if levels:
            reference = encoding.settings.get("levels", {}).get(variable, ["other"])[:1]
            levels = [*map(str, reference), *levels]
        yield Candidate(
            modality=encoding.name,
            variable=variable,
            features=tuple(feature.name for feature in features),
            values=np.where(modality.present[:, None], modality.values[:, positions], np.nan),
            levels=tuple(levels),
        )


def _find_clusters(values: Floats) -> list[float]:
    """Return the centres of the most clusters that all lie APART; none if the values have no such."""
    if len(values) < 2 * FEWEST_CASES or not np.ptp(values):
        return []

    # 1. Take evenly spaced quantiles, and winsorise them: a few outliers would otherwise widen a cluster.
    count = min(len(values), _QUANTILES)
    ranks = ((np.arange(count) + 0.5) * len(values) / count).astype(int)
    sample = np.sort(values)[ranks]
    outliers = count // _OUTLIERS_ONE_IN
    sample = np.clip(sample, sample[outliers], sample[-1 - outliers])

    # 2. The cost [i, j] of the cluster sample[i:j] is its sum of squares about its mean.
    centred = sample - sample.mean()
    sums = np.r_[0, np.cumsum(centred)]
    squares = np.r_[0, np.cumsum(centred**2)]
    sizes = np.arange(count + 1) - np.arange(count + 1)[:, None]
    costs = np.maximum(squares - squares[:, None] - (sums - sums[:, None]) ** 2 / np.maximum(sizes, 1), 0)

    # 3. Rule out clusters that are too small, or that end between two equal values.
    fewest = max(count // _SMALLEST_CLUSTER_ONE_IN, FEWEST_CASES * count // len(values))
    ends_in_tie = np.r_[False, np.diff(sample) == 0, False]
    costs[(sizes < fewest) | ends_in_tie] = np.inf

    # 4. Of the best partitions into 2, 3, ... clusters, take the last in which all neighbours lie apart.
    centres: list[float] = []
    for bounds in _partition_by_k_means(costs):
        size = np.diff(bounds)
        means = np.diff(sums[bounds]) / size
        variances = costs[bounds[:-1], bounds[1:]] / size
        pooled_deviation = np.sqrt((variances[1:] + variances[:-1]) / 2)
        # A few values often look like a cluster by chance, so small clusters must lie further apart.
        least_d = APART * (1 + 2 / np.minimum(size[1:], size[:-1]))
        least_gaps = np.maximum(least_d * pooled_deviation, NEAREST * (sample[-1] - sample[0]))
        if (np.diff(means) > least_gaps).all():
            centres = [float(np.median(cluster)) for cluster in np.split(sample, bounds[1:-1])]
    return centres


def _partition_by_k_means(costs: Floats) -> Iterator[list[int]]:
    """Yield the bounds of the best 2 to MOST_POINTS runs of sorted values; i to j cost `costs` [i, j].

    In one dimension, dynamic programming solves k-means exactly.
    """
    least_costs = costs[0]  # [j]: of the first j values, in the number of runs so far
    last_run_starts: list[list[int]] = []
    for _ in range(MOST_POINTS - 1):
        with_another_run = least_costs[:, None] + costs
        last_run_starts.append(with_another_run.argmin(0).tolist())
        least_costs = with_another_run.min(0)
        if np.isinf(least_costs[-1]):  # the values do not fill so many runs
            return
        bounds = [len(costs) - 1]
        for starts in reversed(last_run_starts):
            bounds.insert(0, starts[bounds[0]])
        yield [0, *bounds]


def _round_points(numbers: Sequence[float], *, coarse: bool) -> list[float]:
    """Return numbers in round steps: a twentieth of their least distance at most, a quarter if `coarse`."""
    if len(numbers) < 2:
        return []
    steps_between = _COARSE_STEPS if coarse else _FINE_STEPS
    largest_step = float(np.diff(numbers).min()) / steps_between
    power = 10 ** np.floor(np.log10(largest_step))
    step = power
    for factor in (2, 5):
        if factor * power <= largest_step:
            step = factor * power
    # Ten digits drop the error of the product, as in 0.30000000000000004.
    return sorted({float(f"{step * round(number / step):.10g}") for number in numbers})


def _find_middle_third(low: float, high: float) -> tuple[str, ...]:
    """Return where the middle third begins and ends, rounded at the third digit of the distance."""
    digits = 2 - int(np.floor(np.log10(high - low)))
    return tuple(decimal(round(low + (high - low) * thirds / 3, digits)) for thirds in (1, 2))
