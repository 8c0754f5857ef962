"""The derived thresholds keep their false-rejection rate."""

from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.cli.evaluation.demo import SCENARIOS, demo_config
from ledgerfed.data.regression.own_error import MOST_FOR_NOISE
from ledgerfed.membership.defaults import GATES
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.thresholds import derived, twin_distance


@pytest.mark.parametrize("width", [3, 4, 5])
def test_updates_with_the_least_error_are_twins_at_the_stated_rate_at_most(width):
    distances = 2 * MOST_FOR_NOISE * np.random.default_rng(0).chisquare(width - 1, 1_000_000) / width
    assert 0.008 < 10 * np.mean(distances < twin_distance(width, compared=10, rate=0.01)) < 0.011


def test_more_members_fewer_columns_or_a_lower_rate_make_the_gates_more_lenient():
    usual = derived(GATES, 8, 10)
    assert 0 < usual.ring_distance == usual.twin_distance
    assert derived(GATES, 8, 1000).twin_distance < usual.twin_distance
    for other in (derived(GATES, 5, 10), derived(GATES, 8, 10, rate=1e-6)):
        assert other.twin_distance < usual.twin_distance
    assert derived(GATES, 16, 10, rate=1e-6).misfit_limit > derived(GATES, 16, 10).misfit_limit


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.name)
def test_the_demonstration_has_the_gates_of_any_new_federation(scenario):
    assert demo_config(8, scenario).gates == configuration("new", scenario.basis, 8).gates
