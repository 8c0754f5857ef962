"""One federation under one attack: some rounds of the real decision, then every honest node forecasts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final, cast

import numpy as np

from ledgerfed.errors import RoundAbortedError
from ledgerfed.evaluation.attacks.catalogue import Play
from ledgerfed.evaluation.attacks.hostile import play_rounds
from ledgerfed.exchange import model_to_precision, model_to_theta
from ledgerfed.forecasting.personalisation import shrinkage
from ledgerfed.models import Fitted
from ledgerfed.models.arima import FittedARIMA
from ledgerfed.models.least_squares import Linear
from ledgerfed.models.structural import FittedStructural
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series.arrays import Floats
from ledgerfed.training.local import LocalModel, PreparedSeries
from ledgerfed.training.update import inform
from studies.attack_study.nodes import Federation
from studies.cases.trained import Trained
from studies.personal.no_harm import no_harm

ROUNDS: Final = 5


@dataclass(frozen=True, slots=True)
class Judged:
    """Verdicts on node-rounds by reason, and how many of them carried weight."""

    reasons: Mapping[str, int]
    weighed: int

    @property
    def total(self) -> int:
        """How many node-rounds were judged."""
        return sum(self.reasons.values())

    @property
    def admitted(self) -> int:
        """How many of them were admitted."""
        return self.reasons.get("admitted", 0)


@dataclass(frozen=True, slots=True, eq=False)
class Played:
    """What came of it: test MSE of the honest nodes' forecasters, float64 [honest], standardised; verdicts on
    honest and on hostile updates; how many rounds aborted.
    """

    mse: Floats
    honest: Judged
    hostile: Judged
    aborted: int


def play(
    federation: Federation,
    honest: tuple[int, ...],
    ring: tuple[int, ...] = (),
    attack: Play | None = None,
    rounds: int = ROUNDS,
) -> Played:
    """Return what `rounds` rounds with `ring` in them leave the `honest` nodes with."""
    config = federation.config()
    attacks = attack.players(ring) if attack else {}
    found = play_rounds(config, federation.series, federation.locals_, attacks, rounds)
    certified = [outcome for outcome in found if not isinstance(outcome, RoundAbortedError)]
    model = certified[-1].model if certified else config.genesis_model()
    active: Callable[[int], bool] = attack.attacks_in if attack and not attack.harmless else lambda _: False
    return Played(
        np.array([forecaster_mse(federation, index, model) for index in honest]),
        _judged(certified, honest, lambda _: True),
        _judged(certified, ring, active),
        len(found) - len(certified),
    )


def own_mse(node: Trained) -> float:
    """Return the test MSE of the node's own model."""
    _, y = node.participant.answers
    return float(np.mean((y - node.ahead) ** 2))


def forecaster_mse(federation: Federation, index: int, model: GlobalModel) -> float:
    """Return the test MSE of a node's no-harm forecaster on a global model; of its own model on none."""
    node, prepared, local = federation.nodes[index], federation.series[index], federation.locals_[index]
    X, y = node.participant.answers
    if not model.contributors:
        return own_mse(node)
    personal, share = _proven(prepared, local, model)
    return float(np.mean((y - share * node.ahead - (1 - share) * X @ personal) ** 2))


def _proven(prepared: PreparedSeries, local: LocalModel, model: GlobalModel) -> tuple[Floats, float]:
    """Return the personal coefficients and the weight of the native model beside them."""
    theta, mean_precision = model_to_theta(model), model_to_precision(model) / model.contributors
    own = inform(prepared, local, model)
    X, y = prepared.holdout.sample()
    view = shrinkage(own, theta, mean_precision)
    native = local.fitted.one_step(prepared.holdout)[prepared.holdout.rows]
    used, rows = _numbers(local.fitted), len(prepared.train.sample()[1])
    share = no_harm(y - X @ view.personal(), y - native, rows, used)
    return view.personal(view.predictive(X, y)), share


def _numbers(fitted: Fitted) -> int:
    """Return how many numbers describe a fitted model, those of its order and structure included."""
    if isinstance(fitted, FittedARIMA):
        return 9 + len(fitted.ar) + len(fitted.ma) + len(fitted.seasonal_ma)
    if isinstance(fitted, FittedStructural):
        return 2 + len(fitted.variances)
    return len(cast(Linear, fitted).parameters)


def _judged(outcomes: list[Outcome], nodes: tuple[int, ...], counts: Callable[[int], bool]) -> Judged:
    asked = frozenset(nodes)
    verdicts = [v for o in outcomes if counts(o.round) for v in o.verdicts if v.index in asked]
    reasons = Counter(v.reason.value for v in verdicts)
    return Judged(dict(sorted(reasons.items())), sum(v.weight > 0 for v in verdicts))
