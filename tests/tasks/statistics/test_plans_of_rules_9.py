"""The methods of rules 9 go from a simulation into a plan, whose words name them, and to a site's file."""

import tomllib

import pytest
from support.statistics.method_studies import cohort, study_of

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.settings import analysis_in_words, disclosure_in_words
from ledgerfed.tasks.statistics.site_file import read_rows

ROWS = cohort(2, 60).assign(
    visit=lambda own: own.index % 3,
    record=lambda own: "p" + (own.index // 3).astype(str),
    left=lambda own: 1 - own.dead,
)


@pytest.fixture(scope="module")
def plan(tmp_path_factory):
    study = study_of(ROWS, cluster_col="record")
    study.cumulative_incidence("days", "dead", "left", weights_col="w", subset="visit == 0")
    study.kaplan_meier("days", "dead", "arm", propensity="arm ~ age", estimand="ATT", subset="visit == 0")
    study.cox("days ~ rcs(age, [40, 60, 80])", "dead", competing="left")
    written = study.write_plan(tmp_path_factory.mktemp("plan") / "plan.toml").read_text("utf-8")
    return WrittenPlan.taken_from(tomllib.loads(written)).finished()


def test_the_words_of_a_written_plan_name_each_method(plan):
    words = "\n".join([*map(analysis_in_words, plan.analyses), *disclosure_in_words(plan)])
    named = (
        "cumulative incidence",
        "competing event left",
        "the treated",
        "Fine-Gray",
        "rcs(age",
        "clustered by record",
    )
    assert [name for name in named if name not in words] == []


def test_a_site_keeps_the_rows_of_a_patient_apart_and_needs_each_id(plan, tmp_path):
    ROWS.to_csv(path := tmp_path / "patients.csv", index=False)
    rows = read_rows(Source(str(path)), plan)
    assert (len(rows), rows.patients) == (120, 40)
    ROWS.assign(record=ROWS.record.mask(ROWS.index == 5)).to_csv(path, index=False)
    with pytest.raises(lf.InvalidValueError, match="1 row without a patient in 'record'"):
        read_rows(Source(str(path)), plan)
