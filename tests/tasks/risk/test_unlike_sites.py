"""A site at another operating point takes part with all its variables; a wrong unit is still caught."""

import warnings

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.protocol.versions import RULES_7, RULES_8
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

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
    fed = lf.simulate_risk(pumps([1450, 1450, 2950, 2950]), privacy="open")
    assert not lost(fed)
    assert sum("rpm = {unit_confirmed = true}" in note for note in fed.notes) == 2


def test_another_unit_counts_as_missing_and_its_member_still_enters_hidden_sums():
    fed = lf.simulate_risk(pumps([1450] * 4, [1, 1, 1, 1 / 60]), privacy="secure-sum")
    assert lost(fed) == ["3"]
    assert fed.cases().sent.sum() == 320


def test_a_confirmed_unit_is_used_and_not_asked_about_at_that_member_alone():
    confirmed = {"members": {"3": {"outcomes": {"rpm": {"unit_confirmed": True}}}}}
    fed = lf.simulate_risk(pumps([1450] * 4, [1, 1, 1, 8]), columns=confirmed, privacy="open")
    assert not lost(fed)
    assert not any("expects about" in note for note in fed.notes)
    others = {"members": {"2": confirmed["members"]["3"]}}
    assert lost(lf.simulate_risk(pumps([1450] * 4, [1, 1, 1, 8]), columns=others, privacy="open")) == ["3"]


def plant(rules=RULES_8, *, coarse=False, **changes):
    """Return the cohort of a plant whose variables are the founder's after these changes."""
    rng = np.random.default_rng(0)
    usual = {"current": (10, 1), "flow": (120, 9), "oil": (60, 2), "water": (25, 0.5), "lactate": (0.4, 0.6)}
    rows = pd.DataFrame({name: rng.normal(*units, 100) for name, units in usual.items()})
    rows = rows.assign(unique_id=rows.index, lactate=np.exp(rows.lactate))
    outcomes = pd.DataFrame({"unique_id": rows.index, "y": rows.index % 2})
    basis = propose_basis(RiskData(outcomes, {"pump": rows}), RiskOptions(), coarse=coarse)[0]
    changed = rows.assign(**{name: rows.eval(change) for name, change in changes.items()})
    return read_cohort(RiskData(outcomes, {"pump": changed}), basis, rules=rules)


MOVED = {"oil": "oil + 20", "water": "water + 3"}


@pytest.mark.parametrize(
    ("changes", "missing"),
    [
        ({"current": "current * 2.6"}, "current"),
        ({"current": "current * 2.6", **MOVED}, None),
        ({"flow": "32 + flow / 100"}, None),
        ({"current": "current * 1000", **MOVED}, "current"),
        ({"oil": "oil + 273.15"}, "oil"),
        (
            {"water": "(25 + (water - 25) / 5) * 1.8 + 32", "oil": "oil + 20", "current": "current + 5"},
            "water",
        ),
        ({"lactate": "lactate * 88.4", "coarse": True}, "lactate"),
    ],
)
def test_a_variable_counts_as_missing_only_if_no_operating_point_explains_it(changes, missing):
    found = plant(**changes)
    assert found.left_out == ({("pump", missing)} if missing else set())
    assert f"{next(iter(changes))!r} has a median of" in found.notes[0]


def test_one_note_names_all_variables_that_are_used_meanwhile():
    (note,) = plant(current="current * 2.6", **MOVED).notes
    assert "Until then it is used as it is. The same holds for 'oil' (" in note


def test_the_note_on_another_temperature_scale_has_its_conversion():
    (note,) = plant(water="water * 1.8 + 32").notes
    assert "water = {factor = 0.55556, offset = -17.778}" in note


def test_a_federation_of_earlier_rules_leaves_out_what_it_did():
    assert plant(RULES_7, current="current * 2.6", **MOVED).left_out == {("pump", "current")}


@pytest.mark.parametrize("is_simulated", [True, False])
def test_predictions_doubt_a_confirmed_variable_only_where_it_is_unlike_the_members_own(is_simulated):
    table = pumps([1450] * 4, [1, 1, 1, 8])
    fed = lf.simulate_risk(
        table, columns={"members": {"3": {"outcomes": {"rpm": {"unit_confirmed": True}}}}}, privacy="open"
    )
    own = table[table.member == 3].drop(columns="y")

    def predicted(cases):
        if not is_simulated:  # as a node answers in Python, on the command line and by REST
            found = fed.trained.predictor("3").predict(cases.drop(columns="member"), {})
            return found.frame.doubts, found.notes
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            return fed.predict(cases).doubts, [str(one.message) for one in caught]

    doubts, notes = predicted(own)
    assert not doubts.str.contains("rpm").any()
    assert not notes
    doubts, notes = predicted(own.assign(rpm=own.rpm / 60))
    assert doubts.str.contains("rpm").all()
    assert ["'rpm' has a median of 19" in note for note in notes] == [True]


@pytest.mark.slow
def test_the_visits_of_one_patient_suggest_another_unit_only_if_each_value_is_doubtful():
    outcomes, tables = lf.load_liver()
    fed = lf.simulate_risk(outcomes, tables, "clinic")
    visits = outcomes.loc[outcomes.unique_id == "P004", ["unique_id", "ds"]]  # most of them with edema

    def unit_notes(modalities):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            fed.predict(visits, modalities)
        return [str(one.message) for one in caught if "has a median of" in str(one.message)]

    assert not unit_notes(tables)
    labs = tables["labs"].copy()
    labs.loc[labs.variable == "albumin", "value"] *= 10
    (note,) = unit_notes(tables | {"labs": labs})
    assert "'albumin' has a median of" in note
