"""Which results need a person's check, and that ordinary ones need none."""

import pytest
from support.statistics.shown_studies import ANALYSES, COLUMNS, study_of, trial, walk_of

from ledgerfed.tasks.statistics.output_checks import reasons_to_check

DERIVED = {
    "capped": {"expression": "days * (age < 99)", "range": [0, 365]},
    "old": "age > 60",
    "band": "where(age > 60, 'high', 'low')",
    "older": "age > 60 and age < 99",
}
BY_ARM = {"name": "a", "kind": "describe", "columns": ["days"], "by": "arm"}
MOST_TREATED = "arm == 'treated' and age < 99"


def model(name, formula="days ~ arm", **more):
    return {"name": name, "kind": "glm", "family": "gaussian", "formula": formula, **more}


def patients():
    """One treated patient is the oldest, and another patient the youngest."""
    rows = trial().fillna({"age": 60})
    rows.loc[0, ["age", "arm"]] = 99, "treated"
    rows.loc[1, "age"] = 18
    return rows


def walk(*analyses, rows=None, **terms):
    columns = COLUMNS if terms else COLUMNS | DERIVED
    return walk_of(analyses, columns=columns, rows=patients() if rows is None else rows, **terms)


def held(own, other=None):
    others = {} if other is None else {"other": [*study_of(other).tables(str).values()]}
    reasons = reasons_to_check(own.config.plan, [*study_of(own).tables(str).values()], others)
    return {name for name, why in reasons.items() if why}


PAIRS = {
    "one patient fewer": (model("a"), model("b", subset="age < 99")),
    "a filter that finds nobody": (model("a"), model("b", subset="age < 100")),
    "as many other rows": (model("a", subset="age > 18"), model("b", subset="age < 99")),
    "a group of Table 1": (BY_ARM, model("b", "days ~ 1", subset=MOST_TREATED)),
    "a level of a model": (model("a"), model("b", "days ~ 1", subset=MOST_TREATED)),
    "a cell of an interaction": (
        model("a", "days ~ arm * band"),
        model("b", "days ~ 1", subset=f"{MOST_TREATED} and band == 'high'"),
    ),
    "a cell with a number of 0 and 1": (
        model("a", "days ~ old * arm"),
        model("b", "days ~ 1", subset=f"{MOST_TREATED} and age > 60"),
    ),
    "a curve": (ANALYSES[1] | {"name": "a"}, model("b", "days ~ 1", subset=MOST_TREATED)),
    "two derived groupings": (model("a", "days ~ old"), model("b", "days ~ older")),
    "a derived outcome": (model("a"), model("b", "capped ~ arm")),
}


@pytest.mark.parametrize("pair", PAIRS)
def test_both_of_a_pair_are_held(pair):
    assert held(walk(*PAIRS[pair]).finish()) == {"a", "b"}


@pytest.mark.ci
@pytest.mark.parametrize("pair", PAIRS)
def test_both_are_held_in_two_studies(pair):
    first, second = (walk(analysis).finish() for analysis in PAIRS[pair])
    assert (held(first), held(first, second), held(second, first)) == (set(), {"a"}, {"b"})


@pytest.mark.ci
@pytest.mark.parametrize("terms", [{"rules": 9}, {"rules": None}, {"round_to": None}])
def test_studies_of_earlier_rules_are_compared_too(terms):
    analyses = BY_ARM, ANALYSES[1], model("b", "days ~ age")
    assert held(walk(*analyses, **terms).finish()) == set()
    assert held(walk(*analyses, rows=trial(), **terms).finish()) == {"a", "survival", "b"}


def test_a_repeated_study_is_held_only_if_a_row_has_changed():
    first, corrected = walk(model("a")).finish(), patients()
    corrected.loc[3, "days"] -= 1
    assert held(walk(model("b")).finish(), first) == set()
    assert held(walk(model("b"), rows=corrected).finish(), first) == {"b"}


def test_as_many_rows_are_held_if_each_lacks_another_patient():
    rows = patients()
    rows.loc[3, "age"] = rows.loc[4, "stay"] = None
    models = model("a", "days ~ age"), model("b", "days ~ stay")
    assert held(walk(*models, rows=rows, keep_patients=True).finish()) == {"a", "b"}
    assert held(walk(*models, rows=rows).finish()) == set()  # both patients have left


def test_a_result_waits_for_an_unfinished_one_with_other_filters():
    both = walk(model("a", "days ~ 1", subset="age > 50"), ANALYSES[2])
    while not study_of(both).tables(str)["a"].rows:
        both.run_round()
    assert held(both) == {"a"}
    assert held(both.finish()) == set()


@pytest.mark.parametrize("terms", [{"min_cell": 4}, {"min_cell": 0, "round_to": 1}])
def test_less_redaction_than_usual_is_held(terms):
    assert held(walk(BY_ARM, **terms).finish()) == {"a"}


def test_an_ordinary_plan_with_subgroups_is_not_held():
    subgroups = model("treated", "stay ~ age", subset="arm == 'treated'"), model("old", subset="age >= 70")
    assert held(walk(*ANALYSES, *subgroups).finish()) == set()
