"""Says a risk model's features in words, such as "Serum bilirubin, newest value".

Each modality's encoder (`data.modalities.encoder`) turns its variables into features with names such as
"bilirubin.last" or "pain=typical". The model's basis (`protocol.risk.basis`) lists these encodings, and the
columns that it makes of the features: a feature itself, its deviation from the centre, a rule
(`protocol.risk.rule`), or an operating point and its products with features. A *flag* is a 0/1 column.

Rules:
- each text is a `Wording(text, *pieces)`. Terminals, files and reports show the `text`, with the feature's
  own name. A site's pages show the *plain form*, made of the pieces, in which `TitleOf`, `UnitOf` and
  `LevelOf` stand for what the site's codebook calls a variable, its unit and its levels;
- a name is taken apart only as its encoder has put it together; that of a plug-in stays whole;
- a number has its variable's unit only if the statistic is in that unit;
- an odds ratio is for yes against no, for a level against the reference level, or for the round step that
  is nearest to its column's scale;
- in a column log(value + log_shift), equal factors of the value are not equal steps. So its odds ratio is for
  two round values near the centre, and for a factor only if the shift is negligible.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import exp, expm1, floor, isclose, log, log10, sqrt
from typing import Final

from ledgerfed.display.labels import LevelOf, TitleOf, UnitOf
from ledgerfed.display.wording import Piece, Wording
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Column, Point, RiskBasis, Shape
from ledgerfed.protocol.risk.rule import Condition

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
"""The words for the statistics of a window of time that are in their variable's unit."""
_COUNT: Final = "count"
_OF_WINDOWS: Final = _IN_ITS_UNIT | {
    "slope": "slope over time",
    _COUNT: "number of values plus one",
    "age": "time since the newest value",
}
"""The words for all statistics of a window."""
_WINDOW_ENCODERS: Final = ("window", "events")
"""The encoders that name a feature "variable.statistic"."""
_FLAG_ENCODERS: Final = ("static", "columns", *_WINDOW_ENCODERS)
"""The encoders that name a flag "variable=level" or "variable=missing"."""
_AGE: Final = "MEDS_BIRTH.age"
"""In an event log of the MEDS standard, the time since the event of birth."""
_MISSING: Final = "missing"
_ONE_READING: Final = ("last", "first", "min", "max")
"""The statistics of a window that are one of the variable's own values."""
_ROUNDING_OF_UNITS: Final = 0.25
"""By this share, a published scale may differ from the one that its rounded centre implies."""
_LARGEST_EXPONENT: Final = 300
"""`exp` overflows a float a little above 709, and two such powers are multiplied."""
_NEGLIGIBLE_SHIFT: Final = 0.001
"""A shift below this share of the usual value changes no printed digit of a usual odds ratio."""
_LEAST_SHIFT_OF_COUNT: Final = 1 / 16
"""A shift is a tenth of the median positive value, which is 1 or more for a count; a range rounds it down."""
_LEAST_SCALE_OF_COUNT: Final = 0.5
"""A basis does not mark counts. From this scale on a step is whole, which suits a measurement too."""
_FARTHEST: Final = 3.5
"""Whole numbers are compared only within so many scales of the centre; a model usually cuts at 4."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FeatureParts:
    """What a feature's name is made of.

    Attributes:
        variable: the column of the member's table that it is computed from; empty if it has none.
        statistic: in words; empty for the value itself.
        has_unit: whether it is in the variable's unit.
        is_count: whether it is the logarithm of a number of values.
        level: the level of a category that it flags, or "missing" if it flags a missing value; else empty.
        reference: the category's first level, with which the others are compared; else empty.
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
        """What follows one of its numbers: the variable's unit, or nothing."""
        return UnitOf(self.variable) if self.has_unit else ""


def levels_of(encoding: Encoding) -> Mapping[str, Sequence[str]]:
    """Return the levels of each categorical variable of a modality, the reference level first."""
    levels = encoding.settings.get("levels")
    return levels if encoding.encoder in _FLAG_ENCODERS and isinstance(levels, Mapping) else {}


def parts_of(basis: RiskBasis, modality: str, feature: str) -> FeatureParts:
    """Return what a feature of a modality is computed from."""
    encoding = basis.encodings[basis.modalities.index(modality)]

    # Flags.
    for variable, levels in levels_of(encoding).items():
        level = feature.removeprefix(f"{variable}=")
        if level != feature and level in levels[1:]:
            return FeatureParts(variable=variable, level=level, reference=levels[0])
    if encoding.encoder in _FLAG_ENCODERS and feature.endswith(f"={_MISSING}"):
        return FeatureParts(variable=feature.removesuffix(f"={_MISSING}"), level=_MISSING)

    # Statistics, named "variable.statistic".
    if encoding.encoder == "events" and feature == _AGE:
        return FeatureParts(statistic="age in years")
    variable, _, statistic = feature.rpartition(".")
    if encoding.encoder in _WINDOW_ENCODERS and variable and statistic in _OF_WINDOWS:
        return FeatureParts(
            variable=variable,
            statistic=_OF_WINDOWS[statistic],
            has_unit=statistic in _IN_ITS_UNIT,
            is_count=statistic == _COUNT,
        )
    if encoding.encoder == "image":
        return FeatureParts(statistic=f"{modality}, image feature {statistic}")
    if encoding.encoder == "autoregression":
        lag = statistic.removeprefix("ar")  # the coefficients are "ar1", "ar2" and so on
        words = f"autoregressive coefficient {lag}" if lag[-1:].isdigit() else "log variance"
        return FeatureParts(variable=variable, statistic=words)
    if encoding.encoder == "bands":  # the edges of a frequency band may have decimal points themselves
        variable, _, statistic = feature.partition(".")
        return FeatureParts(variable=variable, statistic=statistic)

    # A variable as it is, or a plug-in's feature, of which no unit is known.
    return FeatureParts(variable=feature, has_unit=encoding.encoder in _FLAG_ENCODERS)


def column_words(basis: RiskBasis, column: Column) -> Wording:
    """Return a column's label, such as "Chest pain: typical angina against none"."""
    pieces: list[Piece] = []
    if column.rule is not None:
        for condition in column.rule.conditions:
            if pieces:
                pieces.append(" and ")
            pieces += _describe_condition(basis, column.modality, condition)
        return Wording(column.label, *pieces)
    if column.point is not None and column.shape is Shape.POINT:
        return Wording(column.label, *_describe_point(column.point))

    parts = parts_of(basis, column.modality, column.feature)
    pieces += parts.subject
    if parts.reference:
        level, reference = LevelOf(parts.variable, parts.level), LevelOf(parts.variable, parts.reference)
        pieces += [": ", level, " against ", reference]
    elif parts.level:
        pieces.append(": missing against recorded")
    elif column.flag or _is_yes_or_no(basis, column):
        pieces += [": ", _yes_or_no(parts, is_set=True), " against ", _yes_or_no(parts, is_set=False)]
    if column.shape is Shape.DEVIATION:
        pieces.append(", unusually high or low")
    if column.point is not None:  # the feature's product with an operating point
        pieces += [", ", *_describe_point(column.point)]
    return Wording(column.label, *pieces)


def choose_change(basis: RiskBasis, column: Column) -> float:
    """Return the change for which people read an odds ratio: in recorded units, or in their logarithm."""
    if column.flag or column.shape is Shape.POINT or _has_units_of_flag(basis, column):
        return 1.0
    scale = float(column.scale)
    if not _is_logarithm(basis, column):
        has_unit = parts_of(basis, column.modality, column.feature).has_unit
        may_be_count = has_unit and _LEAST_SCALE_OF_COUNT <= scale < 1
        return 1.0 if may_be_count else _round_step(scale)
    if _shift_matters(column):
        low, high = (_distance_from_centre(column, value) for value in _choose_values(column))
        return abs(high) - abs(low) if column.shape is Shape.DEVIATION else high - low
    rise = expm1(min(scale, _LARGEST_EXPONENT))
    return log(_round_step(1 + rise) if rise >= 1 else 1 + _round_step(rise))


def change_words(basis: RiskBasis, column: Column) -> Wording:
    """Return `choose_change` in words.

    The plain form, such as "per 0.5 mg/dL", is empty where `column_words` says what is compared.
    """
    if column.shape in (Shape.POINT, Shape.RULE):
        return Wording("yes against no")
    parts = parts_of(basis, column.modality, column.feature)
    if parts.level:
        return Wording(f"{parts.level} against {parts.reference or 'recorded'}")
    if column.flag or _is_yes_or_no(basis, column):
        return Wording("yes against no")
    if _shift_matters(column):
        low, high = (f"{value:.10g}" for value in _choose_values(column))
        return Wording(f"{high} against {low}", f"{high} against {low}", parts.unit)

    step, centre = choose_change(basis, column), float(column.centre)
    unit = UnitOf(parts.variable, otherwise="unit" if step == 1 else "units") if parts.has_unit else ""
    text, plain = f"+ {step:g}", Wording("", f"per {step:g}", unit)
    if _is_logarithm(basis, column):
        centre = _usual_value(column)
        text, plain = f"× {exp(step):g}", Wording("", f"per factor of {exp(step):g}")
    if column.shape is not Shape.DEVIATION:
        return Wording(text, plain)
    further = f"{text.removeprefix('+ ')} further from {centre:.4g}"
    return Wording(further, plain, f" above or below {centre:.4g}", parts.unit)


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
    state: list[Piece]
    if parts.level:
        state = ["" if is_set else "not ", LevelOf(parts.variable, parts.level)]
    else:
        state = [_yes_or_no(parts, is_set=is_set)]
    return Wording(feature if is_set else f"not {feature}", *parts.subject, ": ", *state)


def _round_step(size: float) -> float:
    """Return 1, 2 or 5 times a power of ten, whichever is nearest by its ratio."""
    steps = (float(f"{digit}e{floor(log10(size))}") for digit in (1, 2, 5, 10))
    return min(steps, key=lambda step: abs(log(step / size)))


def _usual_value(column: Column) -> float:
    """Return the recorded value at the centre of a column in logarithms."""
    return max(_bounded_exp(float(column.centre)) - float(column.log_shift or 0), 0.0)


def _bounded_exp(exponent: float) -> float:
    return exp(max(-_LARGEST_EXPONENT, min(exponent, _LARGEST_EXPONENT)))


def _shift_matters(column: Column) -> bool:
    return float(column.log_shift or 0) > _NEGLIGIBLE_SHIFT * _usual_value(column)


def _distance_from_centre(column: Column, value: float) -> float:
    """Return how far a recorded value lies above the centre of a column in logarithms, on their scale."""
    return log(value + float(column.log_shift or 0)) - float(column.centre)


def _choose_values(column: Column) -> tuple[float, float]:
    """Return a round value near the centre of a column in logarithms, and one about a scale higher.

    A deviation is measured from the centre, so its first value is the usual one, with four digits.
    """
    usual, scale = _usual_value(column), float(column.scale)
    step = _round_step(_bounded_exp(float(column.centre)) * expm1(min(scale, _LARGEST_EXPONENT)))
    low = round(usual / step) * step
    high = low + step

    # A basis does not mark counts, so whole numbers are taken wherever they are usual values.
    whole = round(usual)
    is_near = all(abs(_distance_from_centre(column, n)) <= _FARTHEST * scale for n in (whole, whole + 1))
    may_be_count = is_near and float(column.log_shift or 0) >= _LEAST_SHIFT_OF_COUNT
    if may_be_count and step <= 1:
        low, high = whole, whole + 1
    elif low == 0 and usual > 0:  # the step dwarfs the usual value
        low = _round_step(usual)
        if may_be_count and low < 1:
            low = whole

    if column.shape is Shape.DEVIATION:
        low = float(f"{usual:.4g}")
    return low, high


def _is_logarithm(basis: RiskBasis, column: Column) -> bool:
    return column.log_shift is not None or parts_of(basis, column.modality, column.feature).is_count


def _has_units_of_flag(basis: RiskBasis, column: Column) -> bool:
    """Return whether one reading in a window has the mean p and the variance p (1 - p) of zeros and ones."""
    encoder = basis.encodings[basis.modalities.index(column.modality)].encoder
    is_reading = encoder in _WINDOW_ENCODERS and column.feature.rpartition(".")[2] in _ONE_READING
    share = float(column.centre)
    if not is_reading or column.log_shift is not None or not 0 < share < 1:
        return False
    return isclose(float(column.scale), sqrt(share * (1 - share)), rel_tol=_ROUNDING_OF_UNITS)


def _is_yes_or_no(basis: RiskBasis, column: Column) -> bool:
    """Return whether a window's column holds a finding of yes or no, which the basis does not mark as a flag.

    A measurement can have the units of a flag by chance. But where others have deviations, it has one
    too: a founder leaves that out only for a feature with two values, or nearly so.
    """
    if not _has_units_of_flag(basis, column):
        return False
    bent = {other.feature for other in basis.columns if other.shape is Shape.DEVIATION}
    statistic = "." + column.feature.rpartition(".")[2]
    return column.feature not in bent and any(feature.endswith(statistic) for feature in bent)


def _yes_or_no(parts: FeatureParts, *, is_set: bool) -> LevelOf:
    """Return the codebook's word for the value 1 or 0 of a variable, and without one "yes" or "no"."""
    if is_set:
        return LevelOf(parts.variable, "1", otherwise="yes")
    return LevelOf(parts.variable, "0", otherwise="no")


def _describe_condition(basis: RiskBasis, modality: str, condition: Condition) -> list[Piece]:
    """Return one condition of a rule, such as "Lactate, newest value above 2 mmol/L"."""
    if condition.threshold is None:  # on a flag, which is `above` where it is set
        return [flag_words(basis, modality, condition.feature, is_set=condition.above)]
    parts = parts_of(basis, modality, condition.feature)
    side = "above" if condition.above else "not above"
    unit = " on the log scale" if parts.is_count else parts.unit
    return [*parts.subject, f" {side} {condition.threshold}", unit]


def _describe_point(point: Point) -> list[Piece]:
    """Return an operating point, such as "at Mode: idle" for a category or "at Speed 1500 rpm"."""
    if point.is_level:
        return ["at ", TitleOf(point.variable), ": ", LevelOf(point.variable, point.value)]
    return ["at ", TitleOf(point.variable), f" {point.value}", UnitOf(point.variable)]
