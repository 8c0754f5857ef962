"""Checks each value of each case against the model's range, and says what was done with a doubtful one.

The range is RANGE scales to both sides of a column's centre. Rules:
- a value is doubtful beyond FAR_OUT scales; or outside the range and off by FACTOR, as other units are; or
  under a tenth of a centre that is clearly above zero; or negative where the model takes its logarithm;
- a variable is judged by the statistics that are values of it, and named once. Changes and spreads have long
  tails, so they are judged only where it has no others, and only by FAR_OUT. So are scores;
- a public range is right only within a factor of two, so a value must be twice as far out;
- a value that the member has confirmed is not doubtful (`risk.model.data_checks.confirmed_units`);
- a value that the model cuts although it is not doubtful is named apart, so that doubts stay rare;
- a predictor of which no feature is known is named: an empty cell, a missing column, an unknown level. A
  variable that a log has measured zero times is known, and a modality that a case lacks is no doubt.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Feature, Flags, Scale
from ledgerfed.data.modalities.table_encoders.static import Indicator
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.labels import Labels
from ledgerfed.display.wording import Wording, column_name, plain_of
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.results.risk.feature_words import value_words
from ledgerfed.tasks.risk.model.cases.units import standardised
from ledgerfed.tasks.risk.model.data_checks.checks import (
    CLEARLY_POSITIVE,
    FACTOR,
    LEVELS,
    NEAR_ZERO_FACTOR,
    Variable,
    usual,
)
from ledgerfed.tasks.risk.model.data_checks.confirmed_units import Confirmed, unconfirmed

RANGE: Final = 4.0
FAR_OUT: Final = 8.0
MOST_NAMED: Final = 3
"""Of a case's clipped variables; an embedding can have dozens."""


@dataclass(frozen=True, slots=True, eq=False)
class _FeatureValues:
    """A feature's `values` [n], NaN where unknown, with its column."""

    feature: Feature
    column: Column
    values: Floats

    @property
    def is_level(self) -> bool:
        return self.feature.scale is Scale.MEASUREMENT and self.feature.statistic in LEVELS

    @property
    def has_range(self) -> bool:
        return self.feature.scale in (Scale.MEASUREMENT, Scale.SCORE) and self.feature.statistic != "count"


def checked_values(
    basis: RiskBasis,
    encoded: Mapping[str, Encoded],
    cases: int,
    left_out: Collection[Variable] = (),
    confirmed: Collection[Confirmed] = (),
    labels: Labels | None = None,
) -> dict[str, list[str]]:
    """Return the columns `doubts` and `clipped`, with a text for each case that is empty if all is well.

    A doubt is "albumin.last 29 is outside the expected 1.53 to 5.13 and was cut to 5.13", and another value
    that was cut "sodium.min 120 to 124". Variables `left_out` count as missing. With `labels`, which may be
    empty, features are in the words of a page.
    """

    def name_value(column: Column, value: float) -> str:
        if labels is None:
            return f"{column.feature} {value:.6g}"
        return plain_of(value_words(basis, column.modality, column.feature, f"{value:.6g}"), labels)

    doubts: list[list[str]] = [[] for _ in range(cases)]
    clipped: list[list[str]] = [[] for _ in range(cases)]
    unconfirmed_features = _group_by_variable(basis, unconfirmed(encoded, confirmed))
    for variable, features in _group_by_variable(basis, encoded).items():
        is_left_out = variable in left_out
        is_named = np.zeros(cases, np.bool_)  # a case names each variable once

        # 1. Doubtful values. Changes and spreads have long tails, so they are judged only for want of levels.
        with_range = [feature for feature in unconfirmed_features[variable] if feature.has_range]
        judged = [feature for feature in with_range if feature.is_level] or with_range
        for feature in judged:
            is_doubtful = ~np.isnan(feature.values) if is_left_out else _find_doubtful(feature, judged)
            for case in np.flatnonzero(is_doubtful & ~is_named):
                value = float(feature.values[case])
                doubt = _describe_doubt(feature.column, value, basis.limit, unused=is_left_out)
                doubt = doubt if labels is None else plain_of(doubt)
                doubts[case].append(f"{name_value(feature.column, value)} {doubt}")
            is_named |= is_doubtful

        # 2. Other values that the model cuts, confirmed ones too.
        if is_left_out or not basis.limit:
            continue
        for feature in features:
            is_cut = np.abs(standardised(feature.column, feature.values)) > basis.limit
            for case in np.flatnonzero(is_cut & ~is_named):
                value = float(feature.values[case])
                used = _clip_value(feature.column, value, basis.limit)
                clipped[case].append(f"{name_value(feature.column, value)} to {used:.4g}")
            is_named |= is_cut

    # 3. Predictors without any value.
    for texts, unread in zip(doubts, unread_predictors(basis, encoded, cases), strict=True):
        if unread:
            names = unread if labels is None else [plain_of(column_name(name), labels) for name in unread]
            texts.append(f"{', '.join(names)}: missing or unreadable, so taken as unknown")
    return {
        "doubts": ["; ".join(texts) for texts in doubts],
        "clipped": [_join_first(texts) for texts in clipped],
    }


def is_mostly_doubtful(basis: RiskBasis, encoded: Mapping[str, Encoded], variable: Variable) -> bool:
    """Return whether most known values of a measured variable are doubtful, each judged by itself."""
    levels = [feature for feature in _group_by_variable(basis, encoded)[variable] if feature.is_level]
    is_known = ~np.isnan(levels[0].values)
    return bool(2 * _find_doubtful(levels[0], levels).sum() > is_known.sum())


def unread_predictors(basis: RiskBasis, encoded: Mapping[str, Encoded], cases: int) -> list[list[str]]:
    """Return for each case the variables that the model uses, and of which it has no value."""
    used = _group_by_variable(basis, encoded)
    unread: list[list[str]] = [[] for _ in range(cases)]
    has_data = np.zeros(cases, np.bool_)
    for name, modality in encoded.items():
        has_data |= modality.present
        places = defaultdict(list)
        for place, feature in enumerate(modality.features):
            if (name, feature.variable) in used and not isinstance(feature, Indicator):
                places[feature.variable].append(place)
        for variable, of_variable in places.items():
            is_unknown = np.isnan(modality.values[:, of_variable]).all(1)
            for case in np.flatnonzero(is_unknown & modality.present):
                unread[case].append(variable)
    for case in np.flatnonzero(~has_data):
        unread[case].append("all predictors")
    return unread


def _join_first(texts: Sequence[str]) -> str:
    """Return the first MOST_NAMED texts, and the number of the others."""
    shown = [*texts[:MOST_NAMED]]
    if len(texts) > MOST_NAMED:
        shown.append(f"{len(texts) - MOST_NAMED} more")
    return "; ".join(shown)


def _group_by_variable(
    basis: RiskBasis, encoded: Mapping[str, Encoded]
) -> dict[Variable, list[_FeatureValues]]:
    """Return the features that the model uses; a variable without any has an empty list."""
    columns = {
        (column.modality, column.feature): column for column in basis.columns if column.shape is Shape.LINEAR
    }
    by_variable: dict[Variable, list[_FeatureValues]] = defaultdict(list)
    for name, modality in encoded.items():
        for feature, values in zip(modality.features, modality.values.T, strict=True):
            column = columns.get((name, feature.name))
            if column is not None:
                known = np.where(modality.present, values, np.nan)
                by_variable[name, feature.variable].append(_FeatureValues(feature, column, known))
    return by_variable


def _find_doubtful(feature: _FeatureValues, of_variable: Sequence[_FeatureValues]) -> Flags:
    """Return which values [n] of a feature are doubtful; `of_variable` are its variable's judged ones."""
    column, values = feature.column, feature.values
    is_far_out = _measure_distance(column, values) > FAR_OUT
    if not feature.is_level:
        return is_far_out

    # Means spread less than single values, so the variable's widest range decides.
    is_outside = np.all([_measure_distance(other.column, values) > RANGE for other in of_variable], 0)
    low, high = sorted((usual(column) / FACTOR, usual(column) * FACTOR))  # the centre may be negative
    is_off_by_factor = (values <= low) | (values >= high)
    is_doubtful = is_outside & (is_far_out | is_off_by_factor)

    # The 1 of a rare sign lies many scales out, and is right all the same.
    if any(_is_of_zeros_and_ones(other.column) for other in of_variable):
        is_doubtful &= (values < 0) | (values > 1)

    floor = min(_compute_floor(column), _compute_floor(of_variable[0].column))
    return np.asarray(is_doubtful | (values < floor))


def _measure_distance(column: Column, values: Floats) -> Floats:
    """Return at least how many true scales the values [n] lie from the centre."""
    slack = 2 if column.coarse else 1  # the true scale may be twice that of a range
    return np.abs(standardised(column, values)) / slack


def _compute_floor(column: Column) -> float:
    """Return the value below which all are doubtful; above zero there is seldom room for RANGE scales."""
    if column.log_shift is not None:
        return 0.0
    slack = 2 if column.coarse else 1  # the true scale may be twice that of a range
    is_above_zero = float(column.centre) > CLEARLY_POSITIVE * slack * float(column.scale)
    return float(column.centre) / NEAR_ZERO_FACTOR if is_above_zero else -np.inf


def _is_of_zeros_and_ones(column: Column) -> bool:
    """Return whether centre and scale are those of a sign that is present or not, however rare it is."""
    share = float(column.centre)
    variance = float(column.scale) ** 2
    # Zeros and ones have the variance share * (1 - share), and down to half of it with 0.5 for a mild sign.
    # Centre and scale are rounded, which is allowed a further factor of two.
    return column.log_shift is None and variance / 2 < share * (1 - share) < 4 * variance


def _compute_ends(column: Column, scales: float) -> tuple[float, float]:
    """Return the recorded values that are so many scales below and above the centre."""
    ends = []
    for side in (-scales, scales):
        end = float(column.centre) + side * float(column.scale)
        if column.log_shift is not None:
            end = max(float(np.exp(end)) - float(column.log_shift), 0.0)
        ends.append(end)
    return ends[0], ends[1]


def _clip_value(column: Column, value: float, limit: int) -> float:
    """Return the recorded value that the model uses for this one; a `limit` of 0 is none."""
    least, most = _compute_ends(column, limit or np.inf)
    return min(max(value, least), most)


def _describe_doubt(column: Column, value: float, limit: int, *, unused: bool) -> str:
    low, high = _compute_ends(column, RANGE)
    low = max(low, _compute_floor(column))
    expected = f"the expected {low:.4g} to {high:.4g}"
    if unused:
        return f"was not used, as the member's own values are mostly far from {expected}"
    used = _clip_value(column, value, limit)
    done = "used as it is" if used == value else f"cut to {used:.4g}"
    # A page names only the end that was passed: the other may be impossible, such as a count of -3.
    side = f"high (above {high:.4g})" if value > high else f"low (below {low:.4g})"
    return Wording(f"is outside {expected} and was {done}", f"is unusually {side} and was {done}")
