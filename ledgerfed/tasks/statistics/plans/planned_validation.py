"""A validation as a person writes it in a plan, and back."""

from __future__ import annotations

from numbers import Real
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Variable
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.tasks.statistics.plans.planned_fits import Entry, text_of
from ledgerfed.tasks.statistics.plans.variables import (
    Codebook,
    find_variable,
    format_millionths,
    items_of,
    millionths,
    range_from_zero,
    require_binary,
    require_levels,
    written_range,
)

COLUMN_KEYS: Final = ("outcome", "risk", "against", "by", "trained", "time", "competing", "since_entry")
VALIDATION_KEYS: Final = (*COLUMN_KEYS, "horizon", "thresholds")
DEFAULT_THRESHOLDS: Final = (0.01, 0.02, 0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.9)
_REQUIRED_KEYS: Final = ("outcome", "risk")
_BINARY_ROLES: Final = {
    "outcome": "an outcome",
    "trained": "the mark of training patients",
    "competing": "a competing event",
}


def validation_of(name: str, entry: Entry, subset: tuple[str, ...], codebook: Codebook) -> Validation:
    """Return the validation of an `[[analysis]]`; InvalidValueError: it has a mistake."""
    columns = {key: text_of(entry, key) for key in COLUMN_KEYS if key in entry or key in _REQUIRED_KEYS}
    first_key_by_column: dict[str, str] = {}
    for key, column in columns.items():
        _require_role(key, find_variable(codebook, column))
        first_key = first_key_by_column.setdefault(column, key)
        # A column has one role, except that the score to compare against may also make the groups.
        if first_key != key and (first_key, key) != ("against", "by"):
            raise InvalidValueError(f"{column!r} is given for both {first_key} and {key}; name two columns")
    horizon = round(millionths(entry["horizon"], "horizon")) if "horizon" in entry else None
    if horizon is not None and "time" in columns:
        _, longest = range_from_zero(codebook[columns["time"]], "a time")
        if not 0 < horizon <= longest:
            raise InvalidValueError(
                f"horizon is {format_millionths(horizon)}, and {columns['time']!r} runs from 0 to "
                f"{format_millionths(longest)}; give a horizon above 0 in that range, in the column's unit"
            )
    thresholds = _read_thresholds(entry.get("thresholds", DEFAULT_THRESHOLDS))
    return Validation(name=name, thresholds=thresholds, horizon=horizon, subset=subset, **columns)


def written_validation(validation: Validation) -> dict[str, Any]:
    """Return the keys of the `[[analysis]]` that gives a validation; one that it lacks is None."""
    keys: dict[str, Any] = {key: getattr(validation, key) for key in COLUMN_KEYS}
    if validation.horizon is not None:
        keys["horizon"] = validation.horizon / MILLION
    return keys | {"thresholds": [threshold / MILLION for threshold in validation.thresholds]}


def _require_role(key: str, variable: Variable) -> None:
    if key in _BINARY_ROLES:
        require_binary(variable, _BINARY_ROLES[key])
    elif key == "by":
        require_levels(variable, key)
    elif not variable.is_numeric:
        raise InvalidValueError(f"{key} is a number, and {variable.name!r} has only levels; give it a range")
    elif key == "risk" and not variable.is_probability:
        raise InvalidValueError(
            f"a risk is a probability, and {variable.name!r} has the range {written_range(variable)}; give "
            "it the range [0, 1]. Divide percentages by 100, and give a score in points as against"
        )


def _read_thresholds(given: object) -> tuple[int, ...]:
    risks = [given] if isinstance(given, Real) else items_of(given, "thresholds", "[0.05, 0.1, 0.2]")
    thresholds = sorted({round(millionths(risk, "thresholds")) for risk in risks})
    for threshold in thresholds:
        if not 0 < threshold < MILLION:
            raise InvalidValueError(
                f"thresholds has {format_millionths(threshold)}; give risks between 0 and 1, "
                "such as 0.1 for 10 %"
            )
    return tuple(thresholds)
