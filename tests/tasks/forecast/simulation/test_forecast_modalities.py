"""Modalities with their own source and clock are observed covariates of a simulation."""

import numpy as np
import pandas as pd
import pytest
from scipy.io import wavfile
from support.forecast.observed import errors, sensed

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError, NotFoundError

DF = sensed(160)
TARGET = DF.drop(columns="sensor")
SENSOR = DF.drop(columns="y")


def hourly():
    """Return a long table with two readings a day, at 00:00 and 23:00, whose mean is the sensor."""
    swing = np.random.default_rng(1).normal(size=len(DF))
    parts = [
        SENSOR.assign(ds=DF["ds"] + pd.Timedelta(hours=hour), sensor=DF["sensor"] + sign * swing)
        for hour, sign in ((0, 1), (23, -1))
    ]
    return pd.concat(parts).melt(["unique_id", "ds"])


@pytest.mark.slow
def test_a_finer_long_table_serves_the_members_who_have_it():
    fed = lf.simulate(TARGET, h=1, modalities={"plant": hourly().query("unique_id != 'd'")}, privacy="open")
    assert "observed: plant/sensor.mean (1 row before)" in fed.notes
    assert errors(fed)[:3].max() < 1.4
    assert fed.refused.empty


@pytest.mark.slow
@pytest.mark.parametrize("zone", [None, "Europe/Berlin", "America/Chicago"])
def test_a_forecast_uses_a_modality_up_to_the_end_of_its_cutoffs_day(zone):
    target, table = (
        one.assign(ds=one["ds"].dt.tz_localize(zone))
        for one in (TARGET[:160], hourly().query("unique_id == 'a'"))
    )
    end = target["ds"].iloc[-2]

    def forecasts(changed):
        other = table.assign(value=table["value"] + changed)
        fed = lf.simulate(target, h=2, modalities={"plant": other}, privacy="open")
        return fed.cross_validation(n_windows=1)["ledgerfed"].to_numpy()

    usual = forecasts(0)
    assert np.array_equal(forecasts(table["ds"] >= end), usual)
    assert (forecasts(table["ds"] == end - pd.Timedelta(hours=1)) - usual)[::2] == pytest.approx(5, abs=1)


@pytest.mark.slow
@pytest.mark.parametrize(("freq", "rows"), [("D", 160), ("h", 400)])
def test_a_local_model_forecasts_with_a_modality_as_with_a_column_of_its_table(freq, rows):
    df = sensed(rows, freq=freq)
    in_table = lf.simulate(df, h=2, privacy="open")
    apart = lf.simulate(
        df.drop(columns="sensor"), h=2, modalities={"plant": df.drop(columns="y")}, privacy="open"
    )
    assert errors(apart, "alone").to_numpy() == pytest.approx(errors(in_table, "alone").to_numpy())


@pytest.mark.slow
def test_a_weekly_table_without_names_stands_for_all_series_until_its_next_row():
    rng = np.random.default_rng(2)
    weekly = pd.DataFrame({"day": DF["ds"][:160:7], "price": rng.normal(size=23)})
    effect = np.tile(np.append(0, np.repeat(weekly["price"], 7)[:159]), 4)
    target = TARGET.assign(y=100 + 10 * effect + rng.normal(size=len(DF)))
    fed = lf.simulate(target, h=1, modalities={"market": weekly}, privacy="open")
    assert "the table 'market' has no column 'unique_id', so it applies to all series" in fed.notes
    assert errors(fed).max() < 1.5


@pytest.mark.slow
def test_the_loudness_of_a_daily_recording_is_a_covariate(tmp_path):
    df = sensed(90)
    rng, names = np.random.default_rng(3), [f"{row}.wav" for row in range(90)]
    for name, level in zip(names, df["sensor"], strict=False):
        wavfile.write(tmp_path / name, 2000, (0.02 * np.exp(level / 2) * rng.normal(size=2000)).astype("f4"))
    clips = pd.DataFrame({"unique_id": "a", "ds": df["ds"][:90] + pd.Timedelta(hours=9), "file": names})
    clips.to_csv(tmp_path / "clips.csv", index=False)
    fed = lf.simulate(
        df.drop(columns="sensor"), h=1, modalities={"sound": tmp_path / "clips.csv"}, privacy="open"
    )
    assert errors(fed)["a"] < 2.5 < 6 < errors(fed)["b"]


@pytest.mark.slow
def test_settings_are_part_of_the_model_and_newer_rows_move_the_forecast():
    last = DF["ds"] == DF["ds"].max()
    fed = lf.simulate(TARGET[~last], h=1, modalities={"plant": SENSOR[~last]}, privacy="open")
    found = fed.forecast(df=TARGET[last], modalities={"plant": SENSOR[last]})
    assert found["ledgerfed"].to_numpy() == pytest.approx(100 + 10 * DF["sensor"][last].to_numpy(), abs=2)
    chosen = {"plant": {"statistics": ["mean"]}}
    assert (
        lf.simulate(
            TARGET[~last], 1, modalities={"plant": SENSOR[~last]}, encoders=chosen, privacy="open"
        ).model
        != fed.model
    )
    with pytest.raises(NotFoundError, match="trained without a modality 'other'"):
        fed.forecast(modalities={"other": SENSOR})


@pytest.mark.slow
def test_static_attributes_and_useless_modalities_are_named_and_change_nothing():
    sites = pd.DataFrame({"unique_id": list("abcd"), "area": [1, 2, 3, 4]})
    noise = sensed(160, seed=5).drop(columns="y")
    fed = lf.simulate(TARGET.merge(sites), h=1, modalities={"sites": sites, "noise": noise}, privacy="open")
    assert fed.model == lf.simulate(TARGET, h=1, privacy="open").model
    assert sum("Static attributes cannot help" in note for note in fed.notes) == 2
    assert "not used: the modality 'noise'. None of its features improves the forecasts" in fed.notes


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"modalities": SENSOR}, "modalities are given by name"),
        ({"modalities": {"past": SENSOR}}, "call the modality otherwise"),
        ({"modalities": {"m": SENSOR.assign(ds=DF.index)}}, "the times of the table 'm' are numbers"),
        ({"modalities": {"m": SENSOR.assign(unique_id="x")}}, "no id of the table 'm' is that of a case"),
        ({"modalities": {"m": SENSOR.assign(ds=DF["ds"].dt.tz_localize("UTC"))}}, "have a time zone"),
        ({"modalities": {"m": SENSOR}, "encoders": {"n": {}}}, "no modality 'n' for these settings"),
    ],
)
def test_a_modality_that_cannot_be_used_is_refused_in_one_line(given, message):
    with pytest.raises((InvalidValueError, NotFoundError), match=message):
        lf.simulate(TARGET, h=1, privacy="open", **given)
