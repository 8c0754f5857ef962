"""The codebook of a simulation: ranges and levels from the pooled frame, where `columns=` gives none.

Real nodes copy theirs from the study's protocol, since nobody has the pooled rows.

Rules:
- text, truth values and categories have levels: in a categorical's own order, and else sorted. So do numbers
  under `by` and `C()`, and in Table 1 those with at most five values. Levels are spelled as statsmodels does;
- other numbers have a range, rounded outwards to one significant digit of its length; times and counts
  start at 0, and a range under a logarithm stays within its domain;
- a column of Table 1 whose median is near the range's start is `skewed`, and gets finer bins there;
- an event is 0 or 1, or says yes or no. Which of two other words is the event is never guessed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from decimal import ROUND_CEILING, ROUND_FLOOR, Decimal
from enum import Enum, auto
from typing import Any, Final

import narwhals as nw
import numpy as np
import pandas as pd
from numpy.typing import NDArray

from ledgerfed.data.modalities.labels import label
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.answers import answers_of
from ledgerfed.data.tables.keys import distinct
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    HISTOGRAM_BINS,
    MAX_LEVELS,
    MILLION,
    POISSON,
)
from ledgerfed.tasks.statistics.levels import no_and_yes
from ledgerfed.tasks.statistics.plans.expressions import columns_in
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, parse, parse_factor
from ledgerfed.tasks.statistics.plans.planned_fits import WEIGHTS
from ledgerfed.tasks.statistics.plans.planning import filters_of
from ledgerfed.tasks.statistics.plans.variables import millionths, texts_of, times_of

_FINEST: Final = -6
"""The exponent of the finest step of a range: a plan has it in millionths."""
_NAMED: Final = 4
FEW: Final = 5
"""Table 1 counts the values of a column with at most so many different numbers."""
_SKEWED: Final = 1 / 6
"""A column is skewed if its median lies within this first share of its range."""


class Use(Enum):
    """What an analysis takes a column for."""

    READ = auto()
    """An expression names it."""
    DESCRIBED = auto()
    AS_IT_IS = auto()
    CATEGORY = auto()
    EVENT = auto()
    NUMBER = auto()
    SCORE = auto()
    """A number that is taken for a probability if all its values are from 0 to 1."""
    FROM_ZERO = auto()
    POSITIVE = auto()
    ABOVE_MINUS_ONE = auto()


_BY_TRANSFORM: Final = {
    "": Use.AS_IT_IS,
    CATEGORY: Use.CATEGORY,
    "log": Use.POSITIVE,
    "log1p": Use.ABOVE_MINUS_ONE,
}
_BY_FAMILY: Final = {BINOMIAL: Use.EVENT, POISSON: Use.FROM_ZERO, COX: Use.FROM_ZERO}
_BY_KEY: Final = {
    **dict.fromkeys(("time", "entry", "since_entry", *WEIGHTS), Use.FROM_ZERO),
    **dict.fromkeys(("by", "strata", "categorical"), Use.CATEGORY),
    **dict.fromkeys(("event", "competing", "outcome", "trained"), Use.EVENT),
    **dict.fromkeys(("risk", "against"), Use.SCORE),
    "exposure": Use.POSITIVE,
}
_LISTS: Final = ("strata", "categorical")
_OF_NUMBERS: Final = {Use.NUMBER, Use.SCORE, Use.FROM_ZERO, Use.POSITIVE, Use.ABOVE_MINUS_ONE}


@dataclass(frozen=True, slots=True, eq=False)
class Column:
    """A column of the pooled frame.

    `cells` are float64 with NaN if it holds numbers, and else its own values with None; `values` are the
    different ones that are not missing, in the order of its levels.
    """

    name: str
    cells: NDArray[Any]
    values: list[Any]

    @property
    def holds_numbers(self) -> bool:
        """Whether its type is numeric; truth values and categories are not."""
        return self.cells.dtype == np.float64

    @property
    def is_binary(self) -> bool:
        """Whether it holds nothing but 0 and 1, or truth values."""
        return all(value in (0, 1) for value in self.values)


def column_of(series: nw.Series[Any]) -> Column:
    """Return a frame's column; InvalidValueError: it has no value, or holds dates or durations."""
    if series.dtype.is_temporal() or series.dtype.is_nested():
        raise InvalidValueError(
            f"the column {series.name!r} holds {series.dtype}; give numbers or text, such as the days since "
            "entry"
        )
    if series.implementation.is_pandas() and (numbers := series.to_numpy()).dtype.kind in "iuf":
        is_plain = series.dtype.is_numeric() and isinstance(series.to_native().dtype, np.dtype)
        if is_plain and (different := np.unique(numbers[~np.isnan(numbers)])).size:
            return Column(
                series.name, numbers.astype(np.float64, copy=False), _in_order(series, different.tolist())
            )
    codes, found = distinct(series)
    own = [None if is_missing(value) else value for value in found]
    values = _in_order(series, [value for value in own if value is not None])
    if not values:
        raise InvalidValueError(f"the column {series.name!r} is empty in every row; leave it out")
    is_category = series.dtype in (nw.Categorical, nw.Enum)
    if is_category or not all(map(_is_number, values)):
        return Column(series.name, np.fromiter(own, object, len(own))[codes], values)
    return Column(series.name, np.array(own, np.float64)[codes], values)


def uses_in(analysis: Mapping[str, Any], of_all: Sequence[str] = ()) -> dict[str, set[Use]]:
    """Return what an analysis, as `planning` takes it, uses its columns for; `of_all` are further filters."""
    uses = defaultdict(set)
    for name in analysis.get("columns", ()):
        uses[_name("each of columns", name)].add(Use.DESCRIBED)
    for key in (key for key in ("formula", "propensity") if key in analysis):
        formula = parse(analysis[key])
        usual = (
            _BY_FAMILY.get(str(analysis.get("family", COX)), Use.NUMBER) if key == "formula" else Use.AS_IT_IS
        )
        outcome = formula.outcome
        uses[outcome.column].add(_BY_TRANSFORM.get(outcome.transform, usual) if outcome.transform else usual)
        for factor in formula.factors:
            uses[factor.column].add(_BY_TRANSFORM.get(factor.transform, Use.NUMBER))
    if "offset" in analysis:
        factor = parse_factor(_name("offset", analysis["offset"]))
        uses[factor.column].add(_BY_TRANSFORM.get(factor.transform or "number", Use.NUMBER))
    for key, use in _BY_KEY.items():
        for name in texts_of(analysis[key], key, '["sex"]') if key in _LISTS and key in analysis else ():
            uses[name].add(use)
        if key in analysis and key not in _LISTS:
            uses[_name(key, analysis[key])].add(use)
    for name in (name for text in filters_of(of_all, analysis) for name in columns_in(text)):
        uses[name].add(Use.READ)
    return dict(uses)


def entry_of(column: Column, uses: Collection[Use]) -> dict[str, Any]:
    """Return a column's entry in the codebook; InvalidValueError: its values do not suit these uses."""
    if Use.EVENT in uses:
        if [getattr(value, "code", None) for value in column.values] == [0, 1]:  # value labels
            return _levels(column)
        _require_events(column)
        is_counted = not {Use.CATEGORY, Use.DESCRIBED}.isdisjoint(uses) and _are_no_and_yes(column)
        levels = _levels(column) if is_counted else {}
        return levels if levels and not column.holds_numbers else {"range": [0, 1]} | levels
    needs_numbers = not _OF_NUMBERS.isdisjoint(uses)
    if not column.holds_numbers:
        if needs_numbers and not column.is_binary:
            raise InvalidValueError(
                f"the column {column.name!r} holds {_some(column.values)}, where the analysis needs numbers; "
                "convert it, or choose another column"
            )
        return {"range": [0, 1]} if needs_numbers else _levels(column)
    has_levels = Use.CATEGORY in uses or (Use.DESCRIBED in uses and len(column.values) <= FEW)
    has_range = needs_numbers or Use.AS_IT_IS in uses or not has_levels
    return (_range(column, uses) if has_range else {}) | (_levels(column) if has_levels else {})


def reaching(entry: Mapping[str, Any], times: object) -> dict[str, Any]:
    """Return a time's entry with a range that holds all `times`; InvalidValueError: they are no numbers."""
    ends = (millionths(end, "times") / MILLION for end in times_of(times))
    low, high = entry["range"]
    return {"range": [low, max(high, float(max(ends)))]}


def _name(what: str, name: object) -> str:
    if not isinstance(name, str):
        raise InvalidValueError(f'{what} is the name of one column, such as "age"; got {name!r:.80}')
    return name


def _levels(column: Column) -> dict[str, Any]:
    if len(column.values) > MAX_LEVELS:
        raise InvalidValueError(
            f"the column {column.name!r} has {len(column.values)} different values, such as "
            f"{_some(column.values)}, and a category has at most {MAX_LEVELS}; merge them, or if they "
            "are numbers, use them as such"
        )
    spellings = {label(value): str(value) for value in reversed(column.values)}  # as a node reads them
    return {"levels": [*dict.fromkeys(spellings[label(value)] for value in column.values)]}


def _range(column: Column, uses: Collection[Use]) -> dict[str, Any]:
    """Return the range of the finite values; reading the rows refuses the others."""
    finite: Floats = column.cells[np.isfinite(column.cells)]
    ends = (finite.min(), finite.max()) if finite.size else (0, 1)
    least, most = (Decimal(repr(float(end))) for end in ends)
    if Use.SCORE in uses and Use.POSITIVE not in uses and 0 <= least <= most <= 1:
        return {"range": [0, 1]}
    if Use.FROM_ZERO in uses:
        if least < 0:
            raise InvalidValueError(
                f"the column {column.name!r} holds {least:g}, and times and counts are never negative; "
                "correct the value, or empty the cell"
            )
        least = Decimal(0)
    length = most - least or abs(most) or Decimal(1)
    if length.adjusted() < _FINEST + 2:
        raise InvalidValueError(
            f"the values of {column.name!r} span only {length:.3g}, and a range is kept in millionths; "
            "give the column in a smaller unit"
        )
    low, high = _rounded(least, length, ROUND_FLOOR), _rounded(most, length, ROUND_CEILING)
    for use, edge in ((Use.ABOVE_MINUS_ONE, -1), (Use.POSITIVE, 0)):
        if use in uses and low <= edge < least:
            low = edge + _rounded(least - edge, least - edge, ROUND_FLOOR)
    high = high if high > low else low + length
    if Use.FROM_ZERO in uses and most > 0 and (finite == finite.max()).sum() > 1:
        high = most  # where follow-up ends for many, the last bin must end too
    if Use.DESCRIBED in uses and finite.size:
        return _for_histogram(finite, low, high)
    return {"range": [_plain(low), _plain(high)]}


def _for_histogram(values: Floats, low: Decimal, high: Decimal) -> dict[str, Any]:
    """Return the entry whose bins give the closest quartiles."""
    is_score = (values == np.rint(values)).all() and values.max() - float(low) < HISTOGRAM_BINS
    is_skewed = np.median(values) < float(low) + _SKEWED * float(high - low)
    return {"range": [_plain(low), _plain(high)]} | ({"skewed": True} if is_skewed and not is_score else {})


def _are_no_and_yes(column: Column) -> bool:
    return no_and_yes([*map(str, column.values)]) == (0, 1)


def _rounded(value: Decimal, like: Decimal, rounding: str) -> Decimal:
    """Return a multiple of the power of ten that the first digit of `like` counts."""
    exponent = max(like.adjusted(), _FINEST)
    return value.scaleb(-exponent).to_integral_value(rounding).scaleb(exponent)


def _plain(value: Decimal) -> int | float:
    return int(value) if value == value.to_integral_value() else float(value)


def _require_events(column: Column) -> None:
    texts = {str(one).strip() for one in column.values if one not in (0, 1, "0", "1")}
    if len(answers_of(texts)) == len(texts):
        return
    if len(column.values) == 2:
        example = {column.name: {"levels": column.values}}
        remedy = f"name both with the event second, as in columns={example}"
    else:
        remedy = "make a column that is 1 for the event and else 0"
    raise InvalidValueError(
        f"the column {column.name!r} holds {_some(column.values)}, which does not say what the event is; "
        f"{remedy}"
    )


def _in_order(series: nw.Series[Any], values: list[Any]) -> list[Any]:
    native = series.to_native()
    if isinstance(native, pd.Series) and isinstance(native.dtype, pd.CategoricalDtype):
        return sorted(values, key=native.cat.categories.get_loc)
    if isinstance(series.dtype, nw.Enum):
        return sorted(values, key=series.dtype.categories.index)
    return sorted(values) if all(map(_is_number, values)) else sorted(values, key=str)


def is_missing(value: Any) -> bool:
    """Return whether a cell is empty: None, NaN or blank text."""
    return not value.strip() if isinstance(value, str) else pd.isna(value) is True


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float | Decimal | np.number) and not isinstance(value, bool)


def _some(values: list[Any]) -> str:
    more = ", …" if len(values) > _NAMED else ""
    return ", ".join(f"{value!r:.40}" for value in values[:_NAMED]) + more
