"""Finds what a PyTorch module's outputs are, and so on which scale and axis an offset belongs.

The first well-known function that the loss calls says it. If that takes probabilities, or if the loss is
written by hand, the range of the outputs says it. A worker imports this, so it needs PyTorch and numpy only.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import Enum, auto
from typing import Any, Final

import torch

Batch = tuple[Any, Any]
"""Outputs and targets."""
_ROUNDING: Final = 0.01


class Link(Enum):
    """What outputs are. Classes exclude one another, and labels do not."""

    VALUES = auto()
    CLASS_LOGITS = auto()
    CLASS_PROBABILITIES = auto()
    CLASS_LOG_PROBABILITIES = auto()
    LABEL_LOGITS = auto()
    LABEL_PROBABILITIES = auto()

    def shift(self, outputs: Any, offsets: Any, axis: int | None) -> Any:
        """Return the outputs of a module whose last bias is greater by `offsets`."""
        precision = torch.finfo(outputs.dtype)
        if self is Link.CLASS_LOG_PROBABILITIES:
            return (outputs + offsets).log_softmax(axis)
        if self is Link.CLASS_PROBABILITIES:
            return (outputs.clamp(min=precision.tiny).log() + offsets).softmax(axis)
        if self is Link.LABEL_PROBABILITIES:
            return (outputs.clamp(precision.tiny, 1 - precision.eps).logit() + offsets).sigmoid()
        return outputs + offsets

    def predict(self, outputs: Any) -> Any:
        """Return probabilities or values for outputs [rows, outputs]."""
        if self in (Link.CLASS_LOGITS, Link.CLASS_LOG_PROBABILITIES):
            return outputs.softmax(1)
        return outputs.sigmoid() if self is Link.LABEL_LOGITS else outputs


_TAKEN_BY: Final = {
    **dict.fromkeys(("mse_loss", "l1_loss", "smooth_l1_loss", "huber_loss", "poisson_nll_loss"), Link.VALUES),
    **dict.fromkeys(("cross_entropy", "softmax", "log_softmax", "multi_margin_loss"), Link.CLASS_LOGITS),
    **dict.fromkeys(("binary_cross_entropy_with_logits", "multilabel_soft_margin_loss"), Link.LABEL_LOGITS),
    **dict.fromkeys(("sigmoid", "log_sigmoid", "softplus", "soft_margin_loss"), Link.LABEL_LOGITS),
}
_TAKING_LOGARITHMS: Final = ("nll_loss", "kl_div")
_WELL_KNOWN: Final = {*_TAKEN_BY, *_TAKING_LOGARITHMS, "binary_cross_entropy", "log"}


def find_link(loss: Callable[[Any, Any], Any], batches: Sequence[Batch], axis: int | None) -> Link:
    """Return what the outputs are; ValueError: they are not what the loss takes."""
    with _CallRecorder() as calls:
        loss(*(part.clone() for part in batches[0]))
    function = next((name for name in calls.names if name in _WELL_KNOWN), "")
    if function in _TAKEN_BY:
        return _TAKEN_BY[function]
    outputs = torch.cat([as_rows(outputs, axis) for outputs, _ in batches])
    if _are_distributions(outputs.exp()):
        return Link.CLASS_LOG_PROBABILITIES
    if _are_distributions(outputs):
        return Link.CLASS_PROBABILITIES
    if function in _TAKING_LOGARITHMS:
        raise ValueError(f"{function} gets no logarithms of probabilities")
    are_probabilities = all(part.min() >= 0 and part.max() <= 1 for batch in batches for part in batch)
    return Link.LABEL_PROBABILITIES if are_probabilities else Link.VALUES


def find_axis(batches: Sequence[Batch]) -> int | None:
    """Return the axis of the classes or channels, the second or the last; None for one offset in all."""
    shape = batches[0][0].shape
    if len(shape) == 1:
        return None
    axes = [axis for axis in (1, -1) if all(outputs.shape[axis] == shape[axis] for outputs, _ in batches)]
    for axis in axes:
        if all(outputs.numel() == shape[axis] * targets.numel() for outputs, targets in batches):
            return axis
    return min(axes, key=lambda axis: shape[axis], default=None)  # there are more positions than channels


def as_rows(tensor: Any, axis: int | None) -> Any:
    """Return a tensor as [rows, outputs], with a row for each pixel or step."""
    return tensor.reshape(-1, 1) if axis is None else tensor.movedim(axis, -1).flatten(0, -2)


def _are_distributions(rows: Any) -> bool:
    return bool(rows.shape[1] > 1 and rows.min() >= 0 and (rows.sum(1) - 1).abs().max() < _ROUNDING)


class _CallRecorder(torch.overrides.TorchFunctionMode):  # type: ignore[misc]  # PyTorch is not type-checked
    """Notes the `names` of PyTorch's functions that this thread calls."""

    def __init__(self) -> None:
        super().__init__()
        self.names: list[str] = []

    def __torch_function__(self, function: Any, _types: Any, args: Any = (), kwargs: Any = None) -> Any:
        self.names.append(getattr(function, "__name__", ""))
        return function(*args, **(kwargs or {}))
