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
from typing import Any, Final, Protocol

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.conditions.levels import (
    are_numbers,
    level_of,
    look_up,
    no_and_yes,
    number_of,
    read_yes_no,
)
from ledgerfed.data.tables.values.labels import label, listed
from ledgerfed.display.text import visible, without_middle
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MILLION
from ledgerfed.protocol.versions import RULES, plan_rules

MILLISECONDS_A_DAY: Final = 86_400_000
LONGEST: Final = 500
"""The most characters of an expression."""
_MOST_PARTS: Final = LONGEST // 4
"""The evaluation is recursive, and this also limits its depth."""
_LARGEST_NUMBER: Final = 1e30
"""No range of a codebook ends further from zero."""
_SMALLEST_STEP: Final = 1e-6
"""A plan has its ranges in millionths."""
_SHOWN_CHARACTERS: Final = 80
_NO_SUCH_LEVEL: Final = -1
"""An index that equals that of no level."""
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
_UNARY_FUNCTIONS: Final[Mapping[str, Callable[..., Any]]] = {
    "abs": np.abs,
    "exp": np.exp,
    "log": np.log,
    "sqrt": np.sqrt,
}
_VARIADIC_FUNCTIONS: Final[Mapping[str, Callable[..., Any]]] = {"min": np.minimum, "max": np.maximum}
_GRAMMAR: Final = (
    "it can have columns, numbers, + - * /, comparisons, in [...], and, or, not, min, max, abs, exp, log, "
    "sqrt, missing, where and cut; write a power as exp(b * log(a)), and a name with spaces or signs "
    'as Q("the name")'
)


class Described(Protocol):
    """What an expression must know of a column, as a plan's `Variable` says it."""

    @property
    def levels(self) -> tuple[str, ...]: ...
    @property
    def is_numeric(self) -> bool: ...
    @property
    def is_date(self) -> bool: ...
    @property
    def low(self) -> int | None: ...
    @property
    def high(self) -> int | None: ...


Codebook = Mapping[str, Described]
"""It has every column that an expression names."""


@dataclass(frozen=True, slots=True, eq=False)
class Value:
    """What an expression gives.

    Attributes:
        numbers: each row's number, or the index of its level; NaN if it is missing.
        levels: those of a category; a quoted text is a category with one level.
        is_condition: whether the numbers are 1 for true and 0 for false.
    """

    numbers: Floats
    levels: tuple[str, ...] = ()
    is_condition: bool = False


def columns_in(text: str) -> tuple[str, ...]:
    """Return the columns that an expression names; InvalidValueError: it cannot be read."""
    nodes = [*ast.walk(_parse(text))]
    functions = {part for node in nodes if isinstance(node, ast.Call) for part in ast.walk(node.func)}
    if any(isinstance(node, ast.Attribute) and node not in functions for node in nodes):
        raise _make_error(text, "has a name with a dot", 'write it as Q("the.name")')
    names = (_read_column_name(node) for node in nodes if node not in functions)
    return tuple(dict.fromkeys(name for name in names if name is not None))


def texts_by_column(text: str) -> dict[str, list[str]]:
    """Return the quoted texts with which each column is compared; InvalidValueError: it cannot be read."""
    texts: dict[str, list[str]] = {}
    for comparison in (node for node in ast.walk(_parse(text)) if isinstance(node, ast.Compare)):
        nodes = [*ast.walk(comparison)]
        names = {node.args[0] for node in nodes if isinstance(node, ast.Call) and _read_column_name(node)}
        constants = (node.value for node in nodes if isinstance(node, ast.Constant) and node not in names)
        quoted = [value for value in constants if isinstance(value, str)]
        for name in filter(None, map(_read_column_name, nodes)):
            texts.setdefault(name, []).extend(quoted)
    return texts


def conditions_in(text: str) -> list[str]:
    """Return the parts that `and` joins, as they are written; InvalidValueError: it cannot be read."""
    whole = _parse(text)
    parts = [whole]
    if isinstance(whole, ast.BoolOp) and isinstance(whole.op, ast.And):
        parts = whole.values
    return [ast.get_source_segment(text.strip(), part) or text for part in parts]


def least_positive(text: str) -> float | None:
    """Return the least value that a filter such as x > 0 or x >= 1 lets pass, if it is above 0."""
    match _parse(text):
        case ast.Compare(left, [ast.Gt() | ast.GtE() as sign], [ast.Constant(int() | float() as least)]):
            is_column = _read_column_name(left) is not None
            # A constant is never negative: Python parses its minus as an operation.
            excludes_zero = least > 0 or isinstance(sign, ast.Gt)
            if is_column and excludes_zero and least <= _LARGEST_NUMBER:
                return max(least, _SMALLEST_STEP)
    return None


def evaluate_expression(
    text: str, values: Mapping[str, Floats], codebook: Codebook, rules: int | None = RULES.version
) -> Value:
    """Return an expression in each row of the `values`; InvalidValueError: it does not fit the codebook."""
    with np.errstate(all="ignore"):  # what is undefined is missing
        return _Evaluation(text, values, codebook, rules).evaluate(_parse(text))


def evaluate_filter(
    text: str, values: Mapping[str, Floats], codebook: Codebook, rules: int | None = RULES.version
) -> Floats:
    """Return 1 where a filter is true, 0 where it is false, and else NaN; raises as `evaluated`."""
    with np.errstate(all="ignore"):
        return _Evaluation(text, values, codebook, rules).evaluate_condition(_parse(text))


def find_undefined_rows(text: str, values: Mapping[str, Floats], codebook: Codebook) -> Booleans:
    """Return the rows that an operation such as x / 0 leaves without a value; raises as `evaluated`."""
    evaluation = _Evaluation(text, values, codebook, RULES.version)
    with np.errstate(all="ignore"):
        missing: Booleans = np.isnan(evaluation.evaluate(_parse(text)).numbers)
    return missing & evaluation.undefined


def _parse(text: str) -> ast.expr:
    if not isinstance(text, str) or not text.strip():
        raise InvalidValueError(f'an expression is a text such as "age >= 18", got {text!r:.80}')
    if len(text) > LONGEST or visible(text) != text or "\\" in text:
        raise _make_error(
            text, "cannot be read", f"write one line of at most {LONGEST} characters, without \\"
        )
    try:
        tree = ast.parse(text.strip(), mode="eval").body
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        raise _make_error(text, "cannot be read", f"write == to compare; {_GRAMMAR}") from error
    unparsed_rest = text.strip().encode()[tree.end_col_offset :]  # the offset counts bytes
    if b"#" in unparsed_rest:
        raise _make_error(text, "cannot be read", "leave out the comment after #")
    if sum(isinstance(node, ast.expr) for node in ast.walk(tree)) > _MOST_PARTS:
        raise _make_error(text, "has too many parts", "derive a column for some of them")
    return tree


def _read_column_name(node: ast.AST) -> str | None:
    match node:
        case ast.Name(name) | ast.Call(ast.Name("Q"), [ast.Constant(str(name))], []):
            return name
    return None


def _make_error(text: str, problem: str, remedy: str) -> InvalidValueError:
    return InvalidValueError(
        f"the expression {without_middle(text, _SHOWN_CHARACTERS)!r} {problem}; {remedy}"
    )


class _Evaluation:
    """Evaluates the parts of one expression in all rows. Without rows, it only checks them.

    Attributes:
        undefined: the rows in which an operation has so far made no finite number of known operands.
    """

    def __init__(
        self, text: str, values: Mapping[str, Floats], codebook: Codebook, rules: int | None
    ) -> None:
        self._text = text
        self._values = values
        self._codebook = codebook
        self._row_count = len(next(iter(values.values()), ()))
        self._cache: dict[ast.expr, Value] = {}
        self._is_like_pandas = plan_rules(rules).evaluates_like_pandas
        self.undefined: Booleans = np.zeros(self._row_count, np.bool_)

    def evaluate(self, node: ast.expr) -> Value:
        # A comparison asks for its operands twice, so without the cache the work doubles at each depth.
        if node not in self._cache:
            self._cache[node] = self._compute_value(node)
        return self._cache[node]

    def evaluate_number(self, node: ast.expr) -> Floats:
        """Return a part as numbers; levels must say no and yes, or spell numbers."""
        value = self.evaluate(node)
        if not value.levels:
            return value.numbers
        answers = no_and_yes(value.levels)
        number_by_level: Sequence[float]
        if isinstance(node, ast.Constant):
            number_by_level = [_read_text_as_number(value.levels[0])]
        elif answers:
            number_by_level = answers
        elif are_numbers(value.levels):
            number_by_level = [*map(number_of, value.levels)]
        else:
            raise self._blame_part(
                node, f"has the levels {listed(value.levels)}", "compare it with == or in [...]"
            )
        if isnan(number_by_level[0]):
            raise self._blame_part(
                node, "is no number", 'write a number without quotes, and a date as "2020-01-31"'
            )
        return look_up(number_by_level, value.numbers)

    def evaluate_condition(self, node: ast.expr) -> Floats:
        """Return a part as 1, 0 or NaN. A column from 0 to 1, or of no and yes, is a condition too."""
        value = self.evaluate(node)
        name = _read_column_name(node)
        variable = None if name is None else self._codebook[name]
        is_binary = variable is not None and (variable.low, variable.high) == (0, MILLION)
        if not (value.is_condition or is_binary or no_and_yes(value.levels)):
            raise self._blame_part(
                node, "is no condition", "compare it with something, and join conditions with and"
            )
        numbers = self.evaluate_number(node)
        return _propagate_missing(numbers != 0, numbers)

    def _compute_value(self, node: ast.expr) -> Value:
        name = _read_column_name(node)
        if name is not None:
            variable = self._codebook[name]
            cells = self._values[name] if self._row_count else np.empty(0)
            if variable.is_numeric and variable.levels:
                return Value(look_up([*map(number_of, variable.levels)], cells))
            return Value(cells, levels=variable.levels)
        match node:
            case ast.Constant(str(text)):
                return Value(np.zeros(self._row_count), levels=(text,))
            case ast.Constant(int() | float()):
                numbers = np.full(self._row_count, self._read_constant(node))
                return Value(numbers, is_condition=isinstance(node.value, bool))
            case ast.UnaryOp(ast.USub(), inner):
                return Value(-self.evaluate_number(inner))
            case ast.BinOp(left, ast.Sub(), right) if self._are_dates(left, right) and self._is_like_pandas:
                days = self.evaluate_number(left) - self.evaluate_number(right)
                return Value(np.rint(days * MILLISECONDS_A_DAY) / MILLISECONDS_A_DAY)
            case ast.BinOp(left, sign, right) if type(sign) in _ARITHMETIC:
                return self._apply_operation(_ARITHMETIC[type(sign)], left, right)
            case ast.Call(ast.Name(function) | ast.Attribute(ast.Name("np"), function)):
                return self._call_function(function, node)
        return Value(self._evaluate_logic(node), is_condition=True)

    def _are_dates(self, *nodes: ast.expr) -> bool:
        return all(name and self._codebook[name].is_date for name in map(_read_column_name, nodes))

    def _apply_operation(self, operation: Callable[..., Any], *nodes: ast.expr) -> Value:
        operands = [*map(self.evaluate_number, nodes)]
        result = operation(*operands)
        is_finite = np.isfinite(result)
        lacks_operand = np.isnan(np.array(operands)).any(axis=0)
        self.undefined |= ~is_finite & ~lacks_operand
        if self._is_like_pandas:
            return Value(np.where(is_finite, result, nan))
        return Value(result)

    def _evaluate_logic(self, node: ast.expr) -> Floats:
        match node:
            case ast.UnaryOp(ast.Not() | ast.Invert(), inner):
                return 1 - self.evaluate_condition(inner)
            case ast.BoolOp(sign, parts):
                conditions = [*map(self.evaluate_condition, parts)]
                return _join_conditions(conditions, by_and=isinstance(sign, ast.And))
            case ast.BinOp(left, ast.BitAnd() | ast.BitOr() as sign, right):
                conditions = [self.evaluate_condition(left), self.evaluate_condition(right)]
                return _join_conditions(conditions, by_and=isinstance(sign, ast.BitAnd))
            case ast.Compare(left, signs, others):  # a < b < c is a < b and b < c
                pairs = zip(signs, pairwise([left, *others]), strict=True)
                return _join_conditions([self._compare(sign, *pair) for sign, pair in pairs], by_and=True)
        raise self._blame_part(node, "is not allowed", _GRAMMAR)

    def _compare(self, sign: ast.cmpop, left: ast.expr, right: ast.expr) -> Floats:
        if type(sign) in _ORDER:
            return self._compare_numbers(_ORDER[type(sign)], left, right)
        if isinstance(sign, ast.Is | ast.IsNot):
            raise self._blame_part(right, "stands after is", "write == or missing(x)")
        choices = self._read_list(right) if isinstance(sign, ast.In | ast.NotIn) else [right]
        equals_any = _join_conditions([self._test_equality(left, choice) for choice in choices], by_and=False)
        return equals_any if isinstance(sign, ast.Eq | ast.In) else 1 - equals_any

    def _test_equality(self, left: ast.expr, right: ast.expr) -> Floats:
        if isinstance(left, ast.Constant):  # the cases below expect a constant on the right
            left, right = right, left
        first = self.evaluate(left)
        second = self.evaluate(right)
        if first.levels and isinstance(right, ast.Constant):
            text = label(right.value)
            answer = read_yes_no([text]).get(text, nan)
            index = level_of(text, first.levels, number=number_of(text), answer=answer)
            if index is None:
                raise self._blame_part(right, "is no level", f"choose among {listed(first.levels)}")
            return _propagate_missing(first.numbers == index, first.numbers)
        # Two categories can list the same level at different indices.
        if first.levels and second.levels:
            index_in_first = [
                first.levels.index(level) if level in first.levels else _NO_SUCH_LEVEL
                for level in second.levels
            ]
            is_equal = first.numbers == look_up(index_in_first, second.numbers)
            return _propagate_missing(is_equal, first.numbers, second.numbers)
        return self._compare_numbers(operator.eq, left, right)

    def _compare_numbers(self, comparison: Callable[..., Any], left: ast.expr, right: ast.expr) -> Floats:
        first = self._snap_to_constants(left, [right])
        second = self._snap_to_constants(right, [left])
        return _propagate_missing(comparison(first, second), first, second)

    def _snap_to_constants(self, node: ast.expr, compared_with: Sequence[ast.expr]) -> Floats:
        """Return numbers to compare; where one is a written number in single precision, it is that number."""
        numbers = self.evaluate_number(node)
        if not self._is_like_pandas:
            return numbers
        for other in compared_with:
            match other:
                case ast.Constant(float()) | ast.UnaryOp(ast.USub(), ast.Constant(float())):
                    written = self._read_constant(other)
                    is_fraction = written % 1 != 0
                    fits_single_precision = float(f"{written:.6g}") == written  # float32 keeps six digits
                    if is_fraction and fits_single_precision:
                        numbers = np.where(numbers == float(np.float32(written)), written, numbers)
        return numbers

    def _call_function(self, function: str, node: ast.Call) -> Value:
        keywords = {keyword.arg: keyword.value for keyword in node.keywords}
        match function, node.args, node.keywords:
            case _, [inner], [] if function in _UNARY_FUNCTIONS:
                return self._apply_operation(_UNARY_FUNCTIONS[function], inner)
            case _, [_, _, *_], [] if function in _VARIADIC_FUNCTIONS:
                return Value(reduce(_VARIADIC_FUNCTIONS[function], map(self.evaluate_number, node.args)))
            case "missing", [inner], []:
                is_missing = np.isnan(self.evaluate(inner).numbers)
                return Value(is_missing.astype(np.float64), is_condition=True)
            case "where", [test, if_true, if_false], []:
                return self._evaluate_where(self.evaluate_condition(test), if_true, if_false)
            case "cut", [inner, edges], _ if keywords.keys() <= {"right", "labels"}:
                return self._evaluate_cut(inner, edges, keywords)
        raise self._blame_part(node, "is not allowed", _GRAMMAR)

    def _evaluate_where(self, test: Floats, if_true: ast.expr, if_false: ast.expr) -> Value:
        first = self.evaluate(if_true)
        second = self.evaluate(if_false)
        if first.levels and second.levels:
            levels = tuple(dict.fromkeys(first.levels + second.levels))
            where_true = look_up([*map(levels.index, first.levels)], first.numbers)
            where_false = look_up([*map(levels.index, second.levels)], second.numbers)
        else:
            levels = ()
            where_true = self.evaluate_number(if_true)
            where_false = self.evaluate_number(if_false)
        numbers = _propagate_missing(np.where(test == 1, where_true, where_false), test)
        return Value(numbers, levels=levels, is_condition=first.is_condition and second.is_condition)

    def _evaluate_cut(
        self, inner: ast.expr, edge_list: ast.expr, keywords: Mapping[str | None, ast.expr]
    ) -> Value:
        edge_nodes = self._read_list(edge_list)
        edges = [*map(self._read_constant, edge_nodes)]
        numbers = self._snap_to_constants(inner, edge_nodes)
        if len(edges) < 2 or any(start >= end for start, end in pairwise(edges)):
            raise self._blame_part(edge_list, "are no edges", "give two or more numbers that ascend")
        bin_count = len(edges) - 1

        # As in `pandas.cut`, a bin includes its right edge by default.
        includes_right = "right" not in keywords or bool(self._read_constant(keywords["right"]))
        if "labels" in keywords:
            items = self._read_list(keywords["labels"])
            levels = [label(item.value) for item in items if isinstance(item, ast.Constant)]
            if len({*levels}) != len(levels) or len(levels) != bin_count:
                raise self._blame_part(keywords["labels"], "do not fit", f"give {bin_count} different texts")
        else:
            interval = "({}, {}]" if includes_right else "[{}, {})"
            levels = [interval.format(label(start), label(end)) for start, end in pairwise(edges)]

        bins = np.searchsorted(edges, numbers, side="left" if includes_right else "right") - 1
        is_in_a_bin = (bins >= 0) & (bins < bin_count)  # NaN is sorted beyond the last edge
        return Value(np.where(is_in_a_bin, bins, nan), levels=tuple(levels))

    def _read_list(self, node: ast.expr) -> list[ast.expr]:
        if not isinstance(node, ast.List | ast.Tuple) or not node.elts:
            raise self._blame_part(node, "is no list", "write one as [1, 2]")
        return node.elts

    def _read_constant(self, node: ast.expr) -> float:
        match node:
            case ast.UnaryOp(ast.USub(), inner):
                return -self._read_constant(inner)
            case ast.Constant(int() | float() as number) if abs(number) <= _LARGEST_NUMBER:
                return float(number)
        raise self._blame_part(node, "is no number up to 1e30", "write one")

    def _blame_part(self, node: ast.expr, problem: str, remedy: str) -> InvalidValueError:
        part = without_middle(ast.get_source_segment(self._text.strip(), node) or "", _SHOWN_CHARACTERS)
        return _make_error(self._text, f"has {part}, which {problem}", remedy)


def _read_text_as_number(text: str) -> float:
    """Return a date as its days since 1970, no and yes as 0 and 1, and any other text as NaN."""
    with suppress(ValueError):
        return float((date.fromisoformat(text) - date(1970, 1, 1)).days)
    return read_yes_no([text]).get(text, nan)


def _propagate_missing(result: Any, *operands: Floats) -> Floats:
    """Return the result, but NaN in each row in which an operand is missing."""
    return np.where(np.isnan(np.array(operands)).any(axis=0), nan, result)


def _join_conditions(parts: Sequence[Floats], *, by_and: bool) -> Floats:
    """Return the parts joined by `and` or by `or`, in R's logic of three values."""
    # One false part decides an `and`, and one true part an `or`, even if another part is missing.
    decisive = 0.0 if by_and else 1.0
    is_decided = (np.array(parts) == decisive).any(axis=0)
    return np.where(is_decided, decisive, _propagate_missing(1 - decisive, *parts))
