"""A site at another operating point takes part with all its variables; a wrong unit is still caught."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf

pytestmark = pytest.mark.filterwarnings("ignore")


def pumps(speeds, factors=(1, 1, 1, 1)):
    """Return generated pumps of four plants, whose speeds are recorded times a factor."""
    rng, plant = np.random.default_rng(0), np.arange(320) % 4
    vibration = rng.normal(4, 1, len(plant))
    rpm = rng.normal(np.array(speeds)[plant], 20) * np.array(factors)[plant]
    failed = rng.logistic(size=len(plant)) < 1.5 * (vibration - 4.5)
    return pd.DataFrame({"member": plant, "rpm": rpm, "vibration": vibration, "y": failed * 1})


def lost(fed):
    return [name for name, own in fed.trained.cohorts.items() if own.left_out]


def test_another_speed_with_the_same_spread_is_used_and_its_member_is_asked():
    fed = lf.simulate_risk(pumps([1450, 1450, 2950, 2950]))
    assert not lost(fed)
    assert sum("rpm = {unit_confirmed = true}" in note for note in fed.notes) == 2


def test_another_unit_counts_as_missing_and_its_member_still_enters_hidden_sums():
    fed = lf.simulate_risk(pumps([1450] * 4, [1, 1, 1, 1 / 60]), privacy="secure-sum")
    assert lost(fed) == ["3"]
    assert fed.cases().sent.sum() == 320


def test_a_confirmed_unit_is_used_and_not_asked_about_at_that_member_alone():
    confirmed = {"members": {"3": {"outcomes": {"rpm": {"unit_confirmed": True}}}}}
    fed = lf.simulate_risk(pumps([1450] * 4, [1, 1, 1, 8]), columns=confirmed)
    assert not lost(fed)
    assert not any("expects about" in note for note in fed.notes)
    others = {"members": {"2": confirmed["members"]["3"]}}
    assert lost(lf.simulate_risk(pumps([1450] * 4, [1, 1, 1, 8]), columns=others)) == ["3"]
