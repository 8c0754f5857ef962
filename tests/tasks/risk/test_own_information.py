"""A member rebuilds from its own cases what a model by descent does not publish."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.risk.risk_sites import sites, trained

from ledgerfed.data.metrics import auroc, expit, log_loss
from ledgerfed.results.risk.odds_ratios import odds_ratios
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns
from ledgerfed.tasks.risk.model.imputation import impute_locally
from ledgerfed.tasks.risk.model.personalisation.own_information import (
    FEWEST_CASES,
    own_covariance,
    with_estimated_precision,
)
from ledgerfed.tasks.risk.model.personalisation.own_weight import own_weight
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison
from ledgerfed.tasks.risk.model.predictions.predict import NO_RISK_INTERVALS, Predictor
from ledgerfed.tasks.risk.model.secure.gradients import direction_of

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning", "error::RuntimeWarning")
OPTIONS = {"privacy": "secure-sum", "nonlinear": False}
OUTCOMES, TABLES = sites(members=5, each=200)
NEW, NEW_TABLES = sites(members=1, each=600, seed=1)


@pytest.fixture(scope="module")
def fed():
    """The member s0 has no laboratory."""
    return trained(OUTCOMES, TABLES | {"labs": TABLES["labs"][200:]}, **OPTIONS)


def parts(fed):
    return fed.basis, fed.trained.rounds.model, fed.trained.rounds.fit


def terms(fed, cohort):
    own = own_covariance(*parts(fed), cohort)
    return {term.feature.partition(".")[0]: term for term in odds_ratios(*parts(fed), own=own)}


def first(cohort, cases):
    return cohort[np.arange(len(cohort)) < cases]


def test_odds_ratios_have_intervals_only_where_a_members_cases_inform_them(fed):
    cohorts = fed.trained.cohorts
    for cohort in None, first(cohorts["s1"], FEWEST_CASES - 1):
        age = terms(fed, cohort)["age"]
        assert (age.odds_ratio > 1.5, age.withheld) == (True, "")
        assert np.isnan([age.std_error, age.lower, age.upper, age.shrinkage]).all()
    without, whole = terms(fed, cohorts["s0"]), terms(fed, cohorts["s1"])
    assert np.isnan(without["lactate"].lower)
    assert without["age"].std_error == pytest.approx(whole["age"].std_error, rel=0.25)
    for name, true in {"age": 0.08, "lactate": 1.0, "sodium": 0.0}.items():
        assert whole[name].lower < np.exp(true * whole[name].per) < whole[name].upper


def test_a_simulation_takes_intervals_from_a_member_that_has_all_modalities(fed):
    found = fed.coefficients().set_index("feature")
    assert found.lower[found.withheld == ""].notna().all()
    assert found.lower.notna()["sodium"]


@pytest.mark.slow
@pytest.mark.parametrize("member", ["s1", None])
def test_intervals_of_risks_are_a_little_wider_than_with_open_updates(fed, member):
    cases = NEW[["unique_id"]].assign(**{"site": member} if member else {})
    opened = trained(OUTCOMES, TABLES | {"labs": TABLES["labs"][200:]}, nonlinear=False)
    found = [one.predict(cases, NEW_TABLES) for one in (fed, opened)]
    ours, theirs = ((frame["risk-hi-95"] - frame["risk-lo-95"]).median() for frame in found)
    assert 1 < ours / theirs < 1.6
    assert NEW.true.between(found[0]["risk-lo-95"], found[0]["risk-hi-95"]).mean() > 0.85


@pytest.mark.parametrize("cases", [0, 1, FEWEST_CASES - 1, FEWEST_CASES])
def test_a_member_with_few_cases_gets_risks_and_is_told_why_they_have_no_intervals(fed, cases):
    own = first(fed.trained.cohorts["s1"], cases)
    found = Predictor.of(*parts(fed), own, 0.5).predict(None, NEW_TABLES)
    assert found.frame.risk.between(0, 1).all()
    assert {*found.frame["risk-lo-95"].isna()} == {cases < FEWEST_CASES}
    assert (NO_RISK_INTERVALS in found.notes) == (cases < FEWEST_CASES)


@pytest.mark.slow
def test_a_simulation_of_small_members_says_why_its_risks_have_no_intervals():
    fed = trained(*sites(5, FEWEST_CASES - 1, 1), privacy="secure-sum", nonlinear=False)
    with pytest.warns(UserWarning, match="the risks have no confidence intervals"):
        assert fed.predict()["risk-lo-95"].isna().all()


def test_a_simulation_withholds_what_a_wholly_missing_modality_is_not_adjusted_for(fed):
    withheld = fed.coefficients().set_index("feature").withheld
    assert (withheld["pulse"], withheld["age"]) == ("unadjusted", "")
    assert any("members that lack a modality" in note and "'pulse'" in note for note in fed.notes)


@pytest.mark.slow
def test_a_member_fills_in_a_missing_modality_from_its_own_cases():
    fed, cases = trained(OUTCOMES, TABLES, **OPTIONS), NEW[["unique_id"]]
    filled, centre = (
        fed.predict(asked, {"patients": NEW_TABLES["patients"]}) for asked in (cases.assign(site="s1"), cases)
    )
    assert log_loss(NEW.true.to_numpy(), filled.risk.to_numpy()) < (
        log_loss(NEW.true.to_numpy(), centre.risk.to_numpy()) - 0.01
    )
    assert (filled["contribution-labs"] == 0).all()
    np.testing.assert_allclose(expit(filled.baseline + filled["contribution-patients"]), filled.risk)


def test_training_fills_in_what_some_cases_lack_and_not_what_all_lack(fed):
    basis, own, lacking = fed.basis, fed.trained.cohorts["s1"], fed.trained.cohorts["s0"]
    assert np.array_equal(impute_locally(lacking.design, basis), lacking.design.X)
    present = own.design.present.copy()
    present[::2, basis.modalities.index("labs")] = False
    half = replace(own, design=Design(own.design.X * present[:, modality_of_columns(basis)], present))
    filled, names = impute_locally(half.design, basis), [column.feature for column in basis.columns]
    lactate, pulse = (next(j for j, n in enumerate(names) if n.startswith(v)) for v in ("lactate", "pulse"))
    assert np.polyfit(filled[::2, pulse], filled[::2, lactate], 1)[0] == pytest.approx(0.6, abs=0.2)
    assert np.array_equal(filled[1::2], own.design.X[1::2])
    whole = replace(own, design=Design(filled, own.design.present))
    assert len({direction_of(one, one.rows(basis), basis, b"seed") for one in (half, whole)}) == 1


@pytest.mark.slow
def test_own_validation_takes_out_what_a_wide_model_has_learnt_by_heart():
    rng = np.random.default_rng(0)
    X = rng.normal(size=(600, 80))
    table = pd.DataFrame(X).add_prefix("x").assign(unique_id=range(600))
    outcomes = table[["unique_id"]].assign(y=rng.random(600) < 0.4, site=np.arange(600) % 6)
    fed = trained(outcomes, {"table": table}, **OPTIONS)
    (basis, model, fit), own = parts(fed), fed.trained
    weight = own_weight(own.rounds.decided[::-1], 0, own.secure.privacy)
    assert auroc(outcomes.y.to_numpy(float), fed.predict(outcomes[["unique_id"]]).risk.to_numpy()) > 0.68
    said, released = (
        np.mean([own_comparison(one, basis, model, weight, *given).auroc[1] for one in own.cohorts.values()])
        for given in ([fit], [])
    )
    assert said == pytest.approx(0.5, abs=0.06)
    assert released == pytest.approx(said, abs=0.01)


def test_a_member_outside_the_fit_has_no_weight_and_a_refit_under_way_changes_none(fed):
    decided, privacy = fed.trained.rounds.decided, fed.trained.secure.privacy
    weight = own_weight(decided[::-1], 1, privacy)
    assert 0.3 < weight <= 1
    assert own_weight((decided[2], *decided[::-1]), 1, privacy) == weight
    assert own_weight(decided[::-1], 5, privacy) == own_weight(decided[-2::-1], 1, privacy) == 0


@pytest.mark.slow
def test_a_hazard_has_wide_intervals_at_times_that_the_member_has_not_seen():
    ended = np.random.default_rng(1).integers(1, 40, len(OUTCOMES))
    log = OUTCOMES.assign(ds=np.where(OUTCOMES.y == 1, ended, 45))
    fed = trained(log, {"patients": TABLES["patients"]}, horizon=30, **OPTIONS)
    now, later = (fed.predict(log[["unique_id", "site"]].assign(ds=time)) for time in (0, 3000))
    assert (now["risk-hi-95"] / now["risk-lo-95"]).median() < 3
    assert (later["risk-hi-95"] / later["risk-lo-95"]).median() > 10
    own = fed.trained.cohorts["s0"]
    assert np.linalg.eigvalsh(with_estimated_precision(*parts(fed), own).precision).min() > 0
    known = own_covariance(*parts(fed), own).known
    assert (known[: len(fed.basis.columns) + 1].all(), known[-2]) == (True, False)
