"""A released Table 1 is right at any range, and a model's cells count patients by their outcome."""

import re
from itertools import product
from random import Random

import numpy as np
import pandas as pd
import pytest
from support.statistics.method_studies import cohort, study_of

import ledgerfed as lf
from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.disclosure.counts import Rule, release_group
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.tasks.statistics.plans.planning import make_plan


def table_of_levels(*arms, **controls):
    cells = [
        (arm, level) for arm, counts in enumerate(arms) for level in np.repeat(range(len(counts)), counts)
    ]
    rows = pd.DataFrame(cells, columns=["arm", "level"]).assign(site=lambda own: own.index % 2)
    return lf.simulate_statistics(rows, "site", **controls).describe("level", by="arm").release()


def test_half_women_in_both_arms_are_no_difference_though_the_rounded_cells_miss_the_size():
    table = table_of_levels([13, 13], [22, 22]).table
    assert ({*table.percent}, {*table.smd.dropna()}) == ({50}, {0})


def test_a_small_percentage_is_printed_with_two_digits():
    assert all(cell in table_of_levels([5, 19_995]).summary() for cell in ("5 (0.025)", "19,995 (99.975)"))


def test_a_release_without_redaction_says_so():
    summary = table_of_levels([1, 30], min_cell=0, round_to=1).summary()
    assert ("without redaction" in summary, "redacted" in summary, "rounded" in summary) == (
        True,
        False,
        False,
    )


def released_median(counts, high, **controls):
    rows = pd.DataFrame({"x": np.repeat(range(len(counts)), counts)}).assign(site=lambda own: own.index % 2)
    plan = make_plan([{"kind": "describe", "columns": ["x"]}], {"x": {"range": [0, high]}}, **controls)
    return release_analysis(
        build_result(plan.analyses[0], run_plan(plan, rows).tables[0], plan, {})
    ).records()[0]["median"]


@pytest.mark.parametrize("high", [10, 100_000])
@pytest.mark.parametrize(
    ("counts", "median"),
    [([9] * 9, 4), ([90, 4, 3, 3], 0), ([90, 5, 5], 0), ([90, 8, 2], None), ([96, 1, 1, 1, 1], None)],
)
def test_whether_a_number_is_described_depends_on_its_values_and_not_on_its_range(counts, median, high):
    assert released_median(counts, high) == median


def test_a_study_of_rules_9_is_judged_by_its_quartiles():
    assert [released_median(counts, 1000, rules=9) for counts in ([9] * 9, [97, 3])] == [4, None]


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("rows_with_it", [1, 10])
@pytest.mark.parametrize("rare", ["event", "no event", "exposure"])
def test_a_cell_needs_five_patients_whichever_of_their_rows_are_in_it(rare, rows_with_it):
    def model(few):
        patient, visit = np.divmod(np.arange(120 * 20), 20)
        has_it = (visit < rows_with_it) & (patient < few)
        x, y = patient < 40, has_it | ((patient >= 90) & (visit == 19))
        if rare == "exposure":
            x, y = has_it, np.random.default_rng(0).normal(size=len(visit))
        rows = pd.DataFrame(
            {"id": patient, "site": patient % 3, "x": x * 1, "y": ~y if rare == "no event" else y}
        )
        study = lf.simulate_statistics(rows, "site", cluster_col="id")
        return study.glm("y ~ x", "gaussian" if rare == "exposure" else "binomial")

    assert model(5).release().params.notna().all()
    with pytest.raises(lf.FitError, match="not released"):
        model(4).release()


def test_patients_count_at_each_of_their_visits():
    patient, visit = np.divmod(np.arange(20 * 12), 12)
    rows = pd.DataFrame(
        {"id": patient, "site": patient % 3, "visit": visit, "y": np.sin(patient * 12 + visit)}
    )
    assert (
        lf.simulate_statistics(rows, "site", cluster_col="id", rows_per_column=1)
        .glm("y ~ C(visit)")
        .release()
        .params.notna()
        .all()
    )


def test_a_released_total_has_the_reason_beside_it_why_it_is_not_the_number_of_patients():
    rows = cohort().iloc[:186].assign(arm=["control", "treated"] * 93)
    table = study_of(rows).describe(["age"], by="arm")
    assert re.search(r"^n +93 +93 +186", table.summary(), re.MULTILINE)
    assert re.search(
        r"^n, groups rounded to 5 and added up +95 +95 +190", table.release().summary(), re.MULTILINE
    )


@pytest.mark.parametrize("cells", [[4, 4], [4, 4, 0]])
def test_a_group_of_four_and_four_reads_as_one_of_four_and_three(cells):
    other = [4, 3, *cells[2:]]
    tables = [table_of_levels(group, [20] * len(cells)) for group in (cells, other)]
    pd.testing.assert_frame_equal(tables[0].table, tables[1].table)


def redacted_values(size, cells, is_known_empty, rule):
    """Return the values that each redacted cell can have, by trying all that are released alike."""
    sizes = range(rule.min_cell) if size is None else [n for n in range(size + 20) if rule.count(n) == size]
    options = [
        [
            [0] if is_known else [n for n in range((cell or 0) + 20) if rule.count(n) == cell]
            for cell, is_known in zip(*column, strict=True)
        ]
        for column in zip(cells, is_known_empty, strict=True)
    ]
    columns = [[*product(*column)] for column in options]
    sizes = set(sizes).intersection(*({*map(sum, column)} for column in columns))
    return [
        {values[at] for values in column if sum(values) in sizes}
        for column, shown, known in zip(columns, cells, is_known_empty, strict=True)
        for at, cell in enumerate(shown)
        if cell is None and not known[at]
    ]


@pytest.mark.parametrize("rule", [Rule(5, 5), Rule(3, 3), Rule(7, 5), Rule(2, 2)], ids=str)
def test_a_reader_who_knows_complete_columns_and_empty_levels_can_fix_no_redacted_cell(rule):
    rng, top = Random(0), rule.min_cell - 1
    for _ in range(400):
        first = [rng.choice([0, top, top, rng.randrange(30)]) for _ in range(rng.randint(1, 3))]
        first.append(rng.choice([0, 0, top]))
        size = sum(first) or 1
        cuts = sorted(rng.choice([0, size, rng.randint(0, size)]) for _ in range(2))
        columns = [[first[0] + size - sum(first), *first[1:]], np.diff([0, *cuts, size]).tolist()]
        # Where a redacted cell is 0 or 1, only complete columns are promised.
        known = [
            [
                cell == 0 and (rule.min_cell > 2 or at == len(cells) - 1) and rng.random() < 0.8
                for at, cell in enumerate(cells)
            ]
            for cells in columns
        ]
        shown_size, shown = release_group(size, columns, rule)
        assert all(len(values) > 1 for values in redacted_values(shown_size, shown, known, rule)), columns
