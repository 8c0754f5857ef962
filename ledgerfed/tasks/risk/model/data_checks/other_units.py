"""Asks a member about variables that may be in other units, and decides which count as missing meanwhile.

Rules:
- a variable is suspected if its median is off by a factor, and too far away for other patients. Most stay in
  use, since the member may run at another operating point;
- a note suggests a conversion only if it exists (`conversions`), and fits the values. If that is one of the
  variable's own quantity, and the variable does not count as missing, a new study is refused (`faults`);
- one that is off by a factor of two (`checks.off_by_a_factor`) counts as missing if a conversion of its own
  quantity fits, or if the factor is GROSS. Where a public range leaves it open whether it is off, the factor
  must be twice that;
- from rules 10 on, a GROSS factor must also look like a unit. Children are a seventh as old as adults, but
  their ages do not vary a seventh as much; and sites' skewed counts may differ by any factor;
- a variable that lies FAR out without either shows another operating point. At such a member, factors up to
  IMPLAUSIBLE stay in use: a pump may vibrate ten times as much as another;
- no factor moves a median of 0. Such a variable counts as missing if its upper quartile is twice GROSS times
  the value one scale above the centre; from rules 10 on, a skewed one only beyond FARTHEST_COUNT.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Texts
from ledgerfed.data.modalities.reading.other_names import toml_key
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.display.notes import Note, Weight, decisive
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.protocol.versions import CohortRules
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES, standardised
from ledgerfed.tasks.risk.model.data_checks.checks import (
    FAR,
    FEWEST_UNITS,
    Variable,
    leading,
    off_by_a_factor,
    usual,
)
from ledgerfed.tasks.risk.model.data_checks.conversions import TEMPERATURES, Conversion, conversions_of
from ledgerfed.tasks.risk.model.data_checks.faults import UNIT_IN_USE

AS_MISSING: Final = "Until then it counts as missing here"
GROSS: Final = 5.0
IMPLAUSIBLE: Final = 30.0
FARTHEST_COUNT: Final = 5.0
"""A skewed variable whose median is more scales out has hardly a value within the model's limit of four."""
WITNESSES: Final = 2
"""So many variables that merely lie apart, for each that is off, show another operating point."""
CLOSER: Final = 10.0
"""A median is that of another temperature scale if the conversion brings it so many times nearer."""
HOTTEST: Final = 1000.0
"""Beyond it the offsets hardly count, and any factor near 1.8 would look like a temperature."""
LARGEST_NAMED: Final = 1000.0
"""Beyond it in both units, a name hardly means the quantity of its conversion: a `weight` is a survey's."""
LEAST_FACTOR: Final = 1.2
"""A smaller factor raises no suspicion."""
APART: Final = 1.5
"""So many scales from the centre, a median is suspected if the spread differs by the same factor."""
FAR_APART: Final = 2.25
"""From here on it is suspected whatever the spread; beside a public range, from FAR on."""
_SAME: Final = 1.3
"""Up to this ratio, two sites' spreads are alike."""
_ERRORS: Final = 3.0
"""The standard errors by which a median must lie beyond that."""
_MEDIAN_ERROR: Final = 1.25
"""The standard error of the median of normal values, over that of their mean."""
_ALIKE: Final = 2
"""After a conversion, a spread or a median within this factor of the federation's is like it."""
_LEAST_DISTANCE: Final = 0.5
"""A converted median that is nearer to the centre, in scales, counts as so near."""


class _Placement(NamedTuple):
    """Where values lie, in the federation's scales.

    Attributes:
        distance: that of their median from the centre.
        spread: half the range of their middle 68 %, which for normal values is the standard deviation.
    """

    distance: float
    spread: float


@dataclass(frozen=True, eq=False)
class VariableValues:
    """The values of a measured variable at one member.

    Attributes:
        variable: the names of its modality and of itself.
        column: the federation's units of it.
        values: the known values [n].
        units: from how many subjects they come; 0 if these were not counted.
    """

    variable: Variable
    column: Column
    values: Floats
    units: int

    @property
    def modality(self) -> str:
        """The name of the variable's modality."""
        return self.variable[0]

    @property
    def name(self) -> str:
        """The variable's own name."""
        return self.variable[1]

    @cached_property
    def median(self) -> float:
        """The median of the values."""
        return float(quantiles(self.values, 0.5)[0])

    @property
    def factor(self) -> float:
        """The median over the federation's centre; 1 if that is zero."""
        expected = usual(self.column)
        return self.median / expected if expected else 1.0

    @cached_property
    def is_off(self) -> bool:
        """Whether the median is off by a factor of two, and far from the centre."""
        return off_by_a_factor(self.column, self.values) is not None

    @cached_property
    def may_be_off(self) -> bool:
        """Whether it is off, or would be if a public range were the exact centre and scale."""
        return self.is_off or off_by_a_factor(replace(self.column, coarse=False), self.values) is not None

    @cached_property
    def nearer_as_temperature(self) -> float:
        """How many times nearer to the centre the best of TEMPERATURES brings the median."""
        if abs(self.median) > HOTTEST:
            return 1.0
        distance = self.locate().distance
        nearest = min(self.locate(scale.factor, scale.offset).distance for scale in TEMPERATURES)
        return distance / max(1.0, nearest)

    @cached_property
    def conversion(self) -> Conversion | None:
        """The first conversion that makes values which lie apart look like the federation's."""
        if self.locate().distance <= APART:
            return None
        return next(filter(self._fits_conversion, conversions_of(self.name)), None)

    def _fits_conversion(self, conversion: Conversion) -> bool:
        distance, spread = self.locate(conversion.factor, conversion.offset)
        slack = 2 if self.column.coarse else 1  # the scale of a range is right only within a factor of two
        has_like_spread = 1 / (_ALIKE * slack) < spread < _ALIKE * slack

        if conversion.offset:  # a temperature
            if abs(self.median) > HOTTEST:
                return False
            is_nearer = self.locate().distance > CLOSER * max(_LEAST_DISTANCE, distance)
            looks_alike = has_like_spread and distance < FAR
            return is_nearer and (conversion.is_named or looks_alike)

        # Some factor fits any two medians, so one that the name does not speak for must fit more closely.
        tolerance = _ALIKE if conversion.is_named else _SAME
        remaining_factor = self.factor * conversion.factor
        return has_like_spread and distance < APART and 1 / tolerance < remaining_factor < tolerance

    @cached_property
    def is_off_above_zeros(self) -> bool:
        """Whether the median is 0, and a quarter of the values are far too large."""
        if self.median != 0:
            return False
        quartile = np.quantile(self.values, [0.75])
        return bool(quartile[0] > 0 and standardised(self.column, quartile / (2 * GROSS))[0] > 1)

    def exceeds(self, factor: float) -> bool:
        """Return whether the median is off by this factor; by twice that, if it only may be off."""
        if not self.is_off:
            factor *= 2
        return self.may_be_off and not 1 / factor < self.factor < factor

    def locate(self, factor: float = 1.0, offset: float = 0.0) -> _Placement:
        """Return where the values lie after a conversion; by default, as they are."""
        converted = standardised(self.column, self.values * factor + offset)
        low, median, high = quantiles(converted, 0.16, 0.5, 0.84)
        return _Placement(distance=float(abs(median)), spread=float(high - low) / 2)


def measured_variables(
    basis: RiskBasis, encoded: Mapping[str, Encoded], units: Texts | None = None
) -> list[VariableValues]:
    """Return each measured variable that has enough values; `units` [n] are those of the cases."""
    return levels_among(basis.columns, encoded, units)


def levels_among(
    offered: Sequence[Column], encoded: Mapping[str, Encoded], units: Texts | None = None
) -> list[VariableValues]:
    """Return the `levels` for columns that are no basis yet."""
    columns = {
        (column.modality, column.feature): column for column in offered if column.shape is Shape.LINEAR
    }
    measured = []
    for name, modality in encoded.items():
        for position, feature in leading(modality):
            column = columns.get((name, feature.name))
            known = ~np.isnan(modality.values[:, position])
            if column is None or known.sum() < FEWEST_VALUES:
                continue
            level = VariableValues(
                variable=(name, feature.variable),
                column=column,
                values=modality.values[known, position],
                units=0 if units is None else len({*units[known]}),
            )
            measured.append(level)
    return measured


def counted_as_missing(found: Sequence[VariableValues], rules: CohortRules) -> list[VariableValues]:
    """Return those of a member's variables that it does not train on, under its federation's rules."""
    if not rules.fits_unlike_members:
        if rules.fits_unlike_sites:
            return in_wrong_units(found)
        return [level for level in found if level.is_off]

    # A variable that lies far out, and that no unit explains, shows another operating point.
    runs_elsewhere = any(
        level.locate().distance > FAR and level.conversion is None and not level.exceeds(GROSS)
        for level in found
    )
    largest_factor = IMPLAUSIBLE if runs_elsewhere else GROSS

    def is_missing(level: VariableValues) -> bool:
        if _has_known_unit(level):
            return True
        is_far_off = level.exceeds(largest_factor) or level.is_off_above_zeros
        if is_far_off and rules.keeps_other_populations:
            return not _may_be_other_population(level)
        return is_far_off

    return [level for level in found if is_missing(level)]


def _may_be_other_population(level: VariableValues) -> bool:
    """Return whether values that are off by a factor are no multiple of the federation's, or need not be."""
    is_skewed = level.column.log_shift is not None
    if is_skewed and level.is_off_above_zeros:
        quartile = np.quantile(level.values, [0.75])
        return bool(standardised(level.column, quartile)[0] <= FARTHEST_COUNT)
    if level.conversion is not None or level.factor <= 0:
        return False
    distance, spread = level.locate()
    if is_skewed:  # a factor leaves the spread of logarithms as it is
        return distance <= FARTHEST_COUNT
    if spread > FARTHEST_COUNT:  # as from two units in one column; the model would cut most values
        return False
    # Another unit moves the spread by the same factor as the median.
    converted_spread = level.locate(1 / level.factor).spread
    is_constant = converted_spread == 0
    has_like_spread = 1 / _ALIKE < converted_spread < _ALIKE
    return not is_constant and not has_like_spread


def _has_known_unit(level: VariableValues) -> bool:
    """Return whether a variable is off, and a temperature scale or a unit of its own quantity explains it."""
    if not level.may_be_off:
        return False
    conversion = level.conversion
    return conversion is not None and (conversion.is_named or conversion in TEMPERATURES)


def in_wrong_units(measured: Sequence[VariableValues]) -> list[VariableValues]:
    """Return the variables that a prediction asks about, and that count as missing under rules 8.

    They are off by GROSS, or CLOSER times nearer as a temperature. Or their spread is off like their median,
    unless WITNESSES others lie apart for each; these do not excuse one that is half as much nearer.
    """

    def lies_apart(level: VariableValues) -> bool:
        # The centre of a range is right only within half a scale.
        least_distance = APART + 0.5 if level.column.coarse else APART
        return not level.is_off and level.locate().distance > least_distance

    off = [level for level in measured if level.is_off]
    witnesses = sum(map(lies_apart, measured)) if off else 0
    runs_elsewhere = witnesses >= WITNESSES * len(off)

    def is_wrong(level: VariableValues) -> bool:
        if level.exceeds(GROSS):
            return True
        if not level.is_off:
            return False
        nearer = level.nearer_as_temperature
        if nearer > CLOSER:
            return True
        if not _is_scaled(level):
            return False
        return not runs_elsewhere or nearer > CLOSER / 2

    return [level for level in measured if level.may_be_off and is_wrong(level)]


def is_suspected(one: VariableValues) -> bool:
    """Return whether a member should say if a variable has the federation's unit."""
    if one.may_be_off or one.is_off_above_zeros:
        return True
    if _has_small_factor(one):
        return True
    return one.units >= FEWEST_UNITS and one.conversion is not None


def unit_notes(
    suspects: Sequence[VariableValues], origins: Mapping[str, str], meanwhile: str = ""
) -> Iterator[str]:
    """Yield a line for each table that names all its suspects, the remedies, and what happens `meanwhile`."""
    by_table = defaultdict[str, list[VariableValues]](list)
    for level in suspects:
        if level.values.any():
            by_table[level.modality].append(level)
        else:
            zeros = _describe_zeros(level, is_missing=meanwhile == AS_MISSING)
            yield decisive(f"{origins[level.modality]}: {zeros}", "only zeros")

    for name, (first, *others) in by_table.items():
        sentences = [_describe_suspect(first, origins[name])]
        if meanwhile:
            sentences.append(meanwhile)
        if others:
            medians = (
                f"{level.name!r} ({level.median:.3g} for {usual(level.column):.3g})" for level in others
            )
            sentences.append(f"The same holds for {', '.join(medians)}")
        yield decisive(". ".join(sentences), "other units")


def unit_fault(level: VariableValues, origin: str) -> Note | None:
    """Return the finding on a suspect that is in use, if a conversion of its own quantity fits it."""
    if level.conversion is None or not level.conversion.is_named:
        return None
    if min(level.median, usual(level.column)) > LARGEST_NAMED:
        return None
    return Note(_describe_suspect(level, origin), UNIT_IN_USE, Weight.DECISIVE, about=level.name)


def _describe_suspect(level: VariableValues, origin: str) -> str:
    return (
        f"{origin}: {level.name!r} has a median of {level.median:.4g}, and the federation "
        f"expects about {usual(level.column):.4g}; {_suggest_remedy(level)}. If it has the federation's "
        f"unit, write {toml_key(level.name)} = {{unit_confirmed = true}} there"
    )


def _describe_zeros(level: VariableValues, *, is_missing: bool) -> str:
    """Return the line for a variable that no unit explains: some sites write 0 for what they lack."""
    name = level.name
    if not is_missing:
        return f"all values of {name!r} are 0; if it was not measured, leave its cells empty"
    return (
        f"all values of {name!r} are 0; they count as missing. If they are measured, write "
        f"{toml_key(name)} = {{unit_confirmed = true}} in the column settings"
    )


def _suggest_remedy(level: VariableValues) -> str:
    key = toml_key(level.name)
    if level.is_off_above_zeros:
        quartile = np.quantile(level.values, 0.75)
        return f"its upper quartile is {quartile:.4g}, so convert it in the column settings"
    if level.median == 0:
        return f"if 0 means not measured, write {key} = {{missing = [0]}} in the column settings"
    conversion = level.conversion
    if conversion is None:
        return "convert it in the column settings if it has another unit"
    return f"convert it in the column settings by {key} = {conversion.setting} if {conversion.condition}"


def _is_scaled(level: VariableValues) -> bool:
    """Return whether the spread is off by about the median's factor. That of logarithms cannot tell."""
    spread = level.locate().spread
    if level.column.log_shift is not None or spread <= 0 or level.factor == 1:
        return True
    # "About" is from the factor's square root to its square.
    exponent = np.log(spread) / np.log(level.factor)
    return bool(1 / 2 <= exponent <= 2)


def _has_small_factor(level: VariableValues) -> bool:
    """Return whether values look like the federation's times a factor, which may be below two."""
    if level.units < FEWEST_UNITS:
        return False
    if level.factor <= 0 or 1 / LEAST_FACTOR < level.factor < LEAST_FACTOR:
        return False
    if len(np.unique(level.values)) < FEWEST_VALUES:
        return False

    # Only the distance that chance does not explain counts.
    distance, spread = level.locate()
    distance -= _ERRORS * _MEDIAN_ERROR * spread / float(np.sqrt(level.units))
    if level.column.coarse:
        return distance > FAR
    if distance > FAR_APART:
        return True

    # Nearer to the centre, the spread must speak for the factor too.
    if level.column.log_shift is not None:  # a factor leaves the spread of logarithms as it is
        return distance > APART and 1 / APART < spread < APART
    converted_spread = level.locate(1 / level.factor).spread
    fits_better = spread > 0 and abs(np.log(converted_spread)) < max(abs(np.log(spread)), np.log(_SAME))
    return distance > APART and bool(fits_better)
