"""A custodian treats values outside the plan's range as missing in one study. The tables are generated."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.federations.custodian_office import PLAN, open_office, stays
from support.federations.served_studies import HERE
from support.statistics.shown_studies import TABLE_ONE, study_of, walk_of

import ledgerfed as lf
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.node.runtime.studies.proposals.roles import own_address
from ledgerfed.protocol.charter import LONGEST_TEXT
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.results.statistics.outside_range import statement_on
from ledgerfed.store.site_record import entries
from ledgerfed.tasks.statistics.site_file import read_rows

pytestmark = pytest.mark.slow
STAY = {"table": "statistics", "name": "stay", "column": "stay"}
AS_MISSING = [STAY | {"outside_missing": True}]
STATEMENT = "values outside the plan's range are treated as missing in 'stay'"


@pytest.fixture
def office(tmp_path):
    with open_office(tmp_path) as opened:
        opened.write(stays(-3))
        opened.confirm(stay={"unit": "days"})
        yield opened


def signed(office):
    return office.sites.record(HERE, "study").newest(own_address(office.home)).answer.reason


def test_the_choice_is_signed_and_recorded_for_one_study_and_changes_no_table(office):
    table = office.table.read_bytes()
    office.be_asked()
    assert "“Treat as missing in this study”" in office.check()["problem"]
    check = office.check(mapping=AS_MISSING)
    assert (check["columns"][0]["missing"], check["columns"][0]["outside"]) == (1, 0)
    assert any(note["decisive"] and "1 value outside" in note["text"] for note in check["plain_notes"])
    assert office.approve(checked=check["checked"]).status_code == 409
    assert office.approve(mapping=AS_MISSING, checked=check["checked"]).status_code == 200
    assert (office.used(), signed(office), office.table.read_bytes()) == ([None, 11], STATEMENT, table)
    assert "outside_missing = true" in entries(office.home)[-1]["mapping"]
    assert "outside_missing" not in (office.home / "codebooks" / "file.json").read_text()
    office.be_asked("again")
    assert "is outside the range" in office.check("again")["problem"]


def test_the_statement_follows_the_rows_through_later_approvals(office):
    office.be_asked()
    office.approve(mapping=AS_MISSING)
    lf.consortium(office.home).studies["study"].approve(least=3)
    assert signed(office) == STATEMENT
    office.write(stays())
    assert office.approve(mapping=[STAY]).status_code == 200
    assert (office.used(), signed(office)) == ([10, 11], "")


def test_a_proposer_has_the_same_choice_also_for_a_column_that_it_has_mapped_before(office):
    office.write(stays().assign(weeks=[-1, *range(1, 20)]))
    office.confirm(weeks={"unit": "weeks", "missing": []})
    in_weeks = STAY | {"column": "weeks"}
    office.be_asked("earlier")
    assert office.approve("earlier", mapping=[in_weeks | {"outside_missing": True}]).status_code == 200
    answer = office.propose(office.draft(), mapping=[in_weeks | {"outside_missing": True}])
    assert answer.status_code == 200, answer.text
    assert (office.used(), signed(office)) == ([None, 7], STATEMENT)


def test_column_settings_read_a_table_as_if_those_cells_were_empty(office, tmp_path):
    dates = "seen = {date = true, range = [18262, 18627]}\n"  # the year 2020
    plan_file = tmp_path / "dates.toml"
    plan_file.write_text(
        'visit_col = "visit"\nvisit = "0"\n'
        + PLAN.replace("arm = {", dates + "arm = {").replace('["stay"]', '["stay", "seen"]')
    )
    stays().assign(seen="2020-05-05").to_csv(theirs := tmp_path / "dated.csv", index=False)
    south = lf.consortium(office.sites.home("south"))
    south.propose("dated", theirs, purpose="Why", task="statistics", options={"plan": str(plan_file)})
    plan = read_plan(planned_configuration(office.sites.record("south", "dated").proposal).basis)
    (tmp_path / "wild.columns.toml").write_text(
        '[statistics]\nLOS = {name = "stay", outside_missing = true}\nseen.outside_missing = true'
    )
    for seed in range(20):
        random = np.random.default_rng(seed)
        days = pd.Timestamp("2020-01-01") + pd.to_timedelta(random.integers(-40, 400, 60), "D")
        stay = pd.Series(random.choice([-8180, -0.5, 0, 7, 30, 9000, 9000.5], 60))
        rows = pd.DataFrame({"id": random.integers(0, 25, 60), "seen": days, "arm": "a"})
        rows["visit"] = rows.groupby("id").cumcount()
        rows.assign(LOS=stay).to_csv(tmp_path / "wild.csv", index=False)
        emptied = rows.assign(stay=stay.where(stay.between(0, 9000)), seen=days.where(days.year == 2020))
        emptied.to_csv(tmp_path / "emptied.csv", index=False)
        wild, tame = (read_rows(Source(str(tmp_path / name)), plan) for name in ("wild.csv", "emptied.csv"))
        assert wild.digest == tame.digest


@pytest.mark.parametrize("is_released", [False, True])
def test_results_name_only_the_plans_columns_and_change_no_figure(is_released):
    study = replace(study_of(walk_of([TABLE_ONE]).finish()), is_released=is_released)
    statements = frozenset([statement_on(["age", "<b>no column</b>"])])
    (plain,), (noted,) = (
        one.tables(str).values() for one in (study, replace(study, range_statements=statements))
    )
    assert noted.notes[0].startswith("at one or more sites, values of age")
    assert "no column" not in noted.notes[0]
    assert (noted.rows, noted.notes[1:]) == (plain.rows, plain.notes)
    assert len(statement_on([f"column {number}" for number in range(500)])) <= LONGEST_TEXT
