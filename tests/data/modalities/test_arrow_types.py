"""The tables of every task may have Arrow's types."""

from datetime import date

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from ledgerfed.data.modalities.reading.source import open_source

DAYS = pa.chunked_array([[date(1970, 1, 2)], [None, date(9999, 12, 31)]])


@pytest.mark.parametrize("kind", [pa.date32(), pa.date64(), pa.timestamp("s"), pa.string()], ids=str)
def test_arrows_dates_are_times_without_a_zone(kind):
    frame = pa.table({"ds": DAYS.cast(kind)}).to_pandas(types_mapper=pd.ArrowDtype)
    times = open_source("labs", frame, ["unique_id"], "ds").times("ds", 0)
    np.testing.assert_array_equal(times.values / 86_400, [1, np.nan, 2_932_896])
    assert times.zoned is False


def test_a_modalitys_times_with_a_zone_stay_instants():
    cells = pd.array([0], pd.ArrowDtype(pa.timestamp("s", "Europe/Berlin")))
    times = open_source("labs", pd.DataFrame({"ds": cells}), ["unique_id"], "ds").times("ds", 0)
    assert (times.values.tolist(), times.zoned) == ([0], True)
