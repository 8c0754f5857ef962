"""Times in a format that the member names are those of `datetime.strptime`. The tables are generated."""

import random
from datetime import UTC, datetime, timedelta, timezone

import numpy as np
import pandas as pd
import polars as pl
import pytest

from ledgerfed.data.modalities.reading.source import open_source, with_time_format
from ledgerfed.data.modalities.reading.source_tables import further_tables
from ledgerfed.data.tables.dates.frame_times import read_frame_times
from ledgerfed.data.tables.dates.named_format import checked_format, format_like, iso_cells, times_in
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.frame_columns import opened
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.simulation.frames import Frames
from ledgerfed.tasks.risk.cohort_files import risk_data

DAYS = pd.date_range("2026-01-01", periods=40)
DATES = ["dmY", "mdY", "Ydm", "Ymd", "ymd", "dmy", "dbY", "Bdy", "Yj", "jy", "adbY"]
CLOCKS = ["", "%H", "%H:%M", "%Hh%M", "%H%M%S", "%I:%M %p", "%p %I.%M", "%H:%M:%S.%f", "%H:%M%z", "%H %M %z"]


def random_column(seed):
    """Return a format, and cells in it."""
    rng = random.Random(seed)
    time_format = rng.choice(["", "", " ", "/", ".", "-", "_"]).join(f"%{c}" for c in rng.choice(DATES))
    if clock := rng.choice(CLOCKS):
        time_format += rng.choice([" ", "T", " at ", "_", ""]) + clock
    time_format = rng.choice(["", "", "", "day ", "5%% "]) + time_format
    zone = timezone(timedelta(minutes=30 * rng.randint(-20, 20)))
    first = datetime(rng.randint(1970, 2060), 1, 1, tzinfo=zone)
    times = [first + timedelta(days=9 * row + rng.random()) for row in range(30)]
    return time_format, [time.strftime(time_format) for time in times]


def expected_of(cells, time_format):
    times = [datetime.strptime(cell, time_format) for cell in cells]
    return [(t.astimezone(UTC) if t.tzinfo else t).replace(tzinfo=None, microsecond=0) for t in times]


def file_of(tmp_path, cells, name="series.csv"):
    frame = pd.DataFrame({"when": cells, "load": np.arange(len(cells)) % 7 + 0.5})
    write = {"csv": frame.to_csv, "xlsx": frame.to_excel, "parquet": frame.to_parquet}[name.split(".")[1]]
    write(tmp_path / name, index=False)
    return str(tmp_path / name)


def times_in_file(place, time_format):
    table = Source(place, time_format=time_format).read()
    return table.columns[table.time].values.tolist()


@pytest.mark.parametrize("seed", range(120))
def test_files_frames_and_modalities_have_the_times_of_strptime(tmp_path, seed):
    time_format, cells = random_column(seed)
    expected = expected_of(cells, time_format)
    if cells[0].isdecimal() and seed % 2:
        cells = [*map(int, cells)]  # which loses leading zeros
    place = file_of(tmp_path, cells)
    assert times_in_file(place, time_format) == expected

    frame = (pd, pl)[seed % 3 == 0].DataFrame({"ds": cells, "y": np.arange(30.0)})
    frames = Frames.of(frame, timing=Timing(time_format=time_format))
    assert read_frame_times(opened(frames.long(frames.long(frame))), "ds").times.tolist() == expected

    for data, name in ((place, "when"), (frame, "ds")):
        source = open_source("labs", with_time_format(data, time_format), ["unique_id"], name)
        seconds = np.floor(source.times(name, 0).values).astype(np.int64)
        assert seconds.astype("datetime64[s]").tolist() == expected


@pytest.mark.parametrize("seed", range(60))
def test_a_damaged_cell_is_read_exactly_if_strptime_reads_it(seed):
    (time_format, cells), rng = random_column(seed), random.Random(seed)
    for cell in cells:
        at = rng.randrange(len(cell))
        cell = cell[:at] + rng.choice(["", " ", "0", "9", "T", cell[at] * 2]) + cell[at + 1 :]
        if cell.isdecimal():
            continue
        with times_in(time_format):
            (read,) = iso_cells([cell])
        try:
            expected = datetime.strptime(cell, time_format)
        except ValueError:
            assert read is cell
        else:
            assert datetime.fromisoformat(read) == expected


def test_a_format_overrules_the_order_that_makes_the_rows_regular(tmp_path):
    place = file_of(tmp_path, [f"01/{day:02}/2026" for day in range(1, 13)])
    for time_format in ("%d/%m/%Y", "%m/%d/%Y"):
        second = datetime.strptime("01/02/2026", time_format)
        assert times_in_file(place, time_format)[1] == second


@pytest.mark.parametrize("name", ["series.xlsx", "series.parquet"])
def test_cells_that_are_times_stay_as_they_are(tmp_path, name):
    place = file_of(tmp_path, DAYS.date, name)
    assert times_in_file(place, "%Y-%d-%m") == DAYS.to_pydatetime().tolist()


@pytest.mark.parametrize(
    ("time_format", "said"),
    [
        ("%d.%m.%Q", "'Q' is a bad directive"),
        ("%d.%m", "no year"),
        ("%d.%m %%Y", "no year"),
        ("%Y-%M-%d", "no month"),
        ("%Y %d %d", "twice"),
        ("%Y%", "stray %"),
        ("", "no year"),
        ("DD.MM.YYYY", "no year"),
        (5, "no text"),
    ],
)
def test_a_bad_format_gets_one_line_with_its_value_and_a_remedy(time_format, said):
    with pytest.raises(InvalidValueError, match=f"^time_format is {time_format!r}.*{said}.*; give codes"):
        checked_format(time_format)


def test_cells_that_do_not_match_are_named(tmp_path):
    cells = [*DAYS.strftime("%d %m %Y")]
    cells[5] = "2026-01-06"
    table = Source(file_of(tmp_path, cells), time_format="%d %m %Y").read()
    assert len(table) == 39
    assert "line 7" in " ".join(table.notes)
    with pytest.raises(InvalidValueError, match=r"row 6: '2026-01-06' does not match .*correct the cell"):
        open_source("labs", with_time_format(table.place, "%d %m %Y"), ["unique_id"], "when")
    with pytest.raises(InvalidValueError, match=r"'01 01 2026' does not match .*--time-format '%d %m %Y'"):
        times_in_file(table.place, "%d.%m.%Y")
    with pytest.raises(InvalidValueError, match=r"'01/13/2026' does not match .*--time-format %m/%d/%Y"):
        times_in_file(file_of(tmp_path, DAYS.strftime("%m/%d/%Y")), "%d/%m/%Y")


def test_a_members_format_holds_for_its_outcomes_and_modalities(tmp_path):
    place = file_of(tmp_path, DAYS.strftime("%d %m %Y"))
    source = Source(place, time="when", time_format="%d %m %Y")
    risk = risk_data(source, {"labs": place})
    for data in (risk.outcomes, risk.modalities["labs"], further_tables(source, {"labs": place})["labs"]):
        times = open_source("labs", data, ["unique_id"], "when").times("when", 0)
        assert times.values.tolist() == [day.timestamp() for day in DAYS]


@pytest.mark.parametrize(
    ("cell", "time_format"),
    [
        ("01 01 2018 00:00", "%d %m %Y %H:%M"),
        ("2018_01_31", "%Y_%m_%d"),
        ("1 31 18 2:00 PM", "%m %d %y %I:%M %p"),
        ("31|Jan|2018", "%d|%b|%Y"),
        ("north 3", None),
        ("31 12", None),
        ("31 12 PM", None),
        ("12", None),
        ("", None),
    ],
)
def test_the_example_in_an_error_suits_the_cell(cell, time_format):
    assert format_like(cell) == time_format
