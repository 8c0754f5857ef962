"""A level that sets one member apart is named, since totals by it are that member's own."""

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import generated
from ledgerfed.tasks.statistics.identifying_levels import single_level_notes
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of


def own_figures(result):
    return [note for note in result.notes if "own figure" in note]


def test_a_simulation_names_the_levels_that_one_member_has():
    study = lf.simulate_statistics(generated([60, 50, 40, 30]), member_col="hospital")
    [note] = own_figures(study.describe(["age"], by="hospital"))
    assert note.startswith("only one member has each of 'hospital' = ")
    assert not own_figures(study.describe(["age"], by="sex"))


def test_a_member_is_warned_if_all_its_rows_have_one_level():
    codebook = {"site": {"levels": ["north", "south"]}, "sex": {"levels": ["f", "m"]}}
    plan = make_plan([{"name": "t", "kind": "describe", "columns": ["sex"], "by": "site"}], codebook)
    rows = rows_of({"site": ["north", "north", None], "sex": ["f", "m", "f"]}, plan, place="a table")
    [note] = single_level_notes(plan, rows)
    assert note.startswith("all your rows have 'site' = 'north'")
