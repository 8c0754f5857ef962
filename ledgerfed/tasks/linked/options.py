"""The settings of the task `linked` (`ledgerfed.options`)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.options import setting

EPSILON: Final = 3.0
DELTA: Final = 1e-6


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkedOptions:
    """What the service decides."""

    epsilon: float | None = setting(None, "Each hospital patient's differential privacy budget; default: 3.")
    delta: float | None = setting(
        None, "The chance that epsilon does not hold; at most, and by default, 1e-6."
    )
    id_kind: str = setting(
        "",
        "The kind of id by which patients are linked, such as 'NHS number'; hospitals read it.",
        metavar="TEXT",
    )
    outcome_event: str = setting(
        "", "What an outcome of 1 stands for, such as 'death within 30 days'.", metavar="TEXT"
    )
    no_scores: bool = setting(False, "Hospitals get no scores of their linked patients.")


GROUPS: Final = (LinkedOptions,)
