"""The noise of a reply: discrete Gaussians (Canonne, Kamath and Steinke 2020), drawn by OpenDP.

A plan's epsilon and delta give a budget of zero-concentrated differential privacy (zCDP), of which each
statistic gets a share. One patient moves a statistic by RADIUS at most, and does not move all four:
- an added patient with the event moves `with_event`, `events` and `patients`: shares of 1 together;
- an added patient without it moves `without_event` and `patients`: 0.3;
- a changed outcome moves `with_event`, `without_event` and `events`: 1.
"""

from __future__ import annotations

from math import sqrt
from typing import Final

from ledgerfed.consensus.intersection.layout import RADIUS
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.noise import CLIP
from ledgerfed.tasks.linked.model.totals import NoiseLevels
from ledgerfed.tasks.risk.model.secure.noise import gaussian, noise_terms

SHARES: Final = {"with_event": 0.75, "without_event": 0.15, "events": 0.10, "patients": 0.15}
"""Events are the rarer outcome, so the noise on their total costs the most accuracy."""


def require_noise(plan: MessagePlan) -> None:
    """Check that this machine can draw the plan's noise; raises what `noise_levels` raises."""
    noise_levels(plan)


def noise_levels(plan: MessagePlan) -> NoiseLevels:
    """Return the standard deviations that give the plan's epsilon and delta, in units of RADIUS.

    Raises:
        InvalidValueError: the plan declares no epsilon, or a value out of range.
        ConfigurationError: OpenDP is not installed.
    """
    if plan.epsilon is None or plan.delta is None:
        raise InvalidValueError(
            "the plan declares no epsilon, and a reply needs noise; propose with --epsilon"
        )
    whole_budget = noise_terms(float(plan.epsilon), float(plan.delta)).scale / CLIP
    return NoiseLevels(**{statistic: whole_budget / sqrt(share) for statistic, share in SHARES.items()})


def draw_noise(level: float, count: int) -> list[int]:
    """Return integers with a standard deviation of RADIUS times the `level`, from the system's generator."""
    noise: list[int] = gaussian(RADIUS * level)([0] * count)
    return noise
