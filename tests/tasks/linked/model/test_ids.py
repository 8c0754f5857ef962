"""Ids and times are matched whatever their spelling, and those that cannot be matched are refused."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.consensus.intersection.layout import MOST_USERS
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.linked.model.patients import read_patients, require_linkable
from ledgerfed.tasks.linked.model.time_kinds import DATES, DAYS, NO_TIMES, NUMBERS, ZONED_DATES
from ledgerfed.tasks.linked.model.users import read_user_ids


def table(ids, **columns):
    return pd.DataFrame({"unique_id": ids, "y": np.arange(len(ids)) % 2, **columns})


def names(frame, times=NO_TIMES):
    return read_patients(frame, times).names


def file_of(tmp_path, text, **options):
    (tmp_path / "outcomes.csv").write_text(text)
    return Source(str(tmp_path / "outcomes.csv"), **options)


def test_spellings_of_an_id_match_and_the_hospital_keeps_its_own():
    written = ["943 076 5919", "00123", "AB-7"]
    assert names(table(written)) == names(table(["943-076-5919", "123.0", "ab7"]))
    assert names(table(written))[:2] == names(table([9430765919.0, 123.0]))
    assert read_patients(table(written), NO_TIMES).ids == tuple(written)


@pytest.mark.parametrize(
    ("kind", "first", "same", "other"),
    [
        (NUMBERS, 48, "48.0", 48.5),
        (NUMBERS, 0.1, np.float32(0.1), 0.1001),
        (DATES, "2026-01-31", pd.Timestamp("2026-01-31 00:00"), "2026-01-31 00:00:01"),
        (ZONED_DATES, "2026-01-31T14:00+01:00", "2026-01-31 13:00:00Z", "2026-01-31T14:00Z"),
    ],
)
def test_spellings_of_a_time_match_and_another_time_does_not(kind, first, same, other):
    spelled = [names(table(["a1"], ds=[time]), kind) for time in (first, same, other)]
    assert spelled[0] == spelled[1] != spelled[2]


def test_an_ids_last_digit_is_not_taken_for_its_times_first():
    assert names(table(["12"], ds=[3]), NUMBERS) != names(table(["1"], ds=[23]), NUMBERS)


@pytest.mark.parametrize("ending", ["csv", "parquet", "xlsx"])
def test_long_ids_keep_every_digit(tmp_path, ending):
    ids, path = ["123456789012345678901", "123456789012345678902", "0042"], tmp_path / f"t.{ending}"
    getattr(table(ids), f"to_{'excel' if ending == 'xlsx' else ending}")(path, index=False)
    assert read_patients(Source(str(path)), NO_TIMES).ids == read_user_ids(Source(str(path))) == tuple(ids)


@pytest.mark.parametrize("read", [read_user_ids, names])
@pytest.mark.parametrize(
    ("bad", "cause"),
    [
        (None, "empty"),
        (" ", "empty"),
        *((text, "placeholder") for text in ("NA", "null", "0", "000-00-0000", "999-99-9999", "-", "#N/A")),
        ("1.23457E+11", "lost digits"),
        ("1,23457E+11", "lost digits"),
        (2.0**60, "floating-point"),
        ("1234567890123450000", "only zeros"),
        (pd.Timestamp("2026-01-02"), "a date"),
        ("M\ufffdller", "cannot be read"),
        *((text, "formatted") for text in ("9,430,765,919", "9.430.765.919", "12'345", "'00123")),
        ("=A1", "formula"),
        ("p-007", "also in row 1, as 'P7'"),
    ],
)
def test_an_id_that_cannot_be_linked_is_refused_with_its_row(read, bad, cause):
    with pytest.raises(InvalidValueError, match=f"row 2: .*{cause}.*; "):
        read(table(["P7", bad, "P9"]))


def test_single_precision_cannot_hold_an_id_of_ten_digits():
    with pytest.raises(InvalidValueError, match="floating-point"):
        names(table(np.array([9430765919, 17], np.float32)))


def test_ids_that_only_look_damaged_are_kept():
    ids = ["12E34", "999", "1234567890123450", "1234567890123457", "+44 20 7946 0000", "x"]
    assert len(names(table(ids))) == len(ids)


def test_a_patient_has_one_row_even_at_two_times():
    with pytest.raises(InvalidValueError, match="one row for each person"):
        names(table(["a1", "a1"], ds=[1, 2]), NUMBERS)


def test_a_missing_time_and_too_many_rows_are_refused():
    with pytest.raises(InvalidValueError, match="row 2: 'b2' has no time"):
        names(table(["a1", "b2"], ds=[1, None]), NUMBERS)
    with pytest.raises(InvalidValueError, match="100,001 rows"):
        read_user_ids(pd.DataFrame({"unique_id": np.arange(MOST_USERS + 1)}))


@pytest.mark.parametrize(
    ("agreed", "columns"),
    [
        (NUMBERS, {}),
        (NUMBERS, {"ds": "2026-01-31"}),
        (DATES, {"ds": 48}),
        (DAYS, {"ds": "2026-01-31 14:00"}),
        (ZONED_DATES, {"ds": "2026-01-31 14:00"}),
        (DATES, {"ds": "2026-01-31 14:00Z"}),
    ],
)
def test_times_of_another_kind_are_refused_before_epsilon_is_spent(agreed, columns):
    with pytest.raises(InvalidValueError, match="nobody would be linked"):
        names(table(["a1", "b2"], **columns), agreed)


@pytest.mark.parametrize(
    ("agreed", "times"),
    [(DATES, ["2026-01-30", "2026-01-31"]), (DAYS, ["2026-01-30 00:00", "2026-01-31 14:00"])],
)
def test_days_against_hours_are_refused_before_a_hospital_signs(agreed, times):
    patients = read_patients(table(["a1", "b2"], ds=times), agreed)  # a study under way goes on
    with pytest.raises(InvalidValueError, match="only cases at midnight would be linked"):
        require_linkable(patients, agreed, "your table")


def test_times_that_the_study_lacks_are_ignored_with_a_note():
    patients = read_patients(table(["a1", "b2"], ds=[1, None]), NO_TIMES)
    assert patients.names == (b"a1", b"b2")
    assert "'ds' is ignored" in patients.notes[0]


def test_columns_are_found_by_the_sources_names(tmp_path):
    text = "unique_id,nhs,hour,died\n1,007,48,yes\n2,8,24,no\n"
    patients = read_patients(file_of(tmp_path, text, series="nhs", time="hour", target="died"), NUMBERS)
    assert (patients.names, patients.outcomes) == ((b"7 48", b"8 24"), (True, False))
    for option in ("series", "time", "target"):
        with pytest.raises(NotFoundError, match=f"no column 'other'.*--{option}"):
            read_patients(file_of(tmp_path, "unique_id,y\n1,1\n2,0\n", **{option: "other"}), NO_TIMES)


def test_a_bare_list_of_ids_under_another_heading_asks_for_that_heading(tmp_path):
    with pytest.raises(NotFoundError, match=r"only 'nhs'.*--series"):
        read_user_ids(file_of(tmp_path, "nhs\n007\n8\n"))
    assert read_user_ids(file_of(tmp_path, "nhs\n007\n8\n", series="nhs")) == ("007", "8")


def test_a_workbooks_sheet_is_read(tmp_path):
    with pd.ExcelWriter(tmp_path / "t.xlsx") as book:
        table(["1", "2"]).to_excel(book, sheet_name="old", index=False)
        table(["007", "8"]).to_excel(book, sheet_name="new", index=False)
    assert read_patients(Source(str(tmp_path / "t.xlsx"), sheet="new"), NO_TIMES).ids == ("007", "8")


@pytest.mark.parametrize("outcomes", [[1, 2], ["dead", "alive"], [0.3, 1]])
def test_an_unclear_outcome_is_never_guessed(outcomes):
    with pytest.raises(InvalidValueError, match="write 1 for an event"):
        names(table(["a1", "b2"], y=outcomes))


def test_a_column_called_survived_needs_its_values_named(tmp_path):
    source = file_of(tmp_path, "unique_id,survived\n1,1\n2,0\n", target="survived")
    with pytest.raises(InvalidValueError, match="seems to mean no event"):
        read_patients(source, NO_TIMES)
    (tmp_path / "outcomes.columns.toml").write_text("outcomes.survived = {values = {0 = 1, 1 = 0}}")
    assert read_patients(source, NO_TIMES).outcomes == (False, True)


def test_patients_without_an_outcome_and_the_withdrawn_are_left_out_with_notes():
    withdrawn = Withdrawn(b"salt", frozenset({Withdrawn(b"salt").mark("a1")}))
    patients = read_patients(table(["a1", "b2", "c3", "d4"], y=[1, None, 0, 1]), NO_TIMES, withdrawn)
    assert (patients.ids, patients.outcomes) == (("c3", "d4"), (False, True))
    assert "left out 1 row without 'y'" in patients.notes[0]
    assert weight_of(patients.notes[0]) is Weight.DECISIVE
    assert "1 withdrawn patient" in patients.notes[1]


def test_a_list_of_events_alone_is_refused_unless_it_is_so_short_that_it_may_be_chance():
    ids = [f"a{number}" for number in range(10)]
    with pytest.raises(InvalidValueError, match="list those without it too"):
        require_linkable(read_patients(table(ids, y=1), NO_TIMES), NO_TIMES, "your table")
    for ordinary in (table(ids, y=0), table(ids[:9], y=1)):
        require_linkable(read_patients(ordinary, NO_TIMES), NO_TIMES, "your table")
    assert "is 1 for every patient" in read_patients(table(["a1", "b2"], y=1), NO_TIMES).notes[0]
