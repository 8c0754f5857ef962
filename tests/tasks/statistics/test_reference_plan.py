"""The plan of the manual's reference is accepted as it stands, and so is one time where a list may be."""

import re
from pathlib import Path

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.init import drafted_plan

PAGE = (Path(__file__).parents[3] / "docs/tasks/statistics-reference.md").read_text("utf-8")
PLAN = re.search(r"## The plan\n.*?```toml\n(.*?)```", PAGE, re.DOTALL)[1]


def test_a_plan_may_name_its_task():
    assert drafted_plan(PLAN, None, {}).analyses[0].name == "mortality"
    with pytest.raises(InvalidValueError, match="the plan has task = 'risk'; write"):
        drafted_plan(PLAN.replace('"statistics"', '"risk"'), None, {})


def test_one_time_needs_no_list():
    curves = PLAN + '[[analysis]]\nkind = "kaplan_meier"\ntime = "age"\nevent = "dead"\ntimes = '
    assert drafted_plan(curves + "65.0", None, {}) == drafted_plan(curves + "[65]", None, {})
