"""A plan that a simulation writes has no value from the rows that only one or two patients have."""

import tomllib
import warnings

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.pooled_plan import pooled_plan
from ledgerfed.tasks.statistics.pooled_table import open_pooled
from ledgerfed.tasks.statistics.shareable_plan import shareable_text

DIAGNOSES = ["asthma"] * 30 + ["gout"] * 25 + ["scurvy"] * 3 + ["kuru"] * 2
ROWS = pd.DataFrame({"diagnosis": DIAGNOSES, "site": np.arange(60) % 3, "age": 31 + np.arange(60) % 20 * 2})


def codebook_of(rows, analyses, **keys):
    id_col = "" if "cluster_col" in keys else None
    table = open_pooled(rows, member_col="site", id_col=id_col, visit_col=None)
    with warnings.catch_warnings(action="ignore"):
        document = tomllib.loads(shareable_text(pooled_plan(table, WrittenPlan(analysis=analyses, **keys))))
    return document["columns"]


def test_a_diagnosis_of_two_patients_is_left_to_fill_in(tmp_path):
    study = lf.simulate_statistics(ROWS, "site")
    study.describe("diagnosis")
    with pytest.warns(UserWarning, match="list all levels of 'diagnosis'"):
        text = study.write_plan(tmp_path / "plan.toml").read_text()
    assert "kuru" not in text
    assert "# FILL IN: list all levels of 'diagnosis'" in text
    assert tomllib.loads(text)["columns"]["diagnosis"] == {"levels": ["asthma", "gout", "scurvy"]}


def test_the_rows_of_one_patient_make_no_level_common():
    rows = ROWS.assign(person=np.where(ROWS.diagnosis == "scurvy", -1, ROWS.index), site=0)
    codebook = codebook_of(rows, [{"kind": "glm", "formula": "age ~ diagnosis"}], cluster_col="person")
    assert codebook["diagnosis"]["levels"] == ["asthma", "gout"]


def test_what_the_person_wrote_stays_and_so_do_no_and_yes():
    given = {"diagnosis": {"levels": sorted({*DIAGNOSES})}, "band": "cut(age, [0, 80, 110])"}
    rows = ROWS.assign(dead=["yes"] + ["no"] * 59, age=[85, *ROWS.age[1:]])
    codebook = codebook_of(rows, [{"kind": "describe", "columns": [*given, "dead"]}], columns=given)
    assert codebook["diagnosis"] == given["diagnosis"]
    assert [len(codebook[name]["levels"]) for name in ("band", "dead")] == [2, 2]


def test_a_derived_column_does_not_repeat_a_rare_level():
    analyses = [{"kind": "describe", "columns": ["copy"]}]
    assert "kuru" not in str(codebook_of(ROWS, analyses, columns={"copy": "diagnosis"}))


@pytest.mark.parametrize("seed", range(12))
def test_no_level_and_no_end_of_a_range_is_the_value_of_one_or_two_patients(seed):
    rng = np.random.default_rng(seed)
    rows = pd.DataFrame({"site": np.arange(40) % 2, "dead": np.arange(40) % 3 // 2})
    rows = rows.assign(
        word=[f"w{code}" for code in rng.geometric(0.4, 40)],
        grade=rng.geometric(0.6, 40).clip(max=5) + 1,
        dose=rng.binomial(9, 0.5, 40) * rng.choice([0.25, 1, 10]) + 1,
        change=rng.binomial(12, 0.5, 40) - 6,
        days=[777.7, 777.7, *rng.uniform(1, 700, 38)],
    )
    analyses = [
        {"name": "table", "kind": "describe", "columns": ["word", "grade"]},
        {"name": "fit", "kind": "cox", "formula": "days ~ np.log(dose) + change + grade", "event": "dead"},
    ]
    codebook = codebook_of(rows, analyses)
    for name, entry in codebook.items():
        for level in entry.get("levels", ()):
            assert (rows[name].astype(str) == level).sum() >= 3
        if "range" in entry:
            assert rows[name].between(*entry["range"]).all()
            assert all((rows[name] == end).sum() not in (1, 2) for end in entry["range"] if end)
    WrittenPlan(columns=codebook, analysis=analyses).finished()
