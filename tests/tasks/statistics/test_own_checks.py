"""A site learns that its unit is unlike the others', and a result says how many sites it rests on."""

import numpy as np
import pytest
from support.statistics.method_studies import cohort, study_of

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
