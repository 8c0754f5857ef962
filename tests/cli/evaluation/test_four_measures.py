"""Rounds, bytes, accuracy and fairness: what each counts, and that forecasts are scored on every value."""

from __future__ import annotations

from dataclasses import asdict
from types import SimpleNamespace

import numpy as np
import pytest

from ledgerfed.cli.evaluation.convergence import rounds_to_converge
from ledgerfed.cli.evaluation.federated import forecast_errors
from ledgerfed.cli.evaluation.four_measures import forecast_measures, table
from ledgerfed.data.series import Panel
from ledgerfed.data.series.frequency import DAY


@pytest.mark.parametrize(
    ("rounds", "errors", "converged"),
    [
        ([1, 2, 3], [1.005, 0.995, 1.0], 1),
        ([1, 2, 3, 4], [1.0, 1.02, 1.001, 1.0], 3),
        ([1, 4, 5], [2.0, 1.0, 1.0], 4),
        ([], [], None),
    ],
)
def test_the_model_has_converged_once_its_error_stays_near_the_last(rounds, errors, converged):
    assert rounds_to_converge([SimpleNamespace(round=number) for number in rounds], errors) == converged


def test_a_line_has_the_rounds_of_its_trials_the_bytes_of_its_members_and_who_gains():
    def one(trial, line, name, together):
        return {"trial": trial, "line": line, "series": name, "together": 9.0, "open": together, "alone": 1.0}

    series = [one(t, "old", "north", error) for t, error in zip("abc", (0.8, 1.0, 1.25), strict=True)]
    rounds = [
        {"trial": trial, "rounds": count, "bytes": {"north": size}}
        for trial, count, size in (("a", 1, 1000), ("b", 1, 1200), ("c", 3, 1400))
    ]
    old, new = map(asdict, forecast_measures([*series, one("a", "new", "south", 0.5)], rounds, "open"))
    assert (old["to_alone"]["ratio"], old["share_that_gain"]) == pytest.approx((1, 1 / 3))
    assert (new["bytes_per_round"], new["to_alone"]["low"]) == (0, None)
    cells = [cell.strip() for cell in [*table([old])][2].split("|")[1:-1]]
    assert cells == [
        *("forecast: old", "open", "1 (at most 3)", "1,200", "1.00 (0.57 to 1.74)"),
        *("-", "-", "33% of 3", "1.25"),
    ]
    (hidden,) = forecast_measures(series, rounds, "secure-sum")
    assert (hidden.worst_member, hidden.bytes_per_round) == (9.0, None)


def test_a_value_that_looks_mistyped_is_scored_and_a_series_without_a_forecast_is_named():
    times = np.datetime64("2026-01-01", "s") + np.timedelta64(DAY, "s") * np.arange(60)
    spiked, ended = 100 + np.random.default_rng(0).normal(size=(2, 60))
    spiked[-2], ended[10:-3] = 10_100, np.nan
    panels = [Panel(name, DAY, times, y, "y", "") for name, y in (("spiked", spiked), ("ended", ended))]
    notes = []
    found = forecast_errors(panels, [4], 4, notes.append)
    assert [*found] == ["spiked"]
    assert found["spiked"]["together"] == pytest.approx(5000, rel=0.01)
    assert [note.partition(":")[0] for note in notes] == ["'ended' is left out"]
