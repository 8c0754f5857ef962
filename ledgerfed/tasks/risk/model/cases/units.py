"""Shared units: a centre and a scale for each feature, the same for all members.

If each member standardised by itself, a worn machine at one site would look like a new one at another.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Feature, Flags, Scale
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import FLAG_SCALE, Column, Point, RiskBasis, Shape
from ledgerfed.protocol.risk.rule import Rule
from ledgerfed.results.risk.odds_ratios import MEAN_DEVIATION

FEWEST_VALUES: Final = 5
"""Units that are published stand for at least so many values."""
TAIL: Final = 0.025
"""The share of values at each end that is winsorised, so that typing errors do not set a scale."""
SKEWED: Final = 1.0
"""A measurement with a greater skewness enters by its logarithm."""
MOSTLY: Final = 0.6
"""A feature is *inflated* if this share of its values are the same, as with a count that is mostly zero."""
REACHED: Final = 0.9
"""This quantile of an inflated feature's other values lies within the limit of four scales."""
LEAST_RELATIVE_SPREAD: Final = 1e-9
"""A spread below this share of the values is an error of rounding."""


@dataclass(frozen=True, slots=True, eq=False)
class Design:
    """The features of n cases, in shared units.

    Attributes:
        X: the columns [n, p]; 0 where a value is missing.
        present: which modalities each case has, [n, modalities].
        recorded: the values as they were recorded, [n, p]; NaN where one is missing. They are kept for other
            `units` or another `limit`. The column of an operating point keeps those of its regime.
        units: the columns, with their centres and scales, by which `X` was made.
        limit: the number of scales at which `X` was cut; 0 for none.
    """

    X: Floats
    present: Flags
    recorded: Floats | None = None
    units: tuple[Column, ...] = ()
    limit: int = 0

    def __getitem__(self, chosen: Flags) -> Design:
        recorded = None if self.recorded is None else self.recorded[chosen]
        return Design(self.X[chosen], self.present[chosen], recorded, self.units, self.limit)


def column_of(
    modality: str, feature: Feature, values: Floats, *, plain: bool, coarse: bool = False
) -> Column | None:
    """Return a feature's units from one member's values [n]; None if there are too few, or all are equal.

    A skewed measurement enters by its logarithm, unless the model is `plain` or it has only a few grades.
    The scale has two significant digits, and the centre is rounded to a tenth of it or less. For a `coarse`
    column, the shift of the logarithm is a power of four; `as_range` does the rest. An inflated feature
    has a scale that is wide enough for its other values; if these are few, for a count's first step.
    """
    known = values[~np.isnan(values)]
    if len(known) < FEWEST_VALUES or known.min() == known.max():
        return None
    if feature.scale is Scale.FLAG:
        return Column(modality, feature.name, f"{known.mean():.1f}", FLAG_SCALE, flag=True)

    winsorised = np.clip(known, *np.quantile(known, [TAIL, 1 - TAIL]))
    # If only the tails vary, winsorising has left no spread.
    if not winsorised.min() < winsorised.max():
        winsorised = known

    log_shift = None
    is_count = not (known % 1).any()
    is_measured = feature.scale is Scale.MEASUREMENT and len(np.unique(known)) >= FEWEST_VALUES
    may_take_logarithm = is_measured and not plain and winsorised.min() >= 0
    if may_take_logarithm and _measure_skewness(winsorised) > SKEWED:
        # The shift keeps the logarithm of 0 finite. It is published, so it is rounded.
        shift = float(np.median(winsorised[winsorised > 0])) / 10
        if is_inflated(feature, known) and is_count:  # or the step from 0 to 1 would dwarf all others
            shift = max(shift, 1.0)
        log_shift = decimal(_round_to_power_of_four(shift)) if coarse else f"{shift:.1g}"
        winsorised, known = (np.log(np.maximum(x, 0) + float(log_shift)) for x in (winsorised, known))

    scale = float(winsorised.std())
    distances = np.abs(known - np.median(known))
    if is_inflated(feature, known) and distances.any():
        others = distances[distances > 0]
        if len(others) >= FEWEST_VALUES:
            reach = float(np.quantile(others, REACHED, method="lower"))
        else:  # the scale would tell a single subject's value
            reach = float(is_count)
        scale = max(scale, reach / (2 if coarse else 3))  # rounding to a range may halve it
    if scale <= LEAST_RELATIVE_SPREAD * np.abs(winsorised).max():
        return None
    unscaled = Column(modality, feature.name, "0", "1", log_shift)
    return rounded_units(unscaled, centre=float(winsorised.mean()), scale=scale)


def is_inflated(feature: Feature, values: Floats) -> bool:
    """Return whether an attribute's known values [n], at least one, are MOSTLY the same.

    A statistic of a log never is: its change or spread is zero in every case with one row.
    """
    known = values[~np.isnan(values)]
    return feature.name == feature.variable and bool(np.mean(known == np.median(known)) >= MOSTLY)


def rounded_units(column: Column, centre: float, scale: float) -> Column:
    """Return a column with this centre and scale, rounded as `column_of` says."""
    decimals = 1 - int(np.floor(np.log10(scale)))  # down to the scale's second digit
    centre = round(float(centre), decimals)
    return replace(column, centre=decimal(centre), scale=f"{scale:.2g}")


def as_range(column: Column, *, inflated: bool = False) -> Column:
    """Return a column whose scale is the nearest power of four, and whose centre is a multiple of it.

    A flag keeps its scale, so its centre is 0, 0.5 or 1; no total refines it. Nor does any refine an
    `inflated` feature: the few subjects behind the totals may all have its usual value.
    """
    scale = float(column.scale) if column.flag else _round_to_power_of_four(float(column.scale))
    centre = scale * round(float(column.centre) / scale)
    return replace(column, centre=decimal(centre), scale=decimal(scale), coarse=not (column.flag or inflated))


def decimal(value: float) -> str:
    """Return a number as a basis spells it."""
    return f"{value + 0.0:.15g}"


def standardised(column: Column, values: Floats) -> Floats:
    """Return a feature's values [n] in shared units, uncut; NaN stays NaN."""
    if column.log_shift is not None:
        values = np.log(np.maximum(values, 0) + float(column.log_shift))
    return (values - float(column.centre)) / float(column.scale)


def weight_at(point: Point, values: Floats) -> Floats:
    """Return how far cases with these values [n] of the regime are at a point, from 0 to 1; 0 for NaN."""
    weights = np.ones(len(values))
    for bounds, ends in ((point.rises, (0, 1)), (point.falls, (1, 0))):
        if bounds:
            weights *= np.interp(values, [*map(float, bounds)], ends)
    return np.where(np.isnan(values), 0, weights)


def rule_values(rule: Rule, basis: RiskBasis, recorded: Floats, present: Flags) -> Floats:
    """Return 1 for the cases [n] of a design where a rule holds, else 0; NaN without its modality."""
    position_of_feature = {
        column.feature: j
        for j, column in enumerate(basis.columns)
        if column.modality == rule.modality and column.shape == Shape.LINEAR
    }
    are_met = []
    for condition in rule.conditions:
        threshold = float(condition.threshold or 0)  # a flag has none, and is above 0 where it is set
        is_above = recorded[:, position_of_feature[condition.feature]] > threshold
        are_met.append(is_above == condition.above)
    has_modality = present[:, basis.modalities.index(rule.modality)]
    return np.where(has_modality, np.all(are_met, 0), np.nan)


def design_of(basis: RiskBasis, encoded: Mapping[str, Encoded], cases: int) -> Design:
    """Return the columns of so many cases; a modality that is not `encoded` is absent from all."""
    recorded = np.full((cases, len(basis.columns)), np.nan)
    present = np.zeros((cases, len(basis.encodings)), np.bool_)
    for position, name in enumerate(basis.modalities):
        modality = encoded.get(name)
        if modality is None:
            continue
        present[:, position] = modality.present
        position_of_feature = {feature.name: k for k, feature in enumerate(modality.features)}
        for j, column in enumerate(basis.columns):
            if column.modality != name:
                continue
            # The column of an operating point records the sum of that point's features.
            features: Sequence[str] = [column.feature]
            if column.point and column.shape is Shape.POINT:
                features = column.point.features
            if position_of_feature.keys() >= set(features):
                values = modality.values[:, [position_of_feature[feature] for feature in features]].sum(1)
                recorded[:, j] = np.where(modality.present, values, np.nan)

    # Rules come last, since they read the other columns.
    for j, column in enumerate(basis.columns):
        if column.rule is not None:
            recorded[:, j] = rule_values(column.rule, basis, recorded, present)
    X = _standardise_columns(basis, recorded)
    return Design(X=X, present=present, recorded=recorded, units=basis.columns, limit=basis.limit)


def design_in(design: Design, basis: RiskBasis) -> Design:
    """Return a design of the founding basis in the units of the basis in force."""
    if design.recorded is None or (design.units, design.limit) == (basis.columns, basis.limit):
        return design
    return replace(
        design, X=_standardise_columns(basis, design.recorded), units=basis.columns, limit=basis.limit
    )


def modality_of_columns(basis: RiskBasis) -> np.ndarray[tuple[int], np.dtype[np.intp]]:
    """Return the position of each column's modality."""
    names = basis.modalities
    return np.array([names.index(column.modality) for column in basis.columns], np.intp)


def first_statistic_columns(basis: RiskBasis) -> Flags:
    """Return the columns [p] of each modality's first statistic of its measured variables."""
    first_group: dict[str, int] = {}
    is_level = []
    for column in basis.columns:
        is_measured = column.shape is Shape.LINEAR and not column.flag
        if is_measured:
            first_group.setdefault(column.modality, column.group)
        is_level.append(is_measured and column.group == first_group[column.modality])
    return np.array(is_level)


def _standardise_columns(basis: RiskBasis, recorded: Floats) -> Floats:
    """Return recorded values [n, p] as `standardised` gives them, cut and shaped; 0 where one is missing."""
    columns = basis.columns
    limit = basis.limit or np.inf
    X = np.array(recorded, order="F")  # it is changed column by column

    # An operating point's own column is a constant, which is weighted below like the point's products.
    of_points = [j for j, column in enumerate(columns) if column.shape is Shape.POINT]
    weights = {point: weight_at(point, X[:, j]) for point, j in zip(basis.points, of_points, strict=True)}
    X[:, of_points] = 1

    for j, column in enumerate(columns):
        if column.log_shift is not None:
            X[:, j] = np.log(np.maximum(X[:, j], 0) + float(column.log_shift))
    X -= [float(column.centre) for column in columns]
    X /= [float(column.scale) for column in columns]
    np.clip(X, -limit, limit, out=X)

    for j, column in enumerate(columns):
        if column.shape is Shape.DEVIATION:
            X[:, j] = np.abs(X[:, j]) - MEAN_DEVIATION
        if column.point is not None:
            X[:, j] *= weights[column.point]
    X[np.isnan(X)] = 0
    return np.ascontiguousarray(X)


def _round_to_power_of_four(value: float) -> float:
    return float(4.0 ** np.rint(np.log2(value) / 2))


def _measure_skewness(values: Floats) -> float:
    centred = (values - values.mean()) / np.ptp(values)
    return float(np.mean(centred**3) / np.mean(centred**2) ** 1.5)
