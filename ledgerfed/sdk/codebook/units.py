"""Converts between units of the same quantity.

Rules:
- only the units below are known. Mass and molar concentrations are different quantities, since the factor
  between them depends on the substance;
- a year has 365.25 days, and a month a twelfth of that, as in UCUM (`a_j`, `mo_j`);
- two spellings that differ only in spaces, or in how micro and litre are written, are the same unit.
"""

from __future__ import annotations

import re
import unicodedata
from dataclasses import dataclass
from fractions import Fraction
from typing import Final

_YEAR: Final = Fraction("365.25")
_SIZES: Final[dict[str, dict[str, Fraction | int]]] = {
    "time": {
        "seconds second sec s": Fraction(1, 86_400),
        "minutes minute mins min": Fraction(1, 1_440),
        "hours hour hrs hr h": Fraction(1, 24),
        "days day d": 1,
        "weeks week wks wk": 7,
        "months month mo": _YEAR / 12,
        "years year yrs yr": _YEAR,
    },
    "mass": {
        "mg": Fraction(1, 1_000),
        "g gram grams": 1,
        "kg kilogram kilograms": 1_000,
        "lb lbs pound pounds": Fraction("453.59237"),
    },
    "length": {
        "mm": 1,
        "cm": 10,
        "m metre metres meter meters": 1_000,
        "inches inch in": Fraction("25.4"),
    },
    "volume": {"mL": 1, "dL": 100, "L litre litres liter liters": 1_000},
    "pressure": {"mmHg": Fraction("133.322387415"), "kPa": 1_000},
    "temperature": {"°C degC celsius": 1, "°F degF fahrenheit": Fraction(5, 9)},
    "mass concentration": {
        "ng/L pg/mL": Fraction(1, 1_000),
        "µg/L ng/mL": 1,
        "µg/dL": 10,
        "mg/L µg/mL": 1_000,
        "mg/dL": 10_000,
        "g/L mg/mL": 1_000_000,
        "g/dL": 10_000_000,
    },
    "molar concentration": {"pmol/L": Fraction(1, 1_000), "nmol/L": 1, "µmol/L": 1_000, "mmol/L": 1_000_000},
}
"""For each quantity, the spellings of a unit with its size; the first spelling is the usual one."""
_FREEZING: Final = 32
"""Degrees Fahrenheit at 0 °C."""
_IN_NAMES: Final = ("hours", "days", "weeks", "months", "years", "kg", "lb", "cm", "mm")
"""A column that ends in one of these says its unit; `min` or `m` may mean something else there."""
_SYMBOL_LETTERS: Final = 4
"""Beyond so many letters a spelling is a word, whose case does not matter."""
_DIGITS: Final = 12

USUAL_UNITS: Final = tuple(spellings.split()[0] for sizes in _SIZES.values() for spellings in sizes)


@dataclass(frozen=True, slots=True)
class Conversion:
    """A number becomes `factor` times itself, plus `offset`."""

    factor: float = 1.0
    offset: float = 0.0


@dataclass(frozen=True, slots=True)
class _Unit:
    quantity: str
    size: Fraction
    zero: int


def find_conversion(own: str, wanted: str) -> Conversion | None:
    """Return how numbers in the `own` unit get the `wanted` one; None if that is not known."""
    if _plain(own) == _plain(wanted):
        return Conversion()
    source, target = _find_unit(own), _find_unit(wanted)
    if source is None or target is None or source.quantity != target.quantity:
        return None
    factor = source.size / target.size
    return Conversion(float(factor), round(float(target.zero - source.zero * factor), _DIGITS))


def unit_in_name(name: str) -> str:
    """Return the unit in which a column's name ends, as in `follow_up_days`; nothing if it has none."""
    *others, last = re.findall(r"[^\W_]+", name.lower()) or [""]
    is_rate = "per" in others or "pack" in others
    return last if last in _IN_NAMES and not is_rate else ""


def _find_unit(text: str) -> _Unit | None:
    for quantity, sizes in _SIZES.items():
        for spellings, size in sizes.items():
            if _plain(text) in map(_plain, spellings.split()):
                return _Unit(quantity, Fraction(size), _FREEZING if spellings.startswith("°F") else 0)
    return None


def _plain(unit: str) -> str:
    """Return a unit without what does not tell it from another; G/L is not g/L, and mM is not mm."""
    text = unicodedata.normalize("NFKC", unit).replace(" ", "")
    text = re.sub(r"^(?:μ|mc)(?=g|mol)", "u", text)
    text = re.sub(r"(^|/)([dm]?)l$", r"\1\2L", text)
    is_word = text.isalpha() and len(text) >= _SYMBOL_LETTERS
    return text.lower() if is_word else text
