"""Gives a strategy the certified model as its aggregate, and refuses one that would aggregate otherwise.

A subclass may override the aggregation to log or to save. It is refused unless it passes every update, with
its weight, to Flower's method, and returns that method's model.
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Sequence
from typing import Any, Final
from unittest.mock import patch

import numpy as np

from ledgerfed.tasks.network.clients.flower.dialects import FIRST_NODE, TRAIN, MessageApi, Reply
from ledgerfed.tasks.network.clients.flower.records import array_record, copied, is_same_model
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.strategies import SUPPORTED, flowers_class

_PROBES: Final = ((0.01, 10), (0.02, 20), (0.03, 30), (0.04, 40), (100.0, 1000))
"""How far each update of the trial moves all weights, and its examples; the last is an outlier."""
_log = logging.getLogger("ledgerfed.neural")


def overrides_aggregation(api: MessageApi, strategy: Any) -> bool:
    """Return whether the app has a method of its own that aggregates training."""
    name = api.aggregate[TRAIN]
    return getattr(type(strategy), name) is not getattr(flowers_class(strategy), name)


def aggregate(api: MessageApi, strategy: Any, step: int, replies: Sequence[Reply], model: Any) -> Any:
    """Return the result of the strategy's method for these replies; RefusedAppError: it is not `model`."""
    name, answers = api.aggregate[TRAIN], api.answers(TRAIN, step, replies)
    given = [(copied(update), weight) for update, weight in api.updates(strategy, answers[0])]
    passed = []

    def certified(self: Any, server_round: int, *others: Any, **named: Any) -> Any:
        del server_round
        heard = list(others[0] if others else named.get("replies", named.get("results", ())))
        passed.append(api.updates(self, heard))
        return api.aggregated(self, model, heard)

    with patch.object(flowers_class(strategy), name, certified):
        result = getattr(type(strategy), name)(strategy, step, *answers)
    if not passed:
        raise refusal(strategy, name, "combines the updates itself")
    if not all(_are_same_updates(given, one) for one in passed):
        raise refusal(strategy, name, "drops, changes or reweights updates")
    if result[0] is None or not is_same_model(api.as_record(result[0]), model):
        raise refusal(strategy, name, "changes the aggregate")
    return result


def try_aggregation(api: MessageApi, strategy: Any, first: Any) -> None:
    """Raise RefusedAppError if a copy of the strategy aggregates generated updates otherwise, as round 0."""

    def moved(by: float) -> Any:
        arrays = (one + by if one.dtype.kind == "f" else one for one in first.to_numpy_ndarrays())
        return array_record(list(first), [np.asarray(one) for one in arrays])

    replies = [
        (node, api.trained(strategy, moved(by), examples))
        for node, (by, examples) in enumerate(_PROBES, FIRST_NODE)
    ]
    try:
        aggregate(api, copy.deepcopy(strategy), 0, replies, moved(0.001))
    except RefusedAppError:
        raise
    except Exception:  # noqa: BLE001 - it needs real replies, and every round checks it with those
        _log.info("the strategy's aggregation cannot be tried before the first round", exc_info=True)


def refusal(strategy: Any, method: str, what: str) -> RefusedAppError:
    """Return the error for a strategy whose `method` would give another model than the rule does."""
    return RefusedAppError(
        f"the app's {type(strategy).__name__}.{method} {what}, and members certify only what their rule "
        f"gives; leave the model to {SUPPORTED}"
    )


def _are_same_updates(given: Sequence[tuple[Any, Any]], passed: Sequence[tuple[Any, Any]]) -> bool:
    left = list(passed)
    for model, weight in given:
        same = (at for at, one in enumerate(left) if one[1] == weight and is_same_model(one[0], model))
        if (at := next(same, None)) is None:
            return False
        del left[at]
    return not left
