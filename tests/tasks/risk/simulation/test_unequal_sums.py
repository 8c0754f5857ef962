"""Default secure sums among unequal sites, and among members with few machines; on generated data."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import statsmodels.api as sm
from scipy.special import expit
from support.histories.risk_walk import risk_basis

import ledgerfed as lf
from ledgerfed.consensus.newton.sums import usual_size
from ledgerfed.data.metrics import auroc
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.risk.simulation.sums import Hidden

pytestmark = pytest.mark.filterwarnings("ignore:.*hidden sums")


def generated(units, cases=1, seed=0):
    """Return outcomes and features of members with so many units each."""
    random, member = np.random.default_rng(seed), np.repeat(range(len(units)), units)
    keys = pd.MultiIndex.from_product([range(len(member)), range(cases)], names=["unique_id", "ds"])
    table = pd.DataFrame(random.uniform(8, 12, (len(keys), 3)), keys, [*"abc"])
    y = random.random(len(keys)) < expit((table - 10) @ [0.8, -0.6, 0.0] - 0.7)
    outcomes = pd.DataFrame({"y": y.astype(int), "member": [f"m{k:02}" for k in member.repeat(cases)]})
    return outcomes.reset_index(), table.reset_index()


def summed(outcomes, table, **options):
    return lf.simulate_risk(outcomes, {"t": table}, privacy="secure-sum", **options)


def by_both_fits(outcomes, table, **options):
    """Return the fit by descent, and the one-pass fit with as many batches as suit the members."""
    fed = summed(outcomes, table, **options)
    config = Hidden(one_pass=True).configuration(fed.trained.secure.risk, fed.trained.cohorts)
    return fed, summed(outcomes, table, batches=config.privacy.batches, **options)


@pytest.mark.slow
def test_large_sites_are_not_cut_into_batches_that_the_others_cannot_match():
    fits = [fed.trained.rounds.fit for fed in by_both_fits(*generated((500, 300, 4, 3)))]
    assert [(fit.converged, fit.cases) for fit in fits] == [(True, 807)] * 2


@pytest.mark.slow
def test_large_sites_beside_small_ones_give_nearly_the_pooled_estimate():
    outcomes, table = generated((420, 170, 24, 8))
    feds = by_both_fits(outcomes.drop(columns="ds"), table.drop(columns="ds"), nonlinear=False)
    pooled = sm.Logit(outcomes.y, sm.add_constant(table[[*"abc"]])).fit(disp=False)
    descent, one_pass = (fed.coefficients().set_index("feature").loc[[*"abc"]] for fed in feds)
    assert all(fed.trained.rounds.fit.converged for fed in feds)
    # clipping leaves a descent about half of the information
    assert (descent.std_error / pooled.bse).max() < 1.5
    assert ((descent.coefficient - pooled.params).abs() / descent.std_error).max() < 2
    # A fit in one pass has no errors of its own.
    assert ((one_pass.coefficient - pooled.params).abs() / pooled.bse).max() < 2


@pytest.mark.parametrize("members", [3, 4, 7, 20])
def test_fewer_than_a_third_cannot_raise_the_bounds_above_an_honest_size(members):
    liars = max(1, (members - 1) // 3)
    honest = [*range(10, 10 + members - liars)]
    assert usual_size([*[10**9] * liars, *honest]) == max(honest)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "machines", [[3] * 6, [5] * 4, [2] * 8, [2] * 4, [1] * 12, [1, 2, 2, 2, 3, 4, 5, 5]], ids=str
)
def test_members_with_few_machines_get_a_model_and_no_sum_has_fewer_honest_machines(machines):
    outcomes, table = generated(machines, cases=25)
    fed = summed(outcomes, table)
    config = fed.trained.secure
    assert auroc(outcomes.y.to_numpy(), fed.predict(outcomes[["unique_id", "ds"]]).risk.to_numpy()) > 0.72
    assert config.privacy.min_cases * (config.min_updates - config.faults) >= 3 * (config.faults + 1)


@pytest.mark.parametrize(
    ("options", "message"),
    [({}, "1 unit .* a fit needs 3"), ({"batches": 1}, "a batch needs 3 subjects")],
    ids=["descent", "one pass"],
)
def test_too_few_machines_in_all_are_refused(options, message):
    with pytest.raises(lf.LedgerFedError, match=message):
        summed(*generated([1] * 5, cases=40), **options)


def founded(machines, members=7, **settings):
    """Return the terms of a founder with so many machines, as its node makes them."""
    basis = risk_basis()
    basis = replace(basis, columns=(replace(basis.columns[0], coarse=True), *basis.columns[1:]))
    decisions = RiskDecisions(
        name="plants", target="failed", members=members, basis=basis, privacy=SecureSettings(**settings)
    )
    config = decisions.sized(50 * machines, machines, 10 * machines).configuration(members, 1.0)
    return config.privacy.min_cases, config.min_updates, config.privacy.shared_units


def test_a_founder_with_few_machines_plans_sums_that_such_members_can_fill():
    assert [founded(machines) for machines in (2, 3, 5, 11)] == [(2, 7, False), *[(3, 5, False)] * 3]
    assert founded(12) == founded(500) == (3, 5, True)
    assert founded(500, patients=2) == (2, 7, False)


def test_the_founders_own_limits_are_never_lowered():
    assert founded(2, min_cases=3) == (3, 5, False)
    assert founded(2, min_members=6) == (3, 6, False)
    assert founded(16, min_cases=10) == (10, 5, False)


@pytest.mark.slow
def test_nodes_with_two_machines_each_certify_the_model_of_the_simulation(tmp_path):
    data = generated([2] * 5, cases=25)
    on_nodes = summed(*data, workspace=tmp_path / "nodes")
    assert on_nodes.trained.rounds.model == summed(*data).trained.rounds.model
