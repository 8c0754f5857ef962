"""The analysis `validate` of a statistics plan: how well predicted risks fit the outcomes."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import Annotated, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record, Sparse

VALIDATE: Final = "validate"
MAX_THRESHOLDS: Final = 32
LONGEST_HORIZON: Final = 10**15
"""In millionths; a JSON number holds it exactly."""


@dataclass(frozen=True, slots=True)
class Validation(Sparse):
    """Discrimination, calibration and net benefit of the column `risk` for the binary column `outcome`.

    Attributes:
        thresholds: the risks of the decision curve, in millionths and ascending.
        against: an existing score to compare with; a higher value means a higher risk.
        by: the column whose levels are the subgroups.
        trained: a binary column that marks the patients who were in the model's training.
        time: the time of the event, or the end of follow-up.
        horizon: the time that the risk refers to, in millionths.
        competing: a binary column for another event at `time`, which rules the outcome out.
        since_entry: when a row's risk was predicted; censoring is estimated apart by it.
        subset: the filters that a row must pass.
    """

    name: str
    outcome: str
    risk: str
    thresholds: tuple[Annotated[int, 1, 999_999], ...]
    against: str | None = None
    by: str | None = None
    trained: str | None = None
    time: str | None = None
    horizon: Annotated[int, 1, LONGEST_HORIZON] | None = None
    competing: str | None = None
    since_entry: str | None = None
    subset: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        ascend = all(lower < upper for lower, upper in pairwise(self.thresholds))
        if not (ascend and 1 <= len(self.thresholds) <= MAX_THRESHOLDS):
            raise InvalidValueError(
                f"{self.name!r} has {len(self.thresholds)} thresholds; give 1 to {MAX_THRESHOLDS}, ascending"
            )
        if (self.time is None) != (self.horizon is None):
            raise InvalidValueError(
                'time and horizon go together; give both, as in time = "days" and horizon = 365, or neither'
            )
        if self.time is None and (self.competing or self.since_entry):
            raise InvalidValueError("competing and since_entry need a time and a horizon; give these too")

    @property
    def kind(self) -> str:
        """What plans and tables call this analysis."""
        return VALIDATE

    @property
    def scores(self) -> tuple[str, ...]:
        """The columns that get an AUROC: the risk, and then any existing score."""
        return (self.risk,) if self.against is None else (self.risk, self.against)

    @property
    def columns(self) -> tuple[str, ...]:
        """The columns that a complete row has."""
        optional = self.by, self.trained, self.time, self.competing, self.since_entry
        return tuple(dict.fromkeys((self.outcome, *self.scores, *filter(None, optional))))
