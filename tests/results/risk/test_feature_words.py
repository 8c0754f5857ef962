"""A risk model's features in words: with labels and units where these are certain, and else without."""

from math import exp, log

import pytest

from ledgerfed.display.labels import Label
from ledgerfed.display.wording import plain_of
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import Column, Point, RiskBasis, Shape
from ledgerfed.protocol.risk.rule import Condition, Rule
from ledgerfed.results.risk.feature_words import (
    change_words,
    choose_change,
    flag_words,
    term_words,
    value_words,
)

ENCODINGS = (
    Encoding("table", "columns", {"levels": {"cp": ["0", "1", "a=b"]}}),
    Encoding("labs", "window"),
    Encoding("log", "events"),
    Encoding("ecg", "bands"),
    Encoding("pulse", "autoregression"),
    Encoding("scan", "image"),
    Encoding("own", "a plug-in"),
)
BASIS = RiskBasis("died", ENCODINGS, (Column("table", "age", "60", "10"),))
LABELS = {
    "cp": Label(title="Chest pain", levels={"0": "none", "1": "typical angina"}),
    "bili": Label(title="Serum bilirubin", unit="mg/dL"),
    "sex": Label(title="Sex", levels={"0": "female", "1": "male"}),
    "x.last": Label(unit="cm"),
}
RULE = Rule("table", (Condition("bili", above=True, threshold="2"), Condition("cp=1", above=False)))
POINT = Point("table", "cp", "1", ("cp=1",), rises=("0", "1"))


def column(modality, feature, **fields):
    return Column(modality, feature, "2", "1", **fields)


@pytest.mark.parametrize(
    ("term", "words"),
    [
        (column("table", "cp=1", flag=True), "Chest pain: typical angina against none"),
        (column("table", "cp=a=b", flag=True), "Chest pain: a=b against none"),
        (column("table", "sex", flag=True), "Sex: male against female"),
        (column("table", "smokes", flag=True), "smokes: yes against no"),
        (column("table", "bili=missing", flag=True), "Serum bilirubin: missing against recorded"),
        (column("table", "x.last"), "x.last (per 1 cm)"),
        (column("labs", "bili.last"), "Serum bilirubin, newest value (per 1 mg/dL)"),
        (column("labs", "bili.slope"), "Serum bilirubin, slope over time (per 1)"),
        (column("labs", "bili.age"), "Serum bilirubin, time since the newest value (per 1)"),
        (column("labs", "bili.count"), "Serum bilirubin, number of values plus one (per factor of 2)"),
        (column("table", "bili", log_shift="0"), "Serum bilirubin (per factor of 2)"),
        (
            column("table", "bili", shape=Shape.DEVIATION),
            "Serum bilirubin, unusually high or low (per 1 mg/dL above or below 2 mg/dL)",
        ),
        (
            column("table", "bili", shape=Shape.PRODUCT, point=POINT),
            "Serum bilirubin, at Chest pain: typical angina (per 1 mg/dL)",
        ),
        (
            column("table", RULE.label, shape=Shape.RULE, rule=RULE, flag=True),
            "Serum bilirubin above 2 mg/dL and Chest pain: not typical angina",
        ),
        (column("log", "MEDS_BIRTH.age"), "age in years (per 1)"),
        (column("ecg", "bili.0.5-4 Hz"), "Serum bilirubin, 0.5-4 Hz (per 1)"),
        (column("pulse", "bili.ar2"), "Serum bilirubin, autoregressive coefficient 2 (per 1)"),
        (column("pulse", "bili.log_variance"), "Serum bilirubin, log variance (per 1)"),
        (column("scan", "embedding.3"), "scan, image feature 3 (per 1)"),
        (column("own", "bili"), "Serum bilirubin (per 1)"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_term_is_in_words_on_a_page_and_keeps_its_name_elsewhere(term, words):
    assert plain_of(term_words(BASIS, term), LABELS) == words
    assert term_words(BASIS, term) == term.label


def test_without_a_codebook_only_the_generated_part_is_in_words():
    assert term_words(BASIS, column("labs", "bili.last")).plain == "bili, newest value (per 1 unit)"
    assert term_words(BASIS, column("table", "cp=1", flag=True)).plain == "cp: 1 against 0"


def test_a_value_has_its_unit_and_a_flag_its_level():
    assert (
        plain_of(value_words(BASIS, "labs", "bili.max", "4.2"), LABELS)
        == "Serum bilirubin, maximum 4.2 mg/dL"
    )
    assert plain_of(flag_words(BASIS, "table", "sex", is_set=False), LABELS) == "Sex: female"


def test_the_report_keeps_its_changes():
    assert change_words(BASIS, column("labs", "bili.last")) == "+ 1"
    assert change_words(BASIS, column("table", "bili", shape=Shape.DEVIATION)) == "1 further from 2"


@pytest.mark.parametrize(
    ("scale", "log_shift", "words", "change"),
    [
        ("0.46", None, "per 0.5 mg/dL", 0.5),
        ("8.7", None, "per 10 mg/dL", 10),
        ("0.0027", None, "per 0.002 mg/dL", 0.002),
        ("0.67", None, "per 1 mg/dL", 1),
        ("0.9", "0.01", "per factor of 2", 2),
        ("0.11", "0.01", "per factor of 1.1", 1.1),
    ],
)
def test_an_odds_ratio_is_for_a_round_step_with_its_unit(scale, log_shift, words, change):
    term = Column("labs", "bili.last", "3", scale, log_shift)
    assert plain_of(change_words(BASIS, term), LABELS) == words
    chosen = choose_change(BASIS, term)
    assert (exp(chosen) if log_shift else chosen) == pytest.approx(change)


@pytest.mark.parametrize(
    ("centre", "scale", "shift", "high", "low"),
    [
        ("0.72", "0.21", "1", 2, 1),  # a count that is mostly 1
        ("0.1", "0.3", "1", 1, 0),  # and mostly 0
        ("0.6", "1.5", "0.1", 5, 2),
        ("4.8", "0.5", "10", 200, 100),
        ("-3", "0.9", "0.005", 0.1, 0.05),
    ],
)
def test_a_shifted_logarithm_has_the_odds_ratio_of_the_two_values_that_it_names(
    centre, scale, shift, high, low
):
    term = Column("table", "bili", centre, scale, shift)
    assert change_words(BASIS, term) == f"{high} against {low}"
    assert plain_of(term_words(BASIS, term), LABELS) == f"Serum bilirubin ({high} against {low} mg/dL)"
    assert choose_change(BASIS, term) == pytest.approx(log(high + float(shift)) - log(low + float(shift)))


def test_the_deviation_of_a_shifted_logarithm_is_against_the_usual_value():
    term = Column("table", "bili", "0.72", "0.21", "1", Shape.DEVIATION)
    assert change_words(BASIS, term) == "2 against 1.054"
    assert choose_change(BASIS, term) == pytest.approx(log(3) - 0.72, abs=1e-3)


@pytest.mark.parametrize("centre", ["-1e99", "0", "1e99"])
@pytest.mark.parametrize("scale", ["1e-99", "1e99"])
def test_any_units_have_a_change(centre, scale):
    term = Column("table", "bili", centre, scale, "1")
    assert change_words(BASIS, term)
    assert choose_change(BASIS, term) >= 0


@pytest.mark.parametrize(
    ("feature", "words"),
    [("cp=a=b", "a=b against 0"), ("bili=missing", "missing against recorded"), ("sex", "yes against no")],
)
def test_the_report_and_the_command_name_the_reference_level(feature, words):
    assert change_words(BASIS, column("table", feature, flag=True)) == words


def test_a_finding_in_a_window_is_yes_against_no_and_a_measurement_with_the_same_units_is_not():
    finding, grade = (Column("labs", name, "0.07", "0.26") for name in ("ascites.last", "edema.last"))
    bent = Column("labs", "edema.last", "0.07", "0.26", shape=Shape.DEVIATION)
    basis = RiskBasis("died", ENCODINGS, (finding, grade, bent))
    assert term_words(basis, finding).plain == "ascites, newest value: yes against no"
    assert term_words(basis, grade).plain == "edema, newest value (per 1 unit)"
    assert choose_change(basis, finding) == choose_change(basis, grade) == 1
