"""Members are counted towards a threshold in `protocol/quorum.py`, and nowhere else.

A `len()` or `sum()` counts messages, and one member can send many. The check follows values through the
names of one function; it does not follow them into another.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
MECHANISM = "ledgerfed/protocol/quorum.py"
THRESHOLDS = {"quorum", "faults", "min_updates", "quorum_among", "faults_among", "hostile_bound"}
COUNTS = {"len", "sum", "Counter"}
FORMULA = re.compile(r"\(.+ - 1\) // 3|2 \* .+ // 3 \+ 1")
PLANS = ("ledgerfed/node/simulation/", "ledgerfed/cli/evaluation/")
"""They decide what to play, and receive no messages."""
NO_VOTES = {
    "ledgerfed/consensus/collusion.py:suspects": "limits how many validators are silenced",
    "ledgerfed/consensus/collusion.py:_spread": "picks a rank among distances",
    "ledgerfed/membership/epochs.py:without_place": "compares a setting with the size of the registry",
    "ledgerfed/protocol/configuration_checks.py:_require_small_committee": "compares a setting with seats",
    "ledgerfed/protocol/replay/epochs.py:require_applicable": "compares a setting with the registry's size",
    "ledgerfed/protocol/replay/founding.py:_begin": "compares a setting with the size of the registry",
    "ledgerfed/tasks/forecast/simulation/rounds.py:play": "decides what to play, and receives no messages",
    "ledgerfed/tasks/risk/simulation/sums.py:can_sum": "decides what to play, likewise",
    "ledgerfed/tasks/transformer/simulation/forecast.py:play_transformer": "decides what to play, likewise",
}


def names_in(node: ast.AST) -> set[str]:
    """Return the names and attributes that an expression reads, outside calls of the mechanism."""
    if isinstance(node, ast.Call) and getattr(node.func, "attr", "") in ("is_met", "missing", "agreed"):
        return set()
    if isinstance(node, ast.Call) and getattr(node.func, "id", "") in THRESHOLDS:
        return {"quorum"}  # its argument counts seats
    own = {node.id} if isinstance(node, ast.Name) else set()
    if isinstance(node, ast.Attribute):
        own = {"quorum" if node.attr == "needed" else node.attr} & THRESHOLDS
    return own.union(*map(names_in, ast.iter_child_nodes(node)))


def bindings(function: ast.AST) -> Iterator[tuple[ast.AST, ast.AST]]:
    for node in ast.walk(function):
        if isinstance(node, ast.comprehension | ast.For):
            yield node.target, node.iter
        elif isinstance(node, ast.Assign | ast.AnnAssign | ast.AugAssign | ast.NamedExpr) and node.value:
            for target in getattr(node, "targets", None) or [node.target]:
                is_paired = isinstance(target, ast.Tuple) and isinstance(node.value, ast.Tuple)
                yield from (
                    zip(target.elts, node.value.elts, strict=False) if is_paired else [(target, node.value)]
                )


def derived(function: ast.AST, sources: set[str]) -> set[str]:
    """Return the sources, and the names of a function whose values follow from them."""
    found, flows = set(sources), [(names_in(to), names_in(value)) for to, value in bindings(function)]
    while more := {name for to, value in flows if value & found for name in to} - found - {"self"}:
        found |= more
    return found


def offences(source: str) -> Iterator[tuple[str, int]]:
    """Yield function and line of each count against a threshold, and of each formula for one."""
    for function in (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef)):
        thresholds, counts = derived(function, THRESHOLDS), derived(function, COUNTS)
        for node in ast.walk(function):
            if isinstance(node, ast.Compare) and isinstance(
                node.ops[0], ast.Lt | ast.LtE | ast.Gt | ast.GtE | ast.Eq
            ):
                one, *others = map(names_in, (node.left, *node.comparators))
                other = set().union(*others)
                if (one & counts and other & thresholds) or (one & thresholds and other & counts):
                    yield function.name, node.lineno
            elif isinstance(node, ast.BinOp) and FORMULA.fullmatch(ast.unparse(node)):
                yield function.name, node.lineno


def test_nothing_but_the_mechanism_compares_a_count_with_a_threshold():
    found = {}
    for path in (*ROOT.glob("ledgerfed/**/*.py"), *ROOT.glob("api/ledgerfed_api/**/*.py")):
        name, source = path.relative_to(ROOT).as_posix(), path.read_text("utf-8")
        may_count = any(word in source for word in (*THRESHOLDS, "// 3"))
        if may_count and name != MECHANISM and not name.startswith(PLANS):
            found |= {f"{name}:{function}": line for function, line in offences(source)}
    assert {place: line for place, line in found.items() if place not in NO_VOTES} == {}, f"use {MECHANISM}"
    assert found.keys() == NO_VOTES.keys()


@pytest.mark.parametrize(
    "body",
    [
        "return sum(vote.roster == name for vote in votes) < self._chain.config.quorum",
        "return config.faults < len(votes)",
        "return len(parts) + len(new) > terms.faults",
        "needed = 2 * config.faults + 1; return len(reveals) >= needed",
        "needed, count = config.quorum, len(votes); return count == needed",
        "return [url for url, n in Counter(told).items() if n > config.faults]",
        "return len(leaves) < max(3, config.min_updates)",
        "return len(votes) >= quorum(committee).needed",
        "return 2 * len(committee) // 3 + 1",
        "return (holders - 1) // 3",
    ],
)
def test_the_check_finds_a_count_of_its_own(body):
    assert list(offences(f"def f(): {body}"))


@pytest.mark.parametrize(
    "body",
    [
        "return quorum(committee).is_met(vote.index for vote in votes)",
        "return config.min_updates <= 2 * config.faults",
        "needed, size = config.quorum, len(data); return size > 65",
    ],
)
def test_the_check_lets_the_mechanism_and_settings_pass(body):
    assert not list(offences(f"def f(): {body}"))
