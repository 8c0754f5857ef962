"""The released functions that forecast one series from given fits, or a short one, on today's forecaster."""

from __future__ import annotations

from dataclasses import dataclass
from math import sqrt
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.design import Design
from ledgerfed.data.regression.features import lagged_columns
from ledgerfed.data.regression.imputation import bridged_design
from ledgerfed.data.series import Panel, Standardisation
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.families import Fitted
from ledgerfed.tasks.forecast.families.least_squares import Linear
from ledgerfed.tasks.forecast.model.autoregression import coefficients
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, trained
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, windows

UNITS: Final = 2
CLEARLY: Final = 1.5
BY_SEASON: Final = "its own rows give no model yet; the forecast is the last season again"


@dataclass(frozen=True, slots=True, eq=False)
class Outlook:
    """Forecasts of the next rows, float64 [steps], and past errors, [steps, T], in the units of `scale`."""

    mean: Floats
    alone: Floats
    missed: Floats
    scale: Standardisation
    rests: str = ""


def as_if_unseen(errors: Floats, fitted: float) -> Floats:
    """Return a model's errors on fitted rows, enlarged to the size expected on new rows.

    With `fitted` parameters per row, the mean squared error is about (1 + fitted) / (1 - fitted) times as
    large on new rows (Akaike's final prediction error, `fpe` in statsmodels).
    Raises:
        InvalidValueError: there are at least as many parameters as rows.
    """
    if fitted >= 1:
        raise InvalidValueError(
            f"{fitted:g} numbers fitted for each row leave no errors to estimate a prediction interval from"
        )
    return np.asarray(errors * sqrt((1 + fitted) / (1 - fitted)))


def outlook(panel: Panel, basis: Basis, model: GlobalModel, steps: int) -> Outlook:
    """Return the forecast of a panel's last `steps` rows, which have no values yet."""
    member = trained(panel, basis, steps, model)
    together, alone = member.forecasts(steps)
    mean, own = (member.standard(found.paths[:, -steps:].diagonal()) for found in (together, alone))
    missed = np.pad(member.errors(together), ((0, 0), (0, steps)), constant_values=np.nan)
    return Outlook(mean, own, missed, member.view.scale, together.rests)


def forecaster(
    panel: Panel, prepared: PreparedSeries, local: LocalModel, ahead: int, model: GlobalModel
) -> Forecaster:
    """Return a member's models, with the family of `local` as its own."""
    return trained(panel, prepared.whole.basis, ahead, model, local.family.name)


def on_lags(panel: Panel, prepared: PreparedSeries, ahead: int) -> tuple[Design, Fitted]:
    """Return a member's rows as lags, and its own autoregression without the last `ahead` rows."""
    train = windows(panel, prepared.whole.basis, ahead).train
    basis = lagged_columns(prepared.whole.basis, int((~np.isnan(panel.target[train.rows])).sum()))
    rows = bridged_design(panel, basis, prepared.scale)
    return rows, Linear(tuple(range(basis.width)), tuple(coefficients(rows.within(train)).tolist()))
