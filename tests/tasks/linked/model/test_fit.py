"""The fit on noisy totals, its refusals and warnings, and the model's predictions."""

import json
from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.linked import linked_data

from benchmarks.linked.conformance_references import ridge_logistic
from benchmarks.linked.conformance_totals import reply_in_clear
from ledgerfed.data.metrics import auroc, calibration
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import kind_of
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.tasks.linked.model.contradiction import is_impossible
from ledgerfed.tasks.linked.model.directions import Directions
from ledgerfed.tasks.linked.model.fit import NO_SIGNAL, fit_model
from ledgerfed.tasks.linked.model.linked_model import LinkedModel
from ledgerfed.tasks.linked.model.totals import NoiseLevels
from ledgerfed.tasks.linked.model.users import read_users

NOISE = NoiseLevels(with_event=1.9, without_event=4.3, events=5.2, patients=4.3)
"""About that of epsilon 3."""
DATA = linked_data(users=1500, linked=1500, strangers=0, new=600)
Y = DATA.outcomes.y.to_numpy(float)
VITALS = {"vitals": DATA.vitals}


@cache
def service():
    users = read_users(DATA.users, VITALS)
    directions = Directions.of(users.columns)
    return users, directions, directions.integer_rows(users.columns)


def replies_of(hospitals, y=Y, seed=0):
    rng, rows = np.random.default_rng(seed), service()[2]
    return {index: reply_in_clear(rows[own], y[own], NOISE, rng) for index, own in enumerate(hospitals, 1)}


def fitted(replies, **options):
    return fit_model(*service()[:2], replies, **options)


def thirds():
    return np.split(np.arange(1500), 3)


@cache
def model():
    return fitted(replies_of(thirds())).model


def test_new_users_get_calibrated_risks():
    fit = fitted(replies_of(thirds()))
    y, risks = DATA.new.y.to_numpy(float), fit.model.predict(DATA.new, VITALS).risk.to_numpy()
    intercept, slope = calibration(y, risks)
    assert auroc(y, risks) > 0.84
    assert (intercept, slope) == (pytest.approx(0, abs=0.3), pytest.approx(1, abs=0.2))
    assert (fit.patients, fit.events) == pytest.approx((1500, Y.sum()), abs=30)
    assert (fit.contradicting, fit.notes) == ((), ())


def test_the_model_is_about_as_good_as_a_regression_on_the_outcomes_themselves():
    columns, is_test = service()[0].columns, np.arange(1500) >= 900
    reference = ridge_logistic(columns[~is_test], Y[~is_test], np.full(columns.shape[1], 10))
    scores = fitted(replies_of(np.split(np.arange(900), 3))).model.log_odds(columns[is_test])
    assert auroc(Y[is_test], scores) > auroc(Y[is_test], reference.log_odds(columns[is_test])) - 0.02


@pytest.mark.parametrize(
    ("patients", "cause"),
    [
        ([], "hardly anybody is linked"),
        ([*np.flatnonzero(Y == 0), *np.flatnonzero(Y == 1)[:5]], "too few linked patients with the event"),
        (np.flatnonzero(Y == 1), "too few linked patients without the event"),
    ],
)
def test_counts_within_their_noise_give_no_model(patients, cause):
    for seed in range(20):
        with pytest.raises(FitError, match=f"{cause}.*; "):
            fitted(replies_of([np.array(patients, int)], seed=seed))


def test_the_noise_of_all_hospitals_counts_against_the_events():
    reply = replace(replies_of(thirds())[1], events=4.1 * NOISE.events)
    fitted({1: reply})
    with pytest.raises(FitError, match="a model needs 30"):
        fitted({1: reply, 2: replace(reply, events=0)})


def test_outcomes_that_the_signals_do_not_show_get_a_note():
    shuffled = (np.random.default_rng(seed).permutation(Y) for seed in range(20))
    fits = [fitted(replies_of(thirds(), y, seed)) for seed, y in enumerate(shuffled)]
    assert sum(NO_SIGNAL in map(kind_of, fit.notes) for fit in fits) >= 17


def with_the_second_reversed(hospitals, seed):
    groups, y = np.split(np.arange(1500), hospitals), Y.copy()
    y[groups[1]] = 1 - y[groups[1]]
    return replies_of(groups, y, seed)


@pytest.mark.parametrize("hospitals", [3, 5])
def test_a_hospital_with_reversed_outcomes_is_named_and_left_out(hospitals):
    for seed in range(5):
        replies = with_the_second_reversed(hospitals, seed)
        fit, honest = fitted(replies), {index: reply for index, reply in replies.items() if index != 2}
        assert (fit.contradicting, fit.used) == ((2,), tuple(honest))
        assert fit.model.to_bytes() == fitted(honest).model.to_bytes()


def test_two_opposed_hospitals_give_no_model_except_under_earlier_rules():
    for seed in range(5):
        replies = with_the_second_reversed(2, seed)
        with pytest.raises(FitError, match="ask them whether 1 stands for the event"):
            fitted(replies)
        earlier = fitted(replies, keeps_opposed=True)
        assert earlier.contradicting == earlier.used == (1, 2)


def test_honest_hospitals_of_unlike_size_and_case_mix_are_not_named():
    severity = model().log_odds(service()[0].columns)
    for seed in range(20):
        order = np.argsort(severity + np.random.default_rng(seed).gumbel(size=1500))
        assert fitted(replies_of(np.split(order, [15, 500, 1400]), seed=seed)).contradicting == ()


@pytest.mark.parametrize(
    "change", [{"events": -60.0}, {"events": 600.0}, {"with_event": np.full(24, 90.0)}, {"patients": 2000.0}]
)
def test_totals_that_no_patients_can_have_are_impossible(change):
    reply = replies_of(thirds())[3]
    assert not is_impossible(reply, 1500)
    assert is_impossible(replace(reply, **change), 1500)


def test_any_totals_that_open_give_an_error_or_finite_scores():
    rng, honest, models = np.random.default_rng(0), replies_of(thirds()), 0
    for _ in range(60):
        numbers = rng.choice([0, 1, 30, 131_072], 50) * rng.choice([1, 1, -1], 50)
        false = replace(
            honest[3],
            with_event=numbers[:24],
            without_event=numbers[24:48],
            events=numbers[48],
            patients=numbers[49],
        )
        try:
            fit = fitted({3: false} if rng.random() < 0.5 else honest | {3: false})
        except FitError:
            continue
        scores = LinkedModel.from_bytes(fit.model.to_bytes()).log_odds(service()[0].columns)
        assert np.isfinite([*scores, fit.own_event_effect]).all()
        models += 1
    assert models > 10


def test_the_export_predicts_the_same_and_its_formula_is_true():
    users, document = service()[0], json.loads(model().to_bytes())
    again = LinkedModel.from_bytes(json.dumps(document | {"study": "alarm"}).encode())
    assert again.to_bytes() == model().to_bytes()
    predicted = again.predict(DATA.users, VITALS)
    assert [*predicted] == ["unique_id", "ds", "risk", "score"]
    z = (users.columns - document["centre"]) @ np.array(document["vectors"])
    divisors = np.maximum(np.linalg.norm(z, axis=1), document["radius"])
    np.testing.assert_allclose(predicted.score, document["intercept"] + z @ document["weights"] / divisors)
    np.testing.assert_allclose(predicted.risk, expit(predicted.score))


@pytest.mark.parametrize(
    "change",
    [{"version": 2}, {"format": "x"}, {"weights": [1.0]}, {"radius": 0}, {"intercept": None}, {"basis": 7}],
)
def test_a_damaged_export_is_refused(change):
    with pytest.raises(InvalidValueError, match="no ledgerfed linked model"):
        LinkedModel.from_bytes(json.dumps(json.loads(model().to_bytes()) | change).encode())


def test_a_case_gets_the_same_risk_alone_from_files_and_under_other_headings(tmp_path):
    case = DATA.new[:1].drop(columns="y")
    own = DATA.vitals[DATA.vitals.unique_id.isin(case.unique_id)]
    for name, frame in {"case": case, "vitals": own}.items():
        frame.rename(columns={"unique_id": "nhs"}).to_csv(tmp_path / f"{name}.csv", index=False)
    alone = model().predictions(
        Source(str(tmp_path / "case.csv"), series="nhs"), {"vitals": tmp_path / "vitals.csv"}
    )
    assert alone.frame.score[0] == pytest.approx(model().predict(DATA.new, VITALS).score[0])
    assert alone.frame.score[0] == pytest.approx(
        (alone.frame.baseline + alone.frame["contribution-vitals"])[0]
    )


def test_a_single_value_in_another_unit_gives_a_warning():
    user = DATA.users.unique_id[0]
    vitals = DATA.vitals[DATA.vitals.unique_id == user]
    with pytest.warns(UserWarning, match=f"doubtful values in 1 of 1 cases, such as '{user}'"):
        model().predict(DATA.users[:1], {"vitals": vitals.assign(pulse=vitals.pulse * 3)})


def test_a_case_without_signals_gets_no_risk():
    cases = pd.DataFrame(
        {"unique_id": [DATA.new.unique_id[0], "17", DATA.new.unique_id[1]], "ds": [48, 48, 1]}
    )
    with pytest.warns(UserWarning, match="no risk for 2 cases, .* no data by its time"):
        assert model().predict(cases, VITALS).risk.isna().tolist() == [False, True, True]
    with pytest.raises(InvalidValueError, match="no case has a signal"):
        model().predict(cases[2:], VITALS)


@pytest.mark.parametrize(
    ("modalities", "cause"),
    [
        (None, "needs the modality 'vitals'"),
        ({"pulse": DATA.vitals}, "no modality 'pulse'"),
        (DATA.vitals, "by name"),
    ],
)
def test_a_missing_modality_is_an_error(modalities, cause):
    with pytest.raises(InvalidValueError, match=cause):
        model().predict(DATA.new, modalities)


def test_a_missing_variable_and_another_unit_are_warned_of():
    for vitals in (DATA.vitals.drop(columns="pulse"), DATA.vitals.assign(pulse=DATA.vitals.pulse / 60)):
        with pytest.warns(UserWarning, match="pulse"):
            model().predict(DATA.new, {"vitals": vitals})


def test_attributes_are_read_from_the_cases():
    with_age = DATA.users.assign(age=50 + 20 * Y + np.arange(1500) % 30)
    users = read_users(with_age, VITALS)
    directions = Directions.of(users.columns)
    reply = reply_in_clear(directions.integer_rows(users.columns), Y, NOISE, None)
    aged = fit_model(users, directions, {1: reply}).model
    np.testing.assert_allclose(aged.predict(with_age[:9], VITALS).score, aged.log_odds(users.columns[:9]))
    with pytest.raises(InvalidValueError, match="needs the attributes 'age'"):
        aged.predict(DATA.new, VITALS)
