"""Asks a member about variables that may be in other units, and decides which count as missing meanwhile.

Rules:
- a variable is suspected if its median is off by a factor, and too far away for other patients. Most stay in
  use, since the member may run at another operating point;
- a note suggests a conversion only if it exists (`conversions`), and fits the values;
- one that is off by a factor of two (`checks.off_by_a_factor`) counts as missing if a conversion of its own
  quantity fits, or if the factor is GROSS. Where a public range leaves it open whether it is off, the factor
  must be twice that;
- from rules 10 on, a GROSS factor must also look like a unit. Children are a seventh as old as adults, but
  their ages do not vary a seventh as much; and sites' skewed counts may differ by any factor;
- a variable that lies FAR out without either shows another operating point. At such a member, factors up to
  IMPLAUSIBLE stay in use: a pump may vibrate ten times as much as another;
- no factor moves a median of 0. Such a variable counts as missing if its upper quartile is twice GROSS times
  the value one scale above the centre; from rules 10 on, a skewed one only beyond FARTHEST_COUNT.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Texts
from ledgerfed.data.modalities.other_names import toml_key
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.display.notes import decisive
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.protocol.versions import Rules
from ledgerfed.tasks.risk.model.checks import FAR, FEWEST_UNITS, Variable, leading, off_by_a_factor, usual
from ledgerfed.tasks.risk.model.conversions import TEMPERATURES, Conversion, conversions_of
from ledgerfed.tasks.risk.model.units import FEWEST_VALUES, standardised

AS_MISSING: Final = "Until then it counts as missing here"
GROSS: Final = 5.0
IMPLAUSIBLE: Final = 30.0
FARTHEST_COUNT: Final = 5.0
"""A skewed variable whose median is more scales out has hardly a value within the model's limit of four."""
WITNESSES: Final = 2
CLOSER: Final = 10.0
HOTTEST: Final = 1000.0
"""Beyond it the offsets hardly count, and any factor near 1.8 would look like a temperature."""
LEAST_FACTOR: Final = 1.2
APART: Final = 1.5
"""So many scales from the centre, a median is suspected if the spread differs by the same factor."""
FAR_APART: Final = 2.25
"""From here on it is suspected whatever the spread; beside a public range, from FAR on."""
_SAME: Final = 1.3
"""Up to this ratio, two sites' spreads are alike."""
_ERRORS: Final = 3.0
"""The standard errors by which a median must lie beyond that."""


@dataclass(frozen=True, eq=False)
class Level:
    """The known `values` [n] of a variable at one member, from so many `units`, with their shared column."""

    variable: Variable
    column: Column
    values: Floats
    units: int

    @cached_property
    def median(self) -> float:
        """The median of the values."""
        return float(quantiles(self.values, 0.5)[0])

    @property
    def factor(self) -> float:
        """The median over the federation's centre; 1 if that is zero."""
        return self.median / expected if (expected := usual(self.column)) else 1.0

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
        return self.placed()[0] / max(1.0, min(self.placed(t.factor, t.offset)[0] for t in TEMPERATURES))

    @cached_property
    def conversion(self) -> Conversion | None:
        """The first conversion that makes values which lie apart look like the federation's."""
        if self.placed()[0] <= APART:
            return None
        return next(filter(self._fits, conversions_of(self.variable[1])), None)

    def _fits(self, conversion: Conversion) -> bool:
        distance, spread = self.placed(conversion.factor, conversion.offset)
        slack = 2 if self.column.coarse else 1
        has_like_spread = 1 / (2 * slack) < spread < 2 * slack
        if conversion.offset:
            is_nearer = abs(self.median) <= HOTTEST and self.placed()[0] > CLOSER * max(1 / 2, distance)
            return is_nearer and (conversion.is_named or (has_like_spread and distance < FAR))
        most = 2 if conversion.is_named else _SAME
        return has_like_spread and distance < APART and 1 / most < self.factor * conversion.factor < most

    @cached_property
    def is_off_above_zeros(self) -> bool:
        """Whether the median is 0, and a quarter of the values are far too large."""
        if self.median or not (quartile := np.quantile(self.values, [0.75]))[0] > 0:
            return False
        return bool(standardised(self.column, quartile / (2 * GROSS))[0] > 1)

    def exceeds(self, factor: float) -> bool:
        """Return whether the median is off by this factor; by twice that, if it only may be off."""
        factor *= 1 if self.is_off else 2
        return self.may_be_off and not 1 / factor < self.factor < factor

    def placed(self, factor: float = 1.0, offset: float = 0.0) -> tuple[float, float]:
        """Return the median's distance from the centre, and the spread, in scales after a conversion."""
        converted = standardised(self.column, self.values * factor + offset)
        low, median, high = quantiles(converted, 0.16, 0.5, 0.84)
        return float(abs(median)), float(high - low) / 2


def levels(basis: RiskBasis, encoded: Mapping[str, Encoded], units: Texts | None = None) -> list[Level]:
    """Return each measured variable that has enough values; `units` [n] are those of the cases."""
    return levels_among(basis.columns, encoded, units)


def levels_among(
    offered: Sequence[Column], encoded: Mapping[str, Encoded], units: Texts | None = None
) -> list[Level]:
    """Return the `levels` for columns that are no basis yet."""
    columns = {(c.modality, c.feature): c for c in offered if c.shape is Shape.LINEAR}
    found = []
    for name, modality in encoded.items():
        for k, feature in leading(modality):
            column, known = columns.get((name, feature.name)), ~np.isnan(modality.values[:, k])
            if column is not None and known.sum() >= FEWEST_VALUES:
                behind = 0 if units is None else len({*units[known]})
                found.append(Level((name, feature.variable), column, modality.values[known, k], behind))
    return found


def counted_as_missing(found: Sequence[Level], rules: Rules) -> list[Level]:
    """Return those of a member's variables that it does not train on, under its federation's rules."""
    if not rules.fits_unlike_members:
        return in_wrong_units(found) if rules.fits_unlike_sites else [one for one in found if one.is_off]
    has_moved = any(one.placed()[0] > FAR and not (one.conversion or one.exceeds(GROSS)) for one in found)
    most = IMPLAUSIBLE if has_moved else GROSS

    def is_missing(level: Level) -> bool:
        if _has_known_unit(level):
            return True
        if not (level.exceeds(most) or level.is_off_above_zeros):
            return False
        return not (rules.keeps_other_populations and _may_be_other_population(level))

    return [level for level in found if is_missing(level)]


def _may_be_other_population(level: Level) -> bool:
    """Return whether values that are off by a factor are no multiple of the federation's, or need not be."""
    is_skewed = level.column.log_shift is not None
    if is_skewed and level.is_off_above_zeros:
        return bool(standardised(level.column, np.quantile(level.values, [0.75]))[0] <= FARTHEST_COUNT)
    if level.conversion or level.factor <= 0:
        return False
    if is_skewed:  # a factor leaves the spread of logarithms as it is
        return level.placed()[0] <= FARTHEST_COUNT
    if level.placed()[1] > FARTHEST_COUNT:  # as from two units in one column; the model would cut most values
        return False
    converted_spread = level.placed(1 / level.factor)[1]
    is_constant = converted_spread == 0
    return not is_constant and not 1 / 2 < converted_spread < 2


def _has_known_unit(level: Level) -> bool:
    """Return whether a variable is off, and a temperature scale or a unit of its own quantity explains it."""
    if not level.may_be_off:
        return False
    conversion = level.conversion
    return conversion is not None and (conversion.is_named or conversion in TEMPERATURES)


def in_wrong_units(found: Sequence[Level]) -> list[Level]:
    """Return the variables that a prediction asks about, and that count as missing under rules 8.

    They are off by GROSS, or CLOSER times nearer as a temperature. Or their spread is off like their median,
    unless WITNESSES others lie apart for each; these do not excuse one that is half as much nearer.
    """
    off = [one for one in found if one.is_off]
    apart = sum(one.placed()[0] > APART + one.column.coarse / 2 for one in found if off and not one.is_off)
    has_moved = apart >= WITNESSES * len(off)

    def is_wrong(one: Level) -> bool:
        if one.exceeds(GROSS):
            return True
        nearer = one.nearer_as_temperature
        return one.is_off and (
            nearer > CLOSER or (_is_scaled(one) and (not has_moved or nearer > CLOSER / 2))
        )

    return [one for one in found if one.may_be_off and is_wrong(one)]


def is_suspected(one: Level) -> bool:
    """Return whether a member should say if a variable has the federation's unit."""
    if one.may_be_off or one.is_off_above_zeros:
        return True
    return _has_small_factor(one) or (one.units >= FEWEST_UNITS and bool(one.conversion))


def questions(suspects: Sequence[Level], origins: Mapping[str, str], meanwhile: str = "") -> Iterator[str]:
    """Yield a line for each table that names all its suspects, the remedies, and what happens `meanwhile`."""
    by_table = defaultdict[str, list[Level]](list)
    for one in suspects:
        if one.values.any():
            by_table[one.variable[0]].append(one)
        else:
            zeros = _only_zeros(one, is_missing=meanwhile == AS_MISSING)
            yield decisive(f"{origins[one.variable[0]]}: {zeros}", "only zeros")
    for name, (first, *others) in by_table.items():
        key = toml_key(first.variable[1])
        line = (
            f"{origins[name]}: {first.variable[1]!r} has a median of {first.median:.4g}, and the federation "
            f"expects about {usual(first.column):.4g}; {_remedy(first)}. If it has the federation's unit, "
            f"write {key} = {{unit_confirmed = true}} there"
        )
        more = ", ".join(
            f"{one.variable[1]!r} ({one.median:.3g} for {usual(one.column):.3g})" for one in others
        )
        sentences = filter(None, (line, meanwhile, more and f"The same holds for {more}"))
        yield decisive(". ".join(sentences), "other units")


def _only_zeros(one: Level, *, is_missing: bool) -> str:
    """Return the line for a variable that no unit explains: some sites write 0 for what they lack."""
    name = one.variable[1]
    if not is_missing:
        return f"all values of {name!r} are 0; if it was not measured, leave its cells empty"
    return (
        f"all values of {name!r} are 0; they count as missing. If they are measured, write "
        f"{toml_key(name)} = {{unit_confirmed = true}} in the column settings"
    )


def _remedy(one: Level) -> str:
    key = toml_key(one.variable[1])
    if one.is_off_above_zeros:
        quartile = np.quantile(one.values, 0.75)
        return f"its upper quartile is {quartile:.4g}, so convert it in the column settings"
    if one.median == 0:
        return f"if 0 means not measured, write {key} = {{missing = [0]}} in the column settings"
    if (found := one.conversion) is None:
        return "convert it in the column settings if it has another unit"
    return f"convert it in the column settings by {key} = {found.setting} if {found.condition}"


def _is_scaled(one: Level) -> bool:
    """Return whether the spread is off by about the median's factor. That of logarithms cannot tell."""
    spread = one.placed()[1]
    if one.column.log_shift is not None or spread <= 0 or one.factor == 1:
        return True
    return bool(1 / 2 <= np.log(spread) / np.log(one.factor) <= 2)


def _has_small_factor(one: Level) -> bool:
    """Return whether values look like the federation's times a factor, which may be below two."""
    if one.units < FEWEST_UNITS or one.factor <= 0 or 1 / LEAST_FACTOR < one.factor < LEAST_FACTOR:
        return False
    if len(np.unique(one.values)) < FEWEST_VALUES:
        return False
    distance, spread = one.placed()
    distance -= _ERRORS * 1.25 * spread / float(np.sqrt(one.units))
    if one.column.coarse or distance > FAR_APART:
        return distance > (FAR if one.column.coarse else FAR_APART)
    if one.column.log_shift is not None:  # a factor leaves the spread of logarithms as it is
        return distance > APART and 1 / APART < spread < APART
    after = one.placed(1 / one.factor)[1]
    fits_better = spread > 0 and abs(np.log(after)) < max(abs(np.log(spread)), np.log(_SAME))
    return distance > APART and bool(fits_better)
