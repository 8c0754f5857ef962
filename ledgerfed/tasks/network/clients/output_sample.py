"""Keeps the outputs of a PyTorch module's evaluation in bounded memory, spread evenly over its batches.

Which outputs are kept depends on their shapes alone, so two models are compared on the same rows.
A worker imports this under the member's interpreter, with or without PyTorch.
"""

from __future__ import annotations

from typing import Any, Final

from ledgerfed.tasks.network.clients.scoring_metrics import spread_rows

MOST_VALUES: Final = 1 << 21
MOST_BATCHES: Final = 512
_THINNED_BATCH: Final = MOST_VALUES // 8
_LARGEST_BATCH: Final = 8 * MOST_VALUES
"""A batch that cannot be thinned is kept alone up to this size, and otherwise nothing is."""


class OutputSample:
    """The kept `batches` of outputs and targets; none if an output is no tensor, or is too large.

    If the loss `is_mean` over rows, a large batch is thinned; that would change the scale of another loss.
    """

    def __init__(self, *, is_mean: bool) -> None:
        self.batches: list[tuple[Any, Any]] = []
        self.is_wrapped = False
        """Whether the outputs came as the `logits` of an object, as Hugging Face's do."""
        self._is_mean, self._is_usable = is_mean, True
        self._seen, self._stride, self._values = 0, 1, 0

    def add(self, outputs: Any, targets: Any, rows: list[int] | None = None) -> None:
        """Offer the next batch, or these `rows` of it."""
        is_due = self._seen % self._stride == 0
        self._seen += 1
        if not is_due or not self._is_usable or not len(targets):
            return
        self.is_wrapped, outputs = hasattr(outputs, "logits"), getattr(outputs, "logits", outputs)
        if not hasattr(outputs, "detach") or outputs.shape[:1] != targets.shape[:1]:
            self.batches, self._is_usable = [], False
            return
        if rows is not None:
            outputs, targets = outputs[rows], targets[rows]
        if self._is_mean and outputs.numel() > _THINNED_BATCH:
            rows = spread_rows(len(outputs), max(1, _THINNED_BATCH // outputs[0].numel())).tolist()
            outputs, targets = outputs[rows], targets[rows]
        if outputs.numel() > _LARGEST_BATCH:
            self.batches, self._is_usable = [], False
            return
        self.batches.append((_copy(outputs), _copy(targets)))
        self._values += outputs.numel()
        while len(self.batches) > MOST_BATCHES or (self._values > MOST_VALUES and len(self.batches) > 1):
            self.batches, self._stride = self.batches[::2], 2 * self._stride
            self._values = sum(kept.numel() for kept, _ in self.batches)


def _copy(tensor: Any) -> Any:
    """Return a copy in at least single precision; a view would keep a larger tensor alive."""
    is_half = tensor.is_floating_point() and tensor.element_size() < 4
    return tensor.detach().float() if is_half else tensor.detach().clone()
