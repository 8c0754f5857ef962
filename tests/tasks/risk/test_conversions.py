"""A doubt about units asks, keeps plausible values, and suggests only conversions that exist."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.protocol.versions import RULES_8, RULES_9
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

USUAL = {"vibration": (0.3, 0.04), "flow": (120, 2), "heat": (37, 0.6), "age": (60, 12), "weight": (80, 12)}
MOVED = {"flow": "flow - 90"}


def generated(count, seed=0):
    rng = np.random.default_rng(seed)
    rows = pd.DataFrame({name: rng.normal(*units, count) for name, units in USUAL.items()})
    log_odds = sum((rows[name] - centre) / scale for name, (centre, scale) in USUAL.items())
    return rows.assign(unique_id=rows.index, y=(rng.logistic(size=count) < 0.7 * log_odds - 1) * 1)


def partner(changes, rules=RULES_9):
    """Return the cohort of a member whose values are the founder's after these changes."""
    rows = generated(100)
    outcomes, rows = rows[["unique_id", "y"]], rows.drop(columns="y")
    basis = propose_basis(RiskData(outcomes, {"log": rows}), RiskOptions())[0]
    changed = rows.assign(**{name: rows.eval(change) for name, change in changes.items()})
    return read_cohort(RiskData(outcomes, {"log": changed}), basis, rules=rules)


@pytest.mark.parametrize(
    "changes", [{"vibration": "vibration * 2.6"}, {"vibration": "0.02 + vibration / 50", **MOVED}]
)
def test_plausible_values_are_asked_about_and_kept_but_not_in_an_earlier_federation(changes):
    found = partner(changes)
    assert not found.left_out
    assert "vibration = {unit_confirmed = true}" in found.notes[0]
    assert "factor" not in found.notes[0]
    assert partner(changes, RULES_8).left_out == {("log", "vibration")}


@pytest.mark.parametrize(
    ("name", "change", "setting"),
    [
        ("heat", "* 1.8 + 32", "factor = 0.55556, offset = -17.778"),
        ("weight", "* 2.2046", "factor = 0.4536"),
        ("age", "* 12", "factor = 0.083333"),
        ("vibration", "* 1000", "factor = 0.001"),
    ],
)
def test_a_real_wrong_unit_gets_its_exact_conversion_also_at_another_operating_point(name, change, setting):
    found = partner({name: f"{name} {change}", **MOVED})
    assert found.left_out == {("log", name)}
    assert f"{name} = {{{setting}}}" in found.notes[0]


@pytest.mark.parametrize("changes", [{"flow": "flow * 2.2046"}, {"flow": "49 + (flow - 120) * 5"}])
def test_no_conversion_of_another_quantity_or_with_another_spread_is_suggested(changes):
    (note,) = partner(changes).notes
    assert "factor" not in note


@pytest.mark.parametrize(("factor", "missing"), [(1, set()), (3, set()), (100, {("log", "vibration")})])
def test_a_variable_that_is_mostly_zero_is_judged_by_its_upper_quartile(factor, missing):
    rows = generated(100).eval("vibration = vibration * (unique_id % 3 == 0)")
    outcomes, rows = rows[["unique_id", "y"]], rows.drop(columns="y")
    basis = propose_basis(RiskData(outcomes, {"log": rows}), RiskOptions())[0]
    found = read_cohort(RiskData(outcomes, {"log": rows.assign(vibration=rows.vibration * factor)}), basis)
    assert found.left_out == missing
    assert any("upper quartile" in note for note in found.notes) == bool(missing)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_a_wrong_unit_does_not_become_the_regime_of_a_member_with_other_effects():
    rows = generated(1200).eval("member = unique_id % 4")
    rows = rows.mask(rows.member == 3, rows.assign(age=rows.age * 12, flow=240 - rows.flow), axis=0)
    assert any("in months for years" in note for note in lf.simulate_risk(rows, privacy="open").notes)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_a_wrong_unit_is_named_and_costs_the_others_at_most_a_hundredth(privacy):
    rows, test = generated(1200).eval("member = unique_id % 4"), generated(3000, 1)

    def trained(table):
        fed = lf.simulate_risk(table, privacy=privacy)
        return auroc(test.y.to_numpy(), fed.predict(test.drop(columns="y")).risk.to_numpy()), fed.notes

    right = trained(rows)[0]
    for change in ("heat * 1.8 + 32", "weight * 2.2046", "age * 12", "vibration * 9.81", "flow / 60"):
        name = change.split()[0]
        area, notes = trained(rows.assign(**{name: rows[name].mask(rows.member == 3, rows.eval(change))}))
        assert any(f"of '3': {name!r} has a median" in note for note in notes), change
        assert area > right - 0.01, change
