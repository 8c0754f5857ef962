"""Turns a validator's losses, of any sign and scale, into scores that validators can compare."""

from __future__ import annotations

from collections.abc import Mapping
from math import isfinite
from statistics import median

from ledgerfed.protocol.score import ONE


def scores_of_losses(before: float, after: Mapping[int, float]) -> dict[int, int]:
    """Return the Q16 score of each update, from the finite loss of the base model and those with each."""
    gains = {index: before - loss for index, loss in after.items() if isfinite(before - loss)}
    usual = median(gains.values()) if gains else 0.0
    unit = max(abs(usual), abs(before))
    scores = {i: (g - usual) / (abs(g - usual) + unit) if g != usual else 0 for i, g in gains.items()}
    return {index: round(ONE * scores.get(index, -1)) for index in after}
