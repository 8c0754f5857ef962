"""Reads a codebook as it is written in `[columns]`, and says which of its columns can play which role."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from decimal import Decimal
from fractions import Fraction
from math import ceil, floor
from numbers import Real
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.reading.other_names import similar_name, toml_key
from ledgerfed.data.tables.conditions.expressions import columns_in
from ledgerfed.data.tables.conditions.levels import no_and_yes, number_of
from ledgerfed.data.tables.values.labels import label, listed
from ledgerfed.display.text import visible
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import LARGEST, MILLION, Variable

Codebook = Mapping[str, Variable]
_KEYS: Final = ("range", "levels", "skewed", "date", "expression", "visit", "label", "unit")
DEFAULT_DATE_RANGE: Final = (-25_567, 84_006)
"""The years 1900 to 2199, in days since 1970."""
_ENTRIES: Final = '{range = [LOW, HIGH]} or {levels = ["FIRST", "SECOND"]}'


def find_variable(codebook: Codebook, name: str) -> Variable:
    """Return a column's variable; InvalidValueError: it has no entry. The message has the line to add."""
    if name in codebook:
        return codebook[name]
    similar = similar_name(name, codebook)
    remedy = f"add under [columns]: {_spell_key(name)} = {_ENTRIES}"
    if similar is not None:
        remedy = f"write {similar!r} if that is meant, or {remedy}"
    raise InvalidValueError(f"the column {name!r} has no range or levels; {remedy}")


def require_described(expression: str, codebook: Codebook) -> None:
    """Raise InvalidValueError if an expression cannot be read, or names a column without an entry."""
    for name in columns_in(expression):
        find_variable(codebook, name)


def require_consistent(variable: Variable) -> None:
    """Raise InvalidValueError if a variable has a range, and a level that is no number in it."""
    if variable.low is None or variable.high is None:
        return
    for level in variable.levels:
        if not variable.low / MILLION <= number_of(level) <= variable.high / MILLION:
            raise InvalidValueError(
                f"the level {level!r} of {variable.name!r} is no number in its range "
                f"{written_range(variable)}; keep only the range or only the levels"
            )


def require_levels(variable: Variable, role: str) -> None:
    """Raise InvalidValueError unless a variable, which is used as `role`, has levels."""
    if not variable.levels:
        raise InvalidValueError(
            f"{role} needs the levels of {variable.name!r}, which has only a range; list them under "
            f'[columns]: {_spell_key(variable.name)} = {{levels = ["FIRST", "SECOND"]}}'
        )


def range_of(variable: Variable, role: str) -> tuple[int, int]:
    """Return a variable's range in millionths; InvalidValueError: it has none, but is used as `role`."""
    if variable.low is None or variable.high is None:
        raise InvalidValueError(
            f"{role} needs numbers, and {variable.name!r} has the levels {listed(variable.levels)}; choose "
            f"another column, or give it a range: {_spell_key(variable.name)} = {{range = [LOW, HIGH]}}"
        )
    return variable.low, variable.high


def range_as_floats(variable: Variable) -> tuple[float, float]:
    """Return a variable's range in its own unit; (0, 0) if it has none."""
    return (variable.low or 0) / MILLION, (variable.high or 0) / MILLION


def range_from_zero(variable: Variable, role: str) -> tuple[int, int]:
    """Return the range of times or counts; InvalidValueError: there is none, or it begins below 0."""
    low, high = range_of(variable, role)
    if low < 0:
        raise InvalidValueError(
            f"{role} cannot be negative, and the range of {variable.name!r} begins at "
            f"{format_millionths(low)}; let it begin at 0"
        )
    return low, high


def require_binary(variable: Variable, role: str) -> None:
    """Raise InvalidValueError unless a variable can say whether there was an event.

    That takes two levels, of which the second is the event, or a range with 0 and 1.
    """
    levels = variable.levels
    if no_and_yes(levels) == (1, 0):
        raise InvalidValueError(
            f"the second level is the event, and {variable.name!r} has the levels {listed(levels)}; "
            f"put {levels[1]!r} first"
        )
    if len(levels) == 2:
        return
    includes_zero_and_one = (variable.low or 0) <= 0 and (variable.high or 0) >= MILLION
    if includes_zero_and_one and not levels:
        return
    values = f"the levels {listed(levels)}" if levels else f"the range {written_range(variable)}"
    raise InvalidValueError(
        f"{role} has two values, and {variable.name!r} has {values}; code it as 0 and 1, or name the two "
        f'with the event second: {_spell_key(variable.name)} = {{levels = ["NO_EVENT", "EVENT"]}}'
    )


def millionths(number: object, what: str) -> Fraction:
    """Return a number as it was typed, times a million; InvalidValueError: `what` is no usable number."""
    if isinstance(number, bool) or not isinstance(number, int | float | np.integer | np.floating | Decimal):
        raise InvalidValueError(f"{what} takes numbers without quotes, got {number!r:.80}")
    exact = Decimal(str(number))
    if not exact.is_finite() or abs(exact) > LARGEST // MILLION:
        raise InvalidValueError(f"{what} takes finite numbers up to 1e30, got {number!r:.80}")
    return Fraction(exact) * MILLION


def format_millionths(number: int | None) -> str:
    """Return millionths as a decimal number, such as -2.5."""
    number = number or 0
    whole, rest = divmod(abs(number), MILLION)
    sign = "-" if number < 0 else ""
    return f"{sign}{whole}.{rest:06}".rstrip("0").rstrip(".")


def written_range(variable: Variable) -> str:
    """Return a numeric variable's range as the codebook has it."""
    return f"[{format_millionths(variable.low)}, {format_millionths(variable.high)}]"


def items_of(given: object, what: str, example: str) -> list[Any]:
    """Return the items of a list, tuple or array; InvalidValueError: `what` is none, or is empty."""
    items: list[Any] = []
    # A set is refused since it has no order, and the order of levels decides the reference and the event.
    if isinstance(given, Iterable) and not isinstance(given, str | bytes | Mapping | set | frozenset):
        items = list(given)
    if not items:
        raise InvalidValueError(f"{what} is a list such as {example}, got {given!r:.80}")
    return items


def times_of(given: object) -> list[Any]:
    """Return one time or a list of them as a list; R has no list of one number."""
    return [given] if isinstance(given, Real) else items_of(given, "times", "[30, 90, 365]")


def texts_of(given: object, what: str, example: str) -> tuple[str, ...]:
    """Return one text or a list of them as a tuple; InvalidValueError: `what` is neither."""
    texts = [given] if isinstance(given, str) else items_of(given, what, example)
    for text in texts:
        if not isinstance(text, str):
            raise InvalidValueError(f"{what} lists names in quotes, as in {example}; got {text!r:.80}")
    return tuple(texts)


def require_known(keys: Iterable[object], known: Collection[str], what: str) -> None:
    """Raise InvalidValueError if `what` has a key that is not known."""
    for key in keys:
        if key not in known:
            raise InvalidValueError(f"{what} has no setting {key!r:.80}; it takes {', '.join(known)}")


def _spell_key(name: str) -> str:
    return visible(toml_key(name))


def variable_of(name: str, entry: object) -> Variable:
    """Return the variable of an entry, its range rounded outwards; InvalidValueError: it is malformed."""
    if isinstance(entry, Mapping) and entry.get("date") is True:
        entry = {"range": DEFAULT_DATE_RANGE, **entry}
    if not isinstance(entry, Mapping) or not entry.keys() & {"range", "levels"}:
        raise InvalidValueError(f"the column {name!r} takes {_ENTRIES}, got {entry!r:.80}")
    require_known(entry, _KEYS, f"the column {name!r}")
    levels = _read_levels(name, entry["levels"]) if "levels" in entry else ()
    low, high = _read_range(name, entry["range"]) if "range" in entry else (None, None)
    skewed = entry.get("skewed", False)
    if not isinstance(skewed, bool) or (skewed and low is None):
        raise InvalidValueError(
            f"the column {name!r} has skewed = {skewed!r:.80}; write true beside a range, or leave it out"
        )
    visit = label(entry["visit"]) if "visit" in entry else None
    if entry.get("date", False) not in (True, False) or (visit is not None and "expression" in entry):
        raise InvalidValueError(
            f"the column {name!r} has {entry!r:.80}; date is true or false, and a derived column has no visit"
        )
    variable = Variable(
        name=name,
        low=low,
        high=high,
        levels=levels,
        skewed=skewed,
        expression=entry.get("expression"),
        is_date=entry.get("date") is True,
        visit=visit,
        label=str(entry["label"]) if "label" in entry else None,
        measured_in=str(entry["unit"]) if "unit" in entry else None,
    )
    require_consistent(variable)
    return variable


def _read_range(name: str, given: object) -> tuple[int, int]:
    what = f"the range of {name!r}"
    ends = [millionths(end, what) for end in items_of(given, what, "[18, 110]")]
    if len(ends) != 2 or ends[0] >= ends[1]:
        raise InvalidValueError(
            f"{what} is the lowest value and a higher one, such as [18, 110]; got {given!r:.80}"
        )
    return floor(ends[0]), ceil(ends[1])


def _read_levels(name: str, given: object) -> tuple[str, ...]:
    spelling_by_label: dict[str, str] = {}
    for level in items_of(given, f"the setting levels of {name!r}", '["control", "treated"]'):
        is_value = isinstance(level, str | Real | np.bool_) and level == level  # NaN is not itself
        if not is_value or not label(level):
            raise InvalidValueError(
                f"{name!r} has the level {level!r:.80}; a level is a text or a number, and a missing value "
                "needs none"
            )
        # Cells are matched by their labels, so 1 and 1.0 could not be told apart.
        earlier = spelling_by_label.get(label(level))
        if earlier is not None:
            raise InvalidValueError(
                f"the levels {earlier!r} and {str(level)!r} of {name!r} are the same; keep one"
            )
        spelling_by_label[label(level)] = str(level)
    return tuple(spelling_by_label.values())


def as_number(millionths: int) -> int | float:
    """Return millionths as a person writes them into a plan: a whole number if they are one."""
    exact = Decimal(format_millionths(millionths))
    return int(exact) if exact == exact.to_integral_value() else float(exact)
