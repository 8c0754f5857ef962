"""What the task of a risk model hands to the task that validates it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ledgerfed.display.notes import kind_of
from ledgerfed.protocol.statistics.certified_model import PredictorsRead, RiskKind

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.data.series.arrays import Floats

CHECK_INPUTS: Final = "check the inputs"
"""The kind of a note on predictors in doubt. It has no value or count, so it may stand in the findings."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ScoredCases:
    """A site's n cases with a model's risks.

    Attributes:
        origin: names the table in messages.
        patients: each case's id, or the name of its row.
        outcome: 1 for an event within the horizon, else 0.
        risk: the predicted probability of that.
        followed: the share of the horizon until the event or censoring.
        since_entry: the time from the patient's entry to the case, in horizons.
        kinds: how each risk stands to the training.
        predictors: how completely each case was read.
        further: the cells of the other columns that were asked for.
        doubts: why the numbers in some of those cannot be trusted.
        notes: how the files were read; they stay at the site.
    """

    origin: str
    patients: Sequence[str]
    outcome: Floats
    risk: Floats
    followed: Floats
    since_entry: Floats
    kinds: Sequence[RiskKind]
    predictors: Sequence[PredictorsRead]
    further: Mapping[str, pd.Series]
    doubts: Mapping[str, str]
    notes: tuple[str, ...]


def input_doubts(notes: Sequence[str]) -> tuple[str, ...]:
    """Return those of a site's notes that name predictors in doubt, as sentences."""
    return tuple(f"{note[0].upper()}{note[1:]}." for note in notes if kind_of(note) == CHECK_INPUTS)
