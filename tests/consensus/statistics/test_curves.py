"""Each group's own time bins under flags: what they open, how far they reach, and that verifiers agree."""

from __future__ import annotations

from itertools import compress, pairwise
from random import Random

import numpy as np
import pandas as pd
import pytest
from statsmodels.duration.survfunc import SurvfuncRight, survdiff
from support.federations.study_replies import played

from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.consensus.totals.statistics.cells import common_cuts, own_cuts, windows
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

CODEBOOK = {
    "month": {"range": [0, 16]},
    "dead": {"levels": ["0", "1"]},
    "ill": {"levels": ["0", "1"]},
    "arm": {"levels": ["large", "middle", "small"]},
}
CURVES = {"kind": "kaplan_meier", "time": "month", "event": "dead", "by": "arm", "times": [*range(1, 16)]}
COX = {"kind": "cox", "formula": "month ~ arm", "event": "dead"}
DEATHS = {
    "large": [40, 30, 30, 20, 20, 20, 10, 10, 10, 10, 8, 8, 6, 6, 2, 0],
    "middle": [9, 8, 3, 3, 7, 1, 3, 3, 6, 5, 0, 1, 0, 0, 0, 0],
    "small": [6, 2, 3, 3, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0],
}
SURVIVORS = {"large": 500, "middle": 60, "small": 9}


@pytest.fixture(scope="module")
def frame():
    """Generated rows with whole months; the survivors are censored at the range's end."""
    rows = [(arm, k + 1, 1) for arm, own in DEATHS.items() for k, n in enumerate(own) for _ in range(n)]
    rows += [(arm, 16, 0) for arm, n in SURVIVORS.items() for _ in range(n)]
    table = pd.DataFrame(rows, columns=["arm", "month", "dead"])
    return table.assign(site=np.where(table.dead, 0, 1 + table.index % 3), ill=table.index % 2)


def plan_of(*analyses, **codebook):
    named = [{"name": f"a{k}", **one} for k, one in enumerate(analyses)]
    return make_plan(named, CODEBOOK | codebook, round_to=None)


def exactly(plan, frame, change=lambda totals: totals):
    """Return the curves' table from both verifiers, where flags have no noise."""
    answers = SiteAnswers(plan, rows_of(frame, plan, place="all"), b"")

    def reply_to(ask):
        totals = answers.answer(ask)
        return [[int(n >= plan.min_cell) for n in totals[0]]] if ask.step == "windows" else change(totals)

    return played(plan, reply_to, len(plan.describe))[0]


def times(figures):
    return [*map(float, figures)]


def test_a_small_group_leaves_a_large_groups_bins_as_they_are_without_it(frame):
    [beside] = run_plan(plan_of(CURVES), frame).tables
    [alone] = run_plan(plan_of(CURVES | {"by": None}), frame[frame.arm == "large"]).tables
    assert times(beside["edges"][0]) == [*range(15)]
    for key in ("edges", "at_risk", "events", "censored", "beyond", "survival", "greenwood"):
        assert beside[key][0] == alone[key][0]


def test_each_curve_reaches_its_last_passing_window_and_is_the_pooled_one_there(frame):
    table = exactly(plan_of(CURVES), frame)
    assert times(table["common"]) == [0, 1, 4, 5, 8, 9, 10, 11, 12, 13, 14]
    assert [*map(times, table["edges"][1:])] == [[0, 1, 2, 4, 5, 8, 9, 10], [0, 1, 4]]
    assert (table["beyond"], table["rows"]) == ([502, 61, 10], len(frame))
    for k, (_, own) in enumerate(frame.groupby("arm")):
        pooled, survival = SurvfuncRight(own.month, own.dead), np.array(table["survival"][k], float)
        at = np.searchsorted(pooled.surv_times, times(table["edges"][k][1:]), side="right") - 1
        assert survival == pytest.approx(pooled.surv_prob[at], rel=1e-12)
        errors = survival * np.array(table["greenwood"][k], float) ** 0.5
        assert errors == pytest.approx(pooled.surv_prob_se[at], rel=1e-12)


@pytest.mark.parametrize("others", [[], [COX]], ids=["alone", "beside a model"])
def test_the_test_is_that_of_rows_in_the_common_bins_each_censored_after_its_groups_last(frame, others):
    table = exactly(plan_of(CURVES, *others), frame)
    common = np.array(times(table["common"]))
    last = frame.arm.map({arm: float(edges[-1]) for arm, edges in zip(DEATHS, table["edges"], strict=True)})
    binned = common[np.searchsorted(common, np.minimum(frame.month, last))]
    expected, _ = survdiff(binned, frame.dead * (frame.month <= last), frame.arm)
    assert float(table["chi2"]) == pytest.approx(expected, rel=1e-10)


@pytest.mark.parametrize(
    ("other", "is_counted"),
    [
        (COX, True),
        (CURVES | {"by": None}, True),
        ({"kind": "describe", "columns": ["dead"]}, True),
        ({"kind": "describe", "columns": ["month"], "by": "dead"}, True),
        ({"kind": "glm", "family": "binomial", "formula": "dead ~ arm"}, True),
        ({"kind": "glm", "family": "binomial", "formula": "Q('dead') ~ arm"}, True),
        ({"kind": "glm", "family": "gaussian", "formula": 'Q("dead") ~ arm'}, True),
        (COX | {"event": "ill"}, False),
        ({"kind": "describe", "columns": ["ill"], "by": "arm"}, False),
    ],
)
def test_no_events_are_left_over_that_another_analysis_would_show_by_subtraction(frame, other, is_counted):
    table = exactly(plan_of(CURVES, other), frame)
    left_over = [sum(own) - sum(shown) for own, shown in zip(DEATHS.values(), table["events"], strict=True)]
    assert left_over == ([0, 0, 0] if is_counted else [2, 1, 1])
    is_twin = other["kind"] == "kaplan_meier"
    assert [*map(len, table["events"])] == ([2, 2, 2] if is_twin else [14, 7, 2])
    assert min(map(min, table["events"])) >= 5


def test_the_opened_totals_do_not_depend_on_events_after_a_groups_last_bin(frame):
    spared = frame.assign(dead=frame.dead.mask((frame.arm == "small") & (frame.month == 7), 0))
    opened = []
    for rows in (frame, spared):
        exactly(plan_of(CURVES), rows, lambda totals: opened.append(totals) or totals)
    assert opened[0] == opened[1]


@pytest.mark.parametrize("to_the_end", [False, True])
def test_whichever_flags_noise_lowers_no_bin_and_no_difference_is_small(to_the_end):
    rng = Random(0)
    for _ in range(300):
        spans = windows(bins := rng.randint(1, 64))
        events = [
            [5, *rng.choices(range(rng.choice([2, 4, 9])), k=bins - 1)] for _ in range(rng.randint(1, 4))
        ]
        raised = ([sum(own[a:b]) >= 5 and rng.random() < 0.7 for a, b in spans] for own in events)
        passing = [[*compress(spans, flags)] or [(0, bins)] for flags in raised]
        common = common_cuts(passing, bins, to_the_end=to_the_end)
        for own, passed in zip(events, passing, strict=True):
            cuts = own_cuts(passed, common)
            assert {cut for cut in common if cut <= cuts[-1]} <= {*cuts}
            assert min(sum(own[a:b]) for a, b in pairwise(cuts)) >= 5
            assert cuts[-1] == bins if to_the_end else all(start < cuts[-1] for start, _ in passed)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("others", [[], [COX]], ids=["alone", "beside a model"])
def test_both_verifiers_agree_on_any_groups_and_censoring(others):
    plan, rng, done = plan_of(CURVES, *others), np.random.default_rng(0), 0
    for _ in range(25):
        arm = rng.choice(3, 300, p=[0.7, 0.2, 0.1])
        death, end = rng.exponential(rng.uniform(2, 20, 3)[arm]), rng.uniform(0, 30, 300).clip(max=16)
        rows = {"arm": np.array([*DEATHS])[arm], "month": np.minimum(death, end), "dead": (death < end) * 1}
        table = exactly(plan, pd.DataFrame(rows))
        done += table["status"] == "done" and min(map(min, table["events"])) >= 5
    assert done >= 20


@pytest.mark.parametrize("quantity", [1, 2], ids=["censored early but not at all", "at risk after the range"])
def test_counts_that_contradict_each_other_give_no_curves(frame, quantity):
    def lie(totals):
        totals[quantity][0] += 1
        return totals

    assert exactly(plan_of(CURVES, COX), frame, lie)["status"] == "inconsistent"
