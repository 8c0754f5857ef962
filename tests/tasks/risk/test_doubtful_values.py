"""Each value of a single case is checked against the model's range."""

from __future__ import annotations

import numpy as np
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.encoder import Encoded, Feature, Scale
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.predictions.doubtful_values import checked_values


def said(value, *units, limit=4, left_out=(), kind=Scale.MEASUREMENT, coarse=False, of="doubts") -> str:
    column = Column("labs", "x", *units, coarse=coarse)
    basis = RiskBasis("y", (Encoding("labs", "static", {}, ""),), (column,), limit=limit)
    encoded = Encoded((Feature("x", scale=kind),), np.array([[value]], float), np.array([True]))
    return checked_values(basis, {"labs": encoded}, 1, left_out)[of][0]


@pytest.mark.parametrize(
    ("value", "units", "expected"),
    [
        (29, ("3.5", "0.5"), "x 29 is outside the expected 1.5 to 5.5 and was cut to 5.5"),
        (1.7, ("170", "10"), "x 1.7 is outside the expected 130 to 210 and was cut to 130"),
        (176, ("80", "15"), "x 176 is outside the expected 20 to 140 and was cut to 140"),
        (1013, ("760", "10"), "x 1013 is outside the expected 720 to 800 and was cut to 800"),
        (6.1, ("130", "50"), "x 6.1 is outside the expected 13 to 330 and was used as it is"),
        (171, ("0", "1", "0.2"), "x 171 is outside the expected 0 to 54.4 and was cut to 54.4"),
        (-9, ("0", "1", "0.2"), "x -9 is outside the expected 0 to 54.4 and was cut to 0"),
        (9, ("0.02", "0.14"), "x 9 is outside the expected -0.54 to 0.58 and was cut to 0.58"),
        (1, ("0.02", "0.14"), ""),
        (1, ("0.08", "0.19"), ""),  # mostly 0, and more often 0.5 than 1
        (1, ("0", "1"), ""),
        (120, ("140", "4"), ""),
        (np.nan, ("3.5", "0.5"), "x: missing or unreadable, so taken as unknown"),
    ],
)
def test_other_units_are_named_and_a_rare_sign_or_a_sick_patients_value_is_not(value, units, expected):
    assert said(value, *units) == expected


def test_the_text_says_what_became_of_the_value():
    assert said(29, "3.5", "0.5", limit=0).endswith("1.5 to 5.5 and was used as it is")
    assert said(3, "3.5", "0.5", left_out={("labs", "x")}).startswith("x 3 was not used")


def test_every_other_value_that_is_cut_is_named_apart():
    assert said(120, "140", "4", of="clipped") == "x 120 to 124"
    assert said(6, "0", "1", kind=Scale.SCORE, of="clipped") == "x 6 to 4"
    assert said(1, "0.02", "0.14", of="clipped") == "x 1 to 0.58"
    for quiet in ({"limit": 0}, {"left_out": {("labs", "x")}}):
        assert said(120, "140", "4", of="clipped", **quiet) == ""
    assert [said(value, "140", "4", of="clipped") for value in (125, np.nan, 14)] == ["", "", ""]


def test_scores_and_public_ranges_get_more_room():
    for wide in ({"kind": Scale.SCORE}, {"coarse": True}):
        assert [bool(said(value, "0", "1", **wide)) for value in (6, 9)] == [False, True]


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_albumin_in_grams_a_litre_is_named_in_every_case_and_real_values_seldom_are():
    outcomes, tables = lf.load_liver()
    fed, cases = (
        lf.simulate_risk(outcomes, tables, member_col="clinic", privacy="open"),
        outcomes[["unique_id", "ds"]],
    )
    found = fed.predict(cases)
    assert (found["doubts"] != "").mean() < 0.04
    units = fed.basis.columns
    encoded = fed._sites.encoded(cases, None)[2]
    X = design_of(fed.basis, encoded, len(cases)).X[:, [column.shape is Shape.LINEAR for column in units]]
    assert [*(found["doubts"] + found["clipped"] != "")] == [
        *(np.abs(X) == 4).any(1) | (found["doubts"] != "")
    ]
    assert ({*found["round"]}, {*found["model"]}) == ({fed.rounds()["round"].max()}, {fed.model_hash})
    labs = tables["labs"].copy()
    labs.loc[labs["variable"] == "albumin", "value"] *= 10
    wrong = tables | {"labs": labs}
    for asked in (cases, cases[:1]):
        assert fed.predict(asked, wrong)["doubts"].str.contains(r"albumin.last [\d.]+ is outside.* cut").all()
