"""Counts that are mostly zero, follow-up times under any heading, and effects that bend."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.risk.basis import Shape
from ledgerfed.tasks.risk.member import open_risk
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.cases.units import standardised
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
CASES = 1000
RNG = np.random.default_rng(0)
COIN, LOT, NORMAL = RNG.integers(0, 2, CASES), RNG.random(CASES), RNG.normal(size=CASES)
COUNTS, AMOUNTS = RNG.geometric(0.5, CASES), RNG.lognormal(5, 1, CASES)
TO_EVENT, TO_CENSORING = RNG.exponential(300, CASES).round() + 1, RNG.integers(1, 6000, CASES)


def founded(columns, outcome="y", *, coarse=False, **settings):
    options = RiskOptions(outcome, encoders=attributes_settings(None, **settings))
    return propose_basis(RiskData(pd.DataFrame(columns), {}), options, coarse=coarse)[0]


@pytest.mark.parametrize("coarse", [False, True])
@pytest.mark.parametrize("share", [0.02, 0.2])
@pytest.mark.parametrize("positive", [COUNTS, AMOUNTS], ids=["counts", "amounts"])
def test_the_positive_values_among_many_zeros_are_not_cut(positive, share, coarse):
    x = np.where(share > LOT, positive, 0.0)
    basis = founded({"x": x, "y": COIN}, coarse=coarse)
    assert not basis.has_ranges  # totals of zeros alone would narrow the scale to a third
    assert np.mean(standardised(basis.columns[0], x[x > 0]) <= basis.limit) >= 0.85


def test_amounts_in_another_unit_are_found_among_many_zeros_under_a_range():
    x = np.where(LOT < 0.35, AMOUNTS, 0.0)
    basis = founded({"x": x, "y": COIN}, coarse=True)
    assert read_cohort(RiskData(pd.DataFrame({"x": 3600 * x, "y": COIN}), {}), basis).left_out


@pytest.mark.parametrize(
    ("x", "bends"), [(2 + (LOT < 0.7), False), (np.where(LOT < 0.2, COUNTS, 0), False), (NORMAL, True)]
)
def test_a_deviation_that_follows_from_its_feature_is_no_column(x, bends):
    basis = founded({"x": x, "y": COIN}, coarse=True)
    assert any(column.shape is Shape.DEVIATION for column in basis.columns) == bends


@pytest.mark.parametrize(
    ("name", "times", "outcome", "y"),
    [
        ("week", np.minimum(TO_EVENT, 100), "y", TO_EVENT < 100),
        ("week", np.minimum(TO_EVENT, 100), "y", TO_EVENT >= 100),
        ("edrel", np.where(LOT < 0.2, TO_EVENT, TO_CENSORING), "y", LOT < 0.2),
        ("duration", TO_EVENT, "delta", COIN),
    ],
)
def test_a_censored_time_is_refused_unless_it_is_named(name, times, outcome, y):
    columns = {name: times, "age": NORMAL, outcome: 1 * y}
    with pytest.raises(InvalidValueError, match=f"'{name}' seems to be the follow-up time.*--ignore"):
        founded(columns, outcome)
    assert founded(columns, outcome, predictors=[name]).columns[0].feature == name


def test_a_budget_that_one_class_lacks_is_not_taken_for_a_later_column():
    columns = {"budget": np.where((COIN == 1) & (LOT < 0.8), AMOUNTS.round(), 0), "y": COIN}
    notes = read_cohort(RiskData(pd.DataFrame(columns), {}), founded(columns)).notes
    assert not any("only after" in note for note in notes)


@pytest.mark.parametrize("privacy", ["open", pytest.param("secure-sum", marks=pytest.mark.slow)])
def test_an_effect_that_bends_has_no_odds_ratio(privacy):
    straight = np.random.default_rng(1).normal(size=CASES)
    y = 1 / (1 + np.exp(1 - 2 * np.maximum(NORMAL, 0) + np.minimum(NORMAL, 0) - straight)) > LOT
    table = pd.DataFrame({"bent": NORMAL, "straight": straight, "y": 1 * y, "site": np.arange(CASES) % 4})
    fed = lf.simulate_risk(table, member_col="site", privacy=privacy)
    withheld = fed.coefficients().set_index("feature").withheld
    assert withheld[["bent", "straight"]].tolist() == ["nonlinear", ""]
    assert any("'bent'" in note and "nonlinear=False" in note for note in fed.notes)


def test_the_workspace_of_a_simulation_is_not_said_to_lack_a_model(tmp_path):
    (tmp_path / "nodes").mkdir()
    with pytest.raises(NotFoundError, match="holds a simulation"):
        open_risk(tmp_path)
