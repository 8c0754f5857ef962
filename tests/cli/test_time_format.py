"""`--time-format` in commands and simulations, and what `simulate` asks instead of guessing."""

import shlex
import tomllib
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.errors import InvalidValueError

FORMAT = "%d %m %Y %H:%M"
DAYS = pd.date_range("2026-01-05", periods=120)
WALK = (100 + np.random.default_rng(0).normal(size=120).cumsum()).round(1)


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    pd.DataFrame({"Date/Time": DAYS.strftime(FORMAT), "load": WALK}).to_csv("spaces.csv", index=False)


@pytest.mark.slow
def test_an_unread_time_leads_to_its_format_and_that_to_forecasts():
    ended = called("simulate", "spaces.csv")
    assert ended.code == 2
    assert f"--time-format '{FORMAT}'" in ended.err
    assert "--time rows" not in ended.err
    ended = called("simulate", "spaces.csv", "--time-format", FORMAT)
    assert ended.code == 0
    assert "2026-05-05" in ended.out


@pytest.mark.slow
def test_the_format_is_kept_in_the_founders_file():
    assert called("init", "spaces.csv", "--time-format", FORMAT).code == 0
    assert tomllib.loads(Path("federation.toml").read_text())["own"]["time_format"] == FORMAT


@pytest.mark.parametrize("heading", ["total_kwh", "sales", "machineID"])
def test_no_aggregation_is_taken_from_a_heading(heading):
    times = DAYS[0] + pd.to_timedelta(np.random.default_rng(0).integers(200, 600, 120).cumsum(), "min")
    pd.DataFrame({"time": times.strftime(FORMAT), heading: np.arange(120) % 7}).to_csv("log.csv", index=False)
    ended = called("simulate", "log.csv", "--time-format", FORMAT)
    command = shlex.split(ended.err.splitlines()[-1])
    assert command == ["ledgerfed", "simulate", "log.csv", "--time-format", FORMAT, "--agg", "HOW"]
    assert "increase for a meter's or counter's readings" in ended.err


def wide(headings):
    pd.DataFrame({"Date": DAYS} | dict.fromkeys(headings, WALK)).to_csv("wide.csv", index=False)
    return [Path("wide.csv")]


@pytest.mark.parametrize(
    "headings",
    [
        [f"{hour:02}:00" for hour in range(24)],
        [f"{hour}:00-{hour}:30" for hour in range(6, 12)],
        ["9 AM", "10 AM", "1 PM"],
        [f"H{hour}" for hour in range(1, 25)],
        [f"hour_{hour}" for hour in range(24)],
        ["Mon", "Tue", "Wed", "Thu", "Fri"],
    ],
)
def test_columns_that_are_times_of_day_get_a_question(headings):
    with pytest.raises(InvalidValueError, match=r"times of one series\?.*--series columns.*--target"):
        read_files(wide(headings))
    assert read_files(wide(headings), series="columns").frame["series"].nunique() == len(headings)
    assert read_files(wide(headings), target=headings[0]).names.target == headings[0]


@pytest.mark.parametrize(
    "headings",
    [["H1", "H2", "H3", "H4"], [f"shop {n}" for n in range(1, 25)], ["1 Amsterdam", "2 Amiens", "3 Amman"]],
)
def test_other_columns_are_members(headings):
    assert read_files(wide(headings)).frame["series"].nunique() == len(headings)


@pytest.mark.slow
def test_frames_of_rows_and_of_future_covariates_take_the_format():
    rows = pd.DataFrame(
        {"unique_id": "a", "ds": DAYS.strftime(FORMAT), "y": WALK, "price": np.arange(120) % 5}
    )
    future = rows[-3:].drop(columns="y")
    federation = lf.simulate(rows[:-3], 3, X_df=future, time_format=FORMAT, privacy="open")
    assert federation.forecast(X_df=future)["ds"].tolist() == DAYS[-3:].tolist()


@pytest.mark.slow
def test_risks_and_statistics_are_those_of_typed_dates():
    def dated(table, time_format):
        if "ds" not in table:
            return table
        days = DAYS[0] + pd.to_timedelta(table["ds"], "D")
        return table.assign(ds=days.dt.strftime(time_format) if time_format else days)

    outcomes, modalities = lf.load_liver(clinics=4)
    risks, tables = [], []
    for time_format in (None, "%m %d %Y"):
        cases = dated(outcomes, time_format)
        signals = {name: dated(table, time_format) for name, table in modalities.items()}
        federation = lf.simulate_risk(
            cases, signals, member_col="clinic", time_format=time_format, privacy="open"
        )
        risks.append(federation.predict(cases.head(9))["risk"].tolist())
        patients = cases.groupby("unique_id").last().reset_index()
        late = {"late": "ds > '2029-01-01'"}
        study = lf.simulate_statistics(patients, "clinic", columns=late, time_format=time_format)
        tables.append(study.glm("y ~ late", family="binomial").params.tolist())
    assert risks[0] == risks[1]
    assert tables[0] == tables[1]
