"""Tells whether a column of units gives the values of another in unlike units, such as kg and lb."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.tables.layout.headings import has_word, words_of

UNIT: Final = r"\w*(units?|uom|einheit)|unite|unidad|\w\w(or|st)resu"
_CLEARLY: Final = 1.5
"""The least ratio of two units where only the values can show that a column has units, and not wards."""
_AT_ALL: Final = 1.2
"""The same where the heading shows it; two spellings of one unit differ by less."""
_FEWEST_ROWS: Final = 3
_SYMBOL: Final = re.compile(r"[a-zµμ°%].*|.*[/%°].*|.{1,2}")


def differ_in_size(values: Floats, codes: Integers, *, are_units: bool = False) -> bool:
    """Return whether the values of two levels differ by a factor, and, unless they `are_units`, clearly."""
    by_level = (np.abs(values[codes == level]) for level in np.unique(codes))
    fewest = 1 if are_units else _FEWEST_ROWS
    sizes = [own[own > 0] for own in by_level if (own > 0).sum() >= fewest]
    if len(sizes) < 2:
        return False
    small, *_, large = sorted(sizes, key=np.median)
    ratio = np.median(large) / np.median(small)
    if are_units:
        return bool(ratio >= _AT_ALL)
    return bool(ratio >= _CLEARLY and np.quantile(small, 0.75) < np.quantile(large, 0.25))


def names_unit_of(heading: str, variable: str) -> bool:
    """Return whether a heading is that of a variable's unit, as `weight_unit` and CDISC's `AVALU` are."""
    if variable.isupper() and heading in (f"{variable}U", f"{variable.removesuffix('N')}U"):
        return True
    rest = {re.sub(r"(units?|uom|einheit)$", "", word) for word in words_of(heading)}
    return has_word(heading, UNIT) and not rest.isdisjoint(words_of(variable))


def may_be_units(heading: str, levels: Collection[str]) -> bool:
    """Return whether a column is headed as units, and its levels are spelled as units and not as wards."""
    return has_word(heading, UNIT) and all(map(_SYMBOL.fullmatch, levels))
