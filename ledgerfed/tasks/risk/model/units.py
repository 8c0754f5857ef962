"""Shared units: a centre and a scale for each feature, the same for all members.

If each member standardised by itself, a worn machine at one site would look like a new one at another.
"""

from __future__ import annotations

from collections.abc import Mapping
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


@dataclass(frozen=True, slots=True, eq=False)
class Design:
    """Cases in shared units: `X` [n, columns], 0 where a value is missing, and `present` [n, modalities].

    The `recorded` values [n, columns], NaN where missing, are kept for other `units` or another `limit`. The
    column of an operating point keeps those of its regime.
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
    column, the shift of the logarithm is a power of four; `as_range` does the rest.
    """
    known = values[~np.isnan(values)]
    if len(known) < FEWEST_VALUES or known.min() == known.max():
        return None
    if feature.scale is Scale.FLAG:
        return Column(modality, feature.name, f"{known.mean():.1f}", FLAG_SCALE, flag=True)
    inner = np.clip(known, *np.quantile(known, [TAIL, 1 - TAIL]))
    inner, shift = inner if inner.min() < inner.max() else known, None
    is_measured = feature.scale is Scale.MEASUREMENT and len(np.unique(known)) >= FEWEST_VALUES
    if is_measured and not plain and inner.min() >= 0 and _skewness(inner) > SKEWED:
        tenth = float(np.median(inner[inner > 0])) / 10
        shift = decimal(_power_of_four(tenth)) if coarse else f"{tenth:.1g}"
        inner = np.log(inner + float(shift))
    scale = float(inner.std())
    if scale <= 1e-9 * np.abs(inner).max():
        return None
    return rounded_units(Column(modality, feature.name, "0", "1", shift), float(inner.mean()), scale)


def rounded_units(column: Column, centre: float, scale: float) -> Column:
    """Return a column with this centre and scale, rounded as `column_of` says."""
    centre = round(float(centre), 1 - int(np.floor(np.log10(scale))))
    return replace(column, centre=decimal(centre), scale=f"{scale:.2g}")


def as_range(column: Column) -> Column:
    """Return a column whose scale is the nearest power of four, and whose centre is a multiple of it.

    A flag keeps its scale, so its centre is 0, 0.5 or 1; no total refines it.
    """
    scale = float(column.scale) if column.flag else _power_of_four(float(column.scale))
    centre = scale * round(float(column.centre) / scale)
    return replace(column, centre=decimal(centre), scale=decimal(scale), coarse=not column.flag)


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
    linear = rule.modality, Shape.LINEAR
    places = {c.feature: j for j, c in enumerate(basis.columns) if (c.modality, c.shape) == linear}
    met = [(recorded[:, places[c.feature]] > float(c.threshold or 0)) == c.above for c in rule.conditions]
    return np.where(present[:, basis.modalities.index(rule.modality)], np.all(met, 0), np.nan)


def design_of(basis: RiskBasis, encoded: Mapping[str, Encoded], cases: int) -> Design:
    """Return the columns of so many cases; a modality that is not `encoded` is absent from all."""
    recorded = np.full((cases, len(basis.columns)), np.nan)
    present = np.zeros((cases, len(basis.encodings)), np.bool_)
    for m, name in enumerate(basis.modalities):
        if (found := encoded.get(name)) is None:
            continue
        present[:, m], places = found.present, {feature.name: k for k, feature in enumerate(found.features)}
        for j, column in enumerate(basis.columns):
            features = (
                column.point.features if column.point and column.shape is Shape.POINT else [column.feature]
            )
            if column.modality == name and places.keys() >= {*features}:
                values = found.values[:, [places[feature] for feature in features]].sum(1)
                recorded[:, j] = np.where(found.present, values, np.nan)
    for j, column in enumerate(basis.columns):
        if column.rule is not None:
            recorded[:, j] = rule_values(column.rule, basis, recorded, present)
    return Design(_columns(basis, recorded), present, recorded, basis.columns, basis.limit)


def design_in(design: Design, basis: RiskBasis) -> Design:
    """Return a design of the founding basis in the units of the basis in force."""
    if design.recorded is None or (design.units, design.limit) == (basis.columns, basis.limit):
        return design
    return replace(design, X=_columns(basis, design.recorded), units=basis.columns, limit=basis.limit)


def modality_of_columns(basis: RiskBasis) -> np.ndarray[tuple[int], np.dtype[np.intp]]:
    """Return the position of each column's modality."""
    names = basis.modalities
    return np.array([names.index(column.modality) for column in basis.columns], np.intp)


def levels_in(basis: RiskBasis) -> Flags:
    """Return the columns [p] of each modality's first statistic of its measured variables."""
    first: dict[str, int] = {}
    measured = ((c, c.shape is Shape.LINEAR and not c.flag) for c in basis.columns)
    return np.array([is_one and first.setdefault(c.modality, c.group) == c.group for c, is_one in measured])


def _columns(basis: RiskBasis, recorded: Floats) -> Floats:
    """Return recorded values [n, p] as `standardised` gives them, cut and shaped; 0 where one is missing."""
    columns, limit = basis.columns, basis.limit or np.inf
    X = np.array(recorded, order="F")  # it is changed column by column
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


def _power_of_four(value: float) -> float:
    return float(4.0 ** np.rint(np.log2(value) / 2))


def _skewness(values: Floats) -> float:
    centred = (values - values.mean()) / np.ptp(values)
    return float(np.mean(centred**3) / np.mean(centred**2) ** 1.5)
