"""The README's example of a study runs as printed."""

import re
from pathlib import Path

from statistics_reference import generated

import ledgerfed as lf


def test_the_example_on_the_first_page_runs_as_printed():
    page = (Path(__file__).parents[2] / "README.md").read_text("utf-8")
    (example,) = (code for code in re.findall(r"```python\n(.*?)```", page, re.DOTALL) if "study" in code)
    *before, last = example.splitlines()
    found = {"lf": lf, "df": generated([200, 120, 60, 3])}
    exec("\n".join(before), found)
    assert "hazard ratio" in eval(last, found)
