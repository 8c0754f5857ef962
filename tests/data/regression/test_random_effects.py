"""What a member claims of its information: as much as is about the coefficients that all members share."""

from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.data.regression import Information, information
from ledgerfed.data.regression.random_effects import LEAST, claimed, claimed_share
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN

THETA = np.array([0.6, -0.3, 0.2, 0.1])
WIDTH = len(THETA)


def told(rows: int, theta: np.ndarray = THETA, seed: int = 0) -> Information:
    """Return the information in so many rows of a member whose own coefficients are `theta`."""
    rng = np.random.default_rng(seed)
    X = rng.standard_normal((rows, WIDTH))
    y = X @ theta + 0.5 * rng.standard_normal(rows)
    return information(X, y, y, 1.0)


def distance(info: Information) -> float:
    error = info.z - info.R @ THETA
    return float(error @ error) / WIDTH


def test_a_member_that_differs_is_no_further_away_for_having_more_rows() -> None:
    """And it claims hardly more: its difference from others does not shrink with more rows."""
    few, many = ([told(rows, THETA + 0.06, seed) for seed in range(20)] for rows in (500, 2000))
    assert np.mean([distance(info) for info in many]) > 3 * np.mean([distance(info) for info in few])
    sent = [[claimed(info, THETA) for info in infos] for infos in (few, many)]
    assert [distance(info) for infos in sent for info in infos] == pytest.approx([1.0] * 40)
    assert np.mean([info.n for info in sent[1]]) < 1.5 * np.mean([info.n for info in sent[0]])


def test_members_that_do_not_differ_claim_nearly_all_their_rows() -> None:
    shares = [claimed_share(told(2000, seed=seed), THETA) for seed in range(50)]
    assert np.median(shares) == 1
    assert np.mean(shares) > 0.85


def test_what_a_member_says_stays_as_it_is() -> None:
    info = told(500, -THETA)
    np.testing.assert_allclose(claimed(info, THETA).theta(), info.theta(), rtol=1e-9)


def test_before_there_is_a_model_everybody_claims_what_is_admitted_and_no_more() -> None:
    least = SAMPLES_PER_COLUMN * WIDTH
    assert [claimed(told(rows), np.zeros(WIDTH)).n for rows in (10, 100, 700)] == [10, least, least]


def test_long_series_that_behave_alike_stay_apart_as_copies_do_not() -> None:
    sent = claimed(told(50_000), np.zeros(WIDTH))
    assert sent.n == round(LEAST * 50_000)


@pytest.mark.parametrize("slope", [0.52, 0.56, 0.6])
def test_a_few_claimed_rows_are_as_many_as_the_intercept_counts(slope: float) -> None:
    X = np.column_stack([np.tile([1.0, -1.0], 20), np.ones(40)])
    y = slope * X[:, 0] + np.tile([1.0, 1.0, -1.0, -1.0], 10)
    sent = claimed(information(X, y, y, 1.0), np.zeros(2))
    assert sent.precision()[1, 1] * sent.s2 == pytest.approx(sent.n, rel=1e-3)
