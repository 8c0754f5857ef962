"""A validation shows the pooled figures, and says of a model only what they bear out."""

from dataclasses import replace

import numpy as np
import pytest
from scipy import special, stats
from statsmodels.stats.proportion import proportion_confint
from support.statistics.predicted_risks import patients, validate

import ledgerfed as lf
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.results.statistics.student import student_bound
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.validation.headline import headline
from ledgerfed.results.statistics.validation.spread import spread_part
from ledgerfed.tasks.statistics.output_checks import reasons_to_check

FAULTS = ("overpredicts", "underpredicts", "Calibration differs", "too extreme", "too little", "too few")


def texts(result):
    return [result.summary(), result.release().summary()]


def test_intervals_calibration_and_net_benefit_are_those_of_the_pooled_rows():
    rows = patients()
    result = validate(rows, against="old", thresholds=[0.2])
    whole, dead = result.table.iloc[0], rows.dead == 1
    ordered = rows.risk[dead].to_numpy()[:, None] > rows.risk[~dead].to_numpy()
    half = 1.959964 * np.hypot(stats.sem(ordered.mean(0)), stats.sem(ordered.mean(1)))
    assert [whole.auroc_lower, whole.auroc_upper] == pytest.approx(
        ordered.mean() + np.array([-half, half]), abs=5e-4
    )
    assert whole.oe_ratio == pytest.approx(dead.mean() / rows.risk.mean())
    groups = result.calibration
    pooled = rows.sort_values("risk").groupby(np.repeat(range(10), groups.rows))
    assert [*groups.expected] == pytest.approx([*pooled.risk.mean()])
    lower, upper = proportion_confint(pooled.dead.sum(), pooled.size(), method="wilson")
    assert [*groups.lower, *groups.upper] == pytest.approx([*lower, *upper])
    gains = np.where(dead, 1, -0.25)
    benefits = [np.mean(gains * flagged) for flagged in (rows.risk >= 0.2, rows.old >= 0.2, True)]
    assert [*result.net_benefit.iloc[0]] == pytest.approx([0.2, *benefits, 0])


def test_a_new_site_has_students_interval_on_the_logit_scale():
    assert [*map(student_bound, range(1, 70))] == pytest.approx(stats.t.ppf(0.975, range(1, 70)))
    spread = {"measure": "auroc", "members": 5, "q": "16", "tau2": "0.03", "coef": "1", "variance": "0.01"}
    (row,) = spread_part({"heterogeneity": [spread]}).records()
    expected = special.expit(stats.t.interval(0.95, 3, 1, 0.2))
    assert [row["new_site_lower"], row["new_site_upper"], row["I2"]] == pytest.approx([*expected, 0.75])


@pytest.mark.parametrize(
    ("model", "faults"),
    [
        ({}, []),
        ({"shifts": [-0.7] * 5}, ["overpredicts"]),
        ({"shifts": [0.7] * 5}, ["underpredicts"]),
        ({"shifts": [-0.6, 0.6, 0, 0, 0]}, ["Calibration differs"]),
        ({"slope": 0.5, "base": 0}, ["too extreme"]),
        ({"rows": 200}, ["too few"]),
    ],
)
def test_the_headline_names_only_the_faults_that_a_model_has(model, faults):
    for text in texts(validate(patients(**model))):
        assert [fault for fault in FAULTS if fault in text] == faults


@pytest.mark.parametrize(
    ("trained", "words"),
    [
        (None, "does not say whether"),
        (0, "none of whom was"),
        (3, "of them from the model's training: this is no external"),
        (200, "who were not in the model's training"),
        (397, "of them from the model's training: this is no external"),
        (400, "all of whom were"),
    ],
)
def test_a_release_never_passes_training_patients_off_as_external(trained, words):
    rows = patients(400).assign(seen=np.arange(400) < (trained or 0))
    assert words in validate(rows, trained=None if trained is None else "seen").release().headline[0]


def test_reversed_scores_are_named_and_give_no_claim_of_a_gain():
    rows = patients(400)
    for text in texts(validate(rows.assign(old=-10 * rows.old), against="old")):
        assert ("of old is below one half" in text, "higher than" in text) == (True, False)
        assert "old has no net benefit" in text
    for text in texts(validate(rows.assign(risk=1 - rows.risk))):
        assert "below the 0.5 of chance" in text


def test_every_row_that_is_left_out_or_changed_is_told():
    rows = patients()
    rows.loc[rows.member == "site4", ["days", "dead"]] = 50, 0
    rows.loc[[0, 1], "risk"] = np.nan, 0
    rows.loc[1, "days"] = 400
    exact, public = texts(validate(rows, time="days", horizon=385))
    assert "until days = 385\n" in exact
    for words in ("1 of 1,500 rows was left out", "300 rows were at sites", "1 row was predicted"):
        assert words in exact
    for words in ("about 300 rows were at sites", "some rows were predicted", "censored", "tenfold"):
        assert words in public


def test_bad_input_gets_its_remedy():
    rows = patients(100)
    with pytest.raises(InvalidValueError, match="Divide percentages by 100"):
        validate(rows.assign(risk=100 * rows.risk))
    with pytest.raises(FitError, match="there are 0 and 100; check the column 'dead'"):
        validate(rows.assign(dead=0))


def test_a_decision_curve_draws_no_value_that_it_does_not_have():
    result = validate(patients(600, base=1, shifts=[-2] * 5), against="old")
    benefits = result.net_benefit
    curves = table_of(result._shown).figures[1].curves
    for curve, column in zip(curves[:3], ("model", "against", "treat_all"), strict=True):
        assert curve.y == pytest.approx(np.interp(curve.x, 100 * benefits.threshold, benefits[column]))


@pytest.mark.parametrize(("subset", "is_held"), [("days < 399", True), ("days < 200", False)])
@pytest.mark.parametrize("group", ["sex == 'f'", "seen == 0"])
def test_a_validation_of_nearly_a_group_of_another_waits_for_a_check(group, subset, is_held):
    rows = patients(400)
    rows.loc[3, ["sex", "days"]] = "f", 400
    study = lf.simulate_statistics(rows)
    first = study.validate("dead", "risk", by="sex", trained="seen")._shown
    second = study.validate("dead", "risk", subset=[group, subset])._shown
    assert bool(reasons_to_check(second.plan, [second], {"first": [first]})["validate"]) == is_held


@pytest.mark.parametrize("by_risk", [True, False])
def test_censoring_by_risk_is_named_and_a_right_model_is_not_blamed(by_risk):
    rows = patients(4000)
    is_lost = rows.risk > 0.35 if by_risk else rows.sex == "f"
    rows["days"] = np.where(rows.dead == 1, 10, np.where(is_lost, 50, 400))
    result = validate(rows, time="days", horizon=365)
    assert (result.table.intercept_lower[0] > 0) == by_risk
    for text in texts(result):
        assert ("Censoring depends on the risk" in text, "erpredicts" in text) == (by_risk, False)


@pytest.mark.parametrize(("sexes", "words"), [("fmx", "rows"), ("f", "rows of 'sex = f'")])
def test_a_group_with_short_follow_up_is_named_and_not_judged(sexes, words):
    rows = patients(shifts=[0.7] * 5)
    rows.loc[:199, "sex"] = "x"  # a release redacts the smallest group
    is_short = (rows.member == "site4") & rows.sex.isin([*sexes])
    rows["days"] = np.where(rows.dead == 1, 10, np.where(is_short, 50, 400))
    for text in texts(validate(rows, time="days", horizon=365, by="sex")):
        assert f"Over 3 % of the {words} are of sites that followed none" in text
        assert ("underpredicts" in text) == (sexes == "f")


@pytest.mark.parametrize(
    ("inputs", "name"),
    [({"not held out": 9}, "apparent"), ({"not held out": 9, "held out": 9}, "partly apparent")],
)
def test_figures_of_risks_that_are_not_held_out_are_called_apparent(inputs, name):
    shown = replace(validate(patients().assign(seen=1), trained="seen")._shown, inputs=inputs)
    assert f"this is the {name} performance" in headline(shown)[0]
    assert table_of(shown).grid.header[1] == f"all ({name})"
    assert "apparent" not in headline(replace(shown, inputs={"held out": 9}))[0]


@pytest.mark.parametrize("named", [True, False])
def test_a_site_with_reversed_outcomes_is_told_and_released_only_with_consent(named):
    rows = patients()
    rows["dead"] = np.where(rows.member == "site2", 1 - rows.dead, rows.dead)
    exact, public = texts(validate(rows, {"named": named}))
    assert [text.count("At site2, the AUROC is clearly below") for text in (exact, public)] == [1, named]
    for text in (exact, public):
        assert "check that all code dead alike" in text
        assert not [fault for fault in FAULTS if fault in text]


def test_an_intercept_alone_gives_no_verdict():
    shown = validate(patients())._shown
    row = {**shown.records()[0], "intercept": 0.2, "intercept_lower": 0.1, "intercept_upper": 0.3}
    row["expected"] = row["observed"] - 0.001
    assert "underpredicts" not in " ".join(table_of(replace(shown, rows=(tuple(row.values()),))).headline)
