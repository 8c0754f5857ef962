"""Codes of forms, repeated rows, delayed entry and reversed events give no wrong figure. All is generated."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.patients.patient_column import find_patients
from ledgerfed.data.modalities.patients.repeated_patients import count_stacked
from ledgerfed.data.modalities.reading.column_proposal import propose_codes
from ledgerfed.data.tables.source import Source
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.site_file import read_rows

FLAG, AGES, COUNT = [0, 1] * 50, [*range(20, 90)], [0] * 60 + [1] * 25 + [2] * 8 + [3] * 2


@pytest.fixture
def table():
    rng = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "site": np.arange(120) % 4,
            "age": rng.integers(40, 90, 120),
            "drug": rng.integers(0, 2, 120),
            "stop": rng.integers(10, 900, 120),
            "dead": rng.integers(0, 2, 120),
        }
    )


@pytest.fixture
def at_site(tmp_path):
    def read(rows, columns, analysis=None, **controls):
        pd.DataFrame(rows).assign(ward="a").to_csv(tmp_path / "s.csv", index=False)
        plan = make_plan([analysis or {"kind": "describe", "columns": [*columns]}], columns, **controls)
        return read_rows(Source(str(tmp_path / "s.csv")), plan)

    return read


@pytest.mark.parametrize(
    ("values", "codes", "doubtful"),
    [
        ([*FLAG, 9], [9], []),
        ([*FLAG, -9, 99], [-9, 99], []),
        ([1, 2, 3, 4, 5] * 20 + [8, 9, 9], [8, 9], []),
        ([*AGES, 998, 999], [998, 999], []),
        ([*AGES, 888], [888], []),
        ([*AGES, 97, 98, 99], [], []),
        ([*COUNT, 9], [], []),
        ([1, 3, 9] * 20, [], []),
        ([*range(-9, 20)], [], []),
        ([0, 1, 7] * 20, [], [7]),
        ([*range(31), 88], [], [88]),
    ],
)
def test_codes_of_forms_count_only_after_a_gap(values, codes, doubtful):
    assert propose_codes(np.array(values, float)) == (codes, doubtful)


def test_a_simulation_leaves_out_a_code_and_refuses_a_doubtful_one(table):
    coded = table.assign(drug=table.drug.mask(table.index < 8, 9))
    assert lf.simulate_statistics(coded, "site").glm("age ~ drug").nobs == 112
    with pytest.raises(lf.InvalidValueError, match=r"8 may be a value or a code.*missing = \[8\]"):
        lf.simulate_statistics(coded.replace({"drug": {9: 8}}), "site").glm("age ~ drug")


def test_a_small_site_reads_a_code_by_the_plans_range(at_site):
    assert np.isnan(at_site({"x": [9, 9, 0]}, {"x": {"range": [0, 1]}}).values["x"]).sum() == 2
    assert at_site({"x": [*FLAG, 9]}, {"x": {"range": [0, 20]}}).values["x"].max() == 9
    with pytest.raises(lf.InvalidValueError, match=r"missing = \[99\]"):
        at_site({"x": [70, 99]}, {"x": {"range": [18, 90]}})
    with pytest.raises(lf.InvalidValueError, match="outside the range"):
        at_site({"x": [*FLAG, 9]}, {"x": {"range": [0, 1]}}, rules=12)


def test_ids_are_found_by_their_traits_in_any_order_and_classes_of_a_measurement_are_none(table):
    rows = table.assign(eid=range(120)).sample(500, replace=True, random_state=0)
    assert find_patients(rows.assign(bp=np.arange(500) / 7), member="site").name == "eid"
    classes = table.rename(columns={"age": "size"}).eval("big = size > 60").eval("tens = size // 10")
    assert find_patients(classes) is None


def test_a_stacked_table_is_refused_and_one_of_few_patterns_is_not(table, at_site):
    twice = pd.concat([table, table])
    with pytest.raises(lf.InvalidValueError, match="240 rows have an exact copy, and only 120 differ"):
        lf.simulate_statistics(twice, "site")
    with pytest.raises(lf.InvalidValueError, match="exact copy"):
        at_site(twice, {"age": {"range": [0, 120]}})
    assert (
        count_stacked(pd.DataFrame(np.random.default_rng(0).integers(0, 2, (250, 6))).add_prefix("x")) is None
    )


def test_delayed_entry_is_refused_with_one_row_for_each_patient(table):
    late = table.assign(entry=table.stop // 2 * table.drug)
    study = lf.simulate_statistics(late, "site")
    with pytest.raises(lf.InvalidValueError, match=r'entry = "entry".*rename or drop'):
        study.cox("stop ~ age", event="dead")
    assert study.cox("stop ~ age", event="dead", entry="entry").nobs == 120
    assert lf.simulate_statistics(table.assign(entry=table.drug), "site").cox("stop ~ age", event="dead")


@pytest.mark.parametrize(
    ("values", "example"), [(["survived", "died"], "'survived', 'died'"), ([1, 2], "'NO_EVENT', 'EVENT'")]
)
def test_the_example_of_levels_never_reverses_the_event(table, values, example):
    study = lf.simulate_statistics(table.assign(state=np.array(values)[table.dead]), "site")
    with pytest.raises(lf.InvalidValueError, match=example):
        study.cox("stop ~ age", event="state")


@pytest.mark.parametrize("heading", ["censored", "alive", "cens"])
def test_an_event_that_says_there_was_none_is_refused(table, heading):
    table[heading] = 1 * (table.stop > 400)
    with pytest.raises(lf.InvalidValueError, match="seems to mean censoring"):
        lf.simulate_statistics(table, "site").cox("stop ~ age", event=heading)
    study = lf.simulate_statistics(table, "site", columns={"had_event": f"{heading} == 0"})
    assert study.cox("stop ~ age", event="had_event").nobs == 120


def test_ages_at_exit_do_not_say_what_cens_means(table):
    late = table.assign(cens=1 * (table.stop > 400), entry=table.stop // 2)
    assert lf.simulate_statistics(late, "site").cox("stop ~ age", event="cens", entry="entry").nobs == 120


def test_initials_beside_their_words_are_refused(table):
    table["sex"] = np.array(["Male", "Female", "M", "F"])[table.drug + 2 * (table.site == 0)]
    with pytest.raises(lf.InvalidValueError, match="both 'F' and 'Female'"):
        lf.simulate_statistics(table, "site").glm("age ~ sex")
