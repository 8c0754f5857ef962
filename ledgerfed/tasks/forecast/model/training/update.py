"""Makes a member's update from a prepared series and its local model, without side effects."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.consensus import PastUpdate
from ledgerfed.data.regression import (
    Information,
    family_tag,
    information,
    model_to_theta,
    noise_about,
    quantise,
    short_term,
)
from ledgerfed.data.regression.distillation import missed_share
from ledgerfed.data.regression.information import RIDGE, exact_noise
from ledgerfed.data.regression.own_error import apart_from_base, with_own_error
from ledgerfed.data.regression.quantise import bits_needed
from ledgerfed.data.regression.random_effects import (
    age_weights,
    claimed,
    with_least_noise,
    with_least_residual,
    with_misfit_as_noise,
)
from ledgerfed.data.series.drift import errors_grew
from ledgerfed.data.series.frequency import DAY
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ONE
from ledgerfed.released import keep_released
from ledgerfed.tasks.forecast.families.state_space import restarts
from ledgerfed.tasks.forecast.model.training.discount import discounted, last_fits
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries

FORGET: Final = 0.99
"""The factor by which a row's weight falls per day of age, once a drift is known."""
MOST_FOREIGN: Final = 4.0
"""In `inform`, the noise of a series that the base model fits badly is at most so many times its own, so that
its rows still count when it personalises that model. An update states the whole of it."""


def notices_drift(prepared: PreparedSeries, base: GlobalModel) -> bool:
    """Return whether the base model's one-step errors grew on the node's rows, from the holdout on.

    Always false with the genesis model. In data of separate stays or batches only the last one is tested: a
    different patient is no drift.
    """
    if not base.contributors:
        return False
    stop, gap = len(prepared.train.rows), prepared.whole.basis.reach
    first = int(np.flatnonzero(restarts(prepared.whole.y[:stop], gap))[-1])
    start = max(first, int(np.argmax(prepared.holdout.rows)))
    rows = prepared.whole.rows[start:stop]
    X, y = prepared.whole.X[start:stop][rows], prepared.whole.y[start:stop][rows]
    return errors_grew(y - X @ model_to_theta(base))


def inform(
    prepared: PreparedSeries, local: LocalModel, base: GlobalModel, *, forgets: bool = False
) -> Information:
    """Return the information about the shared coefficients in the training rows and the local model.

    With `forgets`, rows weigh FORGET^(age in days), unless too little weight would remain for gate V5.

    Once there is a base model, families with exact statistics measure their noise about it (feasible
    generalised least squares), up to MOST_FOREIGN times their own. A projected native model keeps the noise
    about its own fit, which is its real error.
    """
    X, y = prepared.train.sample()
    weight = local.family.exchange_weight
    s2 = None
    if base.contributors and weight == 1:
        most = MOST_FOREIGN * exact_noise(X, y)
        s2 = min(noise_about(X, y, model_to_theta(base)), most)
    weights = age_weights(prepared.train.rows, FORGET ** (prepared.train.basis.period / DAY))
    forgets = forgets and weights.sum() >= SAMPLES_PER_COLUMN * X.shape[1]
    ridge = short_term.RIDGE if prepared.train.basis.units else RIDGE
    return information(X, y, local.predictions, weight, s2, ridge, weights if forgets else None)


def make_update(
    prepared: PreparedSeries,
    local: LocalModel,
    base: GlobalModel,
    drift: bool = False,
    *,
    forgets: bool = False,
    history: Sequence[PastUpdate] = (),
) -> Update:
    """Return the update of one series in integers, relative to the base model.

    It is information on the basis, scaled to what concerns the shared coefficients
    (`data.regression.random_effects`). A member sends the sum over its series. `drift`: the node's detector
    fired; for `forgets` see `inform`, and for `history` `forecast.model.training.discount`.
    InvalidValueError: a value does not fit its integers.
    """
    local, exact = _corrected(prepared, local)
    whole = inform(prepared, local, base, forgets=forgets)
    theta = model_to_theta(base)
    whole = with_misfit_as_noise(whole, theta) if base.contributors else with_least_noise(whole)
    sent = apart_from_base(with_own_error(claimed(whole, theta), prepared.train, exact), theta)
    if prepared.train.basis.observed:
        seed = keccak(base.hash() + prepared.train.sample()[1].astype("<f2").tobytes())
        sent = discounted(sent, whole.n, theta, last_fits(history), np.random.default_rng(list(seed)))
    return quantise(
        with_least_residual(sent),
        schema=prepared.train.basis.basis_id,
        base_model=base.hash(),
        family=family_tag(local.family.name),
        bits=bits_needed(sent),
        drift=drift,
    )


def _corrected(prepared: PreparedSeries, local: LocalModel) -> tuple[LocalModel, float]:
    """Return the model with the predictions that an update distils, and the weight of the targets in it."""
    weight = local.family.exchange_weight
    if weight == 1:
        return local, weight
    X, y = prepared.train.sample()
    errors = y - local.predictions
    added = missed_share(X, errors)
    return replace(local, predictions=local.predictions + added * errors), weight + (1 - weight) * added


@dataclass(frozen=True, slots=True, eq=False)
class TrainingContext:
    """Everything that the update of one series may be made from; the node sends the sum over its series.

    `history` holds the updates that nodes published in earlier rounds. `drift`: the node's detectors fired;
    `forgets`: because of this or the federation's drift, old rows count for less.
    """

    prepared: PreparedSeries
    local: LocalModel
    base: GlobalModel
    round: int
    index: int
    history: tuple[PastUpdate, ...]
    drift: bool = False
    forgets: bool = False


def training_contexts(
    fits: Sequence[tuple[PreparedSeries, LocalModel]],
    base: GlobalModel,
    round_number: int,
    index: int,
    history: tuple[PastUpdate, ...],
    *,
    drift_share: int,
    declared: bool,
) -> list[TrainingContext]:
    """Return the context of each series of the member `index`, with drift and forgetting decided.

    The member reports a drift if at least `drift_share` (in units of 1/ONE) of its series notice one: the
    share of members that declares a drift of the federation. A series forgets if it notices a drift, if the
    member reports one, or if the last round has `declared` one.
    """
    alarms = [notices_drift(prepared, base) for prepared, _ in fits]
    drift = any(alarms) and sum(alarms) * ONE >= drift_share * len(alarms)
    return [
        TrainingContext(
            prepared,
            local,
            base,
            round=round_number,
            index=index,
            history=history,
            drift=drift,
            forgets=alarm or drift or declared,
        )
        for (prepared, local), alarm in zip(fits, alarms, strict=True)
    ]


UpdateMaker = Callable[[TrainingContext], Update]
"""How a node turns a series and its local model into an update; an honest node uses `honest_update`."""


def honest_update(context: TrainingContext) -> Update:
    """Return the update of an honest node."""
    return make_update(
        context.prepared,
        context.local,
        context.base,
        drift=context.drift,
        forgets=context.forgets,
        history=context.history,
    )


keep_released(__name__)
