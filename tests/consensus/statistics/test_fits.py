"""Fits on hard but ordinary generated rows agree with statsmodels, or say why they have no result."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from benchmarks.statistics.statistics_convergence import Case, hard_case, outcomes
from benchmarks.statistics.statistics_runs import run_plan


def covariates(n=800):
    rng = np.random.default_rng(2)
    columns = {"x0": rng.integers(0, 2, n), "x1": rng.normal(5e4, 9e3, n), "x2": rng.lognormal(3, 1.2, n)}
    return rng, pd.DataFrame({"site": np.arange(n) % 4, **columns, "x3": (np.arange(n) < 14).astype(int)})


def case_of(family, *, strong=2.7, level=0.0, widening=3):
    rng, frame = covariates()
    predictor = (
        level + strong * frame.x0 + (frame.x1 - 5e4) / 2e4 + frame.x2 / frame.x2.max() * 3 * bool(strong)
    )
    predictor -= frame.x3
    if family == "cox":
        failure = rng.exponential(np.exp(-predictor))
        return Case(
            family, frame.assign(y=np.ceil(np.minimum(failure, 1) * 6), event=(failure < 1) * 1), widening
        )
    draws = {
        "gaussian": lambda: 1e6 + 300 * rng.normal(predictor),
        "binomial": lambda: rng.binomial(1, 1 / (1 + np.exp(-predictor))),
        "poisson": lambda: rng.poisson(np.exp(predictor)),
    }
    return Case(family, frame.assign(y=draws[family]()), widening)


def table_of(case, rules=9):
    plan = case.plan()
    if rules < 9:
        plan = replace(case, site_effects="none").plan()
        plan = replace(plan, rules=None, regressions=(replace(plan.regressions[0], categories=()),))
    return run_plan(plan, case.frame).tables[0]


def not_estimable(table):
    return {table["terms"][one["term"]]: one["reason"] for one in table["not_estimable"]}


@pytest.mark.parametrize(
    ("family", "level"), [("gaussian", 0), ("binomial", -1), ("poisson", 3), ("cox", -1)]
)
@pytest.mark.parametrize("site_effects", ["fixed", "none"])
def test_strong_effects_skewed_covariates_and_a_rare_level_give_the_pooled_fit(family, level, site_effects):
    case = replace(case_of(family, level=level), site_effects=site_effects)
    table = table_of(case)
    assert (table["status"], table["rows"]) == ("done", 800)
    assert table["sums"] <= 10
    assert max(case.errors(table)) < 0.01


@pytest.mark.parametrize(("family", "matrices"), [("gaussian", 1), ("binomial", 2), ("cox", 2)])
def test_an_easy_fit_opens_only_a_first_and_a_last_matrix_and_then_that_within_members(family, matrices):
    case = Case(family, case_of(family, strong=0).frame.drop(columns="x3"), site_effects="none")
    run, closing = run_plan(case.plan(), case.frame), ["closing"] * (family != "cox")
    steps = [opened.ask.step for opened in run.opened(0) if opened.ask.step != "gradient"]
    assert steps == ["first", "matrix"][:matrices] + closing + (["leverage"] if family == "gaussian" else [])
    assert run.tables[0]["matrices"] == matrices + len(closing)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("effect", [0, 0.3])
@pytest.mark.parametrize("family", ["binomial", "poisson", "cox"])
def test_a_year_with_its_square_and_an_interaction_gives_the_pooled_fit(family, effect):
    rng, frame = covariates()
    year = rng.uniform(2015, 2023, len(frame))
    outcome = outcomes(family, effect * (year - 2019) * (1 + frame.x0.to_numpy()), rng)
    case = Case(family, frame.assign(x1=year, x2=year**2, x3=year * frame.x0, **outcome))
    table = table_of(case)
    assert table["status"] == "done"
    assert max(case.errors(table)) < 0.01


def test_a_small_reference_level_without_events_is_separation():
    frame = case_of("binomial").frame
    frame = frame.assign(
        x0=frame.x0 * (1 - frame.x3), x3=(1 - frame.x0) * (1 - frame.x3), y=frame.y * (1 - frame.x3)
    )
    assert table_of(Case("binomial", frame), rules=8)["status"] == "separation"
    assert [*not_estimable(table_of(Case("binomial", frame)))] == ["x0[T.1]", "x3[T.1]"]


@pytest.mark.parametrize(("family", "level"), [("binomial", -1), ("poisson", 0), ("cox", -1)])
def test_a_level_without_events_is_named_as_separation(family, level):
    frame = case_of(family, level=level).frame
    frame.loc[frame.x3 == 1, "event" if family == "cox" else "y"] = 0
    table = table_of(case := Case(family, frame), rules=8)
    assert (table["status"], table["about"], "params" in table) == ("separation", "x3[T.1]", False)
    assert not_estimable(table := table_of(case)) == {"x3[T.1]": "separated"}
    assert max(case.errors(table)) < 0.01


def test_a_covariate_that_splits_the_outcomes_is_named_as_separation():
    _, frame = covariates()
    table = table_of(Case("binomial", frame.assign(y=(frame.x1 > 5e4) * 1).drop(columns="x3")))
    assert (table["status"], table["about"]) == ("separation", "x1")


@pytest.mark.parametrize("family", ["gaussian", "poisson", "cox"])
def test_a_term_that_the_others_explain_is_named(family):
    frame = case_of(family).frame
    table = table_of(case := Case(family, frame.assign(x4=frame.x1 / 7 - 3 * frame.x2)), rules=8)
    assert (table["status"], table["about"], table["sums"]) == ("collinear", "x4", 1)
    assert not_estimable(table_of(case)) == {"x4": "aliased"}


def test_a_linear_model_without_residuals_says_so():
    _, frame = covariates()
    table = table_of(Case("gaussian", frame.assign(y=2 * frame.x1 + frame.x0)))
    assert (table["status"], table["about"]) == ("collinear", "y")


def test_too_few_rows_or_no_events_end_a_fit_after_its_first_sum():
    frame = case_of("binomial").frame
    few, eventless = table_of(Case("binomial", frame[:39])), table_of(Case("binomial", frame.assign(y=0)))
    assert (few["status"], few["rows"], few["sums"]) == ("too-many-columns", 39, 1)
    assert (eventless["status"], eventless["about"], eventless["sums"]) == ("too-few", "events", 1)


@pytest.mark.slow
@pytest.mark.parametrize("family", ["binomial", "poisson", "cox"])
def test_forty_terms_give_the_pooled_fit(family):
    cases = (hard_case(family, seed) for seed in range(200))
    tables = ((case, table_of(case)) for case in cases if len(case.covariates) == 39)
    case, table = next(pair for pair in tables if pair[1]["status"] != "separation")
    assert table["status"] == "done"
    assert max(case.errors(table)) < 0.01


@pytest.mark.parametrize("seed", [0, 1])
def test_a_steep_fit_with_a_maximum_is_not_called_separation(seed):
    rng = np.random.default_rng(seed)
    x = rng.lognormal(0, 0.5, (600, 3))
    y = rng.random(600) < 1 / (1 + np.exp(-(x - 1) @ [16, 10, 5]))
    frame = pd.DataFrame(
        {"site": np.arange(600) % 5, "x0": x[:, 0], "x1": x[:, 1], "x2": x[:, 2], "y": y * 1}
    )
    case = Case("binomial", frame)
    table = table_of(case)
    assert table["status"] == "done"
    assert max(case.errors(table)) < 0.01
    with_flags = replace(replace(case, site_effects="none").plan(), round_to=None, rules=None)
    assert run_plan(with_flags, frame).tables[0]["status"] != "done"
