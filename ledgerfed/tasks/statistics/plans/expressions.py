"""Filters and derived columns. They come from another organisation, so only this file's operations are run.

    numbers      columns, 1.5, + - * /, min(a, b), max(a, b), abs(x), exp(x), log(x), sqrt(x)
    conditions   < <= > >= == !=, x in [a, b], missing(x), and, or, not; a condition is also 0 or 1
    categories   columns, cut(x, [edges], right=True, labels=[...]), where(condition, a, b)

Rules:
- a date is its days since 1970, and so is a text such as "2020-01-31" beside a number;
- what depends on a missing value is missing, as in R; a row passes a filter only if that is true;
- a text that is no level of its column is an error, and not just never equal;
- & and | bind as in Python; a new plan has `and` and `or` wherever that matters (`precedence.py`).

Only in a plan that names its `rules`, since an earlier one keeps the rows that were approved:
- what is not finite, such as x / 0 and log(0), is missing;
- two dates differ by whole milliseconds, so that the error of a float moves no row across a limit;
- a cell that holds 3.1 in single precision equals a written 3.1, as in pandas.
"""

from __future__ import annotations

import ast
import operator
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date
from functools import reduce
from itertools import pairwise
from math import isnan, nan
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.labels import label, listed
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.display.text import visible, without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.versions import RULES, plan_rules
from ledgerfed.tasks.statistics.levels import (
    are_numbers,
    level_of,
    meanings,
    no_and_yes,
    number_of,
    numbers_of,
)
from ledgerfed.tasks.statistics.plans.variables import Codebook, find

LONGEST: Final = 500
_SHOWN: Final = 80
_MILLISECONDS_A_DAY: Final = 86_400_000
_ARITHMETIC: Final[Mapping[type, Callable[..., Any]]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
}
_ORDER: Final[Mapping[type, Callable[..., Any]]] = {
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
}
_OF_ONE: Final[Mapping[str, Callable[..., Any]]] = {
    "abs": np.abs,
    "exp": np.exp,
    "log": np.log,
    "sqrt": np.sqrt,
}
_OF_MANY: Final[Mapping[str, Callable[..., Any]]] = {"min": np.minimum, "max": np.maximum}
_GRAMMAR: Final = (
    "it can have columns, numbers, + - * /, comparisons, in [...], and, or, not, min, max, abs, exp, log, "
    "sqrt, missing, where and cut; write a power as exp(b * log(a)), and a name with spaces or signs "
    'as Q("the name")'
)


@dataclass(frozen=True, slots=True, eq=False)
class Value:
    """Each row's number, or the index of its level among `levels`; NaN if it is missing."""

    numbers: Floats
    levels: tuple[str, ...] = ()
    is_condition: bool = False


def columns_in(text: str) -> tuple[str, ...]:
    """Return the columns that an expression names; InvalidValueError: it cannot be read."""
    nodes = [*ast.walk(_parsed(text))]
    functions = {part for node in nodes if isinstance(node, ast.Call) for part in ast.walk(node.func)}
    if any(isinstance(node, ast.Attribute) and node not in functions for node in nodes):
        raise _error(text, "has a name with a dot", 'write it as Q("the.name")')
    names = (_column_of(node) for node in nodes if node not in functions)
    return tuple(dict.fromkeys(filter(None, names)))


def conditions_in(text: str) -> list[str]:
    """Return the parts that `and` joins, as they are written; InvalidValueError: it cannot be read."""
    whole = _parsed(text)
    parts = whole.values if isinstance(whole, ast.BoolOp) and isinstance(whole.op, ast.And) else [whole]
    return [ast.get_source_segment(text.strip(), part) or text for part in parts]


def least_positive(text: str) -> float | None:
    """Return the least value that a filter such as x > 0 or x >= 1 lets pass, if it is above 0."""
    match _parsed(text):
        case ast.Compare(left, [ast.Gt() | ast.GtE() as sign], [ast.Constant(int() | float() as least)]):
            if _column_of(left) is not None and least <= 1e30 and (least or isinstance(sign, ast.Gt)):
                return max(least, 1e-6)
    return None


def evaluated(
    text: str, values: Mapping[str, Floats], codebook: Codebook, rules: int | None = RULES.version
) -> Value:
    """Return an expression in each row of the `values`; InvalidValueError: it does not fit the codebook."""
    with np.errstate(all="ignore"):  # what is undefined is missing
        return _Evaluation(text, values, codebook, rules).value(_parsed(text))


def condition(
    text: str, values: Mapping[str, Floats], codebook: Codebook, rules: int | None = RULES.version
) -> Floats:
    """Return 1 where a filter is true, 0 where it is false, and else NaN; raises as `evaluated`."""
    with np.errstate(all="ignore"):
        return _Evaluation(text, values, codebook, rules).truth(_parsed(text))


def undefined(text: str, values: Mapping[str, Floats], codebook: Codebook) -> Booleans:
    """Return the rows that an operation such as x / 0 leaves without a value; raises as `evaluated`."""
    evaluation = _Evaluation(text, values, codebook, RULES.version)
    with np.errstate(all="ignore"):
        missing: Booleans = np.isnan(evaluation.value(_parsed(text)).numbers)
    return missing & evaluation.undefined


def _parsed(text: str) -> ast.expr:
    if not isinstance(text, str) or not text.strip():
        raise InvalidValueError(f'an expression is a text such as "age >= 18", got {text!r:.80}')
    if len(text) > LONGEST or visible(text) != text or "\\" in text:
        raise _error(text, "cannot be read", f"write one line of at most {LONGEST} characters, without \\")
    try:
        found = ast.parse(text.strip(), mode="eval").body
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        raise _error(text, "cannot be read", f"write == to compare; {_GRAMMAR}") from error
    if b"#" in text.strip().encode()[found.end_col_offset :]:
        raise _error(text, "cannot be read", "leave out the comment after #")
    if sum(isinstance(node, ast.expr) for node in ast.walk(found)) > LONGEST // 4:
        raise _error(text, "has too many parts", "derive a column for some of them")
    return found


def _column_of(node: ast.AST) -> str | None:
    match node:
        case ast.Name(name) | ast.Call(ast.Name("Q"), [ast.Constant(str(name))], []):
            return name
    return None


def _error(text: str, problem: str, remedy: str) -> InvalidValueError:
    return InvalidValueError(f"the expression {without_middle(text, _SHOWN)!r} {problem}; {remedy}")


class _Evaluation:
    def __init__(
        self, text: str, values: Mapping[str, Floats], codebook: Codebook, rules: int | None
    ) -> None:
        self._text, self._values, self._codebook = text, values, codebook
        self._rows = len(next(iter(values.values()), ()))
        self._known: dict[ast.expr, Value] = {}
        self._is_like_pandas = plan_rules(rules).evaluates_like_pandas
        self.undefined: Booleans = np.zeros(self._rows, np.bool_)

    def value(self, node: ast.expr) -> Value:
        if node not in self._known:  # or the work doubles at each depth
            self._known[node] = self._value(node)
        return self._known[node]

    def _value(self, node: ast.expr) -> Value:
        if (name := _column_of(node)) is not None:
            variable = find(self._codebook, name)
            found = self._values[name] if self._rows else np.empty(0)
            return (
                Value(numbers_of(found, variable)) if variable.is_numeric else Value(found, variable.levels)
            )
        match node:
            case ast.Constant(str(text)):
                return Value(np.zeros(self._rows), (text,))
            case ast.Constant(int() | float()):
                return Value(np.full(self._rows, self._constant(node)), (), isinstance(node.value, bool))
            case ast.UnaryOp(ast.USub(), inner):
                return Value(-self.number(inner))
            case ast.BinOp(left, ast.Sub(), right) if self._are_dates(left, right) and self._is_like_pandas:
                days = self.number(left) - self.number(right)
                return Value(np.rint(days * _MILLISECONDS_A_DAY) / _MILLISECONDS_A_DAY)
            case ast.BinOp(left, sign, right) if type(sign) in _ARITHMETIC:
                return self._computed(_ARITHMETIC[type(sign)], left, right)
            case ast.Call(ast.Name(function) | ast.Attribute(ast.Name("np"), function)):
                return self._call(function, node)
        return Value(self._logic(node), is_condition=True)

    def _are_dates(self, *nodes: ast.expr) -> bool:
        return all(name and find(self._codebook, name).is_date for name in map(_column_of, nodes))

    def _computed(self, operation: Callable[..., Any], *nodes: ast.expr) -> Value:
        operands = [*map(self.number, nodes)]
        found = operation(*operands)
        is_finite = np.isfinite(found)
        self.undefined |= ~is_finite & ~np.isnan(operands).any(axis=0)
        return Value(np.where(is_finite, found, nan) if self._is_like_pandas else found)

    def _beside(self, node: ast.expr, *others: ast.expr) -> Floats:
        """Return numbers to compare; where one is a written number in single precision, it is that number."""
        numbers = self.number(node)
        for other in others if self._is_like_pandas else ():
            match other:
                case ast.Constant(float()) | ast.UnaryOp(ast.USub(), ast.Constant(float())):
                    written = self._constant(other)
                    if written % 1 and float(f"{written:.6g}") == written:  # the digits that float32 keeps
                        numbers = np.where(numbers == float(np.float32(written)), written, numbers)
        return numbers

    def number(self, node: ast.expr) -> Floats:
        found = self.value(node)
        if not found.levels:
            return found.numbers
        numbers = no_and_yes(found.levels) or [*map(number_of, found.levels)]
        if isinstance(node, ast.Constant):
            numbers = [_text_as_number(found.levels[0])]
        elif not (no_and_yes(found.levels) or are_numbers(found.levels)):
            raise self._error(
                node, f"has the levels {listed(found.levels)}", "compare it with == or in [...]"
            )
        if isnan(numbers[0]):
            raise self._error(
                node, "is no number", 'write a number without quotes, and a date as "2020-01-31"'
            )
        return _picked(numbers, found.numbers)

    def truth(self, node: ast.expr) -> Floats:
        found, name = self.value(node), _column_of(node)
        variable = None if name is None else self._codebook[name]
        is_binary = variable is not None and variable.is_numeric and variable.edges[::32] == (0, 10**6)
        if not (found.is_condition or is_binary or no_and_yes(found.levels)):
            raise self._error(
                node, "is no condition", "compare it with something, and join conditions with and"
            )
        numbers = self.number(node)
        return _unless_missing(numbers != 0, numbers)

    def _logic(self, node: ast.expr) -> Floats:
        match node:
            case ast.UnaryOp(ast.Not() | ast.Invert(), inner):
                return 1 - self.truth(inner)
            case ast.BoolOp(sign, parts):
                return _joined([*map(self.truth, parts)], by_and=isinstance(sign, ast.And))
            case ast.BinOp(left, ast.BitAnd() | ast.BitOr() as sign, right):
                return _joined([self.truth(left), self.truth(right)], by_and=isinstance(sign, ast.BitAnd))
            case ast.Compare(left, signs, others):
                pairs = zip(signs, pairwise([left, *others]), strict=True)
                return _joined([self._compared(sign, *pair) for sign, pair in pairs], by_and=True)
        raise self._error(node, "is not allowed", _GRAMMAR)

    def _compared(self, sign: ast.cmpop, left: ast.expr, right: ast.expr) -> Floats:
        if type(sign) in _ORDER:
            one, other = self._beside(left, right), self._beside(right, left)
            return _unless_missing(_ORDER[type(sign)](one, other), one, other)
        if isinstance(sign, ast.Is | ast.IsNot):
            raise self._error(right, "stands after is", "write == or missing(x)")
        choices = self._items(right) if isinstance(sign, ast.In | ast.NotIn) else [right]
        found = _joined([self._equal(left, one) for one in choices], by_and=False)
        return found if isinstance(sign, ast.Eq | ast.In) else 1 - found

    def _equal(self, left: ast.expr, right: ast.expr) -> Floats:
        left, right = (right, left) if isinstance(left, ast.Constant) else (left, right)
        one, other = self.value(left), self.value(right)
        if one.levels and isinstance(right, ast.Constant):
            text = label(right.value)
            level = level_of(text, one.levels, number_of(text), meanings([text]).get(text, nan))
            if level is None:
                raise self._error(right, "is no level", f"choose among {listed(one.levels)}")
            return _unless_missing(one.numbers == level, one.numbers)
        if one.levels and other.levels:
            places = [one.levels.index(level) if level in one.levels else -1 for level in other.levels]
            return _unless_missing(one.numbers == _picked(places, other.numbers), one.numbers, other.numbers)
        first, second = self._beside(left, right), self._beside(right, left)
        return _unless_missing(first == second, first, second)

    def _call(self, function: str, node: ast.Call) -> Value:
        match function, node.args, node.keywords:
            case _, [inner], [] if function in _OF_ONE:
                return self._computed(_OF_ONE[function], inner)
            case _, [_, _, *_], [] if function in _OF_MANY:
                return Value(reduce(_OF_MANY[function], map(self.number, node.args)))
            case "missing", [inner], []:
                return Value(np.isnan(self.value(inner).numbers) * 1.0, is_condition=True)
            case "where", [test, first, second], []:
                return self._where(self.truth(test), first, second)
            case "cut", [inner, edges], keywords if {one.arg for one in keywords} <= {"right", "labels"}:
                return self._cut(inner, edges, {one.arg: one.value for one in keywords})
        raise self._error(node, "is not allowed", _GRAMMAR)

    def _where(self, test: Floats, first: ast.expr, second: ast.expr) -> Value:
        one, other = self.value(first), self.value(second)
        levels = tuple(dict.fromkeys(one.levels + other.levels)) if one.levels and other.levels else ()
        if levels:
            chosen = [_picked([*map(levels.index, own.levels)], own.numbers) for own in (one, other)]
        else:
            chosen = [self.number(first), self.number(second)]
        found = _unless_missing(np.where(test == 1, chosen[0], chosen[1]), test)
        return Value(found, levels, one.is_condition and other.is_condition)

    def _cut(self, inner: ast.expr, given: ast.expr, chosen: Mapping[str | None, ast.expr]) -> Value:
        edges, numbers = [*map(self._constant, self._items(given))], self._beside(inner, *self._items(given))
        if len(edges) < 2 or any(start >= end for start, end in pairwise(edges)):
            raise self._error(given, "are no edges", "give two or more numbers that ascend")
        is_right = "right" not in chosen or bool(self._constant(chosen["right"]))
        form = "({}, {}]" if is_right else "[{}, {})"
        levels = [form.format(label(start), label(end)) for start, end in pairwise(edges)]
        if "labels" in chosen:
            levels = [
                label(one.value) for one in self._items(chosen["labels"]) if isinstance(one, ast.Constant)
            ]
            if len({*levels}) != len(levels) or len(levels) != len(edges) - 1:
                raise self._error(chosen["labels"], "do not fit", f"give {len(edges) - 1} different texts")
        bins = np.searchsorted(edges, numbers, side="left" if is_right else "right") - 1
        return Value(np.where((bins >= 0) & (bins < len(levels)), bins, nan), tuple(levels))

    def _items(self, node: ast.expr) -> list[ast.expr]:
        if not isinstance(node, ast.List | ast.Tuple) or not node.elts:
            raise self._error(node, "is no list", "write one as [1, 2]")
        return node.elts

    def _constant(self, node: ast.expr) -> float:
        match node:
            case ast.UnaryOp(ast.USub(), inner):
                return -self._constant(inner)
            case ast.Constant(int() | float() as number) if abs(number) <= 1e30:
                return float(number)
        raise self._error(node, "is no number up to 1e30", "write one")

    def _error(self, node: ast.expr, problem: str, remedy: str) -> InvalidValueError:
        part = without_middle(ast.get_source_segment(self._text.strip(), node) or "", _SHOWN)
        return _error(self._text, f"has {part}, which {problem}", remedy)


def _text_as_number(text: str) -> float:
    with suppress(ValueError):  # it may say yes or no
        return float((date.fromisoformat(text) - date(1970, 1, 1)).days)
    return meanings([text]).get(text, nan)


def _picked(choices: Sequence[float], indices: Floats) -> Floats:
    return np.array([*choices, nan])[np.nan_to_num(indices, nan=-1).astype(np.intp)]


def _unless_missing(found: Any, *needed: Floats) -> Floats:
    return np.where(np.isnan(needed).any(axis=0), nan, found)


def _joined(parts: Sequence[Floats], *, by_and: bool) -> Floats:
    """Return the parts joined by and or by or; one that decides does so beside missing ones."""
    decisive = 0.0 if by_and else 1.0
    is_decided = (np.array(parts) == decisive).any(axis=0)
    return np.where(is_decided, decisive, _unless_missing(1 - decisive, *parts))
