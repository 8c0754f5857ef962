"""What a task decides in a round: which values its gates pass, what is a copy, and the next model.

The gates V1-V4, the judgement on scorers and reputation are the same for all tasks. `training.task` is a
member's side of a task.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from ledgerfed.consensus.copies import Copied, Shown
from ledgerfed.consensus.information import decision as forecast
from ledgerfed.consensus.information import gates as forecast_gates
from ledgerfed.consensus.newton import decision as risk
from ledgerfed.consensus.newton import gates as risk_gates
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector import decision as network
from ledgerfed.consensus.vector import gates as network_gates
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.update import Exchange

_Rank = Callable[[int], Any]


@dataclass(frozen=True, slots=True)
class TaskRules:
    """A task's gates V5 and V6, and its decision; with `private_scores`, no two validators score alike.

    A score within `leeway` (Q16) of the median never costs its validator reputation.
    """

    check_values: Callable[[FederationConfig, GlobalModel, Candidate], Candidate]
    copies: Callable[[RoundInput, Sequence[Candidate], _Rank], Mapping[int, Copied]]
    decision: Callable[[RoundInput, Sequence[Candidate], ScorerWeights], Decision]
    private_scores: bool
    leeway: int = 0


def _by_information(
    find: Callable[[RoundInput, Sequence[Shown], Sequence[Shown], _Rank], Mapping[int, Copied]],
    given: RoundInput,
    passed: Sequence[Candidate],
    rank: _Rank,
) -> Mapping[int, Copied]:
    """Return the copies that `find` sees in the information of earlier updates and of those that `passed`."""
    before = [Shown(past.round, past.index, past.information) for past in given.history]
    now = [Shown(given.evidence.round, c.index, c.information) for c in passed if c.information]
    return find(given, before, now, rank)


FORECAST: Final = TaskRules(
    forecast_gates.check_values, partial(_by_information, forecast_gates.copies), forecast.decision, True
)
RISK: Final = TaskRules(
    risk_gates.check_values, partial(_by_information, risk_gates.copies), risk.decision, False
)
NETWORK: Final = TaskRules(
    network_gates.check_values, network_gates.copies, network.decision, False, ONE // 2
)
"""Members may evaluate on one public test set, and then score alike without colluding; or on unlike data,
and then score far apart without lying."""


def task_of(config: FederationConfig) -> TaskRules:
    """Return the rules of a federation's task."""
    return {Exchange.NEWTON: RISK, Exchange.VECTOR: NETWORK}.get(config.exchange, FORECAST)
