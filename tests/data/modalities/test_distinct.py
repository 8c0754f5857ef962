"""The shortcuts for long tables give what the plain way gives."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.reading.clocks import read_clock
from ledgerfed.data.tables.values import missing_codes
from ledgerfed.data.tables.values.distinct import for_each
from ledgerfed.data.tables.values.labels import among, coded, label, positions

RNG = np.random.default_rng(0)
CELLS = np.array(["b", " b", 7, 7.0, "007", None, np.nan, *map(str, range(40))], dtype=object)
MIXED = RNG.integers(len(CELLS), size=6000)
COLUMNS = {
    "shared texts": CELLS[MIXED],
    "runs": CELLS[np.repeat(MIXED[:600], 10)],
    "every other": CELLS[np.repeat(MIXED, 2)][::2],
    "own texts": np.array([f"p{k}" for k in MIXED], dtype=object),
    "numbers": MIXED,
    "runs of numbers": np.sort(MIXED)[::-1],
}


@pytest.mark.parametrize("cells", COLUMNS.values(), ids=COLUMNS)
def test_labels_of_many_rows_are_those_of_each_cell_in_the_order_of_their_first_rows(cells):
    plain = ["" if pd.isna(cell) else label(cell) for cell in cells]
    codes, names = coded(pd.Series(cells, dtype=cells.dtype))
    assert names[codes].tolist() == plain
    assert names.tolist() == [*dict.fromkeys(filter(None, plain)), ""]
    known = ["7", "p3", "b"]
    assert positions(known, names[codes]).tolist() == [known.index(p) if p in known else -1 for p in plain]
    assert among(known, names[codes]).tolist() == [one in known for one in plain]


@pytest.mark.parametrize("name", ["shared texts", "runs"])
def test_a_repeated_text_is_not_looked_at_in_every_row(name):
    assert for_each(COLUMNS[name], lambda some: np.full(len(some), len(some))).max() <= 600


def test_nanoseconds_are_cut_to_microseconds():
    dates = pd.Series(RNG.integers(-(2**62), 2**62, 1000).astype("datetime64[ns]")).mask(MIXED[:1000] == 0)
    plain = np.where(dates.isna(), np.nan, dates.to_numpy("datetime64[us]").view(np.int64) / 1e6)
    np.testing.assert_array_equal(read_clock(dates, "ds").values, plain)


def test_codes_are_found_whatever_the_extremes_are():
    pool = [np.nan, 0, 1, 12, 40, 99.9, 500, 999, 9999, 1e6, -1, -3, -9, -9.9, -99, -500, -999]
    for _ in range(300):
        values = RNG.choice(RNG.choice(pool, 5), RNG.integers(12))
        assert missing_codes.codes_among(values, 2) == sorted({*values[missing_codes.coded(values, 2)]})
