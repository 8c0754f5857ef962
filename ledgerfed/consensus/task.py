"""What a task decides in a round: which values its gates pass, what is a copy, and the next model.

The gates V1-V4, the judgement on scorers and reputation are the same for all tasks. `training.task` is a
member's side of a task.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.consensus import forecast, forecast_gates, risk, risk_gates
from ledgerfed.consensus.copies import Copied, Shown
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel


@dataclass(frozen=True, slots=True)
class TaskRules:
    """A task's gates V5 and V6, and its decision; with `private_scores`, validators score on own rows."""

    check_values: Callable[[FederationConfig, GlobalModel, Candidate], Candidate]
    copies: Callable[
        [RoundInput, Sequence[Shown], Sequence[Shown], Callable[[int], Any]], Mapping[int, Copied]
    ]
    decision: Callable[[RoundInput, Sequence[Candidate], ScorerWeights], Decision]
    private_scores: bool


FORECAST: Final = TaskRules(forecast_gates.check_values, forecast_gates.copies, forecast.decision, True)
RISK: Final = TaskRules(risk_gates.check_values, risk_gates.copies, risk.decision, False)


def task_of(config: FederationConfig) -> TaskRules:
    """Return the rules of a federation's task."""
    return FORECAST if config.risk is None else RISK
