"""The scheme `information`: checks and aggregates the sufficient statistics of a forecast's regression.

A member regresses its series on their lags and other agreed columns, and sends the result in square-root
information form: a triangular R and a vector z with R'R = X'X / s2 and R'z = X'y / s2, where s2 is its noise
variance. Information adds up, so the global model is the solution of the weighted sum.

- `gates.py` checks plausibility (gate V5, with `claims.py` and `stability.py`) and finds copies (V6).
- `decision.py` compares the updates with each other (V7) and with their scores (V8, with `regret.py`), and
  makes the model.
- `sums.py` makes the model under secure aggregation, where nobody sees a single update.

The retired scheme `predictions` has the same gates and decision, on a model's predictions for agreed inputs.
"""

from functools import partial
from typing import Final

from ledgerfed.consensus.contributions import copies_by_information
from ledgerfed.consensus.information import decision, gates
from ledgerfed.consensus.information.sums import LEAST_SQUARES
from ledgerfed.consensus.open_rules import OpenRules
from ledgerfed.consensus.secure.rules import BatchStart, SumRules

OPEN: Final = OpenRules(
    check_values=gates.check_values,
    copies=partial(copies_by_information, gates.copies),
    decision=decision.decision,
    private_scores=True,
)
"""What `decide` calls for open updates. Each validator scores them on hold-out rows of its own."""


def sum_rules(before: BatchStart) -> SumRules:
    """Return the rules of the next secure sum; all sums have the same."""
    del before
    return LEAST_SQUARES
