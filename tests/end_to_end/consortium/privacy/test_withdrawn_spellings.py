"""A withdrawal finds a patient whose id has other separators, and drops no other patient unsaid."""

import json

import pandas as pd
import pytest
from support.federations.site_studies import patients, risk_model, rows_answered, started, table_one

from ledgerfed.errors import ConflictError, NotFoundError
from ledgerfed.membership.data_use import WithdrawalEffect
from ledgerfed.node.runtime.storage.withdrawal_record import FILE, add_to_record, read_record
from ledgerfed.tasks.site_withdrawal import withdraw_everywhere
from ledgerfed.tasks.statistics.task import TASK

NUMBER, GROUPED = "9430765919", "943 076 5919"
PAIR = {"least": 2}


def table_with(path, *ids):
    """Write 120 patients, the first of whom have these ids."""
    rows = pd.read_csv(patients(path, range(120)))
    rows.loc[: len(ids) - 1, "patient_id"] = ids
    rows.to_csv(path, index=False)
    return path


def answers(sites, patient):
    return {answer.study: answer for answer in withdraw_everywhere(sites.home("north"), [patient]).studies}


@pytest.mark.parametrize("typed", [NUMBER, GROUPED, "943-076-5919"])
@pytest.mark.slow_after_first
def test_each_study_is_reached_under_its_own_spelling(sites, typed):
    table_one(sites, "table", grouped := table_with(sites.root / "a.csv", GROUPED), offer=PAIR)
    risk_model(sites, "risk", table_with(sites.root / "b.csv", NUMBER), publish_units=True)
    said = answers(sites, typed)
    for study, spelling in (("table", GROUPED), ("risk", NUMBER)):
        assert said[study].reach == "reached"
        assert said[study].why.startswith(f"as {spelling!r}: ") == (spelling != typed)
    assert read_record(sites.home("north")).withdrawn.among([NUMBER, GROUPED]).all()
    assert rows_answered(started(sites, "table", grouped).folder) == 119


@pytest.mark.parametrize(("first", "second"), [("1-23", "12-3"), ("12-3456789", "123-456789")])
@pytest.mark.slow_after_first
def test_two_patients_of_one_table_stay_two(sites, first, second):
    table_one(sites, "table", table := table_with(sites.root / "a.csv", first, second), offer=PAIR)
    answer = answers(sites, first)["table"]
    assert (answer.reach, f"it keeps {second!r}" in answer.why) == ("reached", True)
    table_one(sites, "later", table, offer=PAIR)
    assert rows_answered(started(sites, "later", table).folder) == 119


@pytest.mark.slow
def test_a_short_id_in_other_groups_is_named_and_kept(sites):
    table_one(sites, "first", table_with(sites.root / "a.csv", "1-23"))
    with pytest.raises(NotFoundError, match=r"nobody was withdrawn.*Of first: it keeps '1-23'"):
        answers(sites, "12-3")
    table_one(sites, "second", table_with(sites.root / "b.csv", "12-3"))
    said = answers(sites, "12-3")
    assert (said["first"].reach, said["second"].reach) == ("cannot-tell", "reached")
    assert not read_record(sites.home("north")).withdrawn.among(["1-23"]).any()


@pytest.mark.slow
def test_a_later_table_with_another_spelling_is_refused_until_that_is_withdrawn_too(sites):
    table_one(sites, "first", table_with(sites.root / "a.csv", GROUPED))
    answers(sites, GROUPED)
    table = table_with(sites.root / "b.csv", NUMBER)
    with pytest.raises(ConflictError, match=f"the id '{NUMBER}' differs only in spaces or dashes"):
        table_one(sites, "later", table, offer=PAIR)
    answers(sites, NUMBER)
    table_one(sites, "later", table, offer=PAIR)
    assert rows_answered(started(sites, "later", table).folder) == 119


def test_a_withdrawal_of_an_earlier_release_holds_and_gains_its_compact_mark_when_repeated(tmp_path):
    add_to_record(tmp_path, {GROUPED: (), "1234567890": ()})
    stored = json.loads((tmp_path / FILE).read_text())
    stored["withdrawals"] = [
        {key: entry[key] for key in ("mark", "at", "spellings")} for entry in stored["withdrawals"]
    ]
    (tmp_path / FILE).write_text(json.dumps(stored))
    asked, before = [GROUPED, NUMBER, "123 456 7890"], read_record(tmp_path)
    assert before.withdrawn.among(asked).tolist() == [True, False, False]
    assert before.withdrawn_when_linked.among(asked).tolist() == [True, False, True]
    after = add_to_record(tmp_path, {GROUPED: ()})
    assert after.withdrawn_when_linked.among(asked).all()
    assert after.withdrawn == before.withdrawn


def test_any_task_can_say_what_a_withdrawal_has_reached(sites, monkeypatch):
    def withdraw(_task, home, ids):
        assert read_record(home).withdrawn.among(ids).all()
        return {ids[0]: WithdrawalEffect(is_left_out=False, summary="it is in", remains=("a total",))}

    monkeypatch.setattr(TASK, "withdraw", withdraw, raising=False)
    table_one(sites, "table", table_with(sites.root / "a.csv", NUMBER))
    lines = withdraw_everywhere(sites.home("north"), [NUMBER]).lines()
    assert lines[1:3] == ["  table: not reached; it is in", "    remains: a total"]
