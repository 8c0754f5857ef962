"""How many rounds the global model needs, and how many bytes a member sends in each.

Rules:
- the global model has converged in the first round from which its error stays within SETTLED of that after
  the last round. A round that is aborted counts, and leaves the model as it was;
- its error is measured on the members' own rows: the one-step RMSE of forecasts, as a geometric mean over
  series, and the mean log loss of risks;
- a forecast federation has no end. With open updates it plays ROUNDS rounds on the same rows, and with hidden
  ones a sum for each batch. A risk federation plays until the protocol declares the fit converged;
- the bytes are those of the payload that a member reveals, counted once. Signatures, scores, the network's
  envelopes and copies to further peers are not counted. A hidden update has none, since a simulation makes
  no shares or proofs.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.data.metrics import log_loss
from ledgerfed.data.regression import model_to_theta
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.training.local import prepare, windows
from ledgerfed.tasks.forecast.simulation.played import Played
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.likelihood import risk_of
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.simulation.federation import RiskFederation

SETTLED: Final = 0.01
ROUNDS: Final = 5


def rounds_to_converge(decided: Sequence[Manifest], errors: Sequence[float]) -> int | None:
    """Return the round in which the certified rounds' errors have settled; None if there are none."""
    if not errors:
        return None
    moving = [place for place, error in enumerate(errors) if abs(error - errors[-1]) > SETTLED * errors[-1]]
    return decided[max(moving, default=-1) + 1].round


def of_forecasts(played: Played) -> dict[str, Any]:
    """Return the `rounds` to converge, the `errors` after each, and each member's mean `bytes` a round."""
    basis, ahead = played.basis, played.ahead
    samples = [prepare(panel, windows(panel, basis, ahead), basis).train.sample() for panel in played.panels]

    def error(model: GlobalModel) -> float:
        squares = [np.mean((y - X @ model_to_theta(model)) ** 2) for X, y in samples]
        return float(np.exp(np.log(squares).mean() / 2))

    return _document(played.decided, [*map(error, played.models)], played.names, played.payload_sizes)


def of_risks(federation: RiskFederation) -> dict[str, Any]:
    """Return what `of_forecasts` returns, of a risk federation."""
    basis, rounds, cohorts = federation.basis, federation.rounds, federation.cohorts.values()
    y, known = np.concatenate([c.y for c in cohorts]), np.concatenate([c.known for c in cohorts])

    def error(model: GlobalModel) -> float:
        shared = in_floats(model)
        rows = (c.rows(basis, completed(c.design, basis, shared.precision)) for c in cohorts)
        return log_loss(
            y[known], np.concatenate([risk_of(own.log_odds(shared.theta)) for own in rows])[known]
        )

    return _document(
        rounds.decided, [*map(error, rounds.models)], [*federation.cohorts], rounds.payload_sizes
    )


def _document(
    decided: Sequence[Manifest], errors: list[float], names: Sequence[str], sizes: Sequence[Mapping[int, int]]
) -> dict[str, Any]:
    sent = {name: [of[index] for of in sizes if index in of] for index, name in enumerate(names)}
    return {
        "rounds": rounds_to_converge(decided, errors),
        "errors": [float(f"{error:.6g}") for error in errors],
        "bytes": {name: float(np.mean(own)) for name, own in sent.items() if own},
    }
