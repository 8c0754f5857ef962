"""Gives & and | the precedence of `and` and `or`, as `DataFrame.query` and R do.

Python reads `icu & dead == 0` as `(icu & dead) == 0`, and so do the plans that earlier releases made. A new
plan has the words wherever that matters, so its text has one meaning for every node and every custodian.
"""

from __future__ import annotations

import ast
import re
from functools import reduce
from typing import Final

from ledgerfed.data.tables.conditions.expressions import LONGEST

_TEXT_OR_SIGN: Final = re.compile(r"""('{3}|"{3}|'|").*?\1| ?(?P<sign>[&|]) ?""")
_WORDS: Final = {"&": " and ", "|": " or "}


def disambiguate(text: str) -> str:
    """Return an expression with words for & and | if Python would group these otherwise, else as it is."""
    if len(text) > LONGEST:  # `expressions` refuses it
        return text
    # The pattern matches quoted texts too, so that a sign within one stays as it is.
    worded = _TEXT_OR_SIGN.sub(lambda match: _WORDS.get(match["sign"], match[0]), text)
    if worded == text:
        return text
    grouping = _dump_grouping(worded)
    if grouping is None or grouping == _dump_grouping(text):
        return text
    return worded


def _dump_grouping(text: str) -> str | None:
    """Return what all spellings of one grouping share; None for a text that `expressions` will refuse."""
    try:
        return ast.dump(_WithSigns().visit(ast.parse(text.strip(), mode="eval")))
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return None


class _WithSigns(ast.NodeTransformer):
    """Replaces `and` and `or` by & and | in a parsed expression, and keeps its grouping."""

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.expr:
        sign = ast.BitAnd() if isinstance(node.op, ast.And) else ast.BitOr()
        parts: list[ast.expr] = [*map(self.visit, node.values)]
        return reduce(lambda left, right: ast.BinOp(left, sign, right), parts)
