"""Reads a codebook `[columns]`, in which a column can be derived from others by an expression."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ledgerfed.data.tables.conditions.expressions import columns_in, evaluate_expression
from ledgerfed.data.tables.conditions.precedence import disambiguate
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import Variable
from ledgerfed.protocol.versions import RULES, plan_rules
from ledgerfed.tasks.statistics.plans.variables import Codebook, require_described, variable_of


def as_entry(given: Any, rules: int | None = RULES.version) -> Any:
    """Return a column's entry as a plan of these rules has it; a text is short for its expression."""
    entry = {"expression": given} if isinstance(given, str) else given
    is_derived = isinstance(entry, Mapping) and isinstance(entry.get("expression"), str)
    if is_derived and plan_rules(rules).evaluates_like_pandas:
        return {**entry, "expression": disambiguate(entry["expression"])}
    return entry


def codebook_of(columns: object, rules: int | None = RULES.version) -> dict[str, Variable]:
    """Return the variable of each entry: first those of the table, and then the derived ones in their order.

    Raises:
        InvalidValueError: an entry is malformed.
    """
    if not isinstance(columns, Mapping) or not all(isinstance(name, str) and name for name in columns):
        raise InvalidValueError(
            "columns gives each column's name {range = [LOW, HIGH]} or "
            f'{{levels = ["FIRST", "SECOND"]}}; got {columns!r:.80}'
        )
    entries = {name: as_entry(given, rules) for name, given in columns.items()}
    derived = [
        name for name, entry in entries.items() if isinstance(entry, Mapping) and "expression" in entry
    ]
    codebook = {name: variable_of(name, entry) for name, entry in entries.items() if name not in derived}
    for position, name in enumerate(derived):
        require_earlier(name, entries[name]["expression"], later=derived[position:])
        codebook[name] = variable_of(name, _complete_entry(name, entries[name], codebook))
    return codebook


def require_earlier(name: str, expression: str, later: Iterable[str]) -> None:
    """Raise InvalidValueError if a derived column uses itself, one of the `later` ones, or no column."""
    used = columns_in(expression)
    if not used:
        raise InvalidValueError(f"the derived column {name!r} = {expression!r:.80} uses no column; name one")
    not_yet_derived = [column for column in (name, *later) if column in used]
    if not_yet_derived:
        other = not_yet_derived[0]
        remedy = "give it a new name" if other == name else f"move {other!r} above it"
        raise InvalidValueError(f"the derived column {name!r} uses {other!r}; {remedy}")


def with_sources(names: Iterable[str], expressions: Mapping[str, str | None]) -> set[str]:
    """Return these columns and all from which they are derived, given the derived ones in their order."""
    needed = {*names}
    # A column uses only earlier ones, so one pass from the last finds the sources of sources too.
    for name, expression in reversed([*expressions.items()]):
        if name in needed and expression is not None:
            needed |= {*columns_in(expression)}
    return needed


def _complete_entry(name: str, entry: Mapping[str, Any], codebook: Codebook) -> Mapping[str, Any]:
    """Return an entry with the levels of a category or the range of a condition, unless it has its own."""
    # This comes first, since it also refuses an expression that does not fit the codebook.
    require_described(entry["expression"], codebook)
    value = evaluate_expression(entry["expression"], {}, codebook)
    if entry.keys() & {"range", "levels", "date"}:
        return entry
    if value.levels:
        return {**entry, "levels": value.levels}
    if value.is_condition:
        return {**entry, "range": (0, 1)}
    raise InvalidValueError(
        f"the derived column {name!r} holds numbers, and has no range; write it as "
        f'{{expression = "{entry["expression"]}", range = [LOW, HIGH]}}'
    )
