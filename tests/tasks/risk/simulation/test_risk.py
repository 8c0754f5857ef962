"""`simulate_risk` as its user calls it, on generated hospitals and machines."""

import re
from pathlib import Path

import numpy as np
import pandas as pd
import polars as pl
import pytest
import statsmodels.api as sm
from support.harness.command_line import text_of
from support.risk.risk_sites import sites, trained

from benchmarks.risk.risk_attacks import Ring
from ledgerfed.data.metrics import auroc, expit, log_loss, logit
from ledgerfed.errors import InvalidValueError

TEST, TEST_TABLES = sites(seed=1, each=500)
CASES = TEST[["unique_id"]]


@pytest.fixture(scope="module")
def fed():
    return trained(*sites())


def error(fed, tables=TEST_TABLES, cases=CASES):
    """Return the expected log loss beyond that of the true risks."""
    true = TEST.true.to_numpy()
    return log_loss(true, fed.predict(cases, tables).risk.to_numpy()) - log_loss(true, true)


def test_risks_are_near_the_true_ones_and_their_intervals_cover_them(fed):
    found = fed.predict(CASES, TEST_TABLES, level=90)
    assert found.unique_id.tolist() == TEST.unique_id.tolist()
    assert error(fed) < 0.012
    assert TEST.true.between(found["risk-lo-90"], found["risk-hi-90"]).mean() > 0.7
    assert (found["risk-hi-90"] - found["risk-lo-90"]).mean() < 0.15
    assert fed.rounds().converged.tolist()[-2:] == [False, True]


def test_contributions_sum_to_the_log_odds_and_a_missing_modality_has_none(fed):
    tables = TEST_TABLES | {"labs": TEST_TABLES["labs"][::2]}
    found = fed.predict(TEST[["unique_id", "site"]], tables)
    parts = found[["baseline", "contribution-patients", "contribution-labs"]].sum(axis=1)
    assert parts.to_numpy() == pytest.approx(logit(found.risk.to_numpy()))
    assert (found["contribution-labs"][1::2] == 0).all()
    highest = TEST_TABLES["labs"].lactate[::2].idxmax()
    assert found.reasons[highest].startswith(f"lactate {TEST_TABLES['labs'].lactate[highest]:.4g} (+")


def test_one_case_gets_the_risk_that_it_gets_among_many_even_without_a_modality(fed):
    tables = TEST_TABLES | {"labs": TEST_TABLES["labs"][1:]}
    among = fed.predict(CASES, tables).risk
    assert [fed.predict(CASES[k : k + 1], tables).risk.item() for k in (0, 1)] == pytest.approx([*among[:2]])


def test_a_modality_that_is_left_out_empty_or_of_other_units_gives_the_same_risks(fed):
    patients, labs = TEST_TABLES["patients"], TEST_TABLES["labs"]
    expected = fed.predict(CASES[:20], {"patients": patients}).risk.tolist()
    assert fed.predict(CASES[:20], {"patients": patients, "labs": labs[:0]}).risk.tolist() == expected
    with pytest.warns(UserWarning, match="no id of the table 'labs', such as '100020', is that of a case"):
        assert fed.predict(CASES[:20], {"patients": patients, "labs": labs[20:]}).risk.tolist() == expected


@pytest.mark.slow
def test_members_with_few_events_gain_and_match_the_centralized_model():
    found = trained(*sites(12, 40, seed=2), min_events=3).compare(TEST.drop(columns="site"), TEST_TABLES)
    loss = found.pivot(index="member", columns="model", values="log_loss")
    assert (loss.federated < loss.local).all()
    assert loss.federated.mean() < 1.03 * loss.centralized.mean()
    federated = found[found.model == "federated"].set_index("member").loc[loss.index]
    assert federated.gain.tolist() == pytest.approx([*100 * (1 - loss.federated / loss.local)])
    assert federated.gain.between(federated["gain-lo-95"], federated["gain-hi-95"]).all()


@pytest.mark.slow
def test_a_member_s_local_model_owes_nothing_to_the_others_outcomes_and_the_gain_over_it_is_said(fed):
    outcomes, tables = sites()
    own = outcomes.site == outcomes.site[0]
    flipped = trained(outcomes.assign(y=outcomes.y.where(own, 1 - outcomes.y)), tables)
    ours, theirs = (one.compare(TEST, TEST_TABLES).iloc[0] for one in (fed, flipped))
    assert (ours.model, ours.log_loss) == ("local", pytest.approx(theirs.log_loss))
    assert re.match(
        r"the log loss is \d+ % smaller with the federated .*\(gain \d", fed.summary(TEST, TEST_TABLES)[0]
    )


@pytest.mark.slow
def test_the_default_comparison_holds_out_whole_units():
    outcomes, _ = sites(4, 40)
    coins = outcomes.assign(y=np.random.default_rng(0).integers(2, size=len(outcomes)))
    again = pd.concat(coins.assign(ds=day) for day in range(5))  # split by row, a patient would be recognised
    noise = pd.DataFrame(np.random.default_rng(1).normal(size=(len(coins), 25))).add_prefix("x")
    found = trained(
        again, {"noise": noise.assign(unique_id=coins.unique_id)}, ridge=1, nonlinear=False
    ).compare()
    assert found.cases.tolist() == [200] * 12
    assert found.groupby("model").auroc.mean().max() < 0.6


@pytest.mark.slow
def test_without_a_ridge_coefficients_and_errors_are_those_of_statsmodels_on_members_of_any_size():
    outcomes, tables = sites(20, 60, shifts=[0] * 17 + [1, -0.5, 0.5])
    outcomes["site"] = np.where(outcomes.index < 1020, "large", outcomes.site)
    tables["labs"]["crp"] = np.exp(np.random.default_rng(0).normal(3, 1, 1200))
    ours = trained(outcomes, tables, ridge=0, site_intercepts=False).coefficients().set_index("feature")
    rows = pd.get_dummies(tables["patients"].merge(tables["labs"]), prefix_sep="=", dtype=float)
    theirs = sm.Logit(outcomes.y, rows.assign(intercept=1.0)[ours.index]).fit(disp=False)
    assert len(ours) == 8
    assert ((ours.coefficient - theirs.params).abs() / theirs.bse).max() < 0.02
    assert (ours.std_error / theirs.bse - 1).abs().max() < 0.02
    bounds = np.exp(theirs.conf_int().mul(ours.per, axis=0))
    assert ours[["lower", "upper"]].to_numpy() == pytest.approx(bounds.to_numpy(), rel=0.02)


@pytest.mark.slow
def test_members_without_a_modality_do_not_distort_its_coefficient():
    outcomes, tables = sites(each=400)
    fed = trained(outcomes, tables | {"labs": tables["labs"][:800]}, nonlinear=False)
    found = fed.coefficients().set_index("feature").coefficient
    assert found.lactate == pytest.approx(1, abs=0.25)
    assert 12 * found.pulse == pytest.approx(0.4, abs=0.2)  # with zeros for the labs it is 0.8
    assert "4 members lack 'labs', and predict without it: s2, s3, s4, s5" in fed.notes


@pytest.mark.slow
def test_deviations_enter_only_where_faults_lie_on_both_sides(fed):
    outcomes, tables = sites()
    far = (tables["labs"].sodium - 140).abs() / 3
    two_sided = outcomes.assign(y=(np.random.default_rng(0).random(720) < expit(3 * far - 4)).astype(int))
    found = trained(two_sided, tables).coefficients().set_index("feature")
    assert found.lower["deviation of sodium"] > 5
    assert not fed.coefficients().feature.str.startswith("deviation").any()


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"site_intercepts": True}, {"ridge": 0}])
def test_a_site_with_another_event_rate_gets_its_own_and_is_not_refused(options):
    shifts = [3, 0, 0, 0, 0, -1]
    fed, (test, tables) = (
        trained(*sites(shifts=shifts), **options),
        sites(seed=3, shifts=shifts),
    )
    off = (fed.predict(test[["unique_id", "site"]], tables).risk - test.true).groupby(test.site).mean()
    assert off.abs().max() < 0.1
    assert (fed.verdicts().reason == "admitted").all()


@pytest.mark.slow
def test_a_large_site_that_is_unlike_the_others_keeps_its_own_model():
    outcomes, tables = sites(4, 600)
    rng, own = np.random.default_rng(0), outcomes.site == "s0"
    outcomes.loc[own, "y"] = (rng.random(600) < expit(tables["labs"].sodium[own] - 140)).astype(int)
    found = trained(outcomes[::2], tables).compare(outcomes[1::2]).set_index(["member", "model"]).log_loss
    assert found["s0", "federated"] < 1.05 * found["s0", "local"] < 0.7 * found["s0", "centralized"]


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"site_intercepts": True}, {"ridge": 0}])
def test_a_member_that_flips_its_labels_is_refused_in_every_round(options):
    fed = trained(*sites(), byzantine={"s1": "flip"}, **options)
    verdicts = fed.verdicts()
    assert set(verdicts[verdicts.member == "s1"].reason) == {"V8:contradicts"}
    assert set(verdicts[verdicts.member != "s1"].reason) == {"admitted"}
    outcomes, tables = sites()
    assert error(fed) == pytest.approx(
        error(trained(outcomes.query("site != 's1'"), tables, **options)), abs=0.002
    )


@pytest.mark.slow
def test_a_ring_that_adapts_to_the_scores_does_little_harm():
    fed = trained(*sites(10), byzantine=dict.fromkeys(("s2", "s7"), Ring()))
    entropy = log_loss(TEST.true.to_numpy(), TEST.true.to_numpy())
    assert entropy + error(fed) < 1.05 * (entropy + error(trained(*sites(10))))
    assert (fed.verdicts().query("member not in ('s2', 's7')").reason == "admitted").all()


@pytest.mark.slow
def test_a_member_with_one_event_sends_nothing_and_still_gets_risks():
    outcomes, tables = sites()
    outcomes.loc[:119, "y"] = [1] + [0] * 119
    with pytest.warns(UserWarning, match="1 of 6 members sent nothing.* 's0' has 1 event in"):
        fed = trained(outcomes, tables)
    assert set(fed.verdicts().query("member == 's0'").reason) == {"absent"}
    assert auroc(TEST.y.to_numpy(), fed.predict(CASES.assign(site="s0"), TEST_TABLES).risk.to_numpy()) > 0.75


@pytest.mark.slow
def test_an_event_log_with_censoring_gives_the_risk_within_the_horizon():
    rng = np.random.default_rng(0)
    load = rng.normal(size=1600)
    failure, end = rng.exponential(100 * np.exp(-0.7 * load)), rng.uniform(5, 90, 1600)
    log = pd.DataFrame({"unique_id": range(1600), "ds": np.minimum(failure, end), "y": failure <= end})
    machines = {"machines": pd.DataFrame({"unique_id": range(1600), "ds": 0, "load": load})}
    fed = trained(log.assign(site=log.unique_id % 4), machines, horizon=40, every=20)
    found = fed.predict(log[["unique_id"]].assign(ds=0)).risk
    assert np.abs(found - (1 - np.exp(-0.4 * np.exp(0.7 * load)))).mean() < 0.03


@pytest.mark.slow
def test_repeating_each_patient_does_not_narrow_the_intervals():
    outcomes, tables = sites()
    once, often = (pd.concat(outcomes.assign(ds=day) for day in range(days)) for days in (1, 9))
    slopes = (trained(o, tables, ridge=0).coefficients().query("modality != ''") for o in (once, often))
    widths = [terms.eval("log(upper / lower)") for terms in slopes]
    assert widths[1].to_numpy() == pytest.approx(widths[0].to_numpy(), rel=0.05)


@pytest.mark.slow
def test_polars_frames_and_files_give_the_same_model(fed, tmp_path):
    outcomes, tables = sites()
    tables["labs"].to_parquet(tmp_path / "labs.parquet")
    given = {"patients": pl.from_pandas(tables["patients"]), "labs": tmp_path / "labs.parquet"}
    assert trained(pl.from_pandas(outcomes), given).model_hash == fed.model_hash


@pytest.mark.slow
@pytest.mark.parametrize(("site", "factor"), [("s0", 88.4), ("s3", 88.4), ("s3", 0.01)])
def test_units_that_are_off_by_a_factor_are_named_and_harm_nobody(site, factor):
    outcomes, tables = sites()
    tables["labs"].loc[outcomes.site == site, "lactate"] *= factor
    said = f"'labs' of '{site}': 'lactate' has a median of .* expects about [78].*; convert it"
    with pytest.warns(UserWarning, match=said) as caught:
        fed = trained(outcomes, tables)
    assert len(caught) == 1
    assert error(fed) < 0.015


def test_other_units_at_prediction_are_named(fed):
    with pytest.warns(UserWarning, match="'pulse' has a median of 1.3"):
        fed.predict(CASES, TEST_TABLES | {"patients": TEST_TABLES["patients"].eval("pulse = pulse / 60")})


@pytest.mark.slow
@pytest.mark.parametrize(
    "leak", [lambda y: 30.0 - 20 * y + np.arange(len(y)) % 7, lambda y: y.where(y == 1) * 2.5]
)
def test_a_feature_that_gives_the_outcome_away_is_refused(leak):
    outcomes, tables = sites()
    tables["labs"]["stay"] = leak(outcomes.y)
    with pytest.raises(InvalidValueError, match=r"'labs': 'stay' alone gives the outcome away .* remove it"):
        trained(outcomes, tables)


@pytest.mark.parametrize(
    ("change", "said"),
    [
        (lambda o: o.assign(y=0), "all 720 outcomes are 0; a risk model needs"),
        (lambda o: o.assign(unique_id=o.unique_id + 0.5), "no id of the table 'patients' is that of a case"),
        (lambda o: o[:120], "'site' names 1 member,"),
        (lambda o: o.assign(y=o.index % 60 == 0), "0 of 6 members have 5 events"),
    ],
)
@pytest.mark.filterwarnings("ignore")
def test_outcomes_that_cannot_be_used_get_one_line(change, said):
    outcomes, tables = sites()
    with pytest.raises(InvalidValueError, match=said) as caught:
        trained(change(outcomes), tables)
    assert "\n" not in str(caught.value)


def test_a_stranger_gets_the_global_model_and_training_units_flatter(fed):
    with pytest.warns(UserWarning, match="site 'elsewhere' is no member"):
        stranger = fed.predict(CASES.assign(site="elsewhere"), TEST_TABLES)
    assert stranger.risk.tolist() == fed.predict(CASES, TEST_TABLES).risk.tolist()
    with pytest.warns(UserWarning, match="720 units, such as '0', were trained on"):
        fed.compare(sites()[0])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("page", "sections"),
    [("README.md", []), ("docs/tasks/risk.md", ["Predict risks from several modalities"])],
)
def test_the_examples_of_the_pages_run_as_printed(page, sections):
    text, found = text_of(Path(__file__).parents[4] / page, *sections), {}
    exec(re.findall(r"```python\n(.*?)```", text, re.DOTALL)[0], found)
    assert found["fed"].rounds().converged.iloc[-1]
