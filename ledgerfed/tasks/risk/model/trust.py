"""A validator's scores of Newton steps; `results.risk.step_scores` has the rules, for auditors too."""

from __future__ import annotations

from functools import lru_cache

from ledgerfed.consensus import RoundInput, pass_gates
from ledgerfed.consensus.newton.scoring import score_inputs
from ledgerfed.results.risk.step_scores import (
    step_scores,
)


@lru_cache(maxsize=2)
def score_steps(given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
    """Return the score of every registry position, Q16; cached, since a simulation's validators all ask."""
    return step_scores(score_inputs(given, pass_gates(given, held)))
