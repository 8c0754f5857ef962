"""All that the manual and `--help` of the last release show exists, or the changelog has its upgrade step.

interface-0.5.0.txt has one fact a line: a command, a flag, a Python name, a route, a query parameter, or a
field of an answer. interface.py prints such a list.
"""

from pathlib import Path

import pytest
from released.interface import commands_and_flags, has_python_name, routes_and_fields

RELEASED = Path(__file__).with_name("interface-0.5.0.txt").read_text("utf-8").splitlines()
CHANGELOG = (Path(__file__).parents[2] / "CHANGELOG.md").read_text("utf-8")
REMOVED = {
    "python ledgerfed:LedgerGateway.terms": "terms",
    "command ledgerfed upgrade": "ledgerfed upgrade",
    **{fact: "ledgerfed upgrade" for fact in RELEASED if fact.startswith("flag ledgerfed upgrade ")},
    **{
        f"python ledgerfed.tasks.interface:{task}.set_aside": "Task.set_aside"
        for task in ("Task", "MessageTask", "SummingTask", "VectorTask")
    },
}
"""The facts that no longer hold, each with the name under which the changelog gives its upgrade step."""


def promised(*kinds):
    return {fact for fact in RELEASED if fact.split()[0] in kinds}


def test_every_fact_of_the_list_is_of_a_kind_that_is_checked():
    assert promised("command", "flag", "python", "route", "query", "field") == set(RELEASED)
    assert set(REMOVED) <= set(RELEASED)


def test_every_command_and_flag_exists():
    facts = promised("command", "flag")
    assert facts - commands_and_flags() == facts & set(REMOVED)


def test_every_python_name_exists():
    facts = promised("python")
    missing = {fact for fact in facts if not has_python_name(fact.removeprefix("python "))}
    assert missing == facts & set(REMOVED)


def test_every_route_query_parameter_and_field_exists():
    facts = promised("route", "query", "field")
    assert facts - routes_and_fields() == facts & set(REMOVED)


@pytest.mark.parametrize("name", ["ledgerfed:Device", "ledgerfed:Member.nothing", "ledgerfed:Gates.nothing"])
def test_a_python_name_that_does_not_exist_is_missed(name):
    assert not has_python_name(name)


def test_the_changelog_names_all_that_was_removed():
    since_the_release = CHANGELOG.partition("\n## 0.5.0\n")[0]
    assert [name for name in REMOVED.values() if f"`{name}`" not in since_the_release] == []
