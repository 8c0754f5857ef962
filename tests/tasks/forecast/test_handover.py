import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.tasks.forecast.model import selection
from ledgerfed.tasks.forecast.model.handover import Handover, fingerprint


def quarters(seed):
    rng, times = np.random.default_rng(seed), pd.date_range("2005", periods=60, freq="QS")
    values = (100 + np.resize([6, 0, -2, -4], 60) + rng.normal(size=60).cumsum() for _ in range(4))
    return pd.concat(pd.DataFrame({"unique_id": f"s{n}", "ds": times, "y": y}) for n, y in enumerate(values))


def counting(monkeypatch):
    validated, budget = [], selection._within_budget
    monkeypatch.setattr(selection, "_within_budget", lambda rows: validated.append(rows) or budget(rows))
    return validated


@pytest.mark.slow
def test_a_forecast_takes_over_the_selection_of_the_update_and_is_the_same_as_without(monkeypatch):
    validated = counting(monkeypatch)
    federation = lf.simulate(quarters(0), h=8, privacy="open")
    taken_over = federation.forecast(level=[80])
    assert len(validated) == 4
    pd.testing.assert_frame_equal(federation.forecast(level=[80]), taken_over, check_exact=True)
    assert len(validated) == 8


@pytest.mark.slow
def test_other_rows_or_another_horizon_are_selected_anew(monkeypatch):
    df = quarters(1)
    federation, validated = lf.simulate(df, h=8, privacy="open"), counting(monkeypatch)
    federation.forecast(h=4)
    federation.forecast(df=df.assign(y=df.y + 0.01 * (df.ds == df.ds.max())))
    assert len(validated) == 8


def test_the_oldest_results_give_way_and_a_result_is_handed_over_once():
    kept = Handover(10)
    for key in (b"a", b"b", b"b", b"c"):
        kept.put(key, key.upper(), 4)
    assert [kept.take(key) for key in (b"a", b"b", b"c", b"c")] == [None, b"B", b"C", None]
    kept.put(b"all", 1, 10)
    assert kept.take(b"all") == 1
    kept.put(b"more", 1, 11)
    assert kept.take(b"more") is None


def test_a_fingerprint_follows_from_values_and_not_from_identity():
    values = np.arange(20_000.0)
    assert fingerprint((values, values)) == fingerprint((values, values.copy()))
    assert fingerprint((values, values)) != fingerprint((values, np.nextafter(values, 1)))
