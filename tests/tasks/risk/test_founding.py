import numpy as np
import pandas as pd
import pytest
from support.risk.risk_sites import sites

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.offers import MOST_COLUMNS
from ledgerfed.tasks.risk.model.features.options import RiskOptions


def linear(basis):
    return {column.feature: column for column in basis.columns if column.shape == "linear"}


def test_units_are_rounded_and_neither_a_typing_error_nor_a_skew_sets_them():
    outcomes, tables = sites(4)
    tables["patients"].loc[0, "age"] = 6000
    tables["labs"]["crp"] = np.exp(np.random.default_rng(0).normal(3, 1, len(outcomes)))
    basis, _ = propose_basis(RiskData(outcomes, tables), RiskOptions())
    age, crp = linear(basis)["age"], linear(basis)["crp"]
    assert (float(age.centre), float(age.scale)) == pytest.approx((60, 10), abs=1)
    assert max(len(age.centre), len(age.scale)) <= 4
    assert age.log_shift is None
    assert (float(crp.centre), float(crp.scale)) == pytest.approx((3.1, 0.85), abs=0.15)
    assert RiskBasis.from_bytes(basis.to_bytes()) == basis


def test_a_founder_that_publishes_nothing_gives_all_units_by_hand():
    data = RiskData(*sites(4))
    units = {"patients": {"age": (50, 20), "pulse": (70, 15)}, "labs": {"lactate": (2, 1)}}
    with pytest.raises(InvalidValueError, match=r"'sodium' of 'labs' has no standardisation.*publish_units"):
        propose_basis(data, RiskOptions(units=units), publish_units=False)
    units["labs"]["sodium"] = (140, 4)
    basis, _ = propose_basis(data, RiskOptions(units=units), publish_units=False)
    assert {column.centre for column in basis.columns} == {"50", "70", "2", "140", "0"}


def test_a_rare_sign_of_0_and_1_enters_without_a_logarithm():
    outcomes, tables = sites(4)
    signs = tables["labs"][["unique_id"]].assign(ds=0, ascites=(outcomes.index % 10 == 0).astype(int))
    basis, _ = propose_basis(RiskData(outcomes.assign(ds=1), {"signs": signs}), RiskOptions())
    assert linear(basis)["ascites.last"].log_shift is None


def test_a_constant_variable_is_left_out_by_name():
    outcomes, tables = sites(4)
    basis, notes = propose_basis(
        RiskData(outcomes, {"labs": tables["labs"].assign(batch=7.5)}), RiskOptions()
    )
    assert [*linear(basis)] == ["lactate", "sodium"]
    assert "left out 'batch'" in notes[0]


@pytest.mark.slow
def test_many_variables_keep_their_level_and_spread_within_the_width():
    rng = np.random.default_rng(0)
    rows = pd.DataFrame(rng.normal(size=(600, 100))).add_prefix("v")
    rows = rows.assign(unique_id=np.arange(600) // 20, ds=np.arange(600) % 20)
    outcomes = pd.DataFrame({"unique_id": range(30), "ds": 20, "y": np.arange(30) % 2})
    basis, notes = propose_basis(RiskData(outcomes, {"sensors": rows}), RiskOptions())
    assert len(basis.columns) == 200 <= MOST_COLUMNS
    assert {column.feature.partition(".")[2] for column in basis.columns} == {"last", "recent_std"}
    assert "statistics are left out" in notes[-1]
    wide, notes = propose_basis(RiskData(outcomes, {"sensors": rows}), RiskOptions(), by_descent=True)
    assert (len(wide.columns), notes) == (700, ())


def test_a_statistic_that_repeats_another_goes_before_one_that_does_not():
    rng = np.random.default_rng(0)
    rows = pd.DataFrame(rng.normal(size=(320, 45))).add_prefix("v")
    rows = rows.assign(unique_id=np.arange(320) // 8, ds=np.arange(320) % 8)
    outcomes = pd.DataFrame({"unique_id": range(40), "ds": 8, "y": np.arange(40) % 2})
    basis, notes = propose_basis(RiskData(outcomes, {"sensors": rows}), RiskOptions())
    assert {column.feature.partition(".")[2] for column in basis.columns} == {"last", "recent", "recent_std"}
    assert "45 that repeat others" in notes[-1]


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"ridge": -1}, "got -1"),
        ({"ridge": "strong"}, "got 'strong'"),
        ({"min_events": 0}, "min_events"),
        ({"every": "1 day"}, "no horizon"),
        ({"units": {"labs": {"lactate": (2, 0)}}}, r"got \(2, 0\)"),
        ({"units": {"labs": {"lactat": (2, 1)}}}, "has no 'lactat'; name one of 'lactate'"),
        ({"encoders": {"lab": {}}}, "no modality 'lab'; name one of patients, labs"),
    ],
)
def test_a_wrong_choice_gets_its_value_and_the_remedy(options, said):
    with pytest.raises(InvalidValueError, match=said):
        propose_basis(RiskData(*sites(4, 20)), RiskOptions(**options))
