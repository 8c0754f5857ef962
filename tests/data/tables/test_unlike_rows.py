"""A column that divides a series' values is asked about, by a command that runs; no other column is."""

import json
import shlex

import numpy as np
import pandas as pd
import pytest
from support.forecast.exports import HOURS, WAVE, flow, gas, historian, some_rows
from support.harness.node_processes import called

from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY, HOUR
from ledgerfed.data.tables.conditions.where import passing_rows
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.layout.unlike_rows import UnlikeRowsError
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import NotFoundError
from ledgerfed.membership.settings_file import read_founder

RANDOM = np.random.default_rng(3)
MARKED = some_rows()
LATER = np.arange(len(HOURS)) > 200
ANY_TIMES = HOURS + pd.to_timedelta(RANDOM.integers(0, 3000, len(HOURS)), "s")


def series(y, times=HOURS, **columns):
    return pd.DataFrame({"unique_id": "a", "ds": times, "y": y, **columns})


def both(first, second):
    return pd.concat([first, second])


def stuck():
    return pd.Series(flow()).mask(MARKED).ffill().to_numpy()


UNLIKE = {
    "both ways": (both(series(flow(), x="in"), series(flow(1), x="out")), "sum"),
    "both ways, without agg": (both(series(flow(), x="in"), series(flow(1), x="out")), None),
    "a direction at any times": (series(flow(), ANY_TIMES, direction=RANDOM.choice(["N", "S"], 336)), "sum"),
    "a unit that changes": (
        series(np.where(LATER, 0.001, 1) * flow(), unit=np.where(LATER, "MWh", "kWh")),
        None,
    ),
    "two tags": (both(series(flow(), ANY_TIMES, x="FT"), series(20 + WAVE, ANY_TIMES[::-1], x="TT")), "mean"),
    "plausible values that are uncertain": (series(flow(), x=np.where(MARKED, "Uncertain", "Good")), None),
    "the codes of OPC": (series(flow(), Quality=np.where(MARKED, 0, 192)), None),
    "zeros under any heading": (series(np.where(MARKED, 0, flow()), x=np.where(MARKED, "E", None)), None),
    "a status beside wrong values": (series(flow() * np.where(MARKED, 0.4, 1), Status=~MARKED * 192), None),
    "a heading that says bad": (series(flow(), Questionable=MARKED), None),
    "stuck values under any heading": (series(stuck(), x=MARKED * 8), None),
}
BIN = pd.cut(flow(), [0, 50, 70, 200], labels=["Good", "Moderate", "Unhealthy"]).astype(str)
ALIKE = {
    "a promotion": (series(flow() * (1 + 2 * MARKED), promo=MARKED * 1), None),
    "a holiday without sales": (series(np.where(MARKED, 0, flow()), holiday=MARKED * 1), None),
    "closed on Sundays": (series((HOURS.day_of_week < 6) * flow(), open=(HOURS.day_of_week < 6) * 1), None),
    "a tariff": (series(flow(), tariff=np.where(WAVE > 0, "peak", "off")), "sum"),
    "classes of the value": (series(flow(), air_quality=BIN), "mean"),
    "the weather in words": (series(flow(), sky=RANDOM.choice(["clear", "rain", "fog"], 336)), None),
    "receipts": (
        series(RANDOM.gamma(2, 9, 336), ANY_TIMES, paid=RANDOM.choice(["cash", "card"], 336)),
        "sum",
    ),
    "two spellings of a unit": (series(flow(), unit=np.where(LATER, "m3", "m³")), None),
    "the shops of a region": (pd.concat(series(flow(k) * (k + 1), shop=f"s{k}") for k in range(6)), "sum"),
    "a status of sound values": (series(flow(), status=np.where(MARKED, "provisional", "final")), None),
    "a second measurement": (
        series(np.where(MARKED, 1, flow()), far=np.where(MARKED, 1, np.minimum(flow() // 3, 20))),
        None,
    ),
    "counted rows": (both(series(flow(), x="in"), series(flow(1), x="out")), "count"),
}


@pytest.mark.parametrize(("table", "agg"), UNLIKE.values(), ids=UNLIKE)
def test_the_question_names_the_column_and_all_answers_are_taken(table, agg):
    column, timing = table.columns[-1], Timing("h" if agg else None, agg)
    with pytest.raises(UnlikeRowsError, match=rf"^'{column}' .*--where .*--ignore {column}") as asked:
        read_series(table, 0, timing=timing)
    assert asked.value.division.column == column
    if agg:
        assert read_series(table, 0, timing=timing, ignore=[column]).panels


@pytest.mark.parametrize(("table", "agg"), ALIKE.values(), ids=ALIKE)
def test_an_ordinary_column_raises_no_question(table, agg):
    assert read_series(table, 0, timing=Timing("D" if agg else None, agg)).panels


def run_printed(*line):
    """Run `simulate`, and then each command that it prints; return the forecasts by series."""
    for _ in range(3):
        ended = called(*line, "--json")
        if ended.code == 0:
            return pd.DataFrame(json.loads(ended.out)["forecasts"])
        printed = ended.err.splitlines()[-1].replace("HOW", "sum")
        line = [word for word in shlex.split(printed)[1:] if word != "--json"]
    return pytest.fail(ended.err)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("marks", [{}, {"heading": "Validity", "good": 1, "bad": 0}])
def test_the_printed_command_leaves_out_a_historians_bad_rows(tmp_path, marks):
    historian(**marks).to_csv(file := tmp_path / "tag.csv", index=False, sep=";", decimal=",")
    assert called("simulate", str(file), "--target", "Value").code == 2
    assert run_printed("simulate", str(file), "--target", "Value").ledgerfed[0] == pytest.approx(45, abs=2)


def test_the_printed_commands_keep_two_units_apart(tmp_path):
    gas().to_csv(file := tmp_path / "gas.csv", index=False)
    assert "--series From" not in called("simulate", str(file)).err
    first = run_printed("simulate", str(file)).groupby("Unit").ledgerfed.first()
    assert first.to_dict() == pytest.approx({"m³": 12, "kWh": 135.6}, rel=0.02)


@pytest.mark.parametrize(("flag", "answer"), [("where", "DataQuality == 'Good'"), ("ignore", "DataQuality")])
def test_a_founder_is_asked_and_its_settings_remember_the_answer(tmp_path, monkeypatch, flag, answer):
    monkeypatch.chdir(tmp_path)
    historian().to_csv("tag.csv", index=False)
    assert "'DataQuality' marks" in called("init", "tag.csv").err
    assert called("init", "tag.csv", f"--{flag}", answer).code == 0
    assert getattr(read_founder(tmp_path / "federation.toml").source, flag) == answer


def test_a_running_node_leaves_out_values_that_have_come_to_be_marked_and_asks(tmp_path):
    historian().to_csv(file := tmp_path / "tag.csv", index=False)
    basis = Basis("Value", "", HOUR, (1,))
    rows = read_member(Source(str(file)), basis)
    np.testing.assert_array_equal(rows.panels[0].target, np.where(MARKED, np.nan, flow()))
    assert "--where 'DataQuality == \"Good\"'" in rows.doubts[0]
    assert (
        np.nanmin(
            read_member(Source(str(file), ignore="DataQuality", keep_unusual=True), basis).panels[0].target
        )
        == 0
    )


@pytest.mark.parametrize("others", [["Good", "Clamped"], ["Good", None], [None]])
def test_the_suggested_condition_leaves_out_the_marked_rows_and_no_others(others):
    table = series(flow(), x=np.where(MARKED, "Bad", np.resize(np.array(others, object), 336)))
    with pytest.raises(UnlikeRowsError) as asked:
        read_series(table, 0)
    passes, _ = passing_rows(asked.value.division.condition, "t", {"x": table.x.tolist()})
    np.testing.assert_array_equal(passes, ~MARKED)


def test_a_column_of_marks_is_no_series_and_a_file_without_it_is_read_whole(tmp_path):
    files = [tmp_path / "a.csv", tmp_path / "b.csv"]
    table = pd.DataFrame({"time": HOURS, "flow": flow(), "flow_qc": MARKED * 1})
    table.to_csv(files[0], index=False)
    table.drop(columns="flow_qc").to_csv(files[1], index=False)
    assert read_files(files[:1]).names.target == "flow"
    found = read_files(files, where="flow_qc == 0")
    assert found.frame.groupby("series").size().to_dict() == {"a": (~MARKED).sum(), "b": 336}
    with pytest.raises(NotFoundError, match="no column 'qc'"):
        read_files(files, where="qc == 0")


@pytest.mark.parametrize("zone", [None, "Europe/Rome"])
@pytest.mark.parametrize("where", ["Quality == 'Good'", None], ids=["left out", "empty"])
def test_bad_readings_do_not_count_as_zero_in_a_sum(tmp_path, where, zone):
    is_bad = some_rows(0.2) & (HOURS.day > 2) & (HOURS.day < 15) | (HOURS.day == 9)
    table = pd.DataFrame({"time": HOURS, "flow": np.where(is_bad, np.nan, flow())})
    (table.assign(Quality=np.where(is_bad, "Bad", "Good")).fillna(0) if where else table).to_csv(
        file := tmp_path / "meter.csv", index=False
    )
    rows = read_member(Source(str(file), agg="sum", where=where, timezone=zone), Basis("flow", "", DAY, (1,)))
    expected = np.where(np.arange(14) == 7, np.nan, flow().reshape(14, 24).sum(axis=1))
    np.testing.assert_allclose(rows.panels[0].target, expected, rtol=0.01)
    assert any("usual value of that time" in note for note in rows.notes)
