"""The document of an analysis plan: one spelling, and one line for what the replay could not bear."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    MILLION,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
    Term,
    Variable,
    read_plan,
)

AGE, ARM = Variable("age", -5, 10**20), Variable("arm", levels=("a", "b"))
INTERCEPT, TERM = Term("Intercept", 0, MILLION, True), Term("age", -5, 10**20, False)
FIT = Regression("fit", "gaussian", "age ~ age", TERM, None, (INTERCEPT, TERM), ("events",))
CURVES = Curves("curves", "age", "arm", None, (0, 10**20))
PLAN = AnalysisPlan(
    (AGE, ARM), describe=(Describe("table", ("age",), "arm"),), curves=(CURVES,), regressions=(FIT,)
)


def test_ranges_beyond_a_documents_integers_are_read_back():
    assert read_plan(PLAN.to_bytes()) == PLAN


@pytest.mark.parametrize("spelled", [b"-5", b'"-05"', b'"-5.0"', b'" -5"', b'"-0"', b"null", b"[]"])
@pytest.mark.parametrize("index", [1, 2, 3])
def test_a_range_has_one_spelling(spelled, index):
    parts = PLAN.to_bytes().split(b'"-5"')
    with pytest.raises(InvalidValueError):
        read_plan(b'"-5"'.join(parts[:index]) + spelled + b'"-5"'.join(parts[index:]))


@pytest.mark.parametrize(
    ("record", "changes", "line"),
    [
        (AGE, {"high": -5}, "must end above its start"),
        (ARM, {"levels": ()}, "needs a range or levels"),
        (ARM, {"levels": ("a", "a")}, "'a' stands 2 times"),
        (CURVES, {"edges": (0, 2, 2)}, "start at 0 and ascend"),
        (CURVES, {"edges": tuple(range(130))}, "129 time bins"),
        (FIT, {"terms": ()}, "has 0 terms"),
        (PLAN, {"regressions": (replace(FIT, terms=(INTERCEPT,)),)}, "a plan with flags has none"),
        (FIT, {"terms": (TERM, INTERCEPT)}, "must be the indicator Intercept"),
        (FIT, {"family": "cox"}, "has an event column"),
        (FIT, {"family": "gamma"}, "got 'gamma'"),
        (FIT, {"family": "poisson"}, "must end at 1000000000"),
        (PLAN, {"variables": (AGE,)}, "no column 'arm'"),
        (PLAN, {"curves": (replace(CURVES, by="age"),)}, "has 0 levels"),
        (PLAN, {"curves": (replace(CURVES, time="arm"),)}, "give it a range"),
        (PLAN, {"curves": (replace(CURVES, name="fit"),)}, "'fit' stands 2 times"),
    ],
)
def test_a_record_that_the_replay_cannot_use_does_not_exist(record, changes, line):
    with pytest.raises(InvalidValueError, match=line):
        replace(record, **changes)


def test_the_bins_of_a_skewed_column_are_narrow_near_its_low():
    edges = Variable("crp", 10, 10 + 32**3, skewed=True).edges
    assert (edges[:3], edges[-1]) == ((10, 11, 18), 10 + 32**3)
