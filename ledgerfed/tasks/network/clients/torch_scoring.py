"""The scoring metrics of a PyTorch module's stored outputs, under the client's own loss.

A worker imports this under the member's interpreter, so it needs PyTorch and numpy only.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import torch

from ledgerfed.tasks.network.clients.client_calls import Array, Metrics, as_array
from ledgerfed.tasks.network.clients.learner import NULL_LOSS, REFITTED_LOSS
from ledgerfed.tasks.network.clients.minimisation import least_loss
from ledgerfed.tasks.network.clients.offsets import (
    refitted_binary_loss,
    refitted_softmax_loss,
    refitted_squared_error,
)
from ledgerfed.tasks.network.clients.scoring_metrics import NEGLIGIBLE, agreement_metric
from ledgerfed.tasks.network.clients.torch_links import Batch, Link, as_rows, find_axis, find_link

Loss = Callable[[Any, Any], Any]


def refit_metrics(loss: Loss, batches: Sequence[Batch], link: Link | None = None) -> Metrics:
    """Return the refitted loss, and the null loss of constant outputs; nothing if there is no minimum."""
    if not all(outputs.max().isfinite() for outputs, _ in batches):  # minus infinity masks a class
        return {REFITTED_LOSS: math.inf}
    axis = find_axis(batches)
    link = link or find_link(loss, batches, axis)
    level = float(batches[0][0].mean()) if link is Link.VALUES else 0.5  # within the domain of the loss
    constant = [(torch.full_like(outputs, level), targets) for outputs, targets in batches]
    null = _least_over_offsets(loss, constant, link, axis)
    if null is not None and link is not Link.VALUES:
        unfitted = loss(link.shift(constant[0][0], 0, axis), constant[0][1]).item()
        if abs(null) <= NEGLIGIBLE * unfitted:  # one class, which an infinite offset fits for any outputs
            return {REFITTED_LOSS: 0.0, NULL_LOSS: 0.0}
    refitted = _least_over_offsets(loss, batches, link, axis)
    if refitted is None:
        return {}
    return {REFITTED_LOSS: refitted} if null is None else {REFITTED_LOSS: refitted, NULL_LOSS: null}


def _least_over_offsets(loss: Loss, batches: Sequence[Batch], link: Link, axis: int | None) -> float | None:
    """Call the loss batch by batch, as for the plain loss: class weights and sums depend on the batches."""
    first = batches[0][0]
    rows, shape = sum(len(targets) for _, targets in batches), [1] * first.ndim
    if axis is not None:
        shape[axis] = first.shape[axis]

    def objective(point: Array) -> tuple[float, Array]:
        offsets = first.new_tensor(point.reshape(shape), requires_grad=True)
        total, gradient = 0.0, torch.zeros_like(offsets)
        for outputs, targets in batches:
            part = loss(link.shift(outputs, offsets, axis), targets)
            total += part.item() * len(targets)
            gradient += torch.autograd.grad(part, offsets)[0] * len(targets)
        return total / rows, _doubles(gradient).ravel() / rows

    with torch.enable_grad():
        return least_loss(objective, math.prod(shape))


def default_refit_metrics(loss: Loss, batches: Sequence[Batch]) -> Metrics:
    """Return `refit_metrics` for `TorchClient`'s default loss; a table of outputs needs no autograd."""
    first, first_targets = batches[0]
    if first.ndim > 2 or any(outputs.shape[1:] != first.shape[1:] for outputs, _ in batches):
        return refit_metrics(loss, batches)
    outputs, targets = _tables(batches, find_axis(batches))
    has_ignored_rows = len(targets) < sum(len(batch[0]) for batch in batches)
    if has_ignored_rows or not np.isfinite(outputs).all():
        return refit_metrics(loss, batches)
    refit: Callable[[Array, Array], float] = refitted_squared_error
    if not first_targets.is_floating_point():
        refit = refitted_binary_loss if outputs.shape[1] == 1 else refitted_softmax_loss
    return {REFITTED_LOSS: refit(outputs, targets), NULL_LOSS: refit(np.zeros_like(outputs), targets)}


def batch_agreement_metric(loss: Loss, batches: Sequence[Batch]) -> Metrics:
    """Return the agreement of predictions and targets, as a metric; nothing if it is undefined."""
    axis = find_axis(batches)
    link = find_link(loss, batches, axis)
    has_class_numbers = batches[0][0].numel() != batches[0][1].numel()
    if has_class_numbers and (link is Link.VALUES or batches[0][1].is_floating_point()):  # such as quantiles
        return {}
    outputs, targets = _tables(batches, axis)
    return agreement_metric(link.predict(torch.from_numpy(outputs)).numpy(), targets)


def _tables(batches: Sequence[Batch], axis: int | None) -> tuple[Array, Array]:
    """Return outputs and targets as [rows, outputs]; classes become one-hot, without the ignored rows."""
    outputs = _doubles(torch.cat([as_rows(outputs, axis) for outputs, _ in batches]))
    if batches[0][0].numel() == batches[0][1].numel():
        parts = [as_rows(targets.reshape(outputs.shape), axis) for outputs, targets in batches]
        return outputs, _doubles(torch.cat(parts))
    classes = _doubles(torch.cat([targets.reshape(-1, 1) for _, targets in batches]))
    one_hot = classes == np.arange(outputs.shape[1])
    return outputs[one_hot.any(1)], one_hot[one_hot.any(1)].astype(float)


def _doubles(tensor: Any) -> Array:
    return as_array(tensor).astype(float)
