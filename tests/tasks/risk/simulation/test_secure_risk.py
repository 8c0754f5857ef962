"""`simulate_risk` with secure sums, as its user calls it."""

from functools import cache

import numpy as np
import pandas as pd
import pytest
from support.risk.risk_sites import sites, trained

from benchmarks.privacy.secure_attacks import AdaptivePoisoner, Poisoner
from ledgerfed.data.metrics import auroc, expit, log_loss
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.tasks.risk.model.personalisation.own_weight import own_weight
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison

TEST, TEST_TABLES = sites(seed=1, each=300)
SECURE = {"privacy": "secure-sum"}
ONE_PASS = SECURE | {"batches": 3}
BOTH_FITS = pytest.mark.parametrize("fit", [SECURE, ONE_PASS], ids=["descent", "one pass"])


@cache
def among_ten(**fit):
    return trained(*sites(members=10), **fit)


def risks(fed, tables=TEST_TABLES):
    return fed.predict(TEST[["unique_id"]], tables).risk.to_numpy()


def error(found):
    return log_loss(TEST.true.to_numpy(), found) - log_loss(TEST.true.to_numpy(), TEST.true.to_numpy())


@pytest.mark.slow
@pytest.mark.parametrize(("fit", "sums"), [(SECURE, 18), (ONE_PASS, 4)], ids=["descent", "one pass"])
def test_the_totals_and_a_fit_give_risks_near_the_true_ones(fit, sums):
    fed = among_ten(**fit)
    assert error(risks(fed)) < 0.012
    assert fed.rounds().converged.tolist() == [*[False] * (sums - 1), True]
    assert {*fed.verdicts().reason} == {"admitted"}
    assert len(fed.trained.secure.committee) == 7
    age = fed.coefficients().set_index("feature").loc["age"]
    if fit is ONE_PASS:
        assert (age.withheld, age.coefficient) == ("one pass", pytest.approx(0.08, abs=0.01))
    else:
        assert abs(age.coefficient - 0.08) < 2 * age.std_error


@pytest.mark.slow
@BOTH_FITS
def test_members_estimate_on_their_own_cases_the_auroc_that_new_ones_get(fit):
    errors = []
    for rng in map(np.random.default_rng, range(4)):
        X = rng.normal(size=(3700, 50))
        y = (rng.random(len(X)) < expit(X.sum(1) / 5 - 1)).astype(int)
        tables = {"table": pd.DataFrame(X).add_prefix("x").assign(unique_id=range(len(X)))}
        outcomes = pd.DataFrame({"unique_id": range(700), "y": y[:700], "site": np.arange(700) % 7})
        found = trained(outcomes, tables, nonlinear=False, **fit)
        own, rounds = found.trained, found.trained.rounds
        weight = own_weight(rounds.decided[::-1], 0, own.secure.privacy)
        said = [
            own_comparison(one, own.basis, rounds.model, weight, rounds.fit).auroc[1]
            for one in own.cohorts.values()
        ]
        new = found.predict(pd.DataFrame({"unique_id": range(700, len(X))})).risk.to_numpy()
        errors.append(np.mean(said) - auroc(y[700:], new))
    assert -0.01 < np.mean(errors) < 0.03  # with their whole weight taken out, -0.03


@pytest.mark.slow
@pytest.mark.parametrize(
    "fit", [pytest.param(SECURE, marks=pytest.mark.slow), ONE_PASS], ids=["descent", "one pass"]
)
def test_intervals_cover_most_true_risks_over_several_federations(fit):
    feds = (trained(*sites(seed=seed), **fit) for seed in range(2, 8))
    found = pd.concat(fed.predict(TEST[["unique_id"]], TEST_TABLES, level=90) for fed in feds)
    true = np.tile(TEST.true, 6)
    assert np.mean((found["risk-lo-90"] <= true) & (true <= found["risk-hi-90"])) > 0.8


@pytest.mark.slow
@BOTH_FITS
def test_the_federation_beats_local_models_when_cross_validated(fit):
    losses = trained(*sites(each=60), **fit).compare().groupby("model").log_loss.mean()
    assert losses.federated < losses.local - 0.02


def test_one_pass_fills_in_a_missing_modality_from_the_others():
    fed, alone = among_ten(**ONE_PASS), {"patients": TEST_TABLES["patients"]}
    at_centre = alone | {"labs": TEST_TABLES["labs"].assign(lactate=8.0, sodium=140.0)}
    assert error(risks(fed, alone)) < error(risks(fed, at_centre)) - 0.01


@pytest.mark.slow
@BOTH_FITS
@pytest.mark.filterwarnings("ignore:.*an update needs")
def test_members_with_too_few_events_for_an_open_update_contribute(fit):
    outcomes, modalities = sites(members=12, each=12)
    with pytest.raises(InvalidValueError, match="members have 5 events"):
        trained(outcomes, modalities, min_units=7)
    fed = trained(outcomes, modalities, min_units=7, publish_units=True, **fit)
    assert (fed.trained.rounds.fit.cases, fed.trained.rounds.fit.events) == (144, outcomes.y.sum())
    assert error(risks(fed)) < error(np.full(len(TEST), TEST.true.mean())) / 2


@pytest.mark.threat("H7")
@pytest.mark.parametrize(
    ("fit", "kind", "lie"),
    [
        (ONE_PASS, None, "flip"),
        (ONE_PASS, Poisoner, "shaped"),
        (ONE_PASS, Poisoner, "indefinite"),
        (SECURE, AdaptivePoisoner, "most"),
        pytest.param(SECURE, AdaptivePoisoner, "least", marks=pytest.mark.slow),
    ],
    ids=["flip", "shaped", "indefinite", "most", "least"],
)
def test_a_poisoner_among_ten_is_limited_and_not_named(fit, kind, lie):
    fed = among_ten(**fit)

    def crafted(honest):
        return kind(honest, fed.trained.cohorts["s0"], "ascent", lie)

    hit = trained(*sites(members=10), byzantine={"s3": crafted if kind else lie}, **fit)
    assert {*hit.verdicts().reason} == {"admitted"}
    assert hit.model_hash != fed.model_hash
    assert error(risks(hit)) < 0.05


@pytest.mark.slow
def test_a_member_that_flips_its_labels_is_named_and_the_others_fit_without_it():
    with pytest.warns(UserWarning, match="'s3'"):
        hit = trained(*sites(members=10), byzantine={"s3": "flip"}, **SECURE)
    refused = hit.verdicts().query("reason != 'admitted'")
    assert {*refused.member} == {"s3"}
    assert refused.reason.iloc[0] == "V7:reversed"
    assert hit.trained.rounds.fit.cases == 9 * 120
    attacked, clean = (log_loss(TEST.true.to_numpy(), risks(fed)) for fed in (hit, among_ten(**SECURE)))
    assert attacked < 1.02 * clean


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"privacy": "secret"}, "secure-sum"),
        ({"privacy": "open", "epsilon": 2}, 'epsilon needs privacy "secure-sum"'),
        ({"delta": 1e-6}, "there is no epsilon"),
        ({"publish_units": "no"}, "publish_units is true or false"),
        ({"publish_units": False}, "has no standardisation"),
    ],
)
def test_choices_that_clash_get_one_line(options, message):
    with pytest.raises(InvalidValueError, match=message):
        trained(*sites(members=4, each=30), **options)


@BOTH_FITS
def test_too_few_members_with_a_batch_get_the_reason(fit):
    outcomes, modalities = sites(members=4, each=60)
    few = outcomes[outcomes.site.isin(["s0", "s1"]) | (outcomes.unique_id % 60 < 1)]
    with pytest.raises(FitError, match=r"2 members have a batch; a sum needs 3; 's3' skipped it: 1 unit "):
        trained(few, modalities, **fit)


@pytest.mark.slow
@pytest.mark.integration
@BOTH_FITS
def test_nodes_on_a_ledger_reach_the_model_of_the_run_in_memory(tmp_path, fit):
    outcomes, modalities = sites(members=5, each=80)
    uneven = outcomes[(outcomes.site != "s4") | (outcomes.unique_id % 80 < 7)]
    on_ledger = trained(uneven, modalities, workspace=tmp_path / "w", **fit)
    in_memory = trained(uneven, modalities, **fit)
    assert on_ledger.rounds().model.tolist() == in_memory.rounds().model.tolist()
    assert on_ledger.model_hash == in_memory.model_hash
