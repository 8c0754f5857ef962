"""On any generated sites, however unequal, a study gives what statsmodels gives on the pooled rows."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import (
    curve_error,
    fit_errors,
    generated,
    pooled_cox,
    pooled_glm,
    table_errors,
)

SIZES = st.lists(st.integers(1, 200), min_size=3, max_size=6).map(lambda sizes: [*sizes, 700])
TRIALS = st.builds(generated, SIZES, st.integers(0, 2**32), missing=st.sampled_from([0.0, 0.2]))
TERMS = st.sampled_from(
    ["age + C(arm)", "age * arm + np.log(crp)", "C(stage) * sex + np.sqrt(crp)", "age + I(age**2) + stage"]
)
PRIVACY = st.sampled_from(["secure-sum", "open"])
OUTCOMES = {"gaussian": "pressure", "binomial": "relapse", "poisson": "visits", "cox": "time"}
seeded = settings(max_examples=4, derandomize=True, deadline=None, database=None)


def require_pooled_fit(family, rows, terms, privacy):
    study, formula = (
        lf.simulate_statistics(rows, "hospital", privacy=privacy),
        f"{OUTCOMES[family]} ~ {terms}",
    )
    if family == "cox":
        fit, pooled = study.cox(formula, event="dead"), pooled_cox(rows, formula, "dead", "hospital")
    else:
        fit, pooled = study.glm(formula, family=family), pooled_glm(rows, formula, family)
    coefficients, errors = fit_errors(fit, pooled)
    assert fit.converged
    assert coefficients < 0.01
    assert errors < 0.01
    assert fit.sums <= 10
    assert fit.nobs + fit.left_out == len(rows)
    assert fit.unexplained < 0.01


@pytest.mark.slow_after_first
@pytest.mark.parametrize("family", OUTCOMES)
@seeded
@given(rows=TRIALS, terms=TERMS, privacy=PRIVACY)
def test_a_fit_equals_the_pooled_one(family, rows, terms, privacy):
    require_pooled_fit(family, rows, terms, privacy)


@pytest.mark.slow
@pytest.mark.parametrize("family", OUTCOMES)
@settings(seeded, max_examples=60)
@given(rows=TRIALS, terms=TERMS, privacy=PRIVACY)
def test_many_more_fits_equal_the_pooled_ones(family, rows, terms, privacy):
    require_pooled_fit(family, rows, terms, privacy)


@pytest.mark.slow
@seeded
@given(rows=TRIALS, min_cell=st.sampled_from([5, 0]))
def test_counts_means_and_curves_equal_the_pooled_ones(rows, min_cell):
    study = lf.simulate_statistics(rows, "hospital", min_cell=min_cell)
    errors = table_errors(study.describe(["age", "crp", "sex", "relapse"], by="arm"), rows, "arm")
    assert len(errors) == 18
    assert errors[["count", "missing"]].max().max() == 0
    assert errors[["mean", "sd"]].max().max() < 1e-12
    assert errors["quartile"].max() < 0.15
    curves = study.kaplan_meier("time", event="dead", by="arm")
    assert curves.table["events"].sum() == rows.dead.sum()
    site = "hospital" if "standardised by site" in str(curves) else None
    assert curve_error(curves, rows, "time", "dead", "arm", site) < 0.003


def test_thirty_sites_of_eight_rows_get_the_pooled_fit():
    require_pooled_fit("binomial", generated([8] * 30), "age + C(arm)", "secure-sum")
