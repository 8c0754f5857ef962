"""A workbook is parsed once while it stays the same, and no cell loses its value. All are generated."""

import os
from datetime import datetime, time, timedelta
from unittest.mock import Mock
from zipfile import ZipFile

import openpyxl
import pytest

from ledgerfed.data.tables.dates.named_format import times_in
from ledgerfed.data.tables.formats import workbooks
from ledgerfed.data.tables.formats.workbooks import read_sheet
from ledgerfed.data.tables.read import read_table

WEIGHTS = [("id", "weight"), (1, 70), (2, 80), (3, 90)]


def workbook(path, **sheets):
    book = openpyxl.Workbook()
    book.remove(book.active)
    for title, rows in sheets.items():
        sheet = book.create_sheet(title)
        for row in rows:
            sheet.append(row)
    book.save(path)
    return path


def rewrite(path, old, new):
    """Replace bytes in a workbook's parts, which are then stored without compression."""
    with ZipFile(path) as archive:
        parts = {part: archive.read(part) for part in archive.namelist()}
    with ZipFile(path, "w") as archive:
        for part, data in parts.items():
            archive.writestr(part, data.replace(old, new))


def weights(path, **options):
    return read_table(str(path), **options).columns["weight"].values.tolist()


@pytest.fixture
def parser(monkeypatch):
    monkeypatch.setattr(openpyxl, "load_workbook", Mock(wraps=openpyxl.load_workbook))
    return openpyxl.load_workbook


def test_a_workbook_is_parsed_once_whatever_columns_are_asked_for(tmp_path, parser):
    path = workbook(tmp_path / "a.xlsx", Ward=WEIGHTS)
    assert weights(path) == weights(path, timed=False, named=["weight"]) == [70, 80, 90]
    assert parser.call_count == 1


def test_a_large_workbook_is_not_kept(tmp_path, parser, monkeypatch):
    monkeypatch.setattr(workbooks, "_CACHED", 1000)
    path = workbook(tmp_path / "a.xlsx", Ward=WEIGHTS)
    assert weights(path) == weights(path)
    assert parser.call_count == 2


def test_a_changed_cell_is_read_though_the_file_keeps_its_size_and_time(tmp_path):
    path = workbook(tmp_path / "a.xlsx", Ward=WEIGHTS)
    rewrite(path, b"<v>80</v>", b"<v>81</v>")
    before = path.stat()
    assert weights(path) == [70, 81, 90]

    rewrite(path, b"<v>81</v>", b"<v>82</v>")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert path.stat().st_size == before.st_size
    assert weights(path) == [70, 82, 90]


def test_the_sheet_is_chosen_anew_for_another_name_or_time_format(tmp_path):
    days = [("stamp", "riders"), *((f"day {day} of 01 in 2026", 10 + day) for day in range(1, 9))]
    path = workbook(tmp_path / "a.xlsx", Notes=[("who", "what"), ("Ann", "counts")], Days=days)
    assert read_sheet(path, "Days", series=True)[0].row(0) == ["stamp", "riders"]
    assert read_sheet(path, None, series=True)[0].row(0) == ["who", "what"]
    with times_in("day %d of %m in %Y"):
        assert read_sheet(path, None, series=True)[0].row(0) == ["stamp", "riders"]


def test_early_dates_durations_errors_and_long_ids_keep_their_values(tmp_path):
    values = [datetime(1898, 5, 1), time(0), timedelta(hours=30), "#DIV/0!", 1234]
    path = workbook(tmp_path / "a.xlsx", Ward=[values])
    rewrite(path, b"<v>1234</v>", b"<v>9007199254740993</v>")
    sheet, _ = read_sheet(path, None, series=False)
    assert sheet.row(0) == [
        "1898-05-01T00:00:00",
        "00:00:00",
        "1 day, 6:00:00",
        "#DIV/0!",
        "9007199254740993",
    ]
