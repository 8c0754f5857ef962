"""Safeguards leave honest but unlike members their say, so that both privacy modes reach the pooled model."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit

import ledgerfed as lf
from benchmarks.risk.conformance import fits, generated
from benchmarks.risk.conformance.measures import measures
from benchmarks.risk.conformance.record import Record
from ledgerfed.consensus.newton.gradient_steps import BITS, Allowance
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import RULES_9, RULES_10
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.newton import open_gap, site_intercept
from ledgerfed.tasks.risk.model.secure.gradients import gradient_of

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

SEED, CASES = 10, 400
ADULTS = np.random.default_rng(0).normal(65, 12, CASES)
CHILDREN = np.random.default_rng(1).uniform(1, 16, CASES)
COUNTS = np.random.default_rng(2).lognormal(5, 1.1, CASES).round()
MOSTLY_ZERO = np.where(np.arange(CASES) % 3, 0, COUNTS)


def partner(founder_values, own_values, rules=RULES_10):
    """Return the basis of one variable, and the cohort of a partner at which a fifth have the event."""
    outcomes = pd.DataFrame({"unique_id": range(CASES), "y": np.arange(CASES) % 5 // 4})
    founder, own = (
        RiskData(outcomes, {"table": outcomes[["unique_id"]].assign(x=values)})
        for values in (founder_values, own_values)
    )
    basis = propose_basis(founder, RiskOptions(nonlinear=False))[0]
    return basis, read_cohort(own, basis, rules=rules)


def risks_of(data, mode, folder):
    return fits.federated(data, Record(folder, folder), mode).risks[fits.GLOBAL]


@pytest.mark.parametrize(
    ("founder", "own"),
    [(ADULTS, CHILDREN), (CHILDREN, ADULTS), (COUNTS, 35 * COUNTS), (MOSTLY_ZERO, 35 * MOSTLY_ZERO)],
)
def test_another_population_is_asked_about_and_kept_but_not_under_rules_9(founder, own):
    _, cohort = partner(founder, own)
    assert not cohort.left_out
    assert "Until then it is used as it is" in cohort.notes[0]
    assert partner(founder, own, RULES_9)[1].left_out == {("table", "x")}


@pytest.mark.parametrize(
    ("founder", "own"),
    [
        (ADULTS, ADULTS / 38.67),
        (ADULTS, np.full(CASES, 777.0)),
        (ADULTS, np.zeros(CASES)),
        (COUNTS, 60 * COUNTS),
        (COUNTS, 3600 * COUNTS),
        (MOSTLY_ZERO, 3600 * MOSTLY_ZERO),
    ],
)
def test_another_unit_or_a_constant_still_counts_as_missing(founder, own):
    assert partner(founder, own)[1].left_out == {("table", "x")}


@pytest.mark.parametrize("mode", fits.MODES)
def test_a_childrens_hospital_leaves_the_adults_their_mean_risk(mode, tmp_path):
    data = generated.children(SEED)
    adults = data.test.assign(risk=risks_of(data, mode, tmp_path)).query("member != 3")
    assert adults.risk.mean() == pytest.approx(adults.y.mean(), abs=0.04)


@pytest.mark.parametrize(
    ("rules", "site_intercepts", "younger", "risk"),
    [
        (RULES_10, False, 12, 0.5),
        (RULES_10, False, 5, 0.2),
        (RULES_10, True, 12, 0.2),
        (RULES_9, False, 12, 0.2),
    ],
)
def test_only_an_unlike_column_is_fitted_beside_the_common_intercept(rules, site_intercepts, younger, risk):
    basis, cohort = partner(ADULTS, ADULTS - younger, rules)
    basis = replace(basis, site_intercepts=site_intercepts)
    rows = cohort.rows(basis)
    without_noise = Allowance(CASES, spread=0, most=CASES * ONE, expected=10 * CASES * ONE)
    sent = gradient_of(
        cohort, rows, basis, theta=np.zeros(2), share=1, allowed=without_noise, members=12, seed=b""
    )
    assert sent[0] / 2**BITS == pytest.approx((cohort.y - risk) @ rows.X[:, 0], abs=2)


def test_opposite_event_rates_do_not_stall_a_descent(tmp_path):
    data = generated.referrals(SEED)
    assert measures(data.test, risks_of(data, "secure", tmp_path))["slope"] == pytest.approx(1, abs=0.3)


@pytest.mark.parametrize(("rules", "intercept"), [(RULES_9, np.log(1 / 4)), (RULES_10, 0)])
def test_an_open_update_with_a_quarter_of_the_odds_keeps_the_common_intercept(rules, intercept):
    basis, cohort = partner(ADULTS, ADULTS)
    basis = replace(basis, site_intercepts=False)
    own, _ = site_intercept(cohort.rows(basis), basis, np.zeros(2), CASES, open_gap(rules))
    assert own == pytest.approx(intercept, abs=0.05)


@pytest.mark.slow
def test_few_runs_of_many_sensors_get_a_steady_ridge(tmp_path):
    data = generated.few_runs(SEED)
    quality = measures(data.test, risks_of(data, "open", tmp_path))
    assert quality["auroc"] > 0.93
    assert quality["r2"] > 0.4


def test_sensors_that_differ_by_a_factor_between_operating_points_are_evidence_of_a_regime():
    rng = np.random.default_rng(SEED)
    member = np.arange(CASES) % 4
    levels = np.where(member[:, None] < 2, [120, 0.3, 0.5, 2.4], [32, 0.1, 0.2, 0.9])
    noise = rng.normal(size=levels.shape)
    rows = pd.DataFrame(levels * (1 + noise / 50), columns=["flow", "axial", "radial", "current"])
    y = (expit(noise[:, 0]) > rng.random(CASES)).astype(int)
    fed = lf.simulate_risk(rows.assign(unique_id=rows.index, member=member, y=y), privacy="open")
    assert any("3 variables follow it" in note for note in fed.notes)
