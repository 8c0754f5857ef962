"""A site's answers against statsmodels and pandas, on generated rows."""

from itertools import product

import numpy as np
import pandas as pd
import pytest
import statsmodels.api as sm
import statsmodels.formula.api as smf

from ledgerfed.consensus.totals.statistics.cells import windows
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.simulation.loop import Until, play_task
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import Ask, DeclaredSize, Quantity, progress_of
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

COLUMNS = {
    "age": {"range": [18, 114]},
    "body mass": {"range": [-5, 5]},
    "days": {"range": [0, 40]},
    "visits": {"range": [0, 19.5]},
    "dead": {"range": [0, 1]},
    "arm": {"levels": ["a", "b", "c"]},
    "smokes": {"levels": [False, True]},
    "grade": {"range": [1, 5], "levels": [1.0, 2.0, 5.0]},
}
FAMILIES = {
    "gaussian": sm.families.Gaussian,
    "binomial": sm.families.Binomial,
    "poisson": sm.families.Poisson,
}


def generated(n=150, seed=0):
    rng = np.random.default_rng(seed)
    frame = pd.DataFrame(
        {
            "age": rng.integers(18, 115, n).astype(float),
            "body mass": rng.uniform(-5, 5, n),
            "days": rng.integers(0, 41, n),
            "visits": rng.poisson(3, n),
            "dead": rng.integers(0, 2, n),
            "arm": rng.choice([*"abc"], n),
            "smokes": rng.random(n) < 0.5,
            "grade": rng.choice([1.0, 2.0, 5.0], n),
        }
    )
    frame.loc[:3, "age"] = frame.loc[3:5, "arm"] = np.nan
    return frame


def site(frame, analysis, columns=COLUMNS, **controls):
    """Return the analysis of the plan, and a function that answers its steps."""
    if analysis["kind"] == "glm":  # the steps of a model with one intercept
        analysis = {"site_effects": "none"} | analysis
    plan = make_plan([analysis], columns, **controls)
    answers = SiteAnswers(plan, rows_of(frame, plan, place="site"), bytes(32))

    def answer(step, numbers=(), scale=2**64):
        texts = tuple(str(round(number * scale)) for number in numbers)
        return answers.answer(Ask(0, step, (Quantity("count", 1),), texts))

    return plan.analyses[0], answer


def scaled(values, terms):
    low, high = np.array([(-1e6, 1e6) if term.is_indicator else (term.low, term.high) for term in terms]).T
    return (2e6 * values - low - high) / (high - low)


def upper(matrix):
    return matrix[np.triu_indices(len(matrix))]


@pytest.mark.parametrize(
    "formula",
    [
        "days ~ age + C(arm) + smokes",
        "days ~ age*arm*smokes",
        'np.sqrt(days) ~ C(grade)*C(arm) + Q("body mass")*age + I(age**2) + np.log( age )*smokes',
        "days ~ smokes:arm + grade:arm + arm + I(Q('body mass')**3) + grade + smokes + np.log1p(visits)",
        'days ~ grade + C(arm, Treatment("b"))*age + C(smokes,Treatment(reference = True))',
        "days ~ C(grade, Treatment(5.0)) * arm",
    ],
)
def test_terms_and_their_products_are_those_of_statsmodels(formula):
    frame = generated()
    fit, answer = site(frame, {"kind": "glm", "formula": formula})
    model = smf.glm(formula, frame)
    assert [term.name for term in fit.terms] == model.exog_names
    assert fit.outcome.name == model.endog_names
    both = scaled(np.column_stack([model.exog, model.endog]), [*fit.terms, fit.outcome])
    assert np.abs(both).max() <= 1
    np.testing.assert_allclose(answer("products")[0], upper(both.T @ both), atol=1e-10)
    assert answer("guards")[1] == [len(both), len(frame) - len(both)]


@pytest.mark.parametrize(("family", "y"), [("gaussian", "days"), ("binomial", "dead"), ("poisson", "visits")])
def test_gradients_matrices_and_pulls_of_a_glm_are_those_of_statsmodels(family, y):
    frame, formula = generated(), f"{y} ~ age*smokes + arm"
    fit, answer = site(frame, {"kind": "glm", "formula": formula, "family": family})
    pooled = smf.glm(formula, frame)
    outcome = scaled(pooled.endog, [fit.outcome]) if family == "gaussian" else pooled.endog
    model = sm.GLM(outcome, scaled(pooled.exog, fit.terms), family=FAMILIES[family]())
    theta, *inverse = np.random.default_rng(1).normal(0, 0.4, (6, 6))
    gradient, matrix, *held = answer("matrix", theta)
    np.testing.assert_allclose(gradient, model.score(theta, scale=1))
    np.testing.assert_allclose(matrix, upper(-model.hessian(theta, scale=1)), atol=1e-10)
    assert (answer("gradient", theta), held) == ([gradient], [[0]] * (family == "poisson"))
    np.testing.assert_allclose(answer("pull", [*theta, *np.ravel(inverse)])[0], np.dot(inverse, gradient))


@pytest.mark.parametrize("seed", range(4))
def test_a_cox_model_has_efrons_ties_as_in_statsmodels(seed):
    frame = generated(seed=seed).dropna()
    frame["days"] = frame["days"] // 4**seed
    fit, answer = site(frame, {"kind": "cox", "formula": "days ~ age*smokes + arm", "event": "dead"})
    pooled = smf.phreg(fit.formula, frame, status=frame["dead"].to_numpy())
    assert [term.name for term in fit.terms] == pooled.exog_names
    model = sm.PHReg(pooled.endog, scaled(pooled.exog, fit.terms), status=pooled.status, ties="efron")
    theta = np.random.default_rng(seed).normal(0, 1, 5)
    gradient, matrix, events = answer("matrix", theta)
    np.testing.assert_allclose(gradient, model.score(theta))
    np.testing.assert_allclose(matrix, upper(-model.hessian(theta)), atol=1e-10)
    assert events == [frame["dead"].sum()]


@pytest.mark.parametrize("size", [30, 400, 1e4, 1e9])
def test_a_cox_model_is_exact_where_risks_overflow(size):
    rng = np.random.default_rng(2)
    z, event = np.sort(rng.uniform(-1, 1, (60, 2)), axis=0), rng.integers(0, 2, 60).astype(float)
    time, theta = np.arange(20.0, 80)[::-1] + rng.normal(0, 3, 60), np.array([size, size / 2])
    gradient, matrix = np.zeros(2), np.zeros((2, 2))
    for row in np.flatnonzero(event):
        others = z[time >= time[row]]
        weights = np.exp(others @ theta - (others @ theta).max())
        gradient += z[row] - np.average(others, axis=0, weights=weights)
        matrix += np.cov(others.T, aweights=weights, ddof=0)
    frame = pd.DataFrame({"a": z[:, 0], "b": z[:, 1], "days": time, "dead": event})
    columns = COLUMNS | {"a": {"range": [-1, 1]}, "b": {"range": [-1, 1]}, "days": {"range": [0, 100]}}
    _, answer = site(frame, {"kind": "cox", "formula": "days ~ a + b", "event": "dead"}, columns)
    found = answer("matrix", theta)
    np.testing.assert_allclose(found[0], gradient, atol=1e-9)
    np.testing.assert_allclose(found[1], upper(matrix), atol=1e-9)


def test_a_site_without_events_or_complete_rows_sends_zeros():
    cox = {"kind": "cox", "formula": "days ~ age", "event": "dead"}
    for frame in (generated().assign(dead=0), generated()[:3]):
        assert site(frame, cox)[1]("matrix", [1]) == [[0], [0], [0]]
    _, answer = site(generated()[:3], {"kind": "glm", "formula": "visits ~ age", "family": "poisson"})
    assert answer("matrix", [1, 1]) == [[0, 0], [0, 0, 0], [0]]
    assert answer("guards") == [(0, 0, 0), [0, 3]]


@pytest.mark.parametrize("size", [0.0, 1.0, 50.0, 4e9])
def test_extreme_honest_rows_keep_their_bounds_at_any_point(size):
    rng, n = np.random.default_rng(3), 32
    ends = {"age": [18, 114], "body mass": [-5, 5], "visits": [0, 19.5], "dead": [0, 1, 1], "days": [0, 40]}
    frame = pd.DataFrame({name: rng.choice(values, n) for name, values in ends.items()})
    right = 'np.log(age) + Q("body mass")'
    for analysis, bounds in (
        ({"kind": "glm", "formula": f"dead ~ {right}", "family": "binomial"}, (2, 3)),
        ({"kind": "glm", "formula": f"visits ~ {right}", "family": "poisson"}, (17 * 20 * 2, 16 * 20 * 3)),
        ({"kind": "cox", "formula": f"days ~ {right}", "event": "dead"}, (4, 2)),
    ):
        fit, answer = site(frame, analysis)
        for theta in rng.choice([-size, size], (8, len(fit.terms))):
            gradient, matrix, *_ = answer("matrix", theta)
            assert np.linalg.norm(gradient) <= n * bounds[0]
            assert np.linalg.norm(matrix) <= n * bounds[1]


def test_full_sites_with_all_rows_in_one_corner_finish_every_analysis():
    ends = {"age": [18, 114], "body mass": [-5, 5], "visits": [0, 19.5], "days": [0, 40], "dead": [0, 1]}
    corners = pd.DataFrame(product(*ends.values()), columns=[*ends])
    frames = [corners.iloc[[0] * 32], corners.iloc[[-1] * 32], *[corners] * 3]
    right = 'np.log(age) + I(Q("body mass")**3)'
    outcomes = {"gaussian": "days", "binomial": "dead", "poisson": "visits"}
    analyses = [
        {"kind": "describe", "columns": [*ends]},
        {"kind": "kaplan_meier", "time": "days", "event": "dead"},
        {"kind": "cox", "formula": f"days ~ {right}", "event": "dead"},
        *(
            {
                "kind": "glm",
                "name": f"{f} {effects}",
                "family": f,
                "formula": f"{y} ~ {right}",
                "site_effects": effects,
            }
            for effects in ("none", "fixed")
            for f, y in outcomes.items()
        ),
    ]
    plan = make_plan(analyses, COLUMNS)
    config = sum_configuration(
        name="corners",
        basis=plan.to_bytes(),
        task=TaskId(STATISTICS, "1"),
        stakes=[DeclaredSize(32)] * 5,
        hidden=True,
    )
    sites = [SiteAnswers(plan, rows_of(frame, plan, place="site"), bytes(32)) for frame in frames]
    run = SumRun(config, [*map(AnsweringTask, sites)])
    played = play_task(run, Until(spent=True, aborted=True), lambda *_: None)
    tables = progress_of(played.model).tables
    assert [table["status"] for table in tables] == ["done"] * 9, played.sat_out
    for table, (family, y) in zip(tables[3:6], outcomes.items(), strict=True):
        pooled = smf.glm(f"{y} ~ {right}", pd.concat(frames, ignore_index=True), family=FAMILIES[family]())
        fit = pooled.fit()
        assert (np.abs([*map(float, table["params"])] - fit.params) < 0.01 * fit.bse).all()


def test_a_poisson_mean_that_is_held_is_flagged():
    _, answer = site(generated(), {"kind": "glm", "formula": "visits ~ smokes", "family": "poisson"})
    assert answer("matrix", [0, np.log(16 * 20) + 0.01])[2] == [generated()["smokes"].sum()]


def test_a_poisson_fit_can_start_from_the_counts():
    frame = generated().dropna()
    fit, answer = site(frame, {"kind": "glm", "formula": "visits ~ age", "family": "poisson"})
    right, (a, b, c) = answer("start", [0.25])
    z, mean = scaled(sm.add_constant(frame["age"].to_numpy()), fit.terms), frame["visits"].to_numpy() + 0.25
    step = sm.WLS(np.log(mean) - 0.25 / mean, z, weights=mean).fit()
    np.testing.assert_allclose(np.linalg.solve([[a, b], [b, c]], right), step.params)


def test_guards_count_complete_rows_also_at_the_end_of_a_rounded_range():
    frame = pd.DataFrame({"dead": [1, 0, 0, 1, 1], "age": [18, 18, 114, 50, None], "arm": [*"abbac"]})
    fit, answer = site(frame, {"kind": "glm", "formula": "dead ~ np.log(age) + arm", "family": "binomial"})
    assert dict(zip(fit.guards, answer("guards")[0], strict=True)) == {
        "events": 2,
        "rows without an event": 2,
        "rows with arm = a": 2,
        "rows with arm = b": 2,
        "rows with arm = c": 0,
        "rows with np.log(age) above 2.890371": 2,
        "rows with np.log(age) below 4.736199": 3,
    }


def test_table_one_has_the_counts_and_sums_of_pandas():
    frame = generated()
    _, answer = site(frame, {"kind": "describe", "columns": ["age", "grade", "smokes"], "by": "arm"})
    groups = [group for _, group in frame.groupby("arm")]
    sizes, ages, _, smokers = answer("cells")
    assert sizes == [*map(len, groups)]
    bins = [np.histogram(group["age"].dropna(), 32, (18, 114))[0] for group in groups]
    assert ages == [one[start:end].sum() for one in bins for start, end in windows(32)]
    assert smokers == pd.crosstab(frame["arm"], frame["smokes"]).to_numpy().ravel().tolist()

    cells = [2, *[0] * 4, *[1] * 28, 0, 1, 0, 0]
    sizes, ages, first, second, smokers, has_values = answer("counts", cells, scale=1)
    assert (sizes, has_values) == ([*map(len, groups), 3], [1, 1, 1, 1, len(frame) - 3])
    columns = [group["age"] for group in groups]
    assert ages == [cell.sum() for age in columns for cell in (age < 30, age >= 30, age.isna())]
    assert (first, second) == tuple([((age - 18) ** power).sum() for age in columns] for power in (1, 2))
    assert smokers == [count for group in groups for count in (len(group), 0)]


def test_a_skewed_column_has_cubic_bins_and_a_long_range_a_unit():
    columns = {"cost": {"range": [0, 2**30], "skewed": True}}
    plan = make_plan([{"kind": "describe", "columns": ["cost"]}], columns)
    answers = SiteAnswers(plan, rows_of({"cost": [2**15 - 32, 2**15, 2**30]}, plan, place="site"), b"")
    ask = Ask(0, "counts", (Quantity("count", 1),), tuple(map(str, [32, *range(32)])))
    _, counts, first, _, _ = answers.answer(ask)
    assert counts == [1, 1, *[0] * 29, 1, 0]
    assert first == [(2**16 - 32 + 2**30) / 32]


def test_a_life_table_with_flags_has_bins_that_end_with_their_edge():
    days, dead = [0, 10, 10, 5, 5.5, 11, 40, 25, 26, None, 3], [1, 1, 0, 0, 0, 1, 1, 0, 0, 1, None]
    frame = pd.DataFrame({"days": days, "dead": dead, "smokes": True})
    curves = {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "smokes", "times": [10, 20]}
    _, answer = site(frame, curves, round_to=None)
    spans = windows(3)
    assert answer("windows") == [[0] * len(spans) + [sum([2, 1, 1][start:end]) for start, end in spans]]
    whole = [[0] * 4 + [2, 1, 1, 1, 2, 1, 1, 0], [0, 3], [0, 0], [2]]
    assert answer("life", [2, 0, 3, 2, 0, 3, 3, 0, 1, 3], scale=1) == whole
    ended = [[0] * 8 + [2, 1, 1, 1], [0, 0, 1], [0, 4], [2]]
    assert answer("life", [3, 0, 1, 3, 3, 0, 1, 3, 2, 0, 1], scale=1) == ended
    with pytest.raises(InvalidValueError, match="has no step 'matrix'"):
        answer("matrix")


def test_a_life_table_counts_the_inside_and_the_end_of_each_cell_apart():
    days, dead = [0, 10, 10, 5, 5.5, 11, 40, 25, 26, None, 3], [1, 1, 0, 0, 0, 1, 1, 0, 0, 1, None]
    frame = pd.DataFrame({"days": days, "dead": dead})
    _, answer = site(frame, {"kind": "kaplan_meier", "time": "days", "event": "dead"})
    fates, left_out, *_ = answer("life", [-1e-6, 0, 0, 10, 10, 40], scale=10**6)
    assert (fates, left_out) == ([0, 0, 1, 0, 0, 2, 1, 1, 1, 2, 1, 0], [2, 1, 9])
    assert answer("split", [5, 5.5, 20, 25], scale=10**6) == [[0, 0, 0, 1] * 2]
