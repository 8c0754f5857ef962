"""Rules from the members' boosted trees, as columns of a risk model; all data are generated."""

from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.rule import Condition, Rule, union
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.boosted_rules import propose_rules
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.predictions.export import export_model

from .test_export import by_script


def patients(n=900, seed=0, effect=0.8):
    rng, ids = np.random.default_rng(seed), np.arange(n)
    a, b, c = rng.normal(size=(3, n))
    risk = 0.5 + effect * (((a > 0.3) != (b > 0.3)) - 0.5)
    outcomes = pd.DataFrame({"unique_id": ids, "y": 1 * (rng.random(n) < risk), "member": ids % 4})
    labs = pd.DataFrame({"unique_id": ids, "a": a, "b": b, "ward": rng.choice(["x", "z"], n)})
    return outcomes, {"labs": labs, "vitals": pd.DataFrame({"unique_id": ids, "c": c})[ids % 4 > 0]}


@cache
def trained(privacy):
    return lf.simulate_risk(*patients(), interactions=True, privacy=privacy)


def rule(feature):
    return Rule("labs", (Condition(feature, True, "1"),))


def test_members_take_turns_in_the_union_whatever_their_order():
    a, b, c, d = map(rule, "abcd")
    assert union([[d, a, b], [], [c, d]], 3) == union([[c, d], [d, a, b]], 3) == (c, d, a)


@pytest.mark.parametrize("threshold", ["nan", "1e3", "-0", "1.50", ""])
def test_a_threshold_has_one_spelling(threshold):
    with pytest.raises(InvalidValueError, match="threshold"):
        Condition("a", True, threshold)


@pytest.mark.parametrize("setting", [{"epsilon": 1}, {"ridge": 0}])
def test_rules_are_refused_with_noise_or_without_a_ridge(setting):
    with pytest.raises(InvalidValueError, match="interactions"):
        lf.simulate_risk(*patients(40), interactions=True, **setting)


def test_a_founder_pins_rules_with_five_patients_on_each_side():
    data = RiskData(*patients(40))
    basis, _ = propose_basis(data, RiskOptions(interactions=True))
    assert RiskBasis.from_document(basis.document()) == basis
    cohort = read_cohort(data, basis)
    held = cohort.design.recorded[:, [column.rule is not None for column in basis.columns]]
    assert min((held == side).sum(0).min() for side in (0, 1)) >= 5
    assert not propose_rules(basis, cohort[np.arange(40) < 9], 10)
    assert basis.with_rules([]) == propose_basis(data, RiskOptions(regime="none"))[0]
    assert basis.with_further_rules([[rule("height")]]) == basis  # no member can hold the study up
    with pytest.raises(InvalidValueError, match="has no column of its own"):
        replace(basis, columns=tuple(column for column in basis.columns if column.rule))


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_rules_learn_an_interaction_and_name_it(privacy):
    fed, (outcomes, modalities) = trained(privacy), patients(seed=1)
    found = fed.predict(outcomes[["unique_id"]], modalities)
    assert ((found.risk > 0.5) == outcomes.y).mean() > 0.8
    assert found.reasons.str.contains("a above .* and b not above").any()
    assert {one.label for one in fed.basis.rules} <= {*fed.coefficients().feature}
    assert np.isnan(fed.coefficients().set_index("feature").odds_ratio["a"])


@pytest.mark.slow
def test_the_documented_script_gets_the_risks_of_a_model_with_rules():
    fed, (outcomes, asked) = trained("open"), patients(40, seed=1)
    asked["labs"].loc[:5, "a"] = np.nan
    document = export_model(fed.basis, fed.trained.rounds.model, fed.trained.rounds.fit, 3)
    assert document["version"] == 4
    cases = outcomes[["unique_id"]]
    np.testing.assert_allclose(by_script(document, fed.basis, cases, asked), fed.predict(cases, asked).risk)


@pytest.mark.slow
def test_cross_validation_finds_nothing_in_outcomes_that_are_noise():
    held = lf.simulate_risk(*patients(effect=0), interactions=True, privacy="open").held_out()
    right = np.hstack([(held.risks[name] > 0.5) == one.y for name, one in held.tests.items()])
    assert right.mean(1).max() < 0.55
