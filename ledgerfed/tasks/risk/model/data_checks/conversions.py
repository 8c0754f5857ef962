"""The conversions between units that a note may suggest.

Some factor fits any two medians. So a factor that belongs to one quantity is offered only for a variable
whose name has a word for that quantity.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Final

_OF_QUANTITIES: Final = (
    ("crea.*", "mg/dL", "µmol/L", 88.4),
    ("t?bili.*", "mg/dL", "µmol/L", 17.1),
    ("bun", "mg/dL", "mmol/L", 0.357),
    ("gluc.*", "mmol/L", "mg/dL", 18.016),
    ("chol.*|[hl]dl", "mmol/L", "mg/dL", 38.67),
    ("lactate", "mmol/L", "mg/dL", 9.008),
    ("hg?b|ha?emoglobin", "mmol/L", "g/dL", 1.611),
    ("pressure|[sd]?bp|map|pa?c?o", "kPa", "mmHg", 7.5006),
    ("pressure", "bar", "psi", 14.504),
    ("weight|mass", "kg", "pounds", 2.2046),
    ("height|length", "inches", "cm", 2.54),
    ("age", "years", "months", 12.0),
    ("age", "years", "days", 365.25),
)
"""Words of a name, two units, and how many of the second make one of the first."""


@dataclass(frozen=True, slots=True)
class Conversion:
    """How a member's values get the federation's unit: times `factor`, plus `offset`.

    Attributes:
        condition: when the conversion is right, in words.
        factor: what the values are multiplied by.
        offset: what is added then; only temperatures have one.
        is_named: whether it belongs to the quantity that the variable's name mentions.
    """

    condition: str
    factor: float
    offset: float = 0.0
    is_named: bool = False

    @property
    def setting(self) -> str:
        """The conversion as column settings spell it."""
        offset = f", offset = {self.offset:.5g}" if self.offset else ""
        return f"{{factor = {self.factor:.5g}{offset}}}"


TEMPERATURES: Final = (
    Conversion("it is a temperature in °F for °C", 1 / 1.8, -32 / 1.8),
    Conversion("it is a temperature in °C for °F", 1.8, 32.0),
    Conversion("it is a temperature in K for °C", 1.0, -273.15),
    Conversion("it is a temperature in °C for K", 1.0, 273.15),
)


def conversions_of(name: str) -> Iterator[Conversion]:
    """Yield the conversions that a variable of this name may need."""
    words = re.findall("[a-z]+", name.casefold())
    for pattern, unit, other_unit, factor in _OF_QUANTITIES:
        if any(re.fullmatch(pattern, word) for word in words):
            yield Conversion(f"it is in {unit} for {other_unit}", factor, is_named=True)
            yield Conversion(f"it is in {other_unit} for {unit}", 1 / factor, is_named=True)
    is_temperature = any(word.startswith(("temp", "therm")) for word in words)
    for conversion in TEMPERATURES:
        yield replace(conversion, is_named=is_temperature)
    for factor in (10, 100, 1000, 1_000_000):
        yield Conversion(f"its unit is {factor:,} times the federation's", factor)
        yield Conversion(f"its unit is 1/{factor:,} of the federation's", 1 / factor)
    for factor in (60, 1 / 60):
        yield Conversion("it is a rate or a duration with another unit of time", factor)
