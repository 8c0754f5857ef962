"""Losses before and after one offset for each output is fitted to the targets.

The fit is a linear, logistic or multinomial regression on an intercept, with the outputs as its offset term
(recalibration in the large). Arrays are finite
float64 [rows, outputs]; the targets of logits are one-hot, or probabilities.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.tasks.network.clients.client_calls import Array

_SATURATED: Final = 40.0
"""The difference of two logits from which float64 rounds a probability to 1."""
_COOLING: Final = 4.0
_BISECTIONS: Final = 40
_MOST_STEPS: Final = 100
_MOST_HALVINGS: Final = 30
_MOST_NEWTON_CLASSES: Final = 256
"""With more classes, Newton's step costs more than the steps of iterative scaling that it saves."""
_TOLERANCE: Final = 1e-10


def sigmoid(logits: Array) -> Array:
    """Return the probability of each independent label."""
    return np.asarray((1 + np.tanh(logits / 2)) / 2)


def log_softmax(logits: Array) -> Array:
    """Return the logarithm of each class's probability."""
    centred = logits - logits.max(1, keepdims=True)
    return np.asarray(centred - np.log(np.exp(centred).sum(1, keepdims=True)))


def binary_loss(logits: Array, targets: Array) -> float:
    """Return the binary cross-entropy, as a mean over rows and labels."""
    return float(np.mean(targets * np.logaddexp(0, -logits) + (1 - targets) * np.logaddexp(0, logits)))


def softmax_loss(logits: Array, targets: Array) -> float:
    """Return the cross-entropy, as a mean over rows."""
    return abs(float((targets * log_softmax(logits)).sum())) / len(targets)


def refitted_squared_error(values: Array, targets: Array) -> float:
    """Return the least mean squared error, which is the variance of the errors."""
    errors = values - targets
    return float((errors - errors[0]).var(0).mean())  # equal errors give exactly 0


def refitted_binary_loss(logits: Array, targets: Array) -> float:
    """Return the least `binary_loss`, at which each label's mean probability is its frequency."""
    frequencies = targets.mean(0)
    # Bisecting the inverse hyperbolic sine gives the same relative precision at every size of the logits.
    high = np.arcsinh(2 * np.abs(logits).max(0) + _SATURATED)
    low = -high
    for _ in range(_BISECTIONS):
        middle = (low + high) / 2
        is_low = sigmoid(logits + np.sinh(middle)).mean(0) < frequencies
        low, high = np.where(is_low, middle, low), np.where(is_low, high, middle)
    varies = (frequencies > 0) & (frequencies < 1)  # an infinite offset fits any other label without loss
    if not varies.any():
        return 0.0
    return binary_loss((logits + np.sinh(high))[:, varies], targets[:, varies]) * float(varies.mean())


def refitted_softmax_loss(logits: Array, targets: Array) -> float:
    """Return the least `softmax_loss`; the offset of a class without a row is minus infinity."""
    is_present = targets.any(0)
    logits, targets = logits[:, is_present], targets[:, is_present]
    # Saturated probabilities have no curvature, so large logits are fitted at falling temperatures.
    temperature = float(np.ptp(logits, axis=1).max()) / _SATURATED
    offsets = np.zeros(logits.shape[1])
    while temperature > 1:
        offsets = temperature * _fit_offsets(logits / temperature, targets, offsets / temperature)
        temperature /= _COOLING
    return softmax_loss(logits + _fit_offsets(logits, targets, offsets), targets)


def _fit_offsets(logits: Array, targets: Array, offsets: Array) -> Array:
    """Improve offsets by iterative scaling (Darroch and Ratcliff, 1972) and Newton's method, in turns."""
    frequencies, previous = targets.mean(0), np.inf
    for _ in range(_MOST_STEPS):
        predicted = np.exp(log_softmax(logits + offsets)).mean(0)
        offsets = offsets + np.log(frequencies / predicted.clip(np.finfo(float).tiny))
        offsets -= offsets.mean()
        loss = softmax_loss(logits + offsets, targets)
        if previous - loss <= _TOLERANCE * max(1, loss):
            break
        previous = loss
        if len(offsets) <= _MOST_NEWTON_CLASSES:
            offsets = offsets + _newton_step(logits + offsets, targets, loss)
    return offsets


def _newton_step(logits: Array, targets: Array, loss: float) -> Array:
    """Return Newton's step for the offsets, halved until it does not raise the `loss`."""
    probabilities = np.exp(log_softmax(logits))
    predicted = probabilities.mean(0)
    hessian = np.diag(predicted + _TOLERANCE) - probabilities.T @ probabilities / len(logits)
    step: Array = np.linalg.solve(hessian, targets.mean(0) - predicted)
    step /= max(1, np.abs(step).max() / _SATURATED)
    for _ in range(_MOST_HALVINGS):
        if softmax_loss(logits + step, targets) <= loss * (1 + _TOLERANCE):
            return step
        step /= 2
    return np.zeros_like(step)
