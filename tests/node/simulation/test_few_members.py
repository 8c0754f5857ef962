"""Every simulation with two or three unequal members, on generated data."""

import numpy as np
import pandas as pd
import pytest
import statsmodels.api as sm
from support.forecast.daily_series import daily
from support.harness.node_processes import called
from support.histories.second_verifier import verify_bundle
from support.network.networks import SignFlipper, TinyClient, accuracy
from support.risk.risk_sites import sites

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import (
    fit_errors,
    generated,
    pooled_cox,
    pooled_glm,
    table_errors,
)
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.small_federation import planned_caveats

NAMES = ("north", "south", "east")
SIZES = {2: [400, 40], 3: [400, 120, 9]}
HIDDEN = "secure-sum"
few = pytest.mark.parametrize("members", [2, 3])


def told_once(notes, members, *, is_open=False, has_noise=False):
    """Open updates are in no sum, so they get only the first caveat."""
    counts = [notes.count(line) for line in planned_caveats(members, has_noise=has_noise)]
    return counts == [1, 0 if is_open else 1]


def unequal_sites(members):
    """Return outcomes and modalities of a large site and one or two of a fifth its size."""
    outcomes, modalities = sites(members=4 + members, each=80)
    return outcomes.assign(site=outcomes["site"].where(outcomes["site"] > "s4", "s0")), modalities


def unlike_clients(members):
    """Return clients that have one class each, but for a few rows."""
    return [TinyClient(k, 60 * (k + 1), np.roll([0.96, 0.02, 0.02], k), steps=10) for k in range(members)]


@pytest.mark.slow_after_first
@few
def test_statistics_equal_the_pooled_ones(members):
    rows = generated(SIZES[members])
    study = lf.simulate_statistics(rows, member_col="hospital")
    table = study.describe(["age", "sex"], by="arm")
    assert table_errors(table, rows, "arm")[["count", "mean", "sd"]].max().max() < 1e-12
    for formula, family in (("dead ~ age + C(arm)", "binomial"), ("time ~ age + C(arm)", "gaussian")):
        assert max(fit_errors(study.glm(formula, family), pooled_glm(rows, formula, family))) < 0.01
    cox = study.cox("time ~ age + C(arm)", event="dead")
    assert max(fit_errors(cox, pooled_cox(rows, "time ~ age + C(arm)", "dead", "hospital"))) < 0.01
    assert told_once(cox.notes, members)


@pytest.mark.slow_after_first
@few
def test_a_risk_model_without_a_ridge_is_the_pooled_one(members):
    outcomes, modalities = unequal_sites(members)
    federation = lf.simulate_risk(
        outcomes, modalities, "site", ridge=0, privacy="open", site_intercepts=False
    )
    cohorts = federation.trained.cohorts.values()
    X = np.concatenate([cohort.design.X for cohort in cohorts])
    X = np.column_stack([X, np.ones(len(X))])
    pooled = sm.Logit(np.concatenate([cohort.y for cohort in cohorts]), X).fit(disp=0)
    model = federation.trained.rounds.model.theta
    assert np.abs((np.ldexp(model.values, -model.scale) - pooled.params) / pooled.bse).max() < 0.01
    assert told_once(federation.notes, members, is_open=True)


@pytest.mark.slow_after_first
@pytest.mark.filterwarnings("ignore:.*cases.* count for")
@pytest.mark.parametrize(
    ("members", "options"),
    [(2, {}), (2, {"privacy": HIDDEN}), (3, {"privacy": HIDDEN, "batches": 2}), (2, {"epsilon": 8})],
)
def test_a_risk_model_has_every_member_in_every_round(members, options):
    federation = lf.simulate_risk(*unequal_sites(members), "site", **options)
    rounds = federation.trained.rounds
    assert rounds.fit.converged
    assert {verdict.weight for manifest in rounds.decided for verdict in manifest.verdicts} == {ONE}
    assert told_once(federation.notes, members, is_open=not options, has_noise="epsilon" in options)


@pytest.mark.parametrize(("members", "privacy"), [(2, "open"), (3, HIDDEN)])
def test_series_are_forecast_together(members, privacy):
    federation = lf.simulate(daily(120, NAMES[:members]), h=7, family="ar", privacy=privacy)
    assert {manifest.verdicts[-1].admitted for manifest in federation.played.decided} == {True}
    assert federation.played.given_up == ()
    assert told_once(federation.notes, members, is_open=privacy == "open")


def test_two_of_three_train_beside_one_that_cannot_yet():
    rows = pd.concat([daily(120, NAMES[:2]), daily(120, NAMES[2:]).tail(15)])
    federation = lf.simulate(rows, h=7, family="ar", privacy="open")
    assert [str(v.reason) for v in federation.played.decided[-1].verdicts] == [
        "admitted",
        "admitted",
        "absent",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("rule", [None, "median"])
def test_an_unlike_pair_trains_a_network_by_the_mean_and_never_stalls(rule):
    federation = lf.simulate_network(unlike_clients(2), rounds=25, rule=rule)
    assert [manifest.aggregation.rule for manifest in federation.manifests()] == ["mean"] * 25
    assert [*federation.verdicts()["weight"][-2:]] == pytest.approx([1 / 3, 2 / 3], abs=0.001)
    assert [federation.notes.count(line) for line in planned_caveats(2)] == [1, 0]


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*was rejected")
def test_two_of_three_train_a_network_against_a_sign_flipper():
    def reached(*third):
        federation = lf.simulate_network([TinyClient(0), TinyClient(1), *third], rounds=8)
        return accuracy(np.concatenate([array.ravel() for array in federation.parameters()]))

    assert reached(SignFlipper(2)) == pytest.approx(reached(), abs=0.01)


def verified(workspace):
    bundle = workspace.with_suffix(".zip")
    ended = called("audit", "export", "-o", str(bundle), "--dir", str(workspace))
    assert ended.code == 0, ended.err
    report = verify_bundle(bundle)
    assert report.failure is None, report.verdict
    assert any("no fault is tolerated" in claim.what for claim in report.claims)


ON_A_LEDGER = {
    "forecast-2": lambda home: lf.simulate(
        daily(120, NAMES[:2]), h=7, family="ar", workspace=home, privacy="open"
    ),
    "forecast-3-hidden": lambda home: lf.simulate(
        daily(120, NAMES), h=7, rounds=1, privacy=HIDDEN, workspace=home
    ),
    "risk-2": lambda home: lf.simulate_risk(*unequal_sites(2), "site", workspace=home, privacy="open"),
    "risk-3": lambda home: lf.simulate_risk(*unequal_sites(3), "site", workspace=home, privacy="open"),
    "risk-2-descent": lambda home: lf.simulate_risk(
        *unequal_sites(2), "site", privacy=HIDDEN, workspace=home
    ),
    "risk-2-noise": lambda home: lf.simulate_risk(*unequal_sites(2), "site", epsilon=8, workspace=home),
    "network-2": lambda home: lf.simulate_network(unlike_clients(2), rounds=2, workspace=home),
    "network-3": lambda home: lf.simulate_network(unlike_clients(3), rounds=2, workspace=home),
}


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*cases.* count for")
@pytest.mark.parametrize("task", ON_A_LEDGER)
def test_both_verifiers_accept_the_rounds_on_a_ledger(task, tmp_path):
    ON_A_LEDGER[task](tmp_path / "workspace")
    verified(tmp_path / "workspace")


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", HIDDEN])
def test_both_verifiers_accept_the_statistics_of_three(privacy, tmp_path):
    options = {"privacy": privacy, "workspace": tmp_path / "study"}
    study = lf.simulate_statistics(generated(SIZES[3]), member_col="hospital", **options)
    verified(study.glm("time ~ age").workspace)
