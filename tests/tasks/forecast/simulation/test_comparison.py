"""Whoever asks whether to join is told by how much, beside the best that a member can have alone."""

import json
import re
import sys
from dataclasses import replace

import numpy as np
import pytest
from support.forecast.daily_series import NAMES, daily

from ledgerfed.cli.simulate import compare
from ledgerfed.data.gain import Losses
from ledgerfed.data.series.frequency import DAY
from ledgerfed.errors import ConfigurationError
from ledgerfed.tasks.forecast.simulation import baselines as rivals
from ledgerfed.tasks.forecast.simulation.backtest import places
from ledgerfed.tasks.forecast.simulation.baselines import Rows, choose, own_models
from ledgerfed.tasks.forecast.simulation.comparison import (
    ALONE,
    NAIVE,
    OWN,
    POOLED,
    TOGETHER,
    Worth,
    details,
    verdict,
)


def worth(own, alone, together, name="AutoETS", noise=0.0):
    """Six windows of a week with errors of these sizes, which differ from row to row by `noise`."""
    rng, sizes = (
        np.random.default_rng(0),
        {NAIVE: 2.0, OWN: own, ALONE: alone, TOGETHER: together, POOLED: 1.0},
    )
    missed = {way: size * (1 + noise * rng.normal(size=42)) for way, size in sizes.items()}
    losses = Losses.of_errors(np.arange(42), missed)
    return Worth("north", name, losses.errors(), losses, 7)


@pytest.mark.parametrize(
    ("found", "said"),
    [
        (
            worth(1.0, 0.95, 0.9),
            r"join: 10 % smaller errors than your own AutoETS \(gain 10.0 to.*; 5 % smaller",
        ),
        (
            worth(1.0, 0.9, 0.9),
            "no need to join: 10 % smaller errors than your own AutoETS.*; errors not shown",
        ),
        (worth(1.0, 1.1, 0.99), "no gain is shown: 1 % smaller errors than your own AutoETS"),
        (worth(0.9, 1.1, 1.0), "do not join: 11 % larger errors than your own AutoETS"),
        (worth(1.0, 0.8, 0.9), "do not join: 10 % smaller.*; 1[23] % larger errors than .*local"),
        (worth(1.0, 1.0, 0.8, noise=2), r"no gain is shown: errors not shown to differ.*\(gain -\d"),
        (replace(worth(1.0, 1.0, 0.5), losses=None), "no gain is shown: .*too little was tested"),
    ],
)
def test_the_verdict_is_join_only_if_the_others_are_shown_to_make_the_difference(found, said):
    assert re.match(said, verdict([found]))


def test_without_one_best_model_for_all_none_is_named():
    both = [worth(1.0, 1.0, 1.0), worth(1.0, 1.0, 1.0, "MSTL")]
    assert "not shown to differ from those of the best of your own models" in verdict(both)


def test_series_that_the_others_are_shown_to_help_are_named_whatever_the_verdict_for_all():
    """A newcomer gains where most do not."""
    alike, new = replace(worth(1.0, 1.1, 1.1), series="south"), worth(1.0, 1.0, 0.8)
    assert "the others help north (20 %): so much smaller are federated errors than local ones" in details(
        [alike, new]
    )
    assert not any("the others help" in line for line in details([alike, worth(1.0, 1.0, 0.7, noise=2)]))


def test_forecasts_begin_at_other_days_of_the_week_and_stay_in_the_tested_rows():
    assert places(30, 7) == [23, 15, 7]
    assert places(3, 7) == [7]
    assert len({back % 7 for back in places(60, 7)}) == 6


def test_own_models_compete_on_rows_before_those_that_are_forecast():
    days = np.datetime64("2026-01-01", "s") + np.timedelta64(DAY, "s") * np.arange(107)
    rows = Rows(np.arange(100.0), days, np.empty((107, 0)), DAY)
    asked = []

    def line(known, steps):
        asked.append(len(known.values))
        return known.values[-1] + np.arange(1.0, steps + 1)

    models = {
        "same": lambda known, steps: np.full(steps, known.values[-1]),
        "line": line,
        "none": lambda _, steps: np.full(steps, np.nan),
    }
    assert choose(models, rows, 7) == "line"
    assert asked == [72, 79, 86, 93]
    assert choose(models, replace(rows, values=np.ones(100)), 7) == "same"


def test_without_the_extra_the_remedy_is_one_line(monkeypatch):
    monkeypatch.setitem(sys.modules, "lightgbm", None)
    with pytest.raises(ConfigurationError, match="needs lightgbm: pip install statsforecast lightgbm"):
        own_models()


@pytest.mark.slow
def test_own_models_know_the_holidays_that_the_federation_knows():
    days = np.datetime64("2026-01-01", "s") + np.timedelta64(DAY, "s") * np.arange(77)
    holiday = (np.arange(77) % 12 == 0).astype(float)
    noise = np.random.default_rng(5).normal(size=77)
    rows = Rows((noise - 50 * holiday)[:70], days, holiday[:, None], DAY)
    assert own_models()["AutoARIMA"](rows, 7)[72 - 70] < -40


@pytest.mark.slow
def test_a_table_gets_its_verdict_and_a_picture(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(rivals, "TRIALS", 1)  # takes a third of the time
    daily(90, NAMES[:4]).to_csv(tmp_path / "shops.csv", index=False)
    picture = tmp_path / "worth.png"
    compare([tmp_path / "shops.csv"], plot=picture, as_json=True)
    document = json.loads(capsys.readouterr().out)
    assert {row["own"] for row in document["errors"]} <= {
        *("AutoETS", "AutoARIMA", "AutoTheta", "MSTL", "LightGBM", "the last season again")
    }
    for row in document["errors"]:
        assert row["gain"] == pytest.approx(100 * (1 - row["together"] / row["best own"]))
        assert row["gain-lo-95"] <= row["gain"] <= row["gain-hi-95"]
        assert max(row["best own"], row["together"], row["pooled"]) < 1.5 * row["naive"]
    assert "join" in document["verdict"] or "no gain" in document["verdict"]
    assert picture.stat().st_size > 10_000
