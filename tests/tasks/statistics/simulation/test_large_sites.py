"""Sites, models and categories beyond the limits of rules 7, and what is said past today's."""

import numpy as np
import pandas as pd
import pytest
import statsmodels.formula.api as smf
from support.harness.node_processes import called
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.rows import Rows


def table(rows, columns=1, sites=4):
    draw = np.random.default_rng(0)
    found = pd.DataFrame({f"x{k}": draw.normal(size=rows).round(2) for k in range(columns)})
    return found.assign(y=draw.integers(0, 2, rows), site=np.arange(rows) % sites)


@pytest.mark.slow
def test_a_site_of_three_million_rows_gives_the_pooled_fit_and_both_verifiers_agree(tmp_path):
    rows = table(3_000_300).assign(site=np.append(np.zeros(3_000_000, int), np.arange(300) % 3 + 1))
    fit = lf.simulate_statistics(rows, member_col="site", workspace=tmp_path).glm("y ~ x0")
    assert fit.params["x0"] == pytest.approx(smf.ols("y ~ x0 + C(site)", rows).fit().params["x0"], rel=1e-6)
    assert called("audit", "export", "--dir", str(fit.workspace), "-o", str(tmp_path / "all.zip")).code == 0
    assert called("audit", "verify", str(tmp_path / "all.zip")).code == 0
    assert refusal(tmp_path / "all.zip") is None


def test_a_category_may_have_a_level_for_each_of_128_centres():
    rows = table(1280).assign(centre=lambda rows: (rows.index % 128).astype(str))
    assert lf.simulate_statistics(rows, member_col="site", privacy="open").describe(["centre"]).nobs == 1280


@pytest.mark.slow
def test_a_model_of_100_terms_gives_the_pooled_fit():
    rows = table(4000, 99)
    formula = "y ~ " + " + ".join(rows.columns[:99])
    fit = lf.simulate_statistics(rows, member_col="site").glm(formula, family="binomial")
    assert np.allclose(
        fit.params, smf.logit(f"{formula} + C(site)", rows).fit(disp=0).params[-99:], atol=1e-7
    )


def test_too_many_members_for_a_workspace_are_told_so(tmp_path):
    with pytest.raises(InvalidValueError, match=r"201 members, and the ledger of a workspace .* most 200"):
        lf.simulate_statistics(table(402, sites=201), member_col="site", workspace=tmp_path)


def test_the_digest_shows_values_that_have_changed_rows_or_columns():
    a, b = np.array([1.0, 2.0, np.nan]), np.array([3.0, 4.0, 0.0])
    changed = [{"a": a, "b": b}, {"a": b, "b": a}, {"a": a, "b": b[::-1]}, {"a": a[:2], "b": b[:2]}]
    changed += [{"a": -a, "b": -b}, {"a": np.nan_to_num(a), "b": b}, {"a": np.tile(a, 2), "b": np.tile(b, 2)}]
    assert len({Rows(values).digest for values in changed}) == len(changed)
