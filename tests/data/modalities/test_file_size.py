"""A table is understood alike whether it is short, or repeated past every size that a reader looks at."""

import re

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.tables.read import read_dated, read_table

ROWS, COPIES = 40, 70
"""The copies pass 200 first rows, samples of 1,000 cells and blocks of 65,536 letters."""


def generated_lines(rng, separator):
    """Return a header and rows with some of the columns that readers have told apart by a file's size."""
    decimal = "," if separator == ";" else "."
    days = pd.Timestamp("2020-01-13") + pd.to_timedelta(np.arange(ROWS), "D")

    def numbers(*others):
        cells = [f"{value:.2f}".replace(".", decimal) for value in rng.normal(50, 9, ROWS)]
        for other in others:
            cells[rng.integers(ROWS)] = other
        return cells

    columns = {
        "seen": days.strftime(str(rng.choice(["%d/%m/%Y %H:%M", "%Y-%m-%d", "%d.%m.%Y"]))),
        "zip": [f"{code:05}" for code in rng.integers(0, 20_000, ROWS)],
        "smoker": rng.choice(["yes", "no"], ROWS),
        "gaps": numbers("", "NA", "nUlL"),
        "marks": numbers("?", "UNK", "<5"),
        "errors": numbers("#DIV/0!"),
        "thousands": [f"{value:,}".replace(",", " ") for value in rng.integers(500, 9_000, ROWS)],
        "ward": rng.choice(['"a, b"', "Süd", "none"], ROWS),
    }
    some = {name: cells for name, cells in columns.items() if rng.random() < 0.7}
    table = {"day": days.strftime("%Y-%m-%d"), "id": [f"{n:03}" for n in range(ROWS)], "x": numbers(), **some}
    return separator.join(table), [separator.join(row) for row in zip(*table.values(), strict=True)]


def without_counts(notes):
    return [note and re.sub(r"in \d+ cells?", "", note) for note in notes]


@pytest.mark.parametrize("seed", range(12))
def test_a_repeated_table_is_read_as_its_first_copy(tmp_path, seed):
    header, rows = generated_lines(np.random.default_rng(seed), ",;\t"[seed % 3])
    path, sources, tables = tmp_path / "table.csv", [], []
    for copies in (1, COPIES):
        lines = [header, *rows * copies] if seed % 4 else rows * copies
        path.write_text("\n".join([*lines, ""]), encoding="utf-8")
        sources.append(open_source("table", path, ["id"], "ds", timed=bool(seed % 2)))
        tables.append(
            (read_table(str(path), timed=False), read_dated(str(path), time="day" if seed % 4 else "column1"))
        )

    short, long = sources
    assert (len(short.frame), len(long.frame)) == (ROWS, ROWS * COPIES)
    pd.testing.assert_frame_equal(short.frame, long.frame.head(ROWS))
    assert (without_counts(short.notes), short.doubts) == (without_counts(long.notes), long.doubts)
    for short, long in zip(*tables, strict=True):
        assert ([*short.columns], short.time, short.notes) == ([*long.columns], long.time, long.notes)
        for own, other in zip(short.columns.values(), long.columns.values(), strict=True):
            assert (own.kind, own.doubt) == (other.kind, other.doubt)
            assert without_counts([own.note]) == without_counts([other.note])
            np.testing.assert_array_equal(own.values, other.values[:ROWS])


def test_dates_are_dates_in_a_long_file(tmp_path):
    hours = pd.date_range("2018-01-01", periods=2000, freq="h")
    path = tmp_path / "meter.csv"
    pd.DataFrame({"date": hours.strftime("%d/%m/%Y %H:%M"), "usage": 1.5}).to_csv(path, index=False)
    assert open_source("meter", path, ["id"], "ds").frame["date"].tolist() == hours.tolist()
