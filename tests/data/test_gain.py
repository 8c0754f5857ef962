"""A difference of errors is shown where it is real, and by chance in about one case of twenty."""

from __future__ import annotations

import json

import numpy as np
import pytest

from ledgerfed.data.gain import Gain, Losses, gain_over_time, gain_over_trials, gain_over_units
from ledgerfed.data.metrics import expit

CASES = 400
MOST = 0.05 + 2 * (0.05 * 0.95 / CASES) ** 0.5
"""Five per cent, and two standard errors of the simulation."""


def walks(rng, times, h, members, tails):
    """Errors [members, h, times] of a random walk's forecasts; nine tenths of each shock hit all members."""
    shocks = rng.standard_t(tails, (1 + members, times + h))
    level = np.cumsum(0.9**0.5 * shocks[:1] + 0.1**0.5 * shocks[1:], axis=1)
    return np.stack([level[:, h:] - level[:, h - step : -step] for step in range(1, h + 1)], axis=1)


def compared(rng, times, h, members, tails=100, ratio=1.0):
    both, ours, theirs = (walks(rng, times, h, members, tails) for _ in range(3))
    pairs = zip(ratio * (both + ours / 2), both + theirs / 2, strict=True)
    losses = [Losses.of_errors(np.arange(times), {"a": a, "b": b}) for a, b in pairs]
    return gain_over_time(losses, "a", "b", h)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("times", "h", "members", "tails"),
    [(60, 7, 4, 100), (22, 7, 3, 3), (10, 6, 2, 100), (96, 24, 2, 3), (6, 1, 2, 3)],
)
def test_without_a_true_gain_a_difference_is_shown_in_at_most_one_case_of_twenty(times, h, members, tails):
    rng = np.random.default_rng(times + h)
    shown = [compared(rng, times, h, members, tails).shown() for _ in range(CASES)]
    assert np.mean(np.abs(shown)) <= MOST


@pytest.mark.parametrize(("ratio", "sign"), [(0.6, 1), (1 / 0.6, -1)])
def test_a_real_gain_or_loss_is_shown_and_lies_in_the_interval(ratio, sign):
    rng = np.random.default_rng(0)
    found = [compared(rng, 60, 7, 4, ratio=ratio) for _ in range(50)]
    assert np.mean([gain.shown() == sign for gain in found]) > 0.7
    assert np.mean([gain.ratios()[0] < ratio < gain.ratios()[1] for gain in found]) > 0.9


def test_members_with_the_same_errors_are_no_more_evidence_than_one():
    rng = np.random.default_rng(1)
    one = Losses.of_errors(np.arange(60), {name: rng.normal(size=60) for name in "ab"})
    assert gain_over_time([one] * 50, "a", "b", 1).ratios() == pytest.approx(
        gain_over_time([one], "a", "b", 1).ratios()
    )


def test_one_window_gives_no_interval_however_large_the_difference():
    found = gain_over_time(
        [Losses.of_errors(np.arange(7), {"a": np.ones(7), "b": np.full(7, 9.0)})], "a", "b", 7
    )
    assert (found.ratio, found.ratios(), found.shown()) == (pytest.approx(1 / 9), None, 0)
    assert json.dumps(found.document(), allow_nan=False).endswith('"gain-hi-95": null}')


@pytest.mark.parametrize("size", [0.0, 1.0, 1e100])
def test_equal_errors_show_nothing_even_if_they_are_zero_or_differ_by_rounding(size):
    errors = size * np.random.default_rng(2).normal(size=60)
    found = gain_over_time(
        [Losses.of_errors(np.arange(60), {"a": errors, "b": errors * (1 + 1e-14)})], "a", "b", 7
    )
    assert found.shown() == 0
    assert [*found.columns().values()] == pytest.approx([0, 0, 0], abs=1e-9)


def test_a_member_s_series_weigh_alike_and_a_forecast_counts_only_if_every_method_made_it():
    long = Losses.of_errors(np.arange(9), {"a": np.full(9, 3.0), "b": np.ones(9)})
    short = Losses.of_errors(np.arange(2), {"a": np.array([4.0, 99.0]), "b": np.array([1.0, np.nan])})
    assert Losses.pooled([long, short]).errors() == pytest.approx({"a": 12.5**0.5, "b": 1.0})


def test_a_gain_that_stands_out_among_few_may_be_chance_among_many():
    gain = Gain(-0.3, 0.1, 6)
    assert (gain.shown(), gain.shown(among=20)) == (1, 0)


@pytest.mark.slow
def test_equally_good_risks_differ_in_one_case_of_twenty_although_a_patient_s_cases_are_alike():
    rng, units, shown = np.random.default_rng(3), np.repeat(np.arange(40), 5), []
    for _ in range(CASES):
        odds = rng.normal(-1.5, 1, 40)
        y = (rng.random(40) < expit(odds)).astype(float)
        risks = {name: expit(odds + rng.normal(0, 0.7, 40))[units] for name in "ab"}
        shown.append(gain_over_units([Losses.of_risks(units, y[units], risks)], "a", "b").shown())
    assert np.mean(np.abs(shown)) <= MOST


def test_without_events_the_lower_risk_shows_no_gain():
    losses = Losses.of_risks(np.arange(50), np.zeros(50), {"a": np.full(50, 0.01), "b": np.full(50, 0.1)})
    assert gain_over_units([losses], "a", "b").shown() == 0


def test_one_trial_has_no_interval():
    assert gain_over_trials(np.log([0.5])).ratios() is None
