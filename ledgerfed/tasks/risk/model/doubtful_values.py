"""Checks each value of each case against the model's range, and says what was done with a doubtful one.

The range is RANGE scales to both sides of a column's centre. Rules:
- a value is doubtful beyond FAR_OUT scales; or outside the range and off by FACTOR, as other units are; or
  under a tenth of a centre that is clearly above zero; or negative where the model takes its logarithm;
- a variable is judged by the statistics that are values of it, and named once. Changes and spreads have long
  tails, so they are judged only where it has no others, and only by FAR_OUT. So are scores;
- a public range is right only within a factor of two, so a value must be twice as far out;
- a value that the member has confirmed is not doubtful (`risk.model.confirmed_units`);
- a value that the model cuts although it is not doubtful is named apart, so that doubts stay rare;
- a predictor of which no feature is known is named: an empty cell, a missing column, an unknown level. A
  variable that a log has measured zero times is known, and a modality that a case lacks is no doubt.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Feature, Flags, Scale
from ledgerfed.data.modalities.static import Indicator
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.labels import Labels
from ledgerfed.display.wording import column_name, plain_of
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.results.risk.feature_words import value_words
from ledgerfed.tasks.risk.model.checks import FACTOR, LEVELS, Variable, usual
from ledgerfed.tasks.risk.model.confirmed_units import Confirmed, unconfirmed
from ledgerfed.tasks.risk.model.units import standardised

RANGE: Final = 4.0
FAR_OUT: Final = 8.0
MOST_NAMED: Final = 3
"""Of a case's clipped variables; an embedding can have dozens."""


@dataclass(frozen=True, slots=True, eq=False)
class _Checked:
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

    said: list[list[str]] = [[] for _ in range(cases)]
    clipped: list[list[str]] = [[] for _ in range(cases)]
    asked = _by_variable(basis, unconfirmed(encoded, confirmed))
    for variable, features in _by_variable(basis, encoded).items():
        ranged = [one for one in asked[variable] if one.has_range]
        judged, named = [one for one in ranged if one.is_level] or ranged, np.zeros(cases, np.bool_)
        for one in judged:
            found = ~np.isnan(one.values) if variable in left_out else _doubtful(one, judged)
            for case in np.flatnonzero(found & ~named):
                value = float(one.values[case])
                doubt = _in_words(one.column, value, basis.limit, unused=variable in left_out)
                said[case].append(f"{name_value(one.column, value)} {doubt}")
            named |= found
        for one in features if basis.limit and variable not in left_out else ():
            found = np.abs(standardised(one.column, one.values)) > basis.limit
            for case in np.flatnonzero(found & ~named):
                value = float(one.values[case])
                clipped[case].append(
                    f"{name_value(one.column, value)} to {_cut(one.column, value, basis.limit):.4g}"
                )
            named |= found
    for texts, unread in zip(said, unread_predictors(basis, encoded, cases), strict=True):
        if unread:
            names = unread if labels is None else [plain_of(column_name(name), labels) for name in unread]
            texts.append(f"{', '.join(names)}: missing or unreadable, so taken as unknown")
    return {"doubts": ["; ".join(texts) for texts in said], "clipped": [_first(texts) for texts in clipped]}


def unread_predictors(basis: RiskBasis, encoded: Mapping[str, Encoded], cases: int) -> list[list[str]]:
    """Return for each case the variables that the model uses, and of which it has no value."""
    used = _by_variable(basis, encoded)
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


def _first(texts: Sequence[str]) -> str:
    more = [f"{len(texts) - MOST_NAMED} more"] if len(texts) > MOST_NAMED else []
    return "; ".join([*texts[:MOST_NAMED], *more])


def _by_variable(basis: RiskBasis, encoded: Mapping[str, Encoded]) -> dict[Variable, list[_Checked]]:
    columns = {(c.modality, c.feature): c for c in basis.columns if c.shape is Shape.LINEAR}
    found: dict[Variable, list[_Checked]] = defaultdict(list)
    for name, modality in encoded.items():
        for feature, values in zip(modality.features, modality.values.T, strict=True):
            if (column := columns.get((name, feature.name))) is not None:
                known = np.where(modality.present, values, np.nan)
                found[name, feature.variable].append(_Checked(feature, column, known))
    return found


def _doubtful(one: _Checked, of_variable: Sequence[_Checked]) -> Flags:
    """Return which values [n] are doubtful. Means spread less, so the variable's widest range decides."""
    column, values = one.column, one.values
    distance = _distance(column, values)
    if not one.is_level:
        return distance > FAR_OUT
    outside = np.all([_distance(other.column, values) > RANGE for other in of_variable], 0)
    low, high = sorted((usual(column) / FACTOR, usual(column) * FACTOR))
    found = outside & ((distance > FAR_OUT) | (values <= low) | (values >= high))
    if any(_is_of_zeros_and_ones(other.column) for other in of_variable):
        found &= (values < 0) | (values > 1)
    return np.asarray(found | (values < min(_floor(column), _floor(of_variable[0].column))))


def _distance(column: Column, values: Floats) -> Floats:
    return np.abs(standardised(column, values)) / (2 if column.coarse else 1)


def _floor(column: Column) -> float:
    """Return the value below which all are doubtful; above zero there is seldom room for RANGE scales."""
    if column.log_shift is not None:
        return 0.0
    is_above_zero = float(column.centre) > (4 if column.coarse else 2) * float(column.scale)
    return float(column.centre) / 10 if is_above_zero else -np.inf


def _is_of_zeros_and_ones(column: Column) -> bool:
    """Return whether centre and scale are those of a sign that is present or not, however rare it is."""
    share, variance = float(column.centre), float(column.scale) ** 2
    return column.log_shift is None and variance / 2 < share * (1 - share) < 2 * variance


def _ends(column: Column, scales: float) -> Iterator[float]:
    """Yield the recorded values that are so many scales below and above the centre."""
    for side in (-scales, scales):
        end = float(column.centre) + side * float(column.scale)
        yield end if column.log_shift is None else max(float(np.exp(end)) - float(column.log_shift), 0.0)


def _cut(column: Column, value: float, limit: int) -> float:
    least, most = _ends(column, limit or np.inf)
    return min(max(value, least), most)


def _in_words(column: Column, value: float, limit: int, *, unused: bool) -> str:
    low, high = _ends(column, RANGE)
    expected = f"the expected {max(low, _floor(column)):.4g} to {high:.4g}"
    if unused:
        return f"was not used, as the member's own values are mostly far from {expected}"
    used = _cut(column, value, limit)
    done = "used as it is" if used == value else f"cut to {used:.4g}"
    return f"is outside {expected} and was {done}"
