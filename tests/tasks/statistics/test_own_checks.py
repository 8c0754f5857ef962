"""A site learns that its unit is unlike the others', and a result says how many sites it rests on."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
from support.statistics.method_studies import TABLE, cohort, run_of, shown_of, study_of

from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.tasks.statistics import pulls
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.snapshot import SNAPSHOT

ROWS = cohort(5)
IS_LAST = ROWS.site == "site 4"


@pytest.mark.parametrize(
    ("column", "factor", "analysis"),
    [
        ("age", 12, lambda study: study.describe(["age"])),
        ("age", 1 / 38.67, lambda study: study.glm("y ~ age")),
        ("days", 1 / 30, lambda study: study.kaplan_meier("days", "dead")),
    ],
)
def test_a_site_with_another_unit_is_told_and_no_release_says_so(column, factor, analysis):
    assert not [note for note in analysis(study_of(ROWS)).notes if "check the unit" in note]
    result = analysis(study_of(ROWS.assign(**{column: ROWS[column] * np.where(IS_LAST, factor, 1)})))
    assert any(note.startswith(f"at site 4, the mean of {column} is") for note in result.notes)
    assert "site 4" not in result.release().summary()


def test_a_result_says_that_a_site_lacks_a_column():
    study = study_of(ROWS.assign(age=ROWS.age.mask(IS_LAST)))
    assert "from 4 of 5 sites" in study.glm("y ~ age").release().summary()
    assert "age rests on 4 of 5 sites; the others lack it" in study.describe(["age", "y"]).release().notes


@pytest.mark.parametrize("empty", ["I", "II", "III"])
def test_an_empty_group_in_the_first_table_changes_no_members_own_checks(empty, tmp_path, monkeypatch):
    first = TABLE | {"columns": ["age"], "by": "stage", "subset": f"stage != '{empty}'"}
    run = run_of([first, {"kind": "glm", "formula": "y ~ stage"}])
    tables = [replace(shown, sites=5) for shown in shown_of(run).values()]
    assert empty not in tables[0].plan.variable("stage").levels

    (tmp_path / SNAPSHOT).parent.mkdir()
    rows_of(ROWS[IS_LAST], read_plan(run.config.basis), place="the table").save(tmp_path / SNAPSHOT, b"")
    file = SimpleNamespace(config=run.config, places={"site 4": 0}, addresses=["own"])
    monkeypatch.setattr(pulls, "require_founded", lambda home: file)
    monkeypatch.setattr(pulls, "own_signer", lambda home: SimpleNamespace(address="own"))

    _, fit = pulls.with_own_pulls(tables, tmp_path)
    assert fit.pulls == {"site 4": study_of(ROWS).glm("y ~ stage").pulls["site 4"]}
