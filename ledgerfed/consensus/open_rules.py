"""What a scheme says of open updates; `consensus.secure.rules` is the same for hidden ones.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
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
    """A scheme's gates V5 and V6, and its decision; with `private_scores`, no two validators score alike.

    A score within `leeway` (Q16) of the median never costs its validator reputation.
    With `scores_from_updates`, each score follows from all the updates that its validator holds, and no rows.
    """

    check_values: Callable[[FederationConfig, GlobalModel, Candidate], Candidate]
    copies: Callable[[RoundInput, Sequence[Candidate], Rank], Mapping[int, Copied]]
    decision: Callable[[RoundInput, Sequence[Candidate], ScorerWeights], Decision]
    private_scores: bool
    leeway: int = 0
    scores_from_updates: bool = field(default=False, compare=False)  # released code compares rules
