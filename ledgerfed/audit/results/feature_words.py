"""Says a risk model's features in words, such as "Serum bilirubin, newest value".

Rules:
- each text is a `Wording`, so terminals, files and reports keep the feature's own name;
- a name is taken apart only as its encoder has put it together; that of a plug-in stays whole;
- a number has its column's unit only if the statistic is in that unit.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import exp
from typing import Final

from ledgerfed.display.labels import LevelOf, TitleOf, UnitOf
from ledgerfed.display.wording import Piece, Wording
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk_basis import Column, Point, RiskBasis, Shape
from ledgerfed.protocol.risk_rule import Condition

_IN_ITS_UNIT: Final = {
    "last": "newest value",
    "first": "oldest value",
    "recent": "mean of the newest values",
    "initial": "mean of the oldest values",
    "change": "change from the oldest to the newest values",
    "mean": "mean",
    "min": "minimum",
    "max": "maximum",
    "std": "standard deviation",
    "recent_std": "standard deviation of the newest values",
}
_COUNT: Final = "count"
_OF_WINDOWS: Final = _IN_ITS_UNIT | {
    "slope": "slope over time",
    _COUNT: "number of values plus one",
    "age": "time since the newest value",
}
_WITH_WINDOWS: Final = ("window", "events")
_WITH_FLAGS: Final = ("static", "columns", *_WITH_WINDOWS)
_AGE: Final = "MEDS_BIRTH.age"
_MISSING: Final = "missing"
_LARGEST_EXPONENT: Final = 700


@dataclass(frozen=True, slots=True, kw_only=True)
class FeatureParts:
    """What a feature's name is made of.

    Attributes:
        variable: the column that it is computed from; empty if it has none.
        statistic: in words; empty for the value itself.
        has_unit: whether it is in the variable's unit.
        is_count: whether it is the logarithm of a number of values.
        level: that of a category, or "missing" for an indicator.
        reference: the category's first level; empty for an indicator.
    """

    variable: str = ""
    statistic: str = ""
    has_unit: bool = False
    is_count: bool = False
    level: str = ""
    reference: str = ""

    @property
    def subject(self) -> list[Piece]:
        """The variable with its statistic, and without a level."""
        if not self.variable:
            return [self.statistic]
        return [TitleOf(self.variable), f", {self.statistic}" if self.statistic else ""]

    @property
    def unit(self) -> Piece:
        """What follows one of its numbers."""
        return UnitOf(self.variable) if self.has_unit else ""


def levels_of(encoding: Encoding) -> Mapping[str, Sequence[str]]:
    """Return the levels of a modality's categories, the reference first."""
    levels = encoding.settings.get("levels")
    return levels if encoding.encoder in _WITH_FLAGS and isinstance(levels, Mapping) else {}


def parts_of(basis: RiskBasis, modality: str, feature: str) -> FeatureParts:
    """Return what a feature of a modality is computed from."""
    encoding = basis.encodings[basis.modalities.index(modality)]
    for variable, levels in levels_of(encoding).items():
        level = feature.removeprefix(f"{variable}=")
        if level != feature and level in levels[1:]:
            return FeatureParts(variable=variable, level=level, reference=levels[0])
    if encoding.encoder in _WITH_FLAGS and feature.endswith(f"={_MISSING}"):
        return FeatureParts(variable=feature.removesuffix(f"={_MISSING}"), level=_MISSING)
    if encoding.encoder == "events" and feature == _AGE:
        return FeatureParts(statistic="age in years")
    variable, _, statistic = feature.rpartition(".")
    if encoding.encoder in _WITH_WINDOWS and variable and statistic in _OF_WINDOWS:
        return FeatureParts(
            variable=variable,
            statistic=_OF_WINDOWS[statistic],
            has_unit=statistic in _IN_ITS_UNIT,
            is_count=statistic == _COUNT,
        )
    if encoding.encoder == "image":
        return FeatureParts(statistic=f"{modality}, image feature {statistic}")
    if encoding.encoder == "autoregression":
        lag = f"autoregressive coefficient {statistic.removeprefix('ar')}"
        return FeatureParts(variable=variable, statistic=lag if lag[-1].isdigit() else "log variance")
    if encoding.encoder == "bands":  # a band's edges may have points themselves
        variable, _, statistic = feature.partition(".")
        return FeatureParts(variable=variable, statistic=statistic)
    return FeatureParts(variable=feature, has_unit=encoding.encoder in _WITH_FLAGS)


def column_words(basis: RiskBasis, column: Column) -> Wording:
    """Return a column's label, such as "Chest pain: typical angina against none"."""
    if column.rule is not None:
        conditions = [_condition(basis, column.modality, condition) for condition in column.rule.conditions]
        pieces = [piece for condition in conditions for piece in (" and ", *condition)]
        return Wording(column.label, *pieces[1:])
    if column.point is not None and column.shape is Shape.POINT:
        return Wording(column.label, *_at(column.point))
    parts = parts_of(basis, column.modality, column.feature)
    pieces = parts.subject
    if parts.reference:
        level, reference = (LevelOf(parts.variable, level) for level in (parts.level, parts.reference))
        pieces += [": ", level, " against ", reference]
    elif parts.level:
        pieces.append(": missing against recorded")
    elif column.flag:
        pieces += [": ", _flag(parts, is_set=True), " against ", _flag(parts, is_set=False)]
    if column.shape is Shape.DEVIATION:
        pieces.append(", either side of the usual")
    if column.point is not None:
        pieces += [", ", *_at(column.point)]
    return Wording(column.label, *pieces)


def change_words(basis: RiskBasis, column: Column) -> Wording:
    """Return the change of a feature that its odds ratio is for; that of a logarithm is a factor.

    The plain form, such as "per 1.2 mg/dL", is empty where `column_words` says what is compared.
    """
    if column.flag or column.shape is Shape.POINT:
        return Wording("yes against no")
    parts = parts_of(basis, column.modality, column.feature)
    scale, centre = float(column.scale), float(column.centre)
    text, plain = f"+ {scale:g}", Wording("", f"per {scale:g}", parts.unit)
    if column.log_shift is not None or parts.is_count:
        scale = exp(min(scale, _LARGEST_EXPONENT))
        centre = exp(min(centre, _LARGEST_EXPONENT)) - float(column.log_shift or 0)
        text, plain = f"× {scale:.3g}", Wording("", f"per factor of {scale:.3g}")
    if column.shape is not Shape.DEVIATION:
        return Wording(text, plain)
    further = f" further from {centre:.4g}"
    return Wording(text.removeprefix("+ ") + further, plain, further, parts.unit)


def term_words(basis: RiskBasis, column: Column) -> Wording:
    """Return a column's label with the change that its odds ratio is for."""
    words, change = column_words(basis, column), change_words(basis, column)
    return Wording(column.label, words, " (", change, ")") if change.plain else words


def value_words(basis: RiskBasis, modality: str, feature: str, value: str) -> Wording:
    """Return a feature with one of its values, such as "Lactate, newest value 4.1 mmol/L"."""
    parts = parts_of(basis, modality, feature)
    return Wording(f"{feature} {value}", *parts.subject, f" {value}", parts.unit)


def flag_words(basis: RiskBasis, modality: str, feature: str, *, is_set: bool) -> Wording:
    """Return that a flag is set or is not, such as "Chest pain: not typical angina"."""
    parts = parts_of(basis, modality, feature)
    state: list[Piece] = [_flag(parts, is_set=is_set)]
    if parts.level:
        state = ["" if is_set else "not ", LevelOf(parts.variable, parts.level)]
    return Wording(feature if is_set else f"not {feature}", *parts.subject, ": ", *state)


def _flag(parts: FeatureParts, *, is_set: bool) -> LevelOf:
    return LevelOf(parts.variable, "1", "yes") if is_set else LevelOf(parts.variable, "0", "no")


def _condition(basis: RiskBasis, modality: str, condition: Condition) -> list[Piece]:
    if condition.threshold is None:
        return [flag_words(basis, modality, condition.feature, is_set=condition.above)]
    parts, side = parts_of(basis, modality, condition.feature), "above" if condition.above else "not above"
    scale = " on the log scale" if parts.is_count else parts.unit
    return [*parts.subject, f" {side} {condition.threshold}", scale]


def _at(point: Point) -> list[Piece]:
    if point.is_level:
        return ["at ", TitleOf(point.variable), ": ", LevelOf(point.variable, point.value)]
    return ["at ", TitleOf(point.variable), f" {point.value}", UnitOf(point.variable)]
