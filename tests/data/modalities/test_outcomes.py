"""Outcomes, cases, and the cases that an event log stands for."""

from datetime import timedelta

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.event_log import at_risk, default_every
from ledgerfed.data.modalities.cases.outcomes import latest_cases, read_cases, read_outcomes
from ledgerfed.data.modalities.durations import duration_text, parse_duration
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.errors import InvalidValueError


def frame(*rows):
    return pd.DataFrame(rows, columns=["unique_id", "ds", "y", "site"][: len(rows[0])])


def sensors(**times):
    rows = [(unit, time, 1.0) for unit, own in times.items() for time in own]
    return read_modality("sensors", pd.DataFrame(rows, columns=["unique_id", "ds", "x"]))


def rows_of(outcomes):
    return list(zip(outcomes.cases.units, outcomes.cases.times, outcomes.y, outcomes.followed, strict=True))


@pytest.mark.parametrize("y", [[1, 0, None], [True, False, None], ["Yes", "no", ""], ["1.0", "FALSE", "NA"]])
def test_outcomes_are_numbers_or_words_and_empty_ones_are_noted(y):
    found = read_outcomes(pd.DataFrame({"unique_id": [1, 2, 3], "y": y}))
    assert rows_of(found) == [("1", np.inf, 1, 1), ("2", np.inf, 0, 1)]
    assert "left out 1 row without 'y', first row 3" in found.notes[0]


def test_identical_rows_count_once_and_one_class_is_no_error():
    found = read_outcomes(frame((1, 5, 0, 7), (1, 5, 0, 7), (1, 6, 0, 7)), member_col="site")
    assert found.members.tolist() == ["7", "7"]
    assert "1 repeated row" in found.notes[0]


@pytest.mark.parametrize(
    ("row", "said"),
    [
        ((2, 5, 2, "a"), "row 2: 'y' holds '2'; write 1"),
        ((2, 5, "dead", "a"), "holds 'dead'"),
        ((1, 6, 0, "b"), "'1' belongs to both 'a' and 'b'"),
        ((1, 5, 1, "a"), "'1' has both the outcomes 0 and 1 at 5"),
        ((2, None, 1, "a"), "row 2 has no 'ds'"),
        ((2, 5, 1, None), "row 2 has no 'site'"),
    ],
)
def test_bad_outcomes_get_one_line(row, said):
    with pytest.raises(InvalidValueError, match=said):
        read_outcomes(frame((1, 5, 0, "a"), row), member_col="site")


def test_cases_keep_the_users_columns_and_need_no_member():
    own = frame(
        (2.0, pd.Timestamp("2026-01-01", tz="Asia/Tokyo")), (1.0, pd.Timestamp("2025-01-01", tz="Asia/Tokyo"))
    )
    cases, members, columns = read_cases(own.assign(other=1), member_col="site")
    assert (cases.units.tolist(), members) == (["2", "1"], None)
    pd.testing.assert_frame_equal(columns, own)


def test_a_file_of_cases_may_be_a_list_of_ids(tmp_path):
    (tmp_path / "cases.csv").write_text("unique_id\n007\n8\n")
    assert read_cases(tmp_path / "cases.csv")[2].to_dict("list") == {"unique_id": ["007", "8"]}


def test_latest_cases_are_each_unit_at_its_newest_time():
    static = read_modality("p", pd.DataFrame({"unique_id": ["a", "c"], "age": 1}))
    _, found = latest_cases([sensors(a=[1, 3], b=[9]), sensors(a=[4]), static])
    assert found.to_dict("list") == {"unique_id": ["a", "b", "c"], "ds": [4, 9, 9]}
    assert latest_cases([static])[0].clock is Clock.NONE


def test_a_log_gives_cases_until_the_event_or_censoring():
    log = read_outcomes(frame(("a", 7, 1), ("b", 5, 0)), log=True)
    found = at_risk(log, [sensors(a=[1, 6], b=[0, 9], c=[2, 3])], "4", "2")
    assert rows_of(found) == [
        *[("a", 1, 0, 1), ("a", 3, 1, 1), ("a", 5, 1, 0.5)],
        *[("b", 0, 0, 1), ("b", 2, 0, 0.75), ("b", 4, 0, 0.25)],
        ("c", 2, 0, 0.25),
    ]


def test_events_recur_and_a_log_without_outcomes_lists_events():
    log = read_outcomes(frame(("a", 2), ("a", 5)), log=True)
    found = at_risk(log, [sensors(a=[0, 7])], "2", "1")
    assert found.y.tolist() == [1, 1, 0, 1, 1, 0, 0]
    assert found.followed.tolist() == [1, 0.5, 1, 1, 0.5, 1, 0.5]


def test_units_and_events_that_give_no_case_are_noted():
    log = read_outcomes(
        frame(("a", 0, 1, "n"), ("a", 3, 1, "n"), ("a", 3, 0, "n"), ("z", 1, 1, "n")),
        log=True,
        member_col="site",
    )
    found = at_risk(log, [sensors(a=[1], b=[1, 2])], "2", "1")
    assert (found.members.tolist(), found.y.tolist()) == (["n", "n"], [1, 1])
    for note, said in zip(found.notes, ["('z') with no obs", "('b') with no member", "1 event"], strict=True):
        assert said in note


def test_survival_times_beside_attributes_start_at_zero():
    static = read_modality("p", pd.DataFrame({"unique_id": ["a"], "age": 1}))
    found = at_risk(read_outcomes(frame(("a", 0.4, 1)), log=True), [static], "0.1", "0.1")
    assert (found.cases.times.tolist(), found.y.tolist()) == ([0, 0.1, 0.2, 0.3], [0, 0, 0, 1])
    with pytest.raises(InvalidValueError, match="no modality says from when"):
        at_risk(read_outcomes(frame(("a", "2026-01-01", 1)), log=True), [static], "1 day", "1 day")


def test_a_log_with_dates_has_cases_at_the_usual_step_or_a_tenth_of_the_horizon():
    tables = [sensors(a=pd.date_range("2026-01-01", periods=9, freq="6h"))]
    assert [default_every(tables, horizon) for horizon in ("1 day", "30d")] == ["6 hours", "3 days"]
    log = read_outcomes(frame(("a", "2026-01-03", 1)), log=True)
    assert at_risk(log, tables, "1 day", "12h").y.tolist() == [0, 0, 1, 1]
    with pytest.raises(InvalidValueError, match="set 'every' to a longer time"):
        at_risk(log, tables, "1 day", "1 ms")


@pytest.mark.parametrize(
    "value", ["36 hours", "1.5D", "1d 12h", timedelta(hours=36), np.timedelta64(36, "h")]
)
def test_durations_are_read_in_many_spellings(value):
    assert parse_duration(duration_text(value), Clock.DATES) == 36 * 3600


@pytest.mark.parametrize("value", ["3m", "-1 day", "0 days", "soon", "", 30, True, float("nan")])
def test_what_is_no_duration_of_dates_is_refused(value):
    with pytest.raises(InvalidValueError, match=r"duration"):
        parse_duration(value, Clock.DATES)
