"""A member's own model, from a file that it has written, takes part in its forecasts."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import NAMES, daily

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.errors import ConfigurationError
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.plugins import NONE, VARIABLE, AddedModels, added_models
from ledgerfed.tasks.forecast.model.predict import forecast_all

BASIS = shared_columns("y", "", DAY, 100)
GENESIS = configuration("test", BASIS, 4).genesis_model()
PANEL = read_series(daily(100, NAMES), 0).panels[0]
MODEL = """
def forecast(df, h, X_df):
    assert list(df.columns) == ["ds", "y"] and len(X_df) == h
    assert X_df["ds"].min() > df["ds"].max()
    return df["y"].iloc[-h:].to_numpy()
"""


def written(directory: Path, text: str) -> str:
    (directory / "mine.py").write_text(text, "utf-8")
    return str(directory / "mine.py")


def test_a_file_with_a_function_makes_half_of_each_forecast_and_moves_its_band(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(VARIABLE, written(tmp_path, MODEL))
    (without,), (found,) = (
        forecast_all([PANEL], BASIS, GENESIS, 7, (80,), None, added).found for added in (NONE, added_models())
    )
    np.testing.assert_allclose(found.mean, (without.mean + PANEL.target[-7:]) / 2)
    for before, now in zip(without.bands[80], found.bands[80], strict=True):
        np.testing.assert_allclose(now - before, found.mean - without.mean)


def test_it_gets_the_usual_value_where_a_column_that_is_known_ahead_has_none() -> None:
    rows = daily(103, NAMES[:1]).assign(price=2.0)
    rows.loc[100:, ["y", "price"]] = [[np.nan, 3.0], [np.nan, np.nan], [np.nan, 2.0]]
    seen = []

    def own(past: pd.DataFrame, h: int, to_come: pd.DataFrame) -> list[float]:
        seen.extend(to_come["price"])
        return [past["y"].mean()] * h

    (panel,) = read_series(rows, 3, known=["price"]).panels
    forecast_all([panel], BASIS, GENESIS, 3, added=AddedModels(own=own))
    assert seen == [3, 2, 2]


@pytest.mark.parametrize("wrong", [lambda *_: [1.0], lambda *_: [float("nan")] * 7, lambda *_: 1 / 0])
def test_a_model_that_fails_is_named_and_the_forecast_is_made_without_it(wrong) -> None:
    without, found = (
        forecast_all([PANEL], BASIS, GENESIS, 7, (), None, added) for added in (NONE, AddedModels(own=wrong))
    )
    np.testing.assert_array_equal(found.found[0].mean, without.found[0].mean)
    assert any(note.startswith("forecast without your own model, which failed: ") for note in found.notes)


@pytest.mark.parametrize("text", [None, "def forecast(", "predict = 1"])
def test_a_file_that_holds_no_model_is_refused_by_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: str | None
) -> None:
    monkeypatch.setenv(VARIABLE, str(tmp_path / "none.py") if text is None else written(tmp_path, text))
    with pytest.raises(ConfigurationError, match=VARIABLE):
        added_models()
