import numpy as np
import pytest
from support.forecast.single_series import daily

from ledgerfed.tasks.forecast.families.state_space import maximise, stretch
from ledgerfed.tasks.forecast.families.structural import Components, LocalLevel
from ledgerfed.tasks.forecast.families.structural_likelihood import contrasts
from ledgerfed.tasks.forecast.families.variance_search import likeliest

ALL = [Components(trend, season) for trend in (False, True) for season in (0, 7)]


def weeks(seed, rows=90):
    rng = np.random.default_rng(seed)
    level = np.cumsum(rng.normal(0, 0.3, rows) + rng.normal(0, 0.02, rows).cumsum())
    return level + np.resize(rng.normal(size=7), rows) + rng.normal(0, 0.4, rows)


@pytest.mark.parametrize("components", ALL)
def test_the_likelihood_without_gaps_is_that_of_statsmodels(components):
    given = stretch(daily(weeks(0), (1, 7)))
    variances = np.array([0.8, 0.2, *[0.05] * components.trend, *[0.1] * (components.season > 0)])
    (model,) = components.models(given)
    ours = contrasts(given, components.trend, components.season, 8)
    assert ours.loglike(variances) == pytest.approx(model.filter(variances).llf_obs[8:].sum(), abs=1e-6)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("components", ALL)
@pytest.mark.parametrize("gaps", [[], [20, 21, 50]])
@pytest.mark.parametrize("seed", range(3))
def test_newton_ends_at_a_maximum_as_high_as_that_of_a_search_by_slopes(components, gaps, seed):
    y = weeks(seed)
    y[gaps] = np.nan
    model = contrasts(stretch(daily(y, (1, 7))), components.trend, components.season, 8)
    found = likeliest(model, components.ratios())
    assert found.loglike == pytest.approx(model.loglike(found.parameters), abs=1e-8)
    assert found.loglike > maximise("structural", [model], components.starts(1.0)).loglike - 1e-6


def test_the_search_by_slopes_takes_over_where_newton_ends_nowhere(monkeypatch):
    rows = daily(weeks(1), (1, 7))
    usual = LocalLevel().fit(rows).variances
    monkeypatch.setattr("ledgerfed.tasks.forecast.families.variance_search._TRIES", 1)
    assert LocalLevel().fit(rows).variances == pytest.approx(usual, abs=1e-5)
