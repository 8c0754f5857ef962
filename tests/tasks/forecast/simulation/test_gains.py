"""What a simulation says of joining: only what its intervals show, of the forecast that members get."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import NAMES, daily

import ledgerfed as lf
from ledgerfed.data.gain import Losses
from ledgerfed.data.series.frequency import DAY, Frequency
from ledgerfed.node.training.task import SatOut
from ledgerfed.tasks.forecast.simulation import backtest
from ledgerfed.tasks.forecast.simulation.backtest import Backtest
from ledgerfed.tasks.forecast.simulation.gains import refusals, worth_joining


def said(ratios, noise):
    rng, losses = np.random.default_rng(0), {}
    for name, ratio in ratios.items():
        both, ours, theirs = rng.normal(size=(3, 60))
        missed = {
            "naive": 9 * both,
            "alone": both + noise * theirs,
            "together": ratio * (both + noise * ours),
        }
        losses[name] = Losses.of_errors(np.arange(60), missed)
    return [*worth_joining(Backtest(7, losses), {name: name for name in ratios}, 60, Frequency(DAY))]


def test_a_gain_that_may_be_chance_is_not_announced():
    (sentence,) = said(dict.fromkeys(NAMES[:2], 0.9), noise=3)
    assert sentence.startswith(
        "at a horizon of 7 rows, no difference between the federated and the local model is shown (gain -"
    )


def test_a_gain_that_is_shown_comes_with_its_interval_and_members_that_stand_out_are_named():
    assert said({"north": 0.5, "south": 1.0, "east": 1.458}, noise=0) == [
        "at a horizon of 7 rows, errors are 10 % smaller with the federated model than with the local one "
        "(gain 10.0 to 10.0 % at 95 % confidence), as the geometric mean of 3 members",
        "allowing for the number of members, a gain from joining is shown for north (50 % smaller)",
        "allowing for the number of members, a loss from joining is shown for east (46 % larger)",
    ]


@pytest.mark.slow
def test_a_failed_test_names_its_cause_and_stops_no_other(monkeypatch):
    def trained(panel, *given):
        if panel.name == NAMES[0]:
            raise FloatingPointError("overflow")
        return real(panel, *given)

    real, fed = backtest.trained, lf.simulate(daily(90, NAMES[:4]), h=3, privacy="open")
    monkeypatch.setattr(backtest, "trained", trained)
    with pytest.warns(UserWarning, match="failed with FloatingPointError: overflow"):
        compared = fed.compare()
    assert sorted(compared["unique_id"]) == sorted(NAMES[1:4])
    assert (compared["gain-lo-95"] <= compared["gain"]).all()
    assert (compared["gain"] <= compared["gain-hi-95"]).all()
    assert "FloatingPointError: overflow" in repr(fed)
    assert "too few rows" not in repr(fed)


@pytest.mark.slow
def test_a_member_s_own_model_is_part_of_the_forecast_that_is_compared(tmp_path, monkeypatch):
    table = daily(60, NAMES[:1])
    plain = lf.simulate(table, h=7, privacy="open").compare()
    (tmp_path / "mine.py").write_text("def forecast(past, h, future):\n    return [past.y.max()] * h\n")
    monkeypatch.setenv("LEDGERFED_MODEL", str(tmp_path / "mine.py"))
    fed = lf.simulate(table, h=7, privacy="open")
    made = fed.cross_validation(n_windows=2, step_size=8)
    assert fed.compare()["alone"][0] == pytest.approx(np.mean((made["y"] - made["ledgerfed"]) ** 2) ** 0.5)
    assert fed.compare()["alone"][0] != pytest.approx(plain["alone"][0], rel=0.01)


def test_a_member_that_sat_out_is_not_called_refused():
    played = lf.simulate(daily(90, NAMES[:5]), h=1, byzantine={NAMES[0]: "sign flip"}, rounds=1).played
    assert [member for member, *_ in refusals(played)] == [NAMES[0]]
    assert not refusals(replace(played, sat_out=(SatOut(1, played.names.index(NAMES[0]), "too noisy"),)))


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_a_tiny_site_without_events_does_not_decide_the_mean_gain():
    rng = np.random.default_rng(3)
    trial = pd.DataFrame({"site": np.repeat([*"ABCD"], [70, 70, 70, 3]), "x": rng.normal(size=213)})
    trial["y"] = (rng.random(213) < 0.35 + 0.1 * trial.x) & (trial.site != "D")
    held = lf.simulate_risk(trial, member_col="site", privacy="open").held_out()
    gains = held.table().query("model == 'federated'").set_index("member").gain
    assert gains["D"] < -50
    assert held.gain().ratio == pytest.approx(np.prod(1 - gains[[*"ABC"]] / 100) ** (1 / 3))
    assert held.summary()[0].endswith("mean of 3 members; without D, whose cases have only one outcome")
