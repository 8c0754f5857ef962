"""On generated series, a family forecasts as well as the true model fitted by statsmodels."""

from __future__ import annotations

import numpy as np
import pytest
from scipy.signal import lfilter
from support.forecast.single_series import shared

from ledgerfed.data.regression.design import back
from ledgerfed.data.series import Window
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.tasks.forecast.families import load_family

STEPS, LATER = 12, 400
ROWS = (150, 200, 300, 400, 600, 1_000)
FREQUENCIES = (Frequency(DAY), Frequency(1, Rule.STEPS))


def state_space_paths(model, y, n):
    result = model(y[:n]).fit(disp=False)
    filtered = model(y).filter(result.params).filter_results
    states, found = filtered.predicted_state[:, :-1], []
    for h in range(STEPS):
        found.append(back(filtered.design[0, :, 0] @ states + filtered.obs_intercept[0, 0], h))
        states = filtered.transition[:, :, 0] @ states
    return np.array(found)


def moving_average(*theta):
    def case(rng, n):
        from statsmodels.tsa.statespace.sarimax import SARIMAX

        def model(values):
            return SARIMAX(values, np.ones(len(values)), order=(0, 0, len(theta)))

        y = lfilter([1, *theta], [1], rng.normal(size=n + LATER))
        return y, state_space_paths(model, y, n)

    return case


def local_level(step):
    def case(rng, n):
        from statsmodels.tsa.statespace.structural import UnobservedComponents

        y = np.cumsum(step * rng.normal(size=n + LATER)) + rng.normal(size=n + LATER)
        return y, state_space_paths(lambda values: UnobservedComponents(values, "local level"), y, n)

    return case


def switching(means, deviations, phi=0.0, sudden=False):
    """With `sudden` the means are those of the series (Hamilton's form), else intercepts."""

    def case(rng, n):
        from statsmodels.tsa.api import MarkovAutoregression, MarkovRegression

        regime = np.cumsum(rng.random(n + LATER) < 0.05) % 2
        level, noise = np.array(means)[regime], np.array(deviations)[regime] * rng.normal(size=n + LATER)
        y = level + lfilter([1], [1, -phi], noise) if sudden else lfilter([1], [1, -phi], level + noise)
        varies = deviations[0] != deviations[1]
        variances = np.square(deviations[: 1 + varies])

        def model(values):
            if sudden:
                return MarkovAutoregression(values, 2, 1, switching_ar=False, switching_variance=varies)
            lag = values[:-1] if phi else None
            return MarkovRegression(values[1:], 2, exog=lag, switching_exog=False, switching_variance=varies)

        rest = (*variances, phi) if sudden else (*[phi] * bool(phi), *variances)
        found = model(y[:n]).fit([0.95, 0.05, *means, *rest], em_iter=0, return_params=True)
        shares = np.vstack([[0.5, 0.5], model(y).filter(found).filtered_marginal_probabilities])
        moves, ar = np.column_stack([found[:2], 1 - found[:2]]), found[-1 if sudden else 4] * bool(phi)
        paths, last = [], y
        for h in range(1, STEPS + 1):
            before, shares = shares, shares @ moves
            last = shares @ found[2:4] + ar * (last - sudden * before @ found[2:4])
            paths.append(back(last, h))
        return y, np.array(paths)

    return case


CASES = {
    "MA(1)": (("ma", "arima"), moving_average(0.7)),
    "MA(2)": (("ma", "arima"), moving_average(-0.6, 0.5)),
    "slow level": (("local_level",), local_level(0.15)),
    "quick level": (("local_level",), local_level(0.7)),
    "regimes in mean": (("markov_switching",), switching((-1.5, 1.5), (1, 1))),
    "regimes in variance": (("markov_switching",), switching((0, 0), (0.5, 2), 0.6)),
    "regimes in both": (("markov_switching",), switching((0, 3), (0.5, 1.5))),
    "regimes in intercept": (("markov_switching",), switching((-1, 1), (0.7, 0.7), 0.5)),
    "regimes in mean with a lag": (("markov_switching",), switching((-2, 2), (1, 1), 0.5, sudden=True)),
}


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:::statsmodels", "ignore::statsmodels.tools.sm_exceptions.ModelWarning")
@pytest.mark.parametrize("case", CASES)
def test_forecasts_up_to_twelve_steps_are_within_two_percent_of_the_true_model(case):
    names, generate = CASES[case]
    ratios = {name: [] for name in names}
    for seed, n in enumerate(ROWS * 2):
        y, oracle = generate(np.random.default_rng(seed), n)
        rows = shared(y, FREQUENCIES[seed // len(ROWS)], n)
        for name in names:
            paths = load_family(name).fit(rows.within(Window(0, n))).paths(rows, STEPS)
            ours, theirs = (np.mean((found - y)[:, n + STEPS :] ** 2, axis=1) for found in (paths, oracle))
            ratios[name].append(np.sqrt(ours / theirs))
    for name in names:
        assert np.mean(ratios[name], axis=0).max() < 1.02, name
