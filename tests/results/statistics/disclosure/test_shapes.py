"""A spline, a polynomial or one level's slope is not released if it shows a few patients' outcomes."""

import numpy as np
import pandas as pd
import pytest

from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.results import result_of

CODEBOOK = {name: {"range": [0, 100]} for name in ("score", "bmi", "age")}
CODEBOOK |= {"flag": {"range": [0, 1]}, "capped": {"expression": "min(score, 3)", "range": [0, 9]}}
CODEBOOK |= {name: {"levels": [0, 1]} for name in ("arm", "dead")}
SPLINE = "rcs(score, [1, 2, 3, 4])"


def fit(formula, *arms, keys=(), **controls):
    """Return the result on generated arms, each with so many patients of the scores 1 to 4."""
    scores = [(arm, score) for arm, counts in enumerate(arms) for score in np.repeat([1, 2, 3, 4], counts)]
    rows, rng = pd.DataFrame(scores, columns=["arm", "score"]), np.random.default_rng(0)
    rows = rows.assign(bmi=rng.normal(27, 4, len(rows)).round(), age=rng.uniform(20, 90, len(rows)))
    rows = rows.assign(site=rows.index % 3, flag=rows.arm, dead=rows.index % 2)
    plan = make_plan([{"kind": "glm", "formula": formula, **dict(keys)}], CODEBOOK, **controls)
    return build_result(plan.analyses[0], run_plan(plan, rows).tables[0], plan, {})


def released_terms(exact):
    return [row[0] for row in release_analysis(exact).rows if row[1] is not None]


@pytest.mark.threat("T6")
@pytest.mark.parametrize("rare", range(4))
@pytest.mark.parametrize("curve", [SPLINE, "score + I(score**2) + I(score**3)"])
def test_a_curve_with_a_term_for_each_value_is_redacted_as_their_category_is(curve, rare):
    small, large = (fit(f"bmi ~ {curve} + age", np.roll([few, 30, 30, 30], rare)) for few in (4, 5))
    assert (released_terms(small), release_analysis(small).part("spline_curves")) == (["age"], None)
    assert "fewer rows with score" in small.notes[-1]
    assert len(released_terms(large)) == 4


@pytest.mark.parametrize(
    ("terms", "others"),
    [(f"arm * {SPLINE}", [30, 30, 30]), (f"flag * {SPLINE}", [30, 30, 30]), ("arm * score", [0, 30, 0])],
)
@pytest.mark.parametrize("order", [1, -1])
def test_that_holds_within_each_level_of_an_interaction(terms, others, order):
    small, large = (fit(f"bmi ~ {terms} + age", *[[30] * 4, [*others, few]][::order]) for few in (4, 5))
    assert "age" in released_terms(small)
    assert not [term for term in released_terms(small) if ":" in term or term == "Intercept"]
    assert len(released_terms(large)) == len(large.rows)


def test_a_level_may_lack_rows_near_an_outer_knot_of_a_continuous_column():
    exact = fit("bmi ~ arm * rcs(age, [22, 50, 80, 90])", [60] * 4, [8] * 4)
    assert len(released_terms(exact)) == len(exact.rows)
    assert table_of(exact).labels["arm[T.1]"].endswith("at age = 0")


@pytest.mark.threat("T6")
@pytest.mark.parametrize(
    "keys",
    [{}, {"var_weights": "age"}, {"family": "poisson", "site_effects": "fixed"}, {"site_effects": "random"}],
)
def test_terms_that_give_one_patients_outcome_back_are_redacted_however_they_are_derived(keys):
    one, five = (
        fit("bmi ~ score + capped + age", [40, 40, 40, few], keys=keys, min_sites=3) for few in (1, 5)
    )
    assert released_terms(one) == ["age"]
    assert "one patient's outcome" in one.notes[-1]
    assert len(released_terms(five)) == len(five.rows)


def test_a_spline_of_rules_9_is_redacted_since_its_rows_were_not_counted():
    exact = fit(f"bmi ~ {SPLINE} + age", [30, 30, 30, 1], rules=9)
    assert (released_terms(exact), release_analysis(exact).part("spline_curves")) == (["age"], None)
    assert all("run it as a new study" in str(result.notes) for result in (exact, release_analysis(exact)))


def test_a_spline_has_a_curve_and_joint_tests_and_its_pieces_no_hazard_ratio():
    exact = fit(f"bmi ~ {SPLINE} + age", [30] * 4, keys={"kind": "cox", "event": "dead", "ph_test": True})
    for shown in (exact, release_analysis(exact)):
        result, (forest, _) = result_of(shown), table_of(shown).figures
        assert result.table.dropna(subset="ratio").term.tolist() == ["age"]
        assert result.params.notna().all()
        assert result.ph_test[["term", "df"]].to_numpy().tolist() == [
            ["rcs(score)", 3],
            ["age", 1],
            ["GLOBAL", 4],
        ]
        assert [estimate.label for estimate in forest.estimates] == ["age"]
    assert [label.get_text() for label in result.plot().axes[0].get_yticklabels()] == ["age"]
