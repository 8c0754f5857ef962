"""The functions by which a scheme, a kind of update, judges and aggregates updates that validators can read.

`consensus.secure.rules` is the counterpart for updates that secure aggregation hides.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ledgerfed.consensus.copies import Copied
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel

Rank = Callable[[int], Any]
"""Returns the sort key of a member among those that show the same data; the first one counts."""


@dataclass(frozen=True, slots=True)
class OpenRules:
    """A scheme's part in deciding a round.

    The functions take candidates (`consensus.round_input`), which have a `reason` once a gate has rejected
    them. Gates V1 to V4 come before these functions, which run in this order.

    Attributes:
        check_values: takes the configuration, the global model and one candidate. Returns the candidate, with
            a reason if its own values are implausible (gate V5) or show no training (V6).
        copies: takes the round's input, the candidates that have passed, and a `Rank`. Returns by index the
            members that copy another's update, each with the author (V6).
        decision: takes the round's input, all candidates, and the weights of the validators' scores. Returns
            the verdicts after V7 (distance from the other updates) and V8 (scores), with the new model.
        private_scores: each validator scores on its own rows, so close agreement shows collusion.
        leeway: a score within so much of the median never costs its validator reputation; 65536 stands for 1.
        scores_from_updates: each score follows from all the updates that its validator holds, and no rows.
    """

    check_values: Callable[[FederationConfig, GlobalModel, Candidate], Candidate]
    copies: Callable[[RoundInput, Sequence[Candidate], Rank], Mapping[int, Copied]]
    decision: Callable[[RoundInput, Sequence[Candidate], ScorerWeights], Decision]
    private_scores: bool
    leeway: int = 0
    scores_from_updates: bool = False
