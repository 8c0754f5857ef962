"""The quick part of the conformance suite, on the shipped railway stations."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from benchmarks.forecast.conformance import CASES, lines, measured, table, trials

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def test_no_group_of_stations_is_worse_than_alone_or_than_last_week():
    case = replace(CASES["railway, days"], members=6, rows=150, trials=1, periods=4)
    (rows,) = trials(case, table(Path(), case.table))
    errors = measured(case, rows)
    assert [passes for _, passes in lines("", case, errors)] == [True, True]
    harmed = errors + np.array([0, 0, 0.3, 0, 0])
    assert [passes for _, passes in lines("", case, harmed)] == [False, False]
