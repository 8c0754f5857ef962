"""A fit for validation has the seasons and the choice of columns of the final fit, on generated series."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.regression.basis import HELD, ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Window
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.families.paths import described
from ledgerfed.tasks.forecast.model.candidates import UNFIT, Candidates
from ledgerfed.tasks.forecast.model.validation import first_validated
from ledgerfed.tasks.forecast.model.views import own_view

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
CYCLES = {"30min": (48, 336), "h": (24, 168), "4h": (6, 42), "D": (7,), "B": (5,), "MS": (12,), "QS": (4,)}
FAMILIES = ("seasonal_profile", "mstl", "smoothing", "theta", "local_level", "arima")
"""`structural` takes its season as `local_level` does, and then lets AICc decide whether to keep it."""
STEPS = 3


def seasonal(freq, rows, rng):
    """Return a table of one series with each cycle of the frequency, at a strength drawn at random."""
    values = 100 + rng.normal(size=rows)
    for cycle in CYCLES[freq]:
        values += rng.choice([0.3, 1, 4]) * np.resize(rng.normal(size=cycle), rows)
    return pd.DataFrame(
        {"unique_id": "a", "ds": pd.date_range("2021-01-01", periods=rows, freq=freq), "y": values}
    )


def candidates_of(table, known=()):
    """Return the candidates of a series whose last STEPS rows are unknown, and its first validated row."""
    (panel,) = read_series(table, STEPS if known else 0).panels
    terms = [ChannelTerm(KNOWN, (name,), 0, HELD) for name in known]
    view = own_view(panel, shared_columns("y", "", panel.frequency, len(panel), terms), STEPS)
    return Candidates(view), first_validated(view.y[: view.seen], STEPS, panel.frequency)


def seasons(candidate):
    """Return the lengths of a model's seasons; smoothing has them in its parameters' names."""
    lengths = [
        rows for name, rows in candidate.parameters.items() if name in ("season", "season_1", "season_2")
    ]
    return lengths + [name for name in candidate.parameters if name.startswith("season ")]


@pytest.mark.slow
@pytest.mark.parametrize("name", FAMILIES)
def test_the_validated_model_has_the_seasons_of_the_one_that_forecasts(name):
    rng, family, compared = np.random.default_rng(0), load_family(name), 0
    for freq in [*CYCLES] * 5:
        longest = CYCLES[freq][-1]
        rows = int(rng.uniform(2, 3.2 if longest > 24 else 7) * longest) + STEPS
        table = seasonal(freq, rows, rng)
        table.loc[1 + np.flatnonzero(rng.random(rows - STEPS - 2) < rng.choice([0, 0.05])), "y"] = np.nan
        candidates, cut = candidates_of(table)
        if cut == candidates.view.seen:
            continue  # no row can be spared
        try:
            validated, final = (candidates.fit(family, stop, STEPS) for stop in (cut, candidates.view.seen))
        except UNFIT:
            continue  # so it takes no part in a selection
        assert seasons(validated) == seasons(final), (freq, rows)
        assert np.isfinite(validated.paths[0, cut : candidates.view.seen]).any(), (freq, rows)
        compared += 1
    assert compared >= 20


@pytest.mark.parametrize("name", FAMILIES[:4])
def test_no_parameter_is_estimated_from_the_validated_rows(name):
    rng = np.random.default_rng(1)
    times = pd.date_range("2021-01-01", periods=17 * 24, freq="h")
    values = (
        100 + 30 * (times.day_of_week < 5) * np.sin(np.pi * times.hour / 24) + rng.normal(size=len(times))
    )
    candidates, cut = candidates_of(pd.DataFrame({"unique_id": "a", "ds": times, "y": values}))
    final = candidates.univariate()
    changed = replace(final, y=final.y + (np.arange(len(times)) >= cut) * rng.normal(0, 0.05, len(times)))
    fits = [
        load_family(name).fit(replace(final.within(Window(0, cut)), final=one)) for one in (final, changed)
    ]
    assert described(fits[0]) == described(fits[1])
    assert np.array_equal(*(fit.paths(final, STEPS) for fit in fits), equal_nan=True)


def test_a_short_autoregression_is_validated_with_its_lags():
    rng, values = np.random.default_rng(0), np.zeros(60 + STEPS)
    for row in range(1, len(values)):
        values[row] = 0.9 * values[row - 1] + rng.normal()
    table = pd.DataFrame(
        {"unique_id": "a", "ds": pd.date_range("2021-01-01", periods=len(values)), "y": values}
    )
    candidates, cut = candidates_of(table)
    for stop in (cut, candidates.view.seen):
        assert candidates.autoregression(stop).described().get("y@1", 0) > 0.5


@pytest.mark.slow
def test_a_regression_is_validated_with_its_covariates():
    rng = np.random.default_rng(0)
    table = seasonal("D", 70 + STEPS, rng).assign(price=rng.normal(size=70 + STEPS))
    candidates, cut = candidates_of(table.assign(y=(table.y - 5 * table.price)[:-STEPS]), ["price"])
    assert candidates.view.basis.channels
    family = load_family("dynamic_regression")
    fits = [candidates.fit(family, stop, STEPS) for stop in (cut, candidates.view.seen)]
    validated, final = ([name for name in fit.parameters if name.startswith("beta")] for fit in fits)
    assert validated == final
