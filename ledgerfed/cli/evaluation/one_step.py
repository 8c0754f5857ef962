"""One-step errors of single models on the demonstration's test window, for `demo --json`.

Rules:
- `local` is a node's own model family, `global` the shared model as it is, `personal` the shared model
  adapted to the node's rows, and `centralized` least squares on the training rows of all honest nodes;
- all are fitted on the training window, and their RMSE is divided by that of the seasonal naive forecast.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis, model_to_theta
from ledgerfed.data.series import Panel, Split, Window
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.personalisation import personalise
from ledgerfed.tasks.forecast.model.training.local import LocalModel, fit_local, prepare
from ledgerfed.tasks.forecast.model.training.update import inform
from ledgerfed.tasks.forecast.simulation.nodes import Member

ONE_STEP_MODELS: Final = ("local", "global", "personal", "centralized")


def one_step_errors(
    members: Sequence[Member],
    model: GlobalModel,
    basis: Basis,
    windows: Callable[[Panel], Split],
    lag: int,
    fitted: Sequence[LocalModel] = (),
) -> dict[Member, dict[str, float]]:
    """Return each member's RMSE by model, relative to the naive forecast, which repeats `lag` rows before.

    `fitted` are the members' own models, if their nodes have them: fitting them again takes seconds.
    Before the first certified round, `personal` comes from the member's own rows.
    """
    series = {member: prepare(member.panel, windows(member.panel), basis) for member in members}
    samples = [prepared.train.sample() for member, prepared in series.items() if member.attack is None]
    X, y = (np.concatenate(parts) for parts in zip(*samples, strict=True))
    centralized = np.linalg.lstsq(X, y)[0]
    fitted = fitted or [
        fit_local(prepared, load_family(member.family)) for member, prepared in series.items()
    ]
    found = {}
    for (member, prepared), local in zip(series.items(), fitted, strict=True):
        split = windows(member.panel)
        personal = (
            personalise(prepared, local, model)
            if model.contributors
            else inform(prepared, local, model).theta()
        )
        test = prepared.whole.within(split.test)
        warm = prepared.whole.within(Window(split.train.start, split.test.stop))  # a filter needs its past
        forecasts = {
            "local": local.fitted.one_step(warm),
            "global": test.X @ model_to_theta(model),
            "personal": test.X @ personal,
            "centralized": test.X @ centralized,
        }
        naive = np.linalg.norm((test.y - _naive(test.y, lag, basis.hold))[test.rows])
        found[member] = {
            name: float(np.linalg.norm((test.y - forecast)[test.rows]) / naive)
            for name, forecast in forecasts.items()
        }
    return found


def _naive(y: Floats, lag: int, hold: int) -> Floats:
    """Return the value `lag` rows before each row; a missing one is the last of the `hold` rows before it."""
    place = np.arange(len(y))
    latest = np.maximum.accumulate(np.where(np.isnan(y), -1, place))
    held = np.where((latest >= 0) & (place - latest <= hold), y[latest], np.nan)
    return np.concatenate([np.full(lag, np.nan), held[:-lag]])
