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

from ledgerfed.data.modalities.patients.likely_roles import BAD, GOOD
from ledgerfed.data.modalities.reading.column_proposal import FEW_NUMBERS
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.conditions.expressions import columns_in
from ledgerfed.data.tables.conditions.levels import no_and_yes
from ledgerfed.data.tables.layout.headings import is_called
from ledgerfed.data.tables.layout.keys import distinct
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import label
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    GAUSSIAN,
    HISTOGRAM_BINS,
    MAX_LEVELS,
    MILLION,
    POISSON,
)
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, Factor, parse, parse_factor
from ledgerfed.tasks.statistics.plans.planned_fits import WEIGHTS
from ledgerfed.tasks.statistics.plans.planning import filters_of
from ledgerfed.tasks.statistics.plans.variables import millionths, texts_of, times_of

_FINEST_EXPONENT: Final = -6
"""The exponent of the finest step of a range: a plan has it in millionths."""
_SHORTEST_EXPONENT: Final = _FINEST_EXPONENT + 2
"""The exponent of the shortest range, which so has at least a hundred steps."""
_QUOTED_VALUES: Final = 4
_SKEWED_SHARE: Final = 1 / 6
"""A column is skewed if its median lies within this first share of its range."""


class Use(Enum):
    """What an analysis takes a column for."""

    READ = auto()
    """An expression names it."""
    DESCRIBED = auto()
    """Table 1 has it."""
    AS_IT_IS = auto()
    """A formula has it bare, so it is a number if it holds numbers, and else a category."""
    CATEGORY = auto()
    EVENT = auto()
    NUMBER = auto()
    SCORE = auto()
    """A number that is taken for a probability if all its values are from 0 to 1."""
    FROM_ZERO = auto()
    POSITIVE = auto()
    ABOVE_MINUS_ONE = auto()


_USE_BY_TRANSFORM: Final = {
    "": Use.AS_IT_IS,
    CATEGORY: Use.CATEGORY,
    "log": Use.POSITIVE,
    "log1p": Use.ABOVE_MINUS_ONE,
}
_OUTCOME_USE_BY_FAMILY: Final = {BINOMIAL: Use.EVENT, POISSON: Use.FROM_ZERO, COX: Use.FROM_ZERO}
_USE_BY_KEY: Final = {
    **dict.fromkeys(("time", "entry", "since_entry", *WEIGHTS), Use.FROM_ZERO),
    **dict.fromkeys(("by", "strata", "categorical", "visit"), Use.CATEGORY),
    **dict.fromkeys(("event", "competing", "outcome", "trained"), Use.EVENT),
    **dict.fromkeys(("risk", "against"), Use.SCORE),
    "exposure": Use.POSITIVE,
}
_LIST_KEYS: Final = ("strata", "categorical")
_NUMERIC_USES: Final = {Use.NUMBER, Use.SCORE, Use.FROM_ZERO, Use.POSITIVE, Use.ABOVE_MINUS_ONE}


@dataclass(frozen=True, slots=True, eq=False)
class Column:
    """A column of the pooled frame.

    Attributes:
        name: its heading.
        cells: float64 with NaN if it holds numbers, and else its own values with None.
        values: the different cells that are not missing, in the order of its levels.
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

    # NumPy's own numbers need no look at each different value.
    if series.implementation.is_pandas():
        numbers = series.to_numpy()
        holds_numbers = numbers.dtype.kind in "iuf" and series.dtype.is_numeric()
        if holds_numbers and isinstance(series.to_native().dtype, np.dtype):
            different = np.unique(numbers[~np.isnan(numbers)])
            if different.size:
                cells = numbers.astype(np.float64, copy=False)
                return Column(series.name, cells, _sort_values(series, different.tolist()))

    codes, distinct_values = distinct(series)
    value_by_code = [None if is_missing(value) else value for value in distinct_values]
    values = _sort_values(series, [value for value in value_by_code if value is not None])
    if not values:
        raise InvalidValueError(f"the column {series.name!r} is empty in every row; leave it out")
    is_category = series.dtype in (nw.Categorical, nw.Enum)
    if is_category or not all(map(_is_number, values)):
        return Column(series.name, np.fromiter(value_by_code, object, len(value_by_code))[codes], values)
    return Column(series.name, np.array(value_by_code, np.float64)[codes], values)


def uses_in(analysis: Mapping[str, Any], of_all: Sequence[str] = ()) -> dict[str, set[Use]]:
    """Return what an analysis, as `planning` takes it, uses its columns for; `of_all` are further filters."""
    uses = defaultdict(set)
    for name in analysis.get("columns", ()):
        uses[_read_column_name("each of columns", name)].add(Use.DESCRIBED)

    family = COX if analysis.get("kind") == COX else str(analysis.get("family", GAUSSIAN))
    outcome_use_by_key = {
        "formula": _OUTCOME_USE_BY_FAMILY.get(family, Use.NUMBER),
        "propensity": Use.AS_IT_IS,
    }
    for key, outcome_use in outcome_use_by_key.items():
        if key not in analysis:
            continue
        formula = parse(analysis[key])
        uses[formula.outcome.column].add(_find_use(formula.outcome, default=outcome_use))
        for factor in formula.factors:
            uses[factor.column].add(_USE_BY_TRANSFORM.get(factor.transform, Use.NUMBER))
    if "offset" in analysis:
        factor = parse_factor(_read_column_name("offset", analysis["offset"]))
        uses[factor.column].add(_find_use(factor, default=Use.NUMBER))

    for key, use in _USE_BY_KEY.items():
        if key not in analysis or (
            key == "by" and "formula" in analysis
        ):  # a formula says what its groups are
            continue
        if key in _LIST_KEYS:
            for name in texts_of(analysis[key], key, '["sex"]'):
                uses[name].add(use)
        else:
            uses[_read_column_name(key, analysis[key])].add(use)

    for text in filters_of(of_all, analysis):
        for name in columns_in(text):
            uses[name].add(Use.READ)
    return dict(uses)


def _find_use(factor: Factor, *, default: Use) -> Use:
    """Return the use of an outcome or an offset: the `default`, unless its transform demands another."""
    if not factor.transform:
        return default
    return _USE_BY_TRANSFORM.get(factor.transform, default)


def entry_of(column: Column, uses: Collection[Use]) -> dict[str, Any]:
    """Return a column's entry in the codebook; InvalidValueError: its values do not suit these uses."""
    if Use.EVENT in uses:
        return _guess_event_entry(column, uses)

    needs_numbers = not _NUMERIC_USES.isdisjoint(uses)
    if not column.holds_numbers:
        if not needs_numbers:
            return _guess_levels(column)
        if column.is_binary:
            return {"range": [0, 1]}
        raise InvalidValueError(
            f"the column {column.name!r} holds {_quote_some(column.values)}, where the analysis needs "
            "numbers; convert it, or choose another column"
        )

    # Numbers get both a range and levels if one analysis computes with them, and another counts them.
    has_levels = Use.CATEGORY in uses or (Use.DESCRIBED in uses and len(column.values) <= FEW_NUMBERS)
    has_range = needs_numbers or Use.AS_IT_IS in uses or not has_levels
    entry: dict[str, Any] = {}
    if has_range:
        entry |= _guess_range(column, uses)
    if has_levels:
        entry |= _guess_levels(column)
    return entry


def _guess_event_entry(column: Column, uses: Collection[Use]) -> dict[str, Any]:
    # The codes of value labels say which label is the event, whatever its words are.
    codes = [getattr(value, "code", None) for value in column.values]
    if codes == [0, 1]:
        return _guess_levels(column)
    _require_events(column)
    is_counted = Use.CATEGORY in uses or Use.DESCRIBED in uses
    if not (is_counted and _are_no_and_yes(column)):
        return {"range": [0, 1]}
    if column.holds_numbers:
        return {"range": [0, 1]} | _guess_levels(column)
    return _guess_levels(column)


def extend_range_to_times(entry: Mapping[str, Any], times: object) -> dict[str, Any]:
    """Return a time's entry with a range that holds all `times`; InvalidValueError: they are no numbers."""
    ends = (millionths(end, "times") / MILLION for end in times_of(times))
    low, high = entry["range"]
    return {"range": [low, max(high, float(max(ends)))]}


def widen_range(entry: Mapping[str, Any], ends: Collection[float]) -> dict[str, Any]:
    """Return a guessed range in which these `ends` lie one step further out; 0, and 0 to 1, stay."""
    low, high = (Decimal(repr(end)) for end in entry["range"])
    if low == 0 and high == 1:
        return {"range": [0, 1]}
    length = high - low
    nudge = length.scaleb(-9)
    if low and float(low) in ends:
        # As in `_guess_range`, the range must not leave a logarithm's domain.
        like = min([length, *(low - nudge - edge for edge in (-1, 0) if low > edge)])
        low = _round_to_digit(low - nudge, like, ROUND_FLOOR) or low
    if float(high) in ends:
        high = _round_to_digit(high + nudge, length, ROUND_CEILING)
    return {"range": [_convert_decimal(low), _convert_decimal(high)]}


def _read_column_name(what: str, name: object) -> str:
    if not isinstance(name, str):
        raise InvalidValueError(f'{what} is the name of one column, such as "age"; got {name!r:.80}')
    return name


def _guess_levels(column: Column) -> dict[str, Any]:
    if len(column.values) > MAX_LEVELS:
        raise InvalidValueError(
            f"the column {column.name!r} has {len(column.values)} different values, such as "
            f"{_quote_some(column.values)}, and a category has at most {MAX_LEVELS}; merge them, or if they "
            "are numbers, use them as such"
        )
    _require_one_spelling(column)
    # A node reads values with the same label as one level, which is spelled as the first of them.
    spelling_by_label: dict[str, str] = {}
    for value in column.values:
        spelling_by_label.setdefault(label(value), str(value))
    return {"levels": [*dict.fromkeys(spelling_by_label.values())]}


def _guess_range(column: Column, uses: Collection[Use]) -> dict[str, Any]:
    """Return the range of the finite values; reading the rows refuses the others."""
    finite: Floats = column.cells[np.isfinite(column.cells)]
    ends = (finite.min(), finite.max()) if finite.size else (0, 1)
    least, most = (Decimal(repr(float(end))) for end in ends)
    # A probability keeps its natural range, unless its logarithm is taken.
    if Use.SCORE in uses and Use.POSITIVE not in uses and 0 <= least <= most <= 1:
        return {"range": [0, 1]}
    if Use.FROM_ZERO in uses:
        if least < 0:
            raise InvalidValueError(
                f"the column {column.name!r} holds {least:g}, and times and counts are never negative; "
                "correct the value, or empty the cell"
            )
        least = Decimal(0)

    length = most - least
    if not length:  # a constant column needs a range too
        length = abs(most) or Decimal(1)
    if length.adjusted() < _SHORTEST_EXPONENT:
        raise InvalidValueError(
            f"the values of {column.name!r} span only {length:.3g}, and a range is kept in millionths; "
            "give the column in a smaller unit"
        )

    low = _round_to_digit(least, length, ROUND_FLOOR)
    high = _round_to_digit(most, length, ROUND_CEILING)
    # Rounding must not move the range out of a logarithm's domain, so it is done on the distance from there.
    for use, domain_edge in ((Use.ABOVE_MINUS_ONE, -1), (Use.POSITIVE, 0)):
        if use in uses and low <= domain_edge < least:
            distance = least - domain_edge
            low = domain_edge + _round_to_digit(distance, distance, ROUND_FLOOR)
    if high <= low:
        high = low + length
    if Use.FROM_ZERO in uses and most > 0 and (finite == finite.max()).sum() > 1:
        high = most  # where follow-up ends for many, the last bin must end too

    entry: dict[str, Any] = {"range": [_convert_decimal(low), _convert_decimal(high)]}
    if Use.DESCRIBED in uses and finite.size and _needs_skewed_bins(finite, low, high):
        entry["skewed"] = True
    return entry


def _needs_skewed_bins(values: Floats, low: Decimal, high: Decimal) -> bool:
    """Return whether bins that are finer at the range's start give closer quartiles."""
    is_score = (values == np.rint(values)).all() and values.max() - float(low) < HISTOGRAM_BINS
    is_skewed = np.median(values) < float(low) + _SKEWED_SHARE * float(high - low)
    return bool(is_skewed and not is_score)


def _are_no_and_yes(column: Column) -> bool:
    return no_and_yes([*map(str, column.values)]) == (0, 1)


def _round_to_digit(value: Decimal, like: Decimal, rounding: str) -> Decimal:
    """Return a multiple of the power of ten that the first digit of `like` counts."""
    exponent = max(like.adjusted(), _FINEST_EXPONENT)
    return value.scaleb(-exponent).to_integral_value(rounding).scaleb(exponent)


def _convert_decimal(value: Decimal) -> int | float:
    return int(value) if value == value.to_integral_value() else float(value)


def _require_events(column: Column) -> None:
    """Raise InvalidValueError unless each value is 0 or 1, or says no, yes or unknown."""
    texts = {str(value).strip() for value in column.values if value not in (0, 1, "0", "1")}
    if len(answers_of(texts)) == len(texts):
        return
    if len(column.values) == 2:
        example = {column.name: {"levels": _order_by_event(column.values)}}
        remedy = f"name both with the event second, as in columns={example}"
    else:
        remedy = "make a column that is 1 for the event and else 0"
    raise InvalidValueError(
        f"the column {column.name!r} holds {_quote_some(column.values)}, which does not say what the event "
        f"is; {remedy}"
    )


def _order_by_event(values: list[Any]) -> list[Any]:
    """Return two values with the event second if their words say which it is, and otherwise placeholders."""
    for no_event, event in (values, values[::-1]):
        if is_called(str(no_event), GOOD) and is_called(str(event), BAD):
            return [no_event, event]
    return ["NO_EVENT", "EVENT"]


def _require_one_spelling(column: Column) -> None:
    """Raise InvalidValueError if levels are written both in full and by their initials."""
    texts = {str(value).strip().casefold(): value for value in column.values}
    words = {text[0]: text for text in texts if len(text) > 1 and text.isalpha()}
    doubled = [text for text in texts if text in words]
    are_all_doubled = len(doubled) > 1 and len(texts) == 2 * len(doubled)
    for letter in doubled:
        if are_all_doubled or words[letter] in ("male", "female", "yes", "no"):
            short, long = texts[letter], texts[words[letter]]
            raise InvalidValueError(
                f"the column {column.name!r} has both {short!r} and {long!r}; spell each level in one way, "
                f'as with the column setting values = {{{short} = "{long}"}}, or if they differ, list the '
                "column's levels"
            )


def _sort_values(series: nw.Series[Any], values: list[Any]) -> list[Any]:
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


def _quote_some(values: list[Any]) -> str:
    more = ", …" if len(values) > _QUOTED_VALUES else ""
    return ", ".join(f"{value!r:.40}" for value in values[:_QUOTED_VALUES]) + more
