"""Writes the scores of a hospital's linked patients as the table of a modality."""

from __future__ import annotations

import csv
import io
from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.reading.clocks import time_column
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.linked.model.patients import HospitalTable
from ledgerfed.tasks.linked.model.tables import ID, TIME

MOST_EFFECT: Final = 0.25
"""The largest own-event effect that is taken out, in standard deviations of the scores. Honest services state
less as a rule; without a bound, a false one could write a hospital's outcomes into its scores."""


def score_table(patients: HospitalTable, scores: Sequence[float | None], own_event_effect: float) -> bytes:
    """Return a CSV file with `unique_id`, `ds` if the study has times, and `score`; None is not linked.

    A risk study takes a row as known from its time on, so a score serves the case that it was made for, and
    no earlier one. The scores are `without_own_outcomes`.
    """
    is_linked = np.array([score is not None for score in scores], np.bool_)
    cases, outcomes = patients.cases[is_linked], np.array(patients.outcomes, np.float64)[is_linked]
    values = np.array([score for score in scores if score is not None], np.float64)
    values = without_own_outcomes(values, outcomes, own_event_effect)

    columns = {ID: cases.units.tolist()}
    if cases.clock is not Clock.NONE:
        columns[TIME] = [*map(str, time_column(cases.times, cases))]
    columns["score"] = [f"{value:.6f}" for value in values]
    text = io.StringIO(newline="")
    csv.writer(text, lineterminator="\n").writerows([columns, *zip(*columns.values(), strict=True)])
    return text.getvalue().encode()


def without_own_outcomes(scores: Floats, outcomes: Floats, own_event_effect: float) -> Floats:
    """Return linked patients' scores [n] as if the model had not seen their outcomes [n]; the mean stays.

    A patient's own event has raised its score, so the hospital would overrate the scores.
    """
    if not len(scores):
        return scores
    return scores - plausible_effect(scores, own_event_effect) * (outcomes - float(outcomes.mean()))


def plausible_effect(scores: Floats, stated: float) -> float:
    """Return the own-event effect that the service has `stated`, held between 0 and MOST_EFFECT."""
    return min(max(stated, 0.0), MOST_EFFECT * float(scores.std())) if len(scores) else stated
