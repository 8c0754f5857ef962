"""A member's name may hold any printable character, so a suggested command has it only by `shell_words`."""

import ast
import re
from pathlib import Path

ROOT = Path(__file__).parents[1]
BEFORE_A_MEMBER = re.compile(
    r"(ledgerfed (remove|invite|approve|owner replace|chain move)|study invite \S+|--without|--expose) $"
)
NO_NAMES = {"move"}
"""The values that stand there and are placeholders."""


def unquoted_names(path):
    for text in (node for node in ast.walk(ast.parse(path.read_bytes())) if isinstance(node, ast.JoinedStr)):
        for before, value in zip(text.values, text.values[1:], strict=False):
            is_named = isinstance(before, ast.Constant) and BEFORE_A_MEMBER.search(before.value)
            if is_named and (said := ast.unparse(value.value)) not in NO_NAMES and "shell_words(" not in said:
                yield f"{path.relative_to(ROOT)}:{value.lineno}: {said}"


def test_no_suggested_command_has_a_members_name_unquoted():
    sources = (*ROOT.glob("ledgerfed/**/*.py"), *ROOT.glob("api/**/*.py"))
    assert not [place for path in sources for place in unquoted_names(path)]
