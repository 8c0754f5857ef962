"""With rare outcomes and generous ranges, what is released is within its rounding of the pooled answer.

The rows are generated, and each seed draws their number, their event rate and how generous the codebook is.
"""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import statsmodels.formula.api as smf
from scipy.special import expit, logit
from support.statistics.conformance import analyse
from support.statistics.conformance_cases import curves, describe, glm, incidence
from support.statistics.conformance_release import release_deviations, withheld
from support.statistics.pooled_answers import pooled_curve, pooled_incidence, pooled_table

from ledgerfed.results.statistics.disclosure import curves as study_release_curves
from ledgerfed.results.statistics.kinds import curves as curves_kind
from ledgerfed.results.statistics.kinds import describe as describe_kind

RARE = 4
"""The seed of 77 events among 16,997 rows, with tenfold ranges."""
SEEDS = [RARE, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(40) if seed != RARE)]
TIMES = [5, 20, 50, 80, 100]


def drawn(seed):
    """Return 60 to 20,000 rows of which 0.2 to 80 % have the event, and a generous codebook."""
    rng = np.random.default_rng([seed, 7])
    n, rate, width = int(60 * 333 ** rng.random()), 0.002 * 400 ** rng.random(), rng.choice([1, 10, 30])
    marker = rng.lognormal(1.5, 0.6, n).round(1)
    has_event = rng.random(n) < expit(logit(rate) + 0.5 * np.log(marker / 4.5))
    ends = (
        rng.exponential(rng.choice([30, 150, 5000]), n).clip(max=100),
        rng.uniform(0, 100, n) + 100 * ~has_event,
    )
    ends = np.column_stack([*ends, rng.exponential(rng.choice([100, 3000]), n)])
    rows = pd.DataFrame({"days": np.ceil(ends.min(axis=1)), "fate": ends.argmin(axis=1), "marker": marker})
    rows = rows.assign(
        site=np.arange(n) % 3,
        arm=rng.choice(["a", "b"], n),
        own=(rows.fate == 1) * 1,
        other=(rows.fate == 2) * 1,
        outcome=np.where(has_event, "yes", "no"),
        stage=rng.choice(["I", "II", "III", None], n, p=[0.6, 0.3, 0.08, 0.02]),
        dose=rng.poisson(3, n) * (rng.random(n) < 0.3),
        year=rng.normal(1990, 2, n).round(),
        weight=rng.lognormal(0, 0.6, n) * np.where(has_event, rng.choice([0.2, 1, 3]), 1),
    )
    numbers = ("days", "marker", "dose", "year", "weight")
    return rows, {name: {"range": [0, int(width * max(100, rows[name].max() + 1))]} for name in numbers}


def table_one(rows):
    columns = "marker dose year outcome stage"
    return describe("table", columns, by="arm"), pooled_table(rows, columns.split(), "arm")


def survival(rows):
    groups = {
        arm: pooled_curve(own.days.to_numpy(), own.own.to_numpy(), TIMES) for arm, own in rows.groupby("arm")
    }
    return curves("curves", "days", "own", by="arm", times=TIMES), {"nobs": len(rows), "groups": groups}


def competing_risks(rows, **weights):
    weighted = rows if weights else rows.assign(weight=1.0)
    groups = {
        arm: pooled_incidence(own.days, own.fate, own.weight, TIMES) for arm, own in weighted.groupby("arm")
    }
    case = incidence("incidence", "days", "own", "other", by="arm", times=TIMES, **weights)
    return case, {"nobs": len(rows), "adjusted": groups}


def weighted_risks(rows):
    return competing_risks(rows, weights_col="weight")


def polynomial(rows):
    formula = "year ~ arm + marker * weight + I(marker**2) + I(marker**3)"
    fit = smf.ols(formula, rows).fit()
    case = glm("fit", formula, "gaussian", controls={"rows_per_column": 5})
    leverage = fit.get_influence().hat_matrix_diag.max()
    return case, {"nobs": len(rows), "params": dict(fit.params), "bse": dict(fit.bse), "leverage": leverage}


def missed(analysis, seed):
    rows, codebook = drawn(seed)
    case, answer = analysis(rows)
    exact = analyse(replace(case, derived=codebook), rows)
    errors = [*release_deviations(case, exact, answer)]
    assert errors
    if answer.get("leverage", 0) > 0.95:
        assert any(withheld(case, exact).values())
    elif analysis is not weighted_risks:
        assert {name for name, lacks in withheld(case, exact).items() if lacks} <= {"log-rank test"}
    return [error for error in errors if error.is_miss]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("analysis", [table_one, survival, competing_risks, weighted_risks, polynomial])
def test_every_released_number_is_within_its_rounding(analysis, seed):
    assert not [*map(str, missed(analysis, seed))]


@pytest.mark.parametrize("ends", [(1400, 2100), (1900, 2500), (0, 3000)])
def test_a_range_may_be_generous_at_either_end(ends):
    rows, _ = drawn(1)
    case = glm("fit", "own ~ year * marker + I(year**2)", "binomial")
    tight, wide = (
        analyse(replace(case, derived={"year": {"range": own}}), rows) for own in ((1980, 2000), ends)
    )
    assert ((wide.params - tight.params).abs() / tight.bse < 0.01).all()
    assert wide.bse.to_numpy() == pytest.approx(tight.bse.to_numpy(), rel=0.01)


@pytest.mark.ci
@pytest.mark.parametrize(
    ("analysis", "module", "name", "fault", "quantity"),
    [
        (survival, study_release_curves, "share_decimals", lambda *_: 2, "released curve"),
        (competing_risks, curves_kind, "share_decimals", lambda *_: 2, "released printed number"),
        (
            table_one,
            describe_kind,
            "with_differences",
            lambda rows: [(*row, 0.316) for row in rows],
            "released SMD",
        ),
    ],
)
def test_the_checks_find_a_wrong_release(monkeypatch, analysis, module, name, fault, quantity):
    monkeypatch.setattr(module, name, fault)
    assert quantity in {error.quantity for error in missed(analysis, RARE)}
