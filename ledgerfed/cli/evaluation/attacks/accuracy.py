"""What a global model is worth to each member, on rows that nothing was trained on.

Two errors are measured: that of the forecast which the member gets, and that of the global model by itself.
The first is what users see. The second is stricter, since no local model makes up for a poisoned global one.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.cli.evaluation.attacks.scenarios import Members
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, trained
from ledgerfed.tasks.forecast.simulation.backtest import backtest

DIVERGED: Final = 1e6
"""The largest ratio of errors that is reported; it also stands for one that is not finite."""


@dataclass(frozen=True, slots=True, eq=False)
class ForecastErrors:
    """The MSE of some members' forecasts over all horizons, float64 [members] each."""

    together: Floats
    alone: Floats


def forecast_errors(members: Members, indices: tuple[int, ...], model: GlobalModel) -> ForecastErrors:
    """Return the errors of these members' forecasts with a global model, as `compare` measures them."""
    together, alone = np.array([_forecast_rmse(members, index, model) for index in indices]).T
    return ForecastErrors(together**2, alone**2)


def one_step_mse(members: Members, indices: tuple[int, ...], theta: Floats) -> Floats:
    """Return the one-step MSE of coefficients [d], or [members, d], on the tested rows; float64 [members]."""
    found = []
    for index, own in zip(indices, np.broadcast_to(theta, (len(indices), members.basis.width)), strict=True):
        whole = members.series[index].whole
        tested = whole.rows & (np.arange(len(whole.y)) >= len(whole.y) - members.scenario.ahead)
        found.append(np.mean((whole.y[tested] - whole.X[tested] @ own) ** 2))
    return np.array(found)


def growth(mse: Floats, reference: Floats) -> float:
    """Return the geometric mean of the members' ratios of MSE, each at most DIVERGED."""
    ratios = np.nan_to_num(mse / reference, nan=DIVERGED, posinf=DIVERGED)
    return float(np.exp(np.mean(np.log(np.minimum(ratios, DIVERGED)))))


@lru_cache(maxsize=1024)
def _forecast_rmse(members: Members, index: int, model: GlobalModel) -> tuple[float, float]:
    """Return a member's RMSE together and alone; cached, as attacks that are refused end in one model."""
    scenario = members.scenario
    forecaster = _forecaster(members, index).with_model(model)
    (errors,) = backtest([forecaster], scenario.h, scenario.tested).values()
    return errors["together"], errors["alone"]


@lru_cache(maxsize=64)
def _forecaster(members: Members, index: int) -> Forecaster:
    """Return a member's own models, which no attack changes."""
    genesis = members.config.genesis_model()
    return trained(members.panels[index], members.basis, members.scenario.ahead, genesis)
