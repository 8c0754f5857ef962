"""The rules under which nodes no longer train, and what members do instead.

Rules:
- a risk model or statistics, validations too, from before rules 10 gets no further update and no approval.
  Today's code reads a site's rows otherwise, so its later sums would not fit its earlier ones;
- all that it has certified stays: its results, its evidence and the replay of its rounds.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.protocol.task import RISK, STATISTICS
from ledgerfed.protocol.versions import RULES_10

OLDEST_TRAINED: Final = RULES_10.version
RETIRED: Final = f"is from before rules {OLDEST_TRAINED} (ledgerfed 0.3.0), and is no longer trained"
"""What messages say of such a study, federation or plan."""


def is_retired(task: str, rules: int | None) -> bool:
    """Return whether nodes refuse to train a task under these rules; None stands for rules before 9."""
    return task in (RISK, STATISTICS) and (rules is None or rules < OLDEST_TRAINED)


def refusal_of_study(name: str) -> str:
    """Return the line that refuses a retired study, with the way on."""
    return f"{name!r} {RETIRED}; `ledgerfed study propose NAME --from {name}` proposes its successor"


def refusal_of_federation(name: str) -> str:
    """Return the line that refuses a retired federation, with the way on.

    A study among the same members keeps each site's withdrawals and its record of patients; a new directory
    would not.
    """
    command = f"ledgerfed study propose NAME TABLE --from {name}"
    return f"{name!r} {RETIRED}; `{command}` proposes its successor to the same members, as a study"
