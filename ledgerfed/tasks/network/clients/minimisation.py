"""L-BFGS with a weak Wolfe line search, which also works at kinks such as those of the absolute error.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import numpy as np

from ledgerfed.tasks.network.clients.client_calls import Array

Objective = Callable[[Array], tuple[float, Array]]
"""The loss at a point, and its gradient."""
_MOST_STEPS: Final = 40
_MOST_TRIALS: Final = 30
_PRECISION: Final = 2e-7
"""The share of a loss below which single precision shows no gain."""
_FIRST_GAIN: Final = 0.1
"""The first step aims at this share of the loss, so that no unit of the loss or the point matters."""
_ARMIJO, _CURVATURE = 1e-4, 0.7
_STILL_FALLING: Final = 0.01
"""A loss that falls by this share of its whole gain at twice the distance has no minimum nearby."""


def least_loss(objective: Objective, size: int) -> float | None:
    """Return the minimum over `size` values that start at 0; None if the search finds none."""
    point = np.zeros(size)
    first, gradient = objective(point)
    if not np.isfinite(first) or not np.isfinite(gradient).all():
        return None
    loss, history = first, list[tuple[Array, Array]]()
    for _ in range(_MOST_STEPS):
        if not gradient.any() or abs(loss) <= _PRECISION**2 * abs(first):
            break
        reached = _search_line(objective, point, loss, gradient, _direction(loss, gradient, history))
        if reached is None:
            break
        step, loss, new_gradient = reached
        if step @ (new_gradient - gradient) > 0:
            history.append((step, new_gradient - gradient))
        point, gradient = point + step, new_gradient
    further = objective(2 * point)[0]
    is_unbounded = loss - further > _STILL_FALLING * max(first - loss, abs(first))
    return None if is_unbounded or loss < -abs(first) / _PRECISION else loss


def _direction(loss: float, gradient: Array, history: Sequence[tuple[Array, Array]]) -> Array:
    """Return the quasi-Newton step, from the earlier steps and the changes of the gradient."""
    direction, weights = -gradient, []
    if not history:
        return direction * float(_FIRST_GAIN * abs(loss) / (gradient @ gradient))
    for step, change in reversed(history):
        weights.append(step @ direction / (step @ change))
        direction -= weights[-1] * change
    step, change = history[-1]
    direction *= step @ change / (change @ change)
    for step, change in history:
        direction += (weights.pop() - change @ direction / (step @ change)) * step
    return direction


def _search_line(
    objective: Objective, point: Array, loss: float, gradient: Array, direction: Array
) -> tuple[Array, float, Array] | None:
    """Return a step that lowers the loss, with the loss and the gradient after it; None if there is none."""
    slope, reached = gradient @ direction, None
    short, length, long = 0.0, 1.0, np.inf
    for _ in range(_MOST_TRIALS):
        if -slope * (length - short) <= _PRECISION * abs(loss):
            break
        new_loss, new_gradient = objective(point + length * direction)
        if -np.inf < new_loss < loss + _ARMIJO * length * slope and np.isfinite(new_gradient).all():
            short, reached = length, (length * direction, new_loss, new_gradient)
            if new_gradient @ direction >= _CURVATURE * slope:
                break
        else:
            long = length
        length = min(2 * length, (short + long) / 2)
    return reached
