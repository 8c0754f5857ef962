"""Asks a member about variables that may be in other units, and decides which count as missing meanwhile.

Rules:
- a variable is suspected if its median is off by a factor, and too far away for other patients. Most stay in
  use, since the member may run at another operating point;
- one that is off by a factor of two (`checks.off_by_a_factor`) counts as missing if the factor is GROSS, or
  if another temperature scale brings its median CLOSER times nearer to the centre. Where a public range
  leaves it open whether it is off, the factor must be twice GROSS;
- it also counts as missing if its spread is off by a like factor, unless WITNESSES other variables lie apart
  for each one that is off: another unit moves one variable, and another operating point many. They do not
  excuse a median that another temperature scale brings half as much nearer.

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
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk_basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.checks import FAR, FEWEST_UNITS, Variable, leading, off_by_a_factor, usual
from ledgerfed.tasks.risk.model.units import FEWEST_VALUES, standardised

AS_MISSING: Final = "Until then it counts as missing here"
GROSS: Final = 5.0
WITNESSES: Final = 2
CLOSER: Final = 10.0
TEMPERATURES: Final = ((1 / 1.8, -32 / 1.8), (1.8, 32.0), (1.0, -273.15), (1.0, 273.15))
"""The factors and offsets between degrees Celsius and degrees Fahrenheit or kelvins."""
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
        return float(np.median(self.values))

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
    def as_temperature(self) -> tuple[float, float, float]:
        """How many times nearer the best of TEMPERATURES brings the median, with its factor and offset."""
        if abs(self.median) > HOTTEST:
            return 1.0, 1.0, 0.0
        return max((self.placed()[0] / max(1.0, self.placed(*one)[0]), *one) for one in TEMPERATURES)

    def placed(self, factor: float = 1.0, offset: float = 0.0) -> tuple[float, float]:
        """Return the median's distance from the centre, and the spread, in scales after a conversion."""
        converted = standardised(self.column, self.values * factor + offset)
        low, median, high = np.quantile(converted, [0.16, 0.5, 0.84])
        return float(abs(median)), float(high - low) / 2


def levels(basis: RiskBasis, encoded: Mapping[str, Encoded], units: Texts | None = None) -> list[Level]:
    """Return each measured variable that has enough values; `units` [n] are those of the cases."""
    columns = {(c.modality, c.feature): c for c in basis.columns if c.shape is Shape.LINEAR}
    found = []
    for name, modality in encoded.items():
        for k, feature in leading(modality):
            column, known = columns.get((name, feature.name)), ~np.isnan(modality.values[:, k])
            if column is not None and known.sum() >= FEWEST_VALUES:
                behind = 0 if units is None else len({*units[known]})
                found.append(Level((name, feature.variable), column, modality.values[known, k], behind))
    return found


def in_wrong_units(found: Sequence[Level]) -> list[Level]:
    """Return those of a member's variables that another unit explains, and no operating point."""
    off = [one for one in found if one.is_off]
    apart = sum(one.placed()[0] > APART + one.column.coarse / 2 for one in found if off and not one.is_off)
    has_moved = apart >= WITNESSES * len(off)

    def is_wrong(one: Level) -> bool:
        gross = GROSS if one.is_off else 2 * GROSS
        if not 1 / gross < one.factor < gross:
            return True
        nearer = one.as_temperature[0]
        return one.is_off and (
            nearer > CLOSER or (_is_scaled(one) and (not has_moved or nearer > CLOSER / 2))
        )

    return [one for one in found if one.may_be_off and is_wrong(one)]


def is_suspected(one: Level) -> bool:
    """Return whether a member should say if a variable has the federation's unit."""
    return one.may_be_off or _has_small_factor(one)


def questions(suspects: Sequence[Level], origins: Mapping[str, str], meanwhile: str = "") -> Iterator[str]:
    """Yield a line for each table that names all its suspects, the remedies, and what happens `meanwhile`."""
    by_table = defaultdict[str, list[Level]](list)
    for one in suspects:
        if one.values.any():
            by_table[one.variable[0]].append(one)
        else:
            yield f"{origins[one.variable[0]]}: {_only_zeros(one, is_missing=meanwhile == AS_MISSING)}"
    for name, (first, *others) in by_table.items():
        key = toml_key(first.variable[1])
        line = (
            f"{origins[name]}: {first.variable[1]!r} has a median of {first.median:.4g}, and the federation "
            f"expects about {usual(first.column):.4g}; convert it in the column settings"
            f"{_conversion(first)}, or if it has the federation's unit, write {key} = "
            "{unit_confirmed = true} there"
        )
        more = ", ".join(
            f"{one.variable[1]!r} ({one.median:.3g} for {usual(one.column):.3g})" for one in others
        )
        yield ". ".join(filter(None, (line, meanwhile, more and f"The same holds for {more}")))


def _only_zeros(one: Level, *, is_missing: bool) -> str:
    """Return the line for a variable that no unit explains: some sites write 0 for what they lack."""
    name = one.variable[1]
    if not is_missing:
        return f"all values of {name!r} are 0; if it was not measured, leave its cells empty"
    return (
        f"all values of {name!r} are 0; they count as missing. If they are measured, write "
        f"{toml_key(name)} = {{unit_confirmed = true}} in the column settings"
    )


def _conversion(one: Level) -> str:
    key = toml_key(one.variable[1])
    nearer, factor, offset = one.as_temperature
    if one.median == 0:
        return f", if 0 means not measured by {key} = {{missing = [0]}}"
    if nearer > CLOSER / 2:
        return f", if it is a temperature by {key} = {{factor = {factor:.5g}, offset = {offset:.5g}}}"
    if one.factor <= 0:
        return ""
    return f" by {key} = {{factor = F}}, with the units' exact F, here about {1 / one.factor:.2g}"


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
