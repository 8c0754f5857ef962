"""The reader of secure_leaks_fits.py on generated patients: it models the sums, and finds them."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from benchmarks.privacy import secure_leaks_fits as study
from benchmarks.privacy import secure_leaks_risk as risk
from benchmarks.privacy.secure_leaks_descent import Opened, Patients, Reader
from ledgerfed.data.metrics import auroc, expit

COLUMNS = 40


def generated(count, seed):
    rng = np.random.default_rng(seed)
    X = rng.normal(size=(count, COLUMNS))
    return Patients(X, (rng.random(count) < expit(X[:, 0] + X[:, 1] - 1.5)).astype(float))


@pytest.fixture(scope="module")
def trial():
    everybody = generated(3000, 0)
    ids = pd.DataFrame({"unique_id": np.arange(3000)})
    table = ids.join(pd.DataFrame(everybody.X).add_prefix("x"))
    found = risk.surveyed(ids.assign(y=everybody.y.astype(int)), {"values": table}, nonlinear=False)
    return study.Trial(found, members=4, seed=0, half=1)


def area(scores):
    return scores.areas(scores.tests[:, 0])[0]


def test_a_members_answers_are_what_the_reader_expects_up_to_the_noise_that_it_expects(trial):
    own, errors = trial.patients(trial.sites.own[3]), []
    for one in trial.opened(trial.first.sums, [3]):
        gradient = (own.y - own.risks(one.theta)) @ own.X
        clipped = gradient * min(1, one.radius / np.linalg.norm(gradient))
        errors.append(np.std(one.total - clipped) / np.sqrt(one.variance))

    assert len(errors) == 17
    assert np.mean(errors) == pytest.approx(1, abs=0.1)
    assert max(errors) < 1.5


def test_the_reader_finds_those_in_the_sums_and_no_others(trial):
    sums = trial.opened(trial.first.sums)
    reader = trial.reader(trial.newcomers)
    ratios = reader.read(sums, np.ones((1, len(sums)), bool)).ratios
    outside = trial.scores(trial.newcomers, study.at_own_outcome(ratios, reader.tested.y))

    assert area(trial.read(sums, trial.ours)) > 0.56
    assert area(outside) == pytest.approx(0.5, abs=0.05)


def test_a_planted_patient_is_found_as_often_as_a_real_one(trial):
    sums = trial.opened(trial.first.sums)

    planted = trial.planted(sums, np.ones(len(sums), bool))

    assert area(planted) == pytest.approx(area(trial.read(sums, trial.ours)), abs=0.05)


def test_a_member_that_leaves_is_in_no_later_sum_and_a_fork_leaves_the_past_alone(trial):
    left, before = trial.halfway.fork().play(away=[3]), len(trial.halfway.sums)

    assert [3 in one.rows for one in left.sums] == [True] * 9 + [False] * 8
    assert before == 9
    assert all(3 in one.rows for one in trial.first.sums)


def test_the_reader_finds_patients_in_the_difference_of_two_sums_without_knowing_which_has_them():
    known, tested, theta = generated(1000, 1), generated(600, 2), np.r_[np.zeros(COLUMNS), -1.0]
    rows = np.arange(600)
    insides = [(rows < 5) | (rows >= 200), (rows >= 5) & (rows < 10) | (rows >= 200)]
    gradients = (tested.y - tested.risks(theta))[:, None] * tested.X
    sums = [Opened(theta, gradients[inside].sum(0), 0.01, inside, 100) for inside in insides]
    reader = Reader(known, tested, np.full(1000, known.y.mean()))

    def found(sums, present):
        score = study.at_own_outcome(reader.read(sums, np.array(present)).ratios, tested.y)[:200, 0]
        return auroc((rows[:200] < 10).astype(float), score)

    either = [[True, False], [False, True]]
    assert found(sums, either) > 0.8
    assert found([replace(one, variance=1e4) for one in sums], either) < 0.8
