"""A filter sees a time's local date, in a simulation as at a site."""

import pandas as pd
import pyarrow as pa
import pytest

from ledgerfed.data.tables.conditions.expressions import evaluate_filter
from ledgerfed.data.tables.source import Source
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.pooled_plan import pooled_plan
from ledgerfed.tasks.statistics.pooled_table import open_pooled
from ledgerfed.tasks.statistics.site_file import read_rows

WALLS = pd.Series(pd.to_datetime(["2020-07-31 00:30", "2020-12-31 23:30", "2021-01-01 00:30"]))
BERLIN, IN_2021 = WALLS.dt.tz_localize("Europe/Berlin"), 'day >= "2021-01-01"'
DAYS = {
    "midnights in Berlin": BERLIN.dt.normalize(),
    "New York": WALLS.dt.tz_localize("America/New_York"),
    "German text": BERLIN.dt.strftime("%d.%m.%Y %H:%M %z"),
    "Arrow timestamps": BERLIN.astype(pd.ArrowDtype(pa.timestamp("s", "Europe/Berlin"))),
    "Arrow text": BERLIN.astype(str).astype(pd.ArrowDtype(pa.string())),
    "date32": WALLS.dt.date.astype("date32[pyarrow]"),
    "date64": WALLS.dt.date.astype("date64[pyarrow]"),
}


def simulated(data, subset):
    table = open_pooled(data, member_col="site", id_col="", visit_col=None)
    return pooled_plan(
        table, WrittenPlan(analysis=[{"kind": "describe", "columns": ["y"], "subset": subset}])
    )


@pytest.mark.parametrize("kind", DAYS)
def test_the_new_year_begins_at_local_midnight_in_frames_and_files(kind, tmp_path):
    frame = pd.DataFrame({"site": "a", "y": [5, 7, 6], "day": DAYS[kind]})
    files = [str(tmp_path / name) for name in ("a.csv", "a.parquet")]
    frame.to_csv(files[0], index=False, sep=";")
    frame.to_parquet(files[1])
    pooled = [simulated(data, IN_2021) for data in (frame, *files)]
    plan = pooled[0].plan
    for rows in (*(one.rows for one in pooled), *(read_rows(Source(file), plan) for file in files)):
        assert evaluate_filter(IN_2021, rows.values, plan.codebook).tolist() == [0, 0, 1]
    assert any("local date" in note for note in pooled[0].rows.notes) != kind.startswith("date")


def test_a_stay_of_four_hours_has_four_hours_whenever_it_begins():
    came, text = pd.date_range("2021-01-01", periods=50, freq="1001s"), "(left - came) * 24 == 4"
    pooled = simulated(pd.DataFrame({"site": "a", "y": 1, "came": came, "left": came.shift(4, "h")}), text)
    assert evaluate_filter(text, pooled.rows.values, pooled.plan.codebook).all()


@pytest.mark.integration
def test_a_time_in_postgresql_has_the_date_of_the_connections_zone(postgres_url, monkeypatch):
    monkeypatch.setenv("PGTZ", "Europe/Berlin")
    plan = simulated(pd.DataFrame({"site": "a", "y": 1, "day": WALLS}), IN_2021).plan
    rows = read_rows(Source(postgres_url, query="SELECT 1 AS y, '2021-01-01'::timestamptz AS day"), plan)
    assert evaluate_filter(IN_2021, rows.values, plan.codebook).tolist() == [1]
