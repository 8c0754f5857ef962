"""A condition that is chosen from lists as a plan's expression, and back; and any expression in words."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from datetime import date
from math import nan
from typing import Any, Final

from ledgerfed.data.tables.conditions.expressions import columns_in
from ledgerfed.data.tables.conditions.levels import level_of, number_of, read_yes_no
from ledgerfed.data.tables.values.labels import label
from ledgerfed.protocol.versions import RULES
from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.drafting.answers import number_text, read_number
from ledgerfed.sdk.drafting.choices import Column, Condition
from ledgerfed.sdk.drafting.columns import Columns, find_column, require_level
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.plans.derived_columns import codebook_of
from ledgerfed.tasks.statistics.plans.formula import spelled_column
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planning import filters_of
from ledgerfed.tasks.statistics.plans.variables import Codebook
from ledgerfed.tasks.statistics.subsets import narrow_codebook

IN, NOT_IN, PRESENT, MISSING = "in", "not in", "present", "missing"
_OF_PRESENCE: Final = {PRESENT: "is known", MISSING: "is missing"}
_OF_NUMBERS: Final = {
    ">=": "is at least",
    ">": "is above",
    "<=": "is at most",
    "<": "is below",
    "==": "is",
    "!=": "is not",
}
_OF_DATES: Final = {">=": "is on or after", ">": "is after", "<=": "is on or before", "<": "is before"}
_OF_LEVELS: Final = {IN: "is one of", NOT_IN: "is none of"}
_SIGNS: Final[Mapping[type, str]] = {
    **{ast.GtE: ">=", ast.Gt: ">", ast.LtE: "<=", ast.Lt: "<"},
    **{ast.Eq: "==", ast.NotEq: "!=", ast.In: IN, ast.NotIn: NOT_IN},
}
_OPERATIONS: Final[Mapping[type, str]] = {
    **{ast.Add: "plus", ast.Sub: "minus", ast.Mult: "times", ast.Div: "divided by"},
    **{ast.And: "and", ast.BitAnd: "and", ast.Or: "or", ast.BitOr: "or"},
}
_FUNCTIONS: Final = {
    "min": "the smallest of",
    "max": "the largest of",
    "abs": "the absolute value of",
    "log": "the logarithm of",
    "sqrt": "the square root of",
}
_WIDE_BACKSLASH, _WIDE_QUOTE = "\N{FULLWIDTH REVERSE SOLIDUS}", "\N{FULLWIDTH QUOTATION MARK}"


def comparisons_of(column: Column) -> dict[str, str]:
    """Return the comparisons that suit a column, with their words; the first is the default."""
    by_kind = {ColumnKind.NUMBER: _OF_NUMBERS, ColumnKind.DATE: _OF_DATES}
    return by_kind.get(column.kind, _OF_LEVELS) | _OF_PRESENCE


def quote_level(level: str) -> str:
    """Return a level as a quoted text of a formula or an expression.

    Neither has escapes. But levels match whatever their width and spaces, so a backslash, or a quote
    beside the other kind, is written in its wide form.
    """
    text = " ".join(level.split()).replace("\\", _WIDE_BACKSLASH)
    if '"' in text and "'" not in text:
        return f"'{text}'"
    return '"' + text.replace('"', _WIDE_QUOTE) + '"'


def find_level(column: Column, written: object) -> str | None:
    """Return the level that a plan means by a text or a number."""
    text = label(written)
    place = level_of(text, column.levels, number_of(text), read_yes_no([text]).get(text, nan))
    return None if place is None else column.levels[place]


def write_condition(condition: Condition, columns: Columns, *place: str) -> str:
    """Return a condition's expression; FieldError: it is incomplete, or does not suit its column."""
    if condition.expression:
        return condition.expression
    column = find_column(columns, condition.column, *place, "column")
    name, offered = spelled_column(column.name), comparisons_of(column)
    comparison = condition.comparison or next(iter(offered))
    if comparison not in offered:
        raise FieldError(f"Choose a comparison that suits “{column.title}”.", *place, "comparison")
    if comparison in _OF_PRESENCE:
        return f"missing({name})" if comparison == MISSING else f"not missing({name})"
    if column.is_number:
        return f"{name} {comparison} {number_text(read_number(condition.value, *place, 'value'))}"
    if column.kind is ColumnKind.DATE:
        if not _is_date(condition.value):
            raise FieldError("Give a date.", *place, "value")
        return f'{name} {comparison} "{condition.value}"'
    if not condition.levels:
        raise FieldError("Tick at least one level.", *place, "levels")
    for level in condition.levels:
        require_level(column, level, *place, "levels")
    if len(condition.levels) == 1:
        return f"{name} {'==' if comparison == IN else '!='} {quote_level(condition.levels[0])}"
    return f"{name} {comparison} [{', '.join(map(quote_level, condition.levels))}]"


def read_condition(expression: str, columns: Columns) -> Condition:
    """Return the choices that give a valid expression; without such, it is kept as it is."""
    match ast.parse(expression.strip(), mode="eval").body:
        case ast.Call(ast.Name("missing"), [inner]) if name := _name_of(inner):
            return Condition(name, MISSING)
        case ast.UnaryOp(ast.Not(), ast.Call(ast.Name("missing"), [inner])) if name := _name_of(inner):
            return Condition(name, PRESENT)
        case ast.Compare(left, [sign], [right]) if (name := _name_of(left)) in columns:
            if condition := _read_comparison(columns[name], _SIGNS[type(sign)], right):
                return condition
    return Condition(expression=expression)


def narrowed_codebook(plan: WrittenPlan, entry: Mapping[str, Any]) -> Codebook:
    """Return a plan's columns without the levels that the conditions of one of its analyses exclude."""
    return narrow_codebook(codebook_of(plan.columns), filters_of(plan.subset, entry), RULES.version)


def expression_in_words(expression: str, columns: Columns) -> str:
    """Return a filter or a derivation, with the columns' titles; InvalidValueError: it cannot be read."""
    columns_in(expression)  # it refuses what is no expression
    condition = read_condition(expression, columns)
    if condition.column not in columns:
        return _in_words(ast.parse(expression.strip(), mode="eval").body, columns, is_whole=True)
    column, levels = columns[condition.column], [f"“{level}”" for level in condition.levels]
    words = comparisons_of(column)[condition.comparison]
    if len(levels) == 1:
        words = "is" if condition.comparison == IN else "is not"
    value = f"{condition.value} {column.unit}" if condition.value else ", ".join(levels)
    return f"{column.title} {words} {value}".strip()


def _read_comparison(column: Column, sign: str, right: ast.expr) -> Condition | None:
    values = [*map(_constant_of, right.elts if isinstance(right, ast.List | ast.Tuple) else [right])]
    if not values or None in values:
        return None
    if column.kind is ColumnKind.CATEGORY:
        comparison = {"==": IN, "!=": NOT_IN}.get(sign, sign)
        levels = [find_level(column, value) for value in values]
        if comparison in _OF_LEVELS and None not in levels:
            return Condition(column.name, comparison, levels=tuple(filter(None, levels)))
    elif sign in comparisons_of(column):
        if column.is_number and isinstance(values[0], int | float):
            return Condition(column.name, sign, number_text(values[0] + 0))
        if column.kind is ColumnKind.DATE and _is_date(str(values[0])):
            return Condition(column.name, sign, str(values[0]))
    return None


def _name_of(node: ast.expr) -> str:
    match node:
        case ast.Name(name) | ast.Call(ast.Name("Q"), [ast.Constant(str(name))]):
            return name
    return ""


def _constant_of(node: ast.expr) -> str | float | None:
    match node:
        case ast.Constant(str() | int() | float() as value):
            return value
        case ast.UnaryOp(ast.USub(), ast.Constant(int() | float() as number)):
            return -number
    return None


def _is_date(text: str) -> bool:
    try:
        return date.fromisoformat(text).isoformat() == text
    except ValueError:
        return False


def _in_words(node: ast.expr, columns: Columns, *, is_whole: bool = False) -> str:
    """Return a part of an expression; unless it `is_whole`, an operation stands in brackets."""

    def part(inner: ast.expr) -> str:
        return _in_words(inner, columns)

    if name := _name_of(node):
        return columns[name].title if name in columns else name
    if (constant := _constant_of(node)) is not None:
        return f"“{constant}”" if isinstance(constant, str) else str(constant)
    match node:
        case ast.List(items) | ast.Tuple(items):
            return ", ".join(map(part, items))
        case ast.Compare(left, signs, others):
            comparisons = _OF_NUMBERS | _OF_LEVELS
            steps = zip([left, *others], signs, others, strict=False)
            return " and ".join(
                f"{part(first)} {comparisons[_SIGNS[type(sign)]]} {part(second)}"
                for first, sign, second in steps
            )
        case ast.Call(ast.Name("missing"), [inner]):
            return f"{part(inner)} is missing"
        case ast.Call(ast.Name("where"), [test, first, second]):
            words = f"{part(first)} if {part(test)}, and else {part(second)}"
        case ast.Call(ast.Name("cut"), [inner, edges], keywords):
            is_left = any(word.arg == "right" and not _constant_of(word.value) for word in keywords)
            end = "lower" if is_left else "upper"
            words = f"{part(inner)} in intervals between {part(edges)}, each with its {end} end"
        case ast.Call(ast.Name(function) | ast.Attribute(_, function), arguments) if function in _FUNCTIONS:
            words = f"{_FUNCTIONS[function]} {' and '.join(map(part, arguments))}"
        case ast.BoolOp(operation, parts):
            words = f" {_OPERATIONS[type(operation)]} ".join(map(part, parts))
        case ast.BinOp(left, operation, right) if type(operation) in _OPERATIONS:
            words = f"{part(left)} {_OPERATIONS[type(operation)]} {part(right)}"
        case ast.UnaryOp(operation, inner):
            verb = "minus" if isinstance(operation, ast.USub) else "not"
            return f"{verb} ({_in_words(inner, columns, is_whole=True)})"
        case _:
            return ast.unparse(node)
    return words if is_whole else f"({words})"
