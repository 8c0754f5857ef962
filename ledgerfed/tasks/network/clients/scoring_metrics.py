"""The metrics by which validators tell wrong labels from another event rate.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any, Final, Literal, TypeAlias, get_args

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.network.clients import offsets
from ledgerfed.tasks.network.clients.client_calls import Array, Metrics, as_array
from ledgerfed.tasks.network.clients.learner import AGREEMENT, NULL_LOSS, REFITTED_LOSS

OutputKind: TypeAlias = Literal[
    "logits", "probabilities", "multilabel_logits", "multilabel_probabilities", "values"
]
CROSS_SITE_ROWS: Final = 500
"""On so many rows at most, a client evaluates another site's own model."""
NEGLIGIBLE: Final = 1e-6
"""Below this share of another loss, a loss in single precision is rounding."""
_LEAST_PROBABILITY: Final = 1e-12
_ROUNDING: Final = 0.01
"""How far from 1 the sum of probabilities may be in half precision."""
_LARGEST_OUTPUT: Final = 1e100
"""Larger outputs count as infinite, so that no sum of squares overflows."""


def scoring_metrics(
    outputs: Any, targets: Any, *, kind: OutputKind | None = None, loss: float | None = None
) -> Metrics:
    """Return the metrics that a client's `evaluate` adds, so that the committee can measure an update's harm.

    A client's `evaluate` ends with `return loss, len(y), lf.scoring_metrics(logits, y, kind="logits",
    loss=loss)`.

    Parameters
    ----------
    outputs : array or tensor
        The model's outputs for all evaluated rows, [rows] or [rows, outputs].
    targets : array or tensor
        Class numbers from 0 [rows], or labels or values in the shape of `outputs`.
    kind : str, optional
        What the outputs are: "logits" or "probabilities" of classes (one output stands for class 1),
        "multilabel_logits", "multilabel_probabilities", or the "values" of a regression. It may be left out
        for class numbers with an output for each class, and for a regression on floats.
    loss : float, optional
        The loss that `evaluate` returns. The refitted loss is put on its scale, which matters if it is a
        multiple of the mean cross-entropy or the mean squared error, such as a sum or a half.

    Returns
    -------
    dict
        `refitted_loss` is the mean cross-entropy or squared error after one offset for each output has been
        fitted to these rows; inf if an output is not finite. `agreement` is the correlation of predicted
        probabilities or values with the targets; it is left out if either does not vary. `null_loss` is the
        refitted loss of constant outputs, which is the targets' entropy or variance.

    Raises
    ------
    InvalidValueError
        The arguments do not fit one another, or `kind` is needed.
    """
    outputs, targets = _as_table("outputs", outputs), _as_table("targets", targets)
    if len(outputs) != len(targets):
        raise InvalidValueError(f"{len(outputs)} rows of outputs have {len(targets)} targets; give one each")
    if not np.isfinite(targets).all():
        raise InvalidValueError(f"a target is {targets[~np.isfinite(targets)][0]}; leave such rows out")
    if kind is None:
        kind = _infer_kind(outputs, targets)
    if kind not in get_args(OutputKind):
        raise InvalidValueError(f"kind is {kind!r:.40}; give one of {', '.join(get_args(OutputKind))}")
    is_softmax = kind in ("logits", "probabilities") and outputs.shape[1] > 1
    outputs = outputs.astype(float)
    targets = _encode_targets(targets.astype(float), outputs.shape[1], kind, is_softmax=is_softmax)
    if not (np.abs(outputs) < _LARGEST_OUTPUT).all():
        return {REFITTED_LOSS: math.inf}

    refit: Callable[[Array, Array], float]
    if kind == "values":
        predicted = outputs
        plain, refit = float(np.mean((outputs - targets) ** 2)), offsets.refitted_squared_error
    elif is_softmax:
        outputs = _class_logits(outputs, kind)
        predicted = np.exp(offsets.log_softmax(outputs))
        plain, refit = offsets.softmax_loss(outputs, targets), offsets.refitted_softmax_loss
    else:
        outputs = _label_logits(outputs, kind)
        predicted = offsets.sigmoid(outputs)
        plain, refit = offsets.binary_loss(outputs, targets), offsets.refitted_binary_loss
    refitted, null = min(plain, refit(outputs, targets)), refit(np.zeros_like(outputs), targets)
    own = plain if loss is None else _read_loss(loss)
    if not math.isfinite(own):
        return {REFITTED_LOSS: math.inf}
    scale = max(own, 0) / plain if plain > NEGLIGIBLE * null else 1.0
    return {REFITTED_LOSS: scale * refitted, NULL_LOSS: scale * null, **agreement_metric(predicted, targets)}


def agreement_metric(predicted: Array, targets: Array) -> Metrics:
    """Return the correlation of two tables [rows, outputs] as a metric; nothing if it is undefined."""
    if not targets.size:
        return {}
    if not all(np.isfinite(table).all() and np.ptp(table, axis=0).any() for table in (predicted, targets)):
        return {}
    predicted, targets = predicted - predicted.mean(0), targets - targets.mean(0)
    lengths = np.linalg.norm(predicted) * np.linalg.norm(targets)
    return {AGREEMENT: float(np.clip((predicted * targets).sum() / lengths, -1, 1))} if lengths else {}


def masked_agreement_metric(predicted: Array, targets: Array, is_known: Array) -> Metrics:
    """Return `agreement_metric` of the entries whose target is known."""

    def centre(table: Array) -> Array:
        means = table.sum(0, dtype=float, where=is_known) / is_known.sum(0).clip(1)
        return np.asarray(np.where(is_known, table - means, 0))

    return agreement_metric(centre(predicted), centre(targets)) if np.isfinite(predicted).all() else {}


def spread_rows(count: int, most: int = CROSS_SITE_ROWS) -> Array:
    """Return at most so many of `count` row numbers, always the same, one from each equal stretch."""
    if count <= most:
        return np.arange(count)
    edges = np.arange(most + 1) * count // most
    return np.random.default_rng(0).integers(edges[:-1], edges[1:])  # a fixed stride could hit one class


def _as_table(name: str, given: Any) -> Array:
    remedy = "give numbers as [rows] or [rows, outputs], with all batches joined and a row for each position"
    try:
        array = as_array(given)
    except (ValueError, TypeError, RuntimeError) as error:
        raise InvalidValueError(f"the {name}, a {type(given).__name__}, are no array; {remedy}") from error
    if array.dtype.kind not in "biuf" or array.ndim not in (1, 2) or not array.size:
        raise InvalidValueError(f"the {name} are {array.dtype} {list(array.shape)}; {remedy}")
    return array.reshape(len(array), -1)


def _infer_kind(outputs: Array, targets: Array) -> OutputKind:
    """Return the kind without reading an output, so that a call which works for one model works for all."""
    if outputs.shape != targets.shape:
        return "logits"
    if targets.dtype.kind == "f" and not np.isin(targets, (0, 1)).all() and not _are_distributions(targets):
        return "values"
    kinds = get_args(OutputKind) if outputs.shape[1] > 1 else ("logits", "probabilities", "values")
    raise InvalidValueError(
        f"these targets do not show what the outputs {list(outputs.shape)} are; pass kind= with one of "
        f"{', '.join(map(repr, kinds))}"
    )


def _encode_targets(targets: Array, width: int, kind: OutputKind, *, is_softmax: bool) -> Array:
    """Return the targets with a column for each of `width` outputs."""
    if is_softmax and targets.shape[1] == 1:
        one_hot: Array = targets == np.arange(width)
        if not one_hot.any(1).all():
            raise InvalidValueError(
                f"a target is {targets[~one_hot.any(1)][0, 0]:g}; number the classes from 0 to {width - 1}, "
                "and leave ignored rows out"
            )
        return one_hot.astype(float)
    if targets.shape[1] != width:
        raise InvalidValueError(f"a row has {width} outputs and {targets.shape[1]} targets; give one each")
    if kind != "values" and (targets.min() < 0 or targets.max() > 1):
        raise InvalidValueError(
            f"the targets run from {targets.min():g} to {targets.max():g}; give labels as 0 and 1, or pass "
            "kind='values' for a regression"
        )
    if is_softmax and not _are_distributions(targets):
        raise InvalidValueError(f"a row's targets do not sum to 1; pass kind='multilabel_{kind}'")
    return targets / targets.sum(1, keepdims=True) if is_softmax else targets


def _are_distributions(table: Array) -> bool:
    return bool(table.min() >= 0 and np.abs(table.sum(1) - 1).max() <= _ROUNDING)


def _class_logits(outputs: Array, kind: OutputKind) -> Array:
    if _are_distributions(outputs):
        return np.asarray(np.log(outputs.clip(_LEAST_PROBABILITY)))
    if kind == "probabilities":
        raise InvalidValueError("a row's outputs are no probabilities that sum to 1; pass kind='logits'")
    return outputs


def _label_logits(outputs: Array, kind: OutputKind) -> Array:
    if kind.endswith("logits"):
        return outputs
    if outputs.min() < 0 or outputs.max() > 1:
        raise InvalidValueError(
            f"the outputs run from {outputs.min():g} to {outputs.max():g}, and are no probabilities; pass "
            f"kind={kind.replace('probabilities', 'logits')!r}"
        )
    return np.asarray(np.log(outputs.clip(_LEAST_PROBABILITY) / (1 - outputs).clip(_LEAST_PROBABILITY)))


def _read_loss(loss: object) -> float:
    own = as_array(loss)
    if own.size != 1 or own.dtype.kind not in "iuf" or own.item() < -_ROUNDING:
        shown = f"{own.item()!r:.40}" if own.size == 1 else f"an array {list(own.shape)}"
        raise InvalidValueError(f"loss is {shown}; give the cross-entropy or squared error of these rows")
    return float(own.item())
