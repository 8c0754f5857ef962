"""A plug-in's error in `ahead` reaches the notes of the forecast."""

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model import selection


class Broken:
    def __init__(self, fitted):
        self.fitted = fitted

    def __getattr__(self, name):
        if name == "paths":
            raise AttributeError(name)
        return getattr(self.fitted, name)

    def one_step(self, design):
        return self.fitted.one_step(design)

    def ahead(self, design, steps):
        return self.one_step(design) if steps == 1 else np.ones(2) + np.ones(3)


class PlugIn:
    name, exchange_weight = "plug-in", 1.0

    def fit(self, design):
        return Broken(load_family("ar").fit(design))


def test_an_error_of_a_plug_ins_ahead_is_quoted_and_the_forecast_goes_on(monkeypatch):
    monkeypatch.setattr(
        selection, "load_family", lambda name: PlugIn() if name == "ma" else load_family(name)
    )
    rng, days = np.random.default_rng(0), pd.date_range("2025-01-01", periods=90)
    df = pd.concat(pd.DataFrame({"unique_id": n, "ds": days, "y": 50 + rng.normal(size=90)}) for n in "abcd")
    found = lf.simulate(
        df, 3, rounds=1, family={"a": "ma", "b": "ar", "c": "ar", "d": "ar"}, privacy="open"
    ).forecasts()
    (note,) = (note for note in found.notes if "`ahead`" in note)
    assert "'plug-in' failed at step 2 (ValueError: operands could not be broadcast" in note
    assert len(found.found) == 4
