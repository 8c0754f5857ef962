"""A model is released or withheld for the values of its terms, however they are spelt."""

import json
from itertools import product

import numpy as np
import pandas as pd
import pytest

from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.protocol.versions import RULES, RULES_12
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.disclosure.small_cells import short_combination
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.tasks.statistics.plans.planning import make_plan

CODEBOOK = {
    **{name: {"range": [0, 1], "levels": [0, 1]} for name in ("hiv", "male")},
    "dead": {"range": [0, 1]},
    **{name: {"range": [0, 9]} for name in ("grade", "visits", "fate")},
    **{name: {"range": [0, 100]} for name in ("bmi", "days")},
    "positive": "hiv == 1",
    "both": "hiv == 1 and male == 1",
    "coded": {"expression": "2.5 - hiv / 4", "range": [1, 50]},
}
LOGISTIC, POISSON, COX = {"family": "binomial"}, {"family": "poisson"}, {"kind": "cox", "event": "dead"}
UNSCREENED, NEWEST = RULES_12.version, RULES.version
"""Only a stored study can have a result with a level of one."""


def patients(few):
    """Return generated rows. Of 24 with HIV, so `few` died and so few are women; so few have grade 2."""
    rng, at = np.random.default_rng(1), np.arange(120)
    hiv = at < 24
    dead, male = np.where(hiv, at < few, at % 4 == 0), np.where(hiv, at < 24 - few, at % 5 < 2)
    columns = {"hiv": hiv * 1, "dead": dead * 1, "male": male * 1, "grade": 1 + (at >= 120 - few)}
    columns |= {"visits": dead * rng.integers(1, 9, 120), "fate": 3 + 2 * dead, "site": at % 3}
    return pd.DataFrame(columns | {"bmi": rng.normal(27, 4, 120), "days": rng.integers(1, 99, 120)})


def fit(rows, formula, keys=(), **controls):
    plan = make_plan([{"kind": "glm", "formula": formula, **dict(keys)}], CODEBOOK, **controls)
    return build_result(plan.analyses[0], run_plan(plan, rows).tables[0], plan, {})


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("formula", "keys"),
    [
        *((f"dead ~ {term}", LOGISTIC) for term in ("hiv", "C(hiv)", "positive", "coded", "np.log(coded)")),
        ("dead ~ hiv", LOGISTIC | {"site_effects": "fixed"}),
        ("dead ~ hiv", LOGISTIC | {"var_weights": "bmi"}),
        ("dead ~ hiv", {}),
        ("fate ~ C(hiv)", {}),
        ("visits ~ hiv", POISSON),
        ("days ~ hiv", COX),
        ("days ~ C(hiv)", COX | {"baseline": "common"}),
        ("bmi ~ grade", {}),
        ("grade ~ bmi", {}),
    ],
)
def test_a_cell_of_fewer_than_min_cell_rows_withholds_a_model_and_members_are_told(formula, keys):
    for few, rules, status in ((1, UNSCREENED, "withheld"), (4, NEWEST, "withheld"), (5, NEWEST, "done")):
        exact = fit(patients(few), formula, keys, rules=rules)
        assert (exact.status, release_analysis(exact).status) == ("done", status)
        assert any("a release withholds" in note for note in exact.notes) == (few < 5)


def shown_terms(exact):
    return [row[0] for row in release_analysis(exact).rows if row[1] is not None]


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("formula", "left"),
    [
        ("days ~ grade + bmi", ["bmi"]),
        ("bmi ~ hiv * male", ["male"]),
        ("bmi ~ coded * C(male) + days", ["days"]),
        ("bmi ~ hiv + male + both", ["male"]),
    ],
)
def test_the_terms_that_single_out_a_small_cell_are_redacted_and_the_others_stand(formula, left):
    for few, rules in ((1, UNSCREENED), (4, NEWEST)):
        assert shown_terms(exact := fit(patients(few), formula, rules=rules)) == left
        assert any("a release redacts" in note for note in exact.notes)
    assert len(shown_terms(exact := fit(patients(5), formula))) == len(exact.rows)


def test_the_balance_of_a_term_with_a_small_cell_is_not_released():
    fits = (
        release_analysis(fit(patients(few), "bmi ~ male", {"propensity": "dead ~ coded"})) for few in (4, 5)
    )
    assert [any(row[1] is not None for row in one.part("balance").rows) for one in fits] == [False, True]


def test_the_pooled_values_count_though_each_site_has_only_one():
    fits = (
        fit(patients(few).assign(site=lambda own: own.grade), "bmi ~ grade", {"site_effects": "none"})
        for few in (4, 5)
    )
    assert [release_analysis(one).status for one in fits] == ["withheld", "done"]


@pytest.mark.parametrize(
    ("grades", "terms"),
    [([4] * 117 + [1, 7, 8], "grade"), ([1] * 60 + [3] * 59 + [2], "grade + I(grade**2)")],
)
def test_a_few_further_values_do_not_lift_the_guard(grades, terms):
    exact = fit(patients(5).assign(grade=grades), f"bmi ~ {terms}")
    assert (exact.status, release_analysis(exact).status) == ("done", "withheld")


@pytest.mark.ci
@pytest.mark.parametrize(("outcome", "keys"), [("dead", LOGISTIC), ("days", COX)])
def test_a_release_does_not_tell_that_nobody_of_five_died(outcome, keys):
    exact = fit(pd.concat([patients(0)[19:], *[patients(0)[24:]] * 20]), f"{outcome} ~ hiv + bmi", keys)
    assert "hiv" not in shown_terms(exact)
    assert not {"separation", "rough"} & {release_analysis(exact).status}


def test_a_released_failure_names_no_level_and_does_not_tell_an_empty_cell_from_a_small_one():
    rows = patients(1)
    frames = rows, patients(0), rows.assign(hiv=0), rows.assign(male=rows.hiv)
    public = [release_analysis(fit(frame, "dead ~ C(hiv) + male", LOGISTIC)) for frame in frames[:3]]
    assert {tuple(row[1] is None for row in one.rows) for one in public} == {(True, False)}
    assert len({one.notes for one in public}) == 1
    fits = [fit(frame, "dead ~ C(hiv) + male", LOGISTIC, rules=None) for frame in frames]
    assert [one.status for one in fits] == ["done", "separation", "too-few", "collinear"]
    assert len({json.dumps(table_of(release_analysis(one)).document()) for one in fits}) == 1
    assert "hiv" not in release_analysis(fits[0]).problem


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("few", "formula", "keys", "status"),
    [
        (1, "dead ~ hiv", LOGISTIC, "withheld"),
        (4, "dead ~ positive", LOGISTIC, "withheld"),
        (1, "bmi ~ hiv * male", {}, "withheld"),
        (1, "bmi ~ C(hiv) * male + days", {}, "withheld"),
        (12, "dead ~ hiv", LOGISTIC, "done"),
        (1, "bmi ~ hiv + male * days", {}, "done"),
    ],
)
def test_a_model_of_rules_8_is_withheld_where_its_cells_were_not_counted(few, formula, keys, status):
    exact = fit(patients(few), formula, keys, rules=None)
    assert (exact.status, "cross" in exact.table, release_analysis(exact).status) == ("done", False, status)


def test_the_search_agrees_with_trying_every_small_vector():
    rng, vectors = np.random.default_rng(0), np.array([v for v in product(range(-3, 4), repeat=4) if any(v)])
    for _ in range(100):
        columns = (rng.random((30, 4)) < [1, *rng.uniform(0.1, 0.9, 3)]) * 1.0
        shortest = int(((columns @ vectors.T) ** 2).sum(axis=0).min())
        assert short_combination(columns.T @ columns, shortest + 1)
        assert not shortest or short_combination(columns.T @ columns, shortest) is None


@pytest.mark.slow
def test_the_widest_model_of_the_smallest_allowed_levels_is_searched_to_the_end():
    columns = np.eye(100)
    columns[:, 0] = 1
    assert short_combination(5 * columns.T @ columns, 5) is None
