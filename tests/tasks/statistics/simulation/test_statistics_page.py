"""The README's example of a study runs as printed."""

import re
from pathlib import Path

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import generated


def test_the_example_on_the_first_page_runs_as_printed():
    page = (Path(__file__).parents[4] / "README.md").read_text("utf-8")
    (example,) = (code for code in re.findall(r"```python\n(.*?)```", page, re.DOTALL) if "study" in code)
    *before, last = example.splitlines()
    found = {"lf": lf, "df": generated([200, 120, 60, 3])}
    exec("\n".join(before), found)
    assert "hazard ratio" in eval(last, found)
