"""Gate V6 with its default limits: members with one pattern are admitted, copies of their rows are not."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest
from support.forecast.monthly_tables import PATTERN

from ledgerfed.data.regression import information
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.own_error import FROM_BASE, TWINS, apart_from_base, with_own_error
from ledgerfed.data.series import Panel
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.membership.defaults import GATES
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.training.local import prepare_and_fit, until
from ledgerfed.tasks.forecast.model.training.task import ForecastTask
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider

WEEK = np.array([100, 105, 110, 110, 130, 70, 50.0])
KINDS = {
    "ten years": ("1 day", "D", 3650, lambda times: WEEK[times.day_of_week]),
    "months": ("1 month", "MS", 60, lambda times: PATTERN[times.month - 1]),
    "growing months": ("1 month", "MS", 60, lambda t: PATTERN[t.month - 1] * (1 + np.arange(len(t)) / 100)),
    "decembers": ("1 week", "7D", 260, lambda times: 100 + 200.0 * (times.month == 12)),
}


def series(kind, count, noise):
    """Return the values of so many series with one pattern."""
    _, freq, rows, pattern = KINDS[kind]
    times = pd.date_range("2015-01-05", periods=rows, freq=freq)
    return list(pattern(times) + noise * np.random.default_rng(0).standard_normal((count, rows)))


def fitted(kind, values):
    words, freq, rows, _ = KINDS[kind]
    step, times = Frequency.from_words(words), pd.date_range("2015-01-05", periods=rows, freq=freq)
    panel = Panel("s", step.period, times.to_numpy("datetime64[s]"), values, "y", "", rule=step.rule)
    return prepare_and_fit(until(panel, 1), shared_columns("y", "", step, rows, yearly=rows < 1000), 1)


def refusals(kind, members, rounds=3, **last):
    """Return why members are refused in each round, by index; `last` are options of the last task."""
    fits = [[fitted(kind, values) for values in member] for member in members]
    tasks = [*map(ForecastTask, fits[:-1]), ForecastTask(fits[-1], **last)]
    run = TaskRun(configuration("shops", fits[0][0][0].train.basis, len(members)), tasks)
    return [{v.index: v.reason for v in run.play().verdicts if not v.admitted} for _ in range(rounds)]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    ("each", "noise"), [(1, 3.0), (1, 0.5), pytest.param(3, 3.0, marks=pytest.mark.slow)]
)
def test_members_with_one_pattern_and_noise_of_their_own_are_never_refused(kind, each, noise):
    values = series(kind, 4 * each, noise)
    assert refusals(kind, [values[member::4] for member in range(4)]) == [{}, {}, {}]


@pytest.mark.slow
def test_members_with_the_same_mix_of_unlike_series_do_not_cancel_to_the_base_model():
    values = series("ten years", 8, 3.0)
    members = [[values[member], np.roll(values[member + 4], 3)] for member in range(4)]
    assert refusals("ten years", members) == [{}, {}, {}]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    "copied", [lambda y: y, lambda y: 2.54 * y, lambda y: y.round(2)], ids=["same", "scaled", "rounded"]
)
def test_the_rows_of_another_member_count_once(kind, copied):
    values = series(kind, 4, 3.0)
    (found,) = refusals(kind, [[y] for y in (*values, copied(values[0]))], rounds=1)
    assert found in ({0: Reason.COPY}, {4: Reason.COPY})


@pytest.mark.slow_after_first
@pytest.mark.parametrize("kind", KINDS)
def test_a_free_rider_among_them_is_refused_in_every_round(kind):
    found = refusals(kind, [[y] for y in series(kind, 5, 3.0)], make_update=FreeRider(0))
    assert [[*one] for one in found] == [[4]] * 3
    assert found[1][4] in (Reason.COPY, Reason.BASE_COPY)


def test_an_update_with_sampling_error_enough_stays_as_it_is():
    train = fitted("ten years", *series("ten years", 1, 3.0))[0].train
    X, y = train.sample()
    info = information(X, y, y, 1.0)
    assert apart_from_base(with_own_error(info, train), np.zeros(info.width)) is info


def test_the_margins_follow_the_default_limits_of_the_gate():
    assert GATES.twin_distance == TWINS * ONE
    assert 2 * GATES.base_distance < FROM_BASE * ONE
