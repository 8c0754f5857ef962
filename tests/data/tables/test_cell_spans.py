"""Cells that are read from a file's bytes give the very table that `csv` and `float` give."""

from dataclasses import fields

import numpy as np
import pandas as pd
import pytest

from ledgerfed import limits
from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.tables import read
from ledgerfed.data.tables.formats import cell_spans, delimited
from ledgerfed.data.tables.values import plain_numbers
from ledgerfed.data.tables.values.plain_numbers import NumberCells
from ledgerfed.errors import InvalidValueError

STRAYS = (
    *("", "", "NA", "nUlL", "#DIV/0!", "#N/A", "?", ".", "-", "x", "<5", "UNK", "yes", "\N{NO-BREAK SPACE}"),
    *("007", "-0", "00.5", "1e-9", "2E5", "1e999", "1.234", "1,234", "987", "0.123", "1.", ".5", "+3", "3-"),
    *("1.2.3", "--1", "1 234", "(12)", " 4", "4 ", "\t4", "9" * 16, "0." + "3" * 17, "1" * 40, "20240131"),
    *('say "no"', "a, b; c", "two\nlines", "Süd", "l" * 63, "l" * 64, "l" * 70, "l" * 71),
)


def generated_column(rng, rows, decimal):
    days = pd.Timestamp("2020-01-09") + pd.to_timedelta(np.arange(rows) // rng.integers(1, 3), "D")
    numbers = rng.normal(rng.choice([0, 50]), 10.0 ** rng.integers(-1, 5), rows)
    kinds = (
        *([f"{number:.{places}f}".replace(".", decimal) for number in numbers] for places in (0, 1, 3, 3)),
        [repr(float(number)).replace(".", decimal) for number in numbers],
        [f"{code:04}" for code in rng.integers(0, 3_000, rows)],
        days.strftime(str(rng.choice(["%Y-%m-%d", "%d/%m/%Y %H:%M", "%Y%m%d"]))).tolist(),
        rng.choice(["yes", "no", "08:30", "0", "1"][rng.integers(4) :][:2], rows).tolist(),
    )
    cells = kinds[rng.integers(len(kinds))]
    for _ in range(rng.choice([0, 0, 1, 2])):
        stray = STRAYS[rng.integers(len(STRAYS))]
        for row in rng.integers(rows, size=rng.choice([1, 1, rows])):
            cells[row] = stray
    return cells


def generated_file(rng):
    """Return a small table in any dialect, perhaps with a title, units, totals or a broken row."""
    separator, width, length = str(rng.choice([*",,;\t|"])), rng.integers(2, 6), rng.integers(1, 30)
    decimal = "," if rng.random() < (0.7 if separator == ";" else 0.1) else "."
    rows = [
        [*row] for row in zip(*(generated_column(rng, length, decimal) for _ in range(width)), strict=True)
    ]
    names = ["id", "ds", "age", "", "age"][:width]
    if rng.random() < 0.1:
        rows = [[str(number), *row] for number, row in enumerate(rows, 1)]
    for chance, row in ((0.15, ["", "kg", "cm", "s", "m"][:width]), (0.8, names), (0.1, ["Our export"])):
        if rng.random() < chance:
            rows.insert(0, row)
    for row in ([], [" "] * width, [""] * (width + 2), ["Total", *"1" * (width - 1)], ["1"], rows[-1] + [""]):
        if rng.random() < 0.07:
            rows.insert(rng.choice([len(rows), rng.integers(len(rows))]), row)
    quoted_share = rng.choice([0, 0, 0.5, 1])

    def written(cell):
        needs_quotes = any(sign in cell for sign in (separator, '"', "\n")) and rng.random() < 0.97
        return '"' + cell.replace('"', '""') + '"' if needs_quotes or rng.random() < quoted_share else cell

    between, end = separator + str(rng.choice(["", " "], p=[0.9, 0.1])), str(rng.choice(["\n", "\r\n"]))
    declared = [f"sep={separator}"] if rng.random() < 0.05 else []
    text = end.join([*declared, *(between.join(map(written, row)) for row in rows)])
    return (text + str(rng.choice([end, end, ""]))).encode(rng.choice(["utf-8", "utf-8-sig", "cp1252"]))


def reading(data, timed):
    """Return all that a caller can see of a table and of its frame, or the error."""
    read._from_text.cache_clear()
    try:
        table = read.read_table(data, timed=timed)
        source = open_source("table", data, ["id"], "ds", timed=timed)
    except InvalidValueError as error:
        return str(error)
    columns = {
        name: {part.name: getattr(column, part.name) for part in fields(column)}
        | {"cells": list(column.cells), "values": repr(column.values.tolist())}
        for name, column in table.columns.items()
    }
    frame = [(name, cells.dtype, repr(cells.tolist())) for name, cells in source.frame.items()]
    return [*columns.items()], table.notes, table.separator, frame, source.notes, source.doubts


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(n, marks=pytest.mark.slow) for n in range(2, 20))])
def test_spans_give_what_the_csv_module_gives(tmp_path, monkeypatch, seed):
    rng, path, with_spans = np.random.default_rng(seed), tmp_path / "table.csv", []
    monkeypatch.setattr(read, "_SETTLED", 0)
    if seed % 2:  # the seams between pieces then fall everywhere
        monkeypatch.setattr(cell_spans, "_BYTES_AT_ONCE", 37)
        for module in (cell_spans, plain_numbers):
            monkeypatch.setattr(module, "ROWS_AT_ONCE", 11)

    def find_spans(*arguments, **keywords):
        spans = cell_spans.find_spans(*arguments, **keywords)
        with_spans.append(spans is not None)
        return spans

    for number in range(50):
        path.write_bytes(data := generated_file(rng))
        monkeypatch.setattr(delimited, "find_spans", find_spans)
        from_spans = reading(str(path), timed=bool(number % 2))
        monkeypatch.setattr(delimited, "find_spans", lambda *_, **__: None)
        assert from_spans == reading(str(path), timed=bool(number % 2)), data
    assert np.mean(with_spans) > 0.7


def test_each_number_is_the_float_nearest_to_its_text(tmp_path):
    rng = np.random.default_rng(0)
    digits = ["".join(map(str, rng.integers(0, 10, length))) for length in rng.integers(2, 20, 5_000)]
    points = [rng.integers(1, len(number)) for number in digits]
    cells = [f"-{number[:point]}.{number[point:]}" for number, point in zip(digits, points, strict=True)]
    (path := tmp_path / "t.csv").write_text("id,x\n" + "".join(f"a,{cell}\n" for cell in cells))
    column = read.read_table(str(path)).columns["x"]
    assert column.values.tolist() == [float(cell) for cell in cells]
    assert isinstance(column.cells, NumberCells)
    assert len(column.cells.examples) < len(cells) / 10
    assert (column.cells[-1], column.cells[3:9:2], column.cells.index(cells[7])) == (
        cells[-1],
        cells[3:9:2],
        7,
    )


@pytest.mark.parametrize("ward", ["north", '5" pipe'])
@pytest.mark.parametrize("limit", ["MOST_ROWS", "MOST_BYTES"])
def test_a_modality_may_pass_the_limits_on_rows_and_bytes(tmp_path, monkeypatch, limit, ward):
    monkeypatch.setattr(limits, limit, 100)
    (path := tmp_path / "t.csv").write_text("id,ward,x\n" + f"1,{ward},2.5\n" * 200)
    assert open_source("labs", path, ["id"], "ds").frame["x"].tolist() == [2.5] * 200
    with pytest.raises(InvalidValueError, match="the limit is 100"):
        read.read_table(str(path))


@pytest.mark.parametrize("ward", ["north", '5" pipe'])
def test_one_long_row_does_not_blow_up_a_modality(tmp_path, monkeypatch, ward):
    monkeypatch.setattr(limits, "MOST_BYTES", 100_000)
    (path := tmp_path / "t.csv").write_text("id,ward\n" + f"1,{ward}\n" * 200 + "1," * 500 + "\n")
    with pytest.raises(InvalidValueError, match="bytes unpacked"):
        open_source("labs", path, ["id"], "ds")
